/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/drift.h"

#include "node/admin/api_parts.h"
#include "node/admin/fan.h"
#include "node/admin/health/cluster_poll.h"
#include "node/admin/routes.h"
#include "node/admin/settings/setting_status.h"
#include "node/file/filetext.h"
#include "node/io/access/acl_file.h"
#include "proto/base/mem.h"
#include "proto/base/textfile.h"

#include <sodium.h>
#include <stdlib.h>
#include <sys/stat.h>

extern const struct api_route api_routes_drift[];

enum { DRIFT_DIGEST_N = 16, DRIFT_FILE_BYTES_MAX = 1 << 30 };

/* A row of a node's part that is no key. Release 0.3.0 finds no "digest" in it, and so no difference. */
#define DRIFT_NODE_ROW "#node"

struct drift {
    struct api *api;
    json_t *files; /* {path: {"version", "digest"}}: a file is read again when it has changed */
    struct cluster_poll poll;
};

/* ---- this node's part ---- */

/* Comments, empty lines and the habits of editors make no difference. */
static json_t *lines_digest(struct bytes text)
{
    uint8_t digest[DRIFT_DIGEST_N];
    char hex[2 * DRIFT_DIGEST_N + 1];
    crypto_generichash_state state;
    struct bytes line;
    text_begin(&text);
    crypto_generichash_init(&state, NULL, 0, sizeof digest);
    for (struct text_lines lines = {.rest = text}; text_entry_next(&lines, &line);) {
        crypto_generichash_update(&state, line.p, line.n);
        crypto_generichash_update(&state, (const uint8_t *)"\n", 1);
    }
    crypto_generichash_final(&state, digest, sizeof digest);
    return json_of_str(sodium_bin2hex(hex, sizeof hex, digest, sizeof digest));
}

/* Returns a borrowed string. */
static const char *file_digest(struct drift *d, const char *path)
{
    struct filetext text = {0};
    struct stat st;
    char version[96];
    if (stat(path, &st) != 0)
        return "missing";
    snprintf(version, sizeof version, "%llx %llx %llx %lx", (unsigned long long)st.st_ino,
             (unsigned long long)st.st_size, (unsigned long long)st.st_ctim.tv_sec,
             (unsigned long)st.st_ctim.tv_nsec);
    if (!bytes_eq(json_bytes(json_object_get(d->files, path), "version"), bytes_str(version))) {
        if (filetext_read(&text, path, DRIFT_FILE_BYTES_MAX) != OK)
            return "unreadable";
        json_object_set_new_nocheck(
            d->files, path,
            json_pack("{ss so}", "version", version, "digest", lines_digest(bytes_of(text.p, text.n))));
        sodium_memzero(text.p, text.n);
        free(text.p);
    }
    return json_str(json_object_get(d->files, path), "digest");
}

/* The node reads its ACL file only at a reload, so the text in force counts, and not the file. */
static json_t *acl_file_digest(struct acl_file *file)
{
    struct acl *acl = acl_file_acl(file);
    json_t *digest = lines_digest(acl ? acl_text(acl) : bytes_str(""));
    acl_unref(acl);
    return digest;
}

static json_t *setting_digest(struct drift *d, const struct admin_setting *m)
{
    struct text all = {0};
    if (strcmp(m->key, "authorization.file") == 0)
        return acl_file_digest(d->api->env->conf.acl_file);
    text_add(&all, "=");
    for (size_t i = 0; i < m->files_n; i++)
        text_add(&all, file_digest(d, m->files[i]));
    if (!m->files_n)
        text_add(&all, m->compared);
    json_t *digest = lines_digest(bytes_of(all.p, all.n));
    text_fini(&all);
    return digest;
}

/* Answers {KEY: {"value", "digest"}}, without the keys that have their defaults. A key that release 0.3.0
 * does not compare has "later_digest" instead, or a node of that release would find itself different. */
void drift_digests_list(struct api_call *c)
{
    const struct admin_conf *conf = &c->env->conf;
    json_t *all = json_pack("{s{sb sb}}", DRIFT_NODE_ROW, "has_http", admin_has_http(conf), "awaits_access",
                            c->env->awaits_access);
    for (const struct admin_setting *m = conf->settings; m < conf->settings + conf->settings_n; m++)
        if (m->compared)
            json_put(all, m->key,
                     json_pack("{so so}", "value", json_of_str(m->value),
                               m->is_compared_since_0_3 ? "digest" : "later_digest",
                               setting_digest(drift_of(c->env), m)));
    api_reply(c, 200, all);
}

