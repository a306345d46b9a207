/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/hocon.h"

#include "proto/base/mem.h"
#include "proto/topic/utf8.h"

#include <stdlib.h>

/* The list of items: replacing, finding and marking them. */

enum { ITEMS_MAX = 20000, PATH_BYTES_MAX = 400 };

bool hocon_is_within(const char *path, const char *section)
{
    size_t n = strlen(section);
    return strncmp(path, section, n) == 0 && (path[n] == '.' || path[n] == 0);
}

/* A plain value leaves what is below its path: version 4 has both "a = 1" and "a.b = 2". */
void hocon_put(struct hocon *h, struct hocon_item item)
{
    bool is_null = !item.is_list && !item.is_quoted && strcmp(item.value, "null") == 0;
    size_t kept = 0;
    if (!utf8_is_valid(bytes_str(item.path)) || !utf8_is_valid(bytes_str(item.value))) {
        import_fail(h->i, item.at, "this text is not UTF-8: save the file as UTF-8");
        return;
    }
    if (strlen(item.path) > PATH_BYTES_MAX) {
        import_fail(h->i, item.at, "the name of this setting is too long");
        return;
    }
    for (size_t n = 0; n < h->n; n++) {
        const struct hocon_item *had = &h->v[n];
        if (item.is_list || is_null ? !hocon_is_within(had->path, item.path)
                                    : strcmp(had->path, item.path) != 0)
            h->v[kept++] = *had;
        else if (!had->is_list || *had->value)
            import_leave_out(h->i, had->at, had->name, IMPORT_REPLACED);
    }
    h->n = kept;
    item.name = item.path;
    if (is_null) {
        import_leave_out(h->i, item.at, item.name, "null sets nothing; nothing to do");
    } else if (h->n == ITEMS_MAX) {
        import_fail(h->i, item.at, "there are too many settings");
    } else {
        h->v = mem_realloc(h->v, (h->n + 1) * sizeof *h->v);
        h->v[h->n++] = item;
    }
}

void hocon_init(struct hocon *h, struct import *i)
{
    *h = (struct hocon){.i = i,
                        .v = mem_alloc(sizeof *h->v)}; /* loops compute v + n, which NULL does not allow */
}

void hocon_fini(struct hocon *h)
{
    free(h->v);
}

struct hocon_item *hocon_find(const struct hocon *h, const char *under, const char *name)
{
    size_t under_n = strlen(under);
    for (size_t n = h->n; n > 0; n--) {
        const char *path = h->v[n - 1].path;
        if (under_n && (strncmp(path, under, under_n) != 0 || path[under_n] != '.'))
            continue;
        if (strcmp(path + under_n + (under_n > 0), name) == 0)
            return &h->v[n - 1];
    }
    return NULL;
}

const struct hocon_item *hocon_take(struct hocon *h, const char *under, const char *name)
{
    struct hocon_item *item = hocon_find(h, under, name);
    if (item)
        item->is_done = true;
    return item;
}

const char *hocon_take_value(struct hocon *h, const char *under, const char *name, const char *def)
{
    const struct hocon_item *item = hocon_take(h, under, name);
    return item ? item->value : def;
}

void hocon_take_all(struct hocon *h, const char *path)
{
    for (size_t n = 0; n < h->n; n++)
        h->v[n].is_done |= hocon_is_within(h->v[n].path, path);
}

struct hocon_item *hocon_first(const struct hocon *h, const char *path)
{
    for (size_t n = 0; n < h->n; n++)
        if (hocon_is_within(h->v[n].path, path))
            return &h->v[n];
    return NULL;
}

/* Names that are no numbers count as 0, and so keep their order. */
static unsigned long number_of(const char *path)
{
    return strtoul(strrchr(path, '.') + 1, NULL, 10);
}

const char *const *hocon_members(const struct hocon *h, const char *path)
{
    const char **found = mem_zalloc((h->n + 1) * sizeof *found);
    size_t found_n = 0, path_n = strlen(path);
    for (size_t n = 0; n < h->n; n++) {
        const char *below = h->v[n].path;
        size_t at = found_n;
        if (!hocon_is_within(below, path) || !below[path_n])
            continue;
        while (at && !hocon_is_within(below, found[at - 1]))
            at--;
        if (at)
            continue;
        const char *member = import_keep(h->i, below, path_n + 1 + strcspn(below + path_n + 1, "."));
        for (at = found_n++; at && number_of(found[at - 1]) > number_of(member); at--)
            found[at] = found[at - 1];
        found[at] = member;
    }
    const void *kept = import_keep(h->i, (const void *)found, (found_n + 1) * sizeof *found);
    free((void *)found);
    return (const char *const *)kept;
}

void hocon_leave_out(struct hocon *h, const char *path, const char *name, const char *why)
{
    for (size_t n = 0; n < h->n; n++) {
        if (h->v[n].is_done || !hocon_is_within(h->v[n].path, path))
            continue;
        h->v[n].is_done = true;
        h->v[n].is_unsure = false; /* nobody reads its value */
        import_leave_out(h->i, h->v[n].at, name, why);
    }
}

static json_t *value_json(const struct hocon_item *item)
{
    const char *p = item->value;
    if (item->is_list) {
        json_t *list = json_array();
        for (size_t n; *p; p += n + (p[n] == '\n')) {
            n = strcspn(p, "\n");
            json_array_append_new(list, json_stringn(p, n));
        }
        return list;
    }
    json_t *bare = item->is_quoted ? NULL : json_loads(p, JSON_DECODE_ANY, NULL);
    if (json_is_integer(bare) || json_is_boolean(bare))
        return bare;
    json_decref(bare);
    return json_string(p);
}

json_t *hocon_json(const struct hocon *h, const char *path)
{
    const struct hocon_item *item = hocon_find(h, "", path);
    const char *const *members = hocon_members(h, path);
    if (!*members)
        return item && !item->is_done ? value_json(item) : NULL;
    bool is_list = strcmp(strrchr(*members, '.'), ".1") == 0;
    json_t *all = is_list ? json_array() : json_object();
    for (; *members; members++) {
        json_t *one = hocon_json(h, *members);
        if (one && is_list)
            json_array_append_new(all, one);
        else if (one)
            json_object_set_new(all, strrchr(*members, '.') + 1, one);
    }
    if (json_array_size(all) || json_object_size(all))
        return all;
    json_decref(all);
    return NULL;
}
