/* SPDX-License-Identifier: Apache-2.0 */
#include "node/backup/origin.h"

#include "node/admin/command/dump.h"

#include <stdlib.h>

void backup_origin_add(struct text *out, const struct backup_origin *o)
{
    uint8_t head[8 + 4];
    struct text rest = {0};
    be32_put(be64_put(head, o->started_ms), o->nodes_n);
    text_append(&rest, o->name);
    size_t n;
    json_t *said = json_pack("{ss sO*}", "release", o->release, "defaults", o->defaults);
    json_object_update(said, o->lacks);
    char *json = json_text(said, &n);
    json_decref(said);
    text_printf(&rest, "%c%s", 0, json);
    free(json);
    dump_entry_add(out, DUMP_ORIGIN, bytes_of(head, sizeof head), bytes_of(rest.p, rest.n));
    text_fini(&rest);
}

static json_t *strings_of(const json_t *object, const char *name)
{
    const json_t *all = json_object_get(object, name);
    json_t *strings = json_array();
    for (size_t i = 0; i < json_array_size(all); i++)
        if (json_is_string(json_array_get(all, i)))
            json_push(strings, json_incref(json_array_get(all, i)));
    return strings;
}

static json_t *holders_of(const json_t *all)
{
    json_t *holders = json_array();
    for (size_t i = 0; i < json_array_size(all); i++) {
        const char *kind = json_str(json_array_get(all, i), "kind"),
                   *name = json_str(json_array_get(all, i), "name");
        if (kind && name)
            json_push(holders, json_pack("{ss ss}", "kind", kind, "name", name));
    }
    return holders;
}

/* Releases up to 0.4.0 do not name themselves, and 0.3.0 writes no object if nothing is missing. */
static const char *origin_release(const json_t *said)
{
    if (json_str(said, "release"))
        return json_str(said, "release");
    return json_object_get(said, "missing_secrets") ? "0.4.0" : said ? "0.3.0" : RELEASE_UNKNOWN;
}

bool backup_origin_read(struct backup_origin *out, struct bytes entry)
{
    struct cursor c = cursor_of(entry);
    if (!cursor_u64(&c, &out->started_ms) || !cursor_u32(&c, &out->nodes_n))
        return false;
    const size_t n = cursor_left(&c), name_n = strnlen((const char *)c.p, n);
    json_t *said = name_n < n ? json_loadb((const char *)c.p + name_n + 1, n - name_n - 1, 0, NULL) : NULL;
    out->name = bytes_of(c.p, name_n);
    snprintf(out->release, sizeof out->release, "%s", origin_release(said));
    out->defaults = json_incref(json_object_get(said, "defaults"));
    out->lacks = json_pack("{so so}", "missing_nodes", strings_of(said, "missing_nodes"), "other_files",
                           strings_of(said, "other_files"));
    if (json_object_get(said, "missing_secrets")) {
        json_put(out->lacks, "missing_secrets", holders_of(json_object_get(said, "missing_secrets")));
        json_put(out->lacks, "missing_access", strings_of(said, "missing_access"));
        json_put(out->lacks, "encrypted", json_boolean(json_bool(said, "encrypted", false)));
    }
    json_decref(said);
    return true;
}

static void names_line_put(struct text *out, const char *before, const json_t *names, const char *behind)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        text_add(out, i ? ", " : before);
        text_escaped(out, bytes_str(json_string_value(json_array_get(names, i))), "");
    }
    if (json_array_size(names))
        text_add(out, behind);
}

static void secrets_line_put(struct text *out, const json_t *holders)
{
    for (size_t i = 0; i < json_array_size(holders); i++) {
        text_add(out, i ? ", " : "Not in the backup: the secrets of ");
        text_escaped(out, json_bytes(json_array_get(holders, i), "kind"), "");
        text_add(out, " ");
        text_escaped(out, json_bytes(json_array_get(holders, i), "name"), "");
    }
    if (json_array_size(holders))
        text_add(out, ". Only a backup with a passphrase brings these back.\n");
}

void backup_lacks_put(struct text *out, const json_t *lacks)
{
    secrets_line_put(out, json_object_get(lacks, "missing_secrets"));
    names_line_put(out, BACKUP_ACCESS_WARNING, json_object_get(lacks, "missing_access"),
                   ". Copy that configuration and its files yourself: a restored node admits no client "
                   "without these keys.\n");
    names_line_put(out, "Made without ", json_object_get(lacks, "missing_nodes"),
                   ". The backup has all replicated sessions. It lacks what only a node that was down had: "
                   "its local sessions, and the messages and changes that it had not passed on.\n");
    names_line_put(out, "Not in the backup: ", json_object_get(lacks, "other_files"),
                   ". Copy these files of the data directory yourself.\n");
}