/* ---- comparing ---- */

/* Returns NULL for a node of an earlier release, which does not know the call. */
static json_t *digests_of(const json_t *part)
{
    json_t *answer = json_object_get(part, "answer");
    return json_int(part, "status", 0) == 200 && json_is_object(answer) ? answer : NULL;
}

static json_t *row_of(const json_t *part, const char *key)
{
    return json_object_get(digests_of(part), key);
}

static const char *digest_of(const json_t *row)
{
    return json_str(row, json_str(row, "digest") ? "digest" : "later_digest");
}

static bool is_later_key(const struct api_call *c, const char *key)
{
    for (size_t i = 0; i < json_array_size(c->parts); i++)
        if (json_str(row_of(json_array_get(c->parts, i), key), "later_digest"))
            return true;
    return false;
}

/* Whether the node reports the key, and has a use for it. */
static bool takes_part(const json_t *part, const char *key, bool is_later)
{
    const json_t *node = row_of(part, DRIFT_NODE_ROW);
    if (bytes_starts(bytes_str(key), bytes_str("dashboard.")))
        return json_bool(node, "has_http", false);
    return is_later ? node != NULL : digests_of(part) != NULL;
}

static json_t *groups_make(const struct api_call *c, const char *key)
{
    const bool is_later = is_later_key(c, key);
    const struct admin_setting *m = admin_setting_find(c->env, key);
    json_t *by_digest = json_object(), *groups = json_array();
    for (size_t i = 0; i < json_array_size(c->parts); i++) {
        const json_t *part = json_array_get(c->parts, i), *row = row_of(part, key);
        const char *digest = digest_of(row) ? digest_of(row) : "";
        const char *value = json_str(row, "value") ? json_str(row, "value") : m ? m->def : "";
        if (!takes_part(part, key, is_later))
            continue;
        if (!json_object_get(by_digest, digest)) {
            json_put(by_digest, digest, json_pack("{ss s[]}", "value", value, "nodes"));
            json_push(groups, json_incref(json_object_get(by_digest, digest)));
        }
        fan_name_put(json_object_get(json_object_get(by_digest, digest), "nodes"), json_str(part, "node"));
    }
    json_decref(by_digest);
    return groups;
}

/* The keys that any node has reported, sorted. */
static json_t *keys_gather(const struct api_call *c)
{
    json_t *keys = json_array(), *row;
    const char *key;
    for (size_t i = 0; i < json_array_size(c->parts); i++) {
        json_t *digests = digests_of(json_array_get(c->parts, i));
        json_object_foreach (digests, key, row)
            fan_name_put(keys, key);
    }
    return keys;
}

static void digests_compare(struct api_call *c)
{
    json_t *keys = keys_gather(c), *rows = json_array();
    for (size_t i = 0; i < json_array_size(keys); i++) {
        const char *key = json_string_value(json_array_get(keys, i));
        json_t *groups = groups_make(c, key);
        if (json_array_size(groups) > 1)
            json_push(rows, json_pack("{ss sO}", "key", key, "groups", groups));
        json_decref(groups);
    }
    json_decref(keys);
    api_reply(c, 200, rows);
}

API_SHAPE(drift_group_shape, "config_group",
          API_HAS("value", STRING,
                  "The value of these nodes. Of a file, the contents differ, and not the name"),
          API_HAS("nodes", ARRAY, "The nodes that agree with each other"));
API_SHAPE(drift_shape, "config_difference", API_HAS("key", STRING, "As authorization.file"),
          API_HAS_OF("groups", ARRAY, drift_group_shape, "Two or more"));

const struct api_route api_routes_drift[] = {
    {.method = API_GET,
     .path = "/configs/diff",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = drift_digests_list,
     .merge = digests_compare,
     .answer = API_LIST,
     .shape = &drift_shape,
     .tag = "Configuration",
     .summary = "The keys and files that have to be the same on all nodes, and are not"},
    {0},
};

/* ---- access control ---- */

static bool histories_are_open(struct bytes text)
{
    json_t *all = json_loadb((const char *)text.p, text.n, 0, NULL), *history;
    const char *name;
    bool are_open = json_is_object(all);
    json_object_foreach (all, name, history)
        are_open &= !json_object_get(history, "readers");
    json_decref(all);
    return are_open;
}

bool drift_restricts_nobody(const char *key, struct bytes value)
{
    if (strcmp(key, "histories") == 0)
        return histories_are_open(value);
    return strstr(key, ".allow_anonymous") && bytes_eq(value, bytes_str("true"));
}

static bool is_full_member(const struct api_call *c, const json_t *part)
{
    return digests_of(part) && strcmp(json_str(part, "node"), api_node_name(c)) != 0 &&
           !json_bool(row_of(part, DRIFT_NODE_ROW), "awaits_access", false);
}

/* Returns a member that has set the key, or NULL if there is none, or if one of them agrees with this node.
 * A node that refuses the anonymous clients which the members allow lacks no control. */
static const char *lack_find(const struct api_call *c, const json_t *own, const char *key)
{
    const char *member = NULL, *own_digest = digest_of(row_of(own, key));
    for (size_t i = 0; i < json_array_size(c->parts); i++) {
        const json_t *part = json_array_get(c->parts, i), *row = row_of(part, key);
        if (!is_full_member(c, part) || !digest_of(row) ||
            drift_restricts_nobody(key, json_bytes(row, "value")))
            continue;
        if (own_digest && strcmp(own_digest, digest_of(row)) == 0)
            return NULL;
        member = member ? member : json_str(part, "node");
    }
    return member;
}

/* Members report a listener's key only if it decides on access. This node may not have the listener yet. */
static bool key_decides_access(const struct admin_env *env, const char *key)
{
    const struct admin_setting *m = admin_setting_find(env, key);
    return (m && m->decides_access) || bytes_starts(bytes_str(key), bytes_str("listeners."));
}

json_t *drift_access_lacks(const struct api_call *c)
{
    const json_t *own = NULL;
    bool has_member = false;
    for (size_t i = 0; i < json_array_size(c->parts); i++) {
        const json_t *part = json_array_get(c->parts, i);
        has_member |= is_full_member(c, part);
        own = strcmp(json_str(part, "node"), api_node_name(c)) == 0 ? part : own;
    }
    json_t *lacks = has_member ? json_object() : NULL, *keys = keys_gather(c);
    for (size_t i = 0; lacks && i < json_array_size(keys); i++) {
        const char *key = json_string_value(json_array_get(keys, i));
        const char *member = key_decides_access(c->env, key) ? lack_find(c, own, key) : NULL;
        if (member)
            json_put(lacks, key, json_of_str(member));
    }
    json_decref(keys);
    return lacks;
}

/* ---- the alarm ---- */

enum { ALARM_CONFIG_DRIFT };
const struct alarm_help drift_alarms[] = {
    [ALARM_CONFIG_DRIFT] =
        {
            "Configuration and certificates",
            "config_drift/KEY",
            LEVEL_WARNING,
            "Nodes differ in a key or a file that has to be the same on all, so they treat equal clients "
            "differently.",
            "Run `covey ctl config diff`. Make the files equal, and run `covey ctl reload --all-nodes`.",
        },
    {0},
};

static void drift_alarm_raise(struct admin_env *env, const json_t *row, uint64_t wall_ms)
{
    const json_t *groups = json_object_get(row, "groups");
    struct text nodes = {0};
    for (size_t g = 0; g < json_array_size(groups); g++) {
        text_add(&nodes, g ? " | " : "");
        json_names_put(&nodes, json_object_get(json_array_get(groups, g), "nodes"));
    }
    alarm_on(&env->alarms, wall_ms, &drift_alarms[ALARM_CONFIG_DRIFT], json_str(row, "key"),
             "The nodes differ, see covey ctl config diff: %.*s", (int)nodes.n, nodes.p);
    text_fini(&nodes);
}

void drift_alarms_check(struct drift *d, uint64_t wall_ms)
{
    cluster_poll_tick(&d->poll, wall_ms, drift_alarm_raise);
}

struct drift *drift_new(struct api *api)
{
    struct drift *d = mem_zalloc(sizeof *d);
    *d = (struct drift){.api = api, .files = json_object()};
    cluster_poll_init(&d->poll, api, &api_routes_drift[0], "key");
    return d;
}

void drift_free(struct drift *d)
{
    json_decref(d->files);
    cluster_poll_fini(&d->poll);
    free(d);
}
