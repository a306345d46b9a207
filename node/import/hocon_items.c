/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/hocon.h"

#include "proto/base/mem.h"
#include "proto/topic/utf8.h"

#include <stdio.h>
#include <stdlib.h>

/* The list of items: replacing, finding and marking them. */

enum { ITEMS_MAX = 20000, PATH_BYTES_MAX = 400 };

bool hocon_is_within(const char *path, const char *section)
{
    size_t n = strlen(section);
    return strncmp(path, section, n) == 0 && (path[n] == '.' || path[n] == 0);
}

/* ---- the index ---- */

static void index_add(struct hocon *h, const struct hocon_item *item)
{
    for (size_t n = strcspn(item->path, ".");; n += 1 + strcspn(item->path + n + 1, ".")) {
        json_t *serials = json_object_getn(h->index, item->path, n);
        if (!serials)
            json_object_setn_new_nocheck(h->index, item->path, n, serials = json_array());
        size_t at = 0;
        for (size_t end = json_array_size(serials); at < end;) {
            const size_t middle = (at + end) / 2;
            if (json_integer_value(json_array_get(serials, middle)) < item->serial)
                at = middle + 1;
            else
                end = middle;
        }
        if (json_integer_value(json_array_get(serials, at)) != item->serial)
            json_array_insert_new(serials, at, json_integer(item->serial));
        if (!item->path[n])
            return;
    }
}

static int serial_compare(const void *serial, const void *item)
{
    const json_int_t a = *(const json_int_t *)serial, b = ((const struct hocon_item *)item)->serial;
    return (a > b) - (a < b);
}

struct hocon_item *hocon_next(const struct hocon *h, const char *path, size_t *at)
{
    const json_t *serials = json_object_get(h->index, path);
    while (*at < json_array_size(serials)) {
        const json_int_t serial = json_integer_value(json_array_get(serials, (*at)++));
        struct hocon_item *item = bsearch(&serial, h->v, h->n, sizeof *h->v, serial_compare);
        if (item && hocon_is_within(item->path, path))
            return item;
    }
    return NULL;
}

void hocon_move(struct hocon *h, struct hocon_item *item, const char *path)
{
    item->path = path;
    index_add(h, item);
}

/* ---- items ---- */

/* A plain value leaves what is below its path: version 4 has both "a = 1" and "a.b = 2". */
void hocon_put(struct hocon *h, struct hocon_item item)
{
    bool is_null = !item.is_list && !item.is_quoted && strcmp(item.value, "null") == 0;
    if (!utf8_is_valid(bytes_str(item.path)) || !utf8_is_valid(bytes_str(item.value))) {
        import_fail(h->i, item.at, "this text is not UTF-8: save the file as UTF-8");
        return;
    }
    if (strlen(item.path) > PATH_BYTES_MAX) {
        import_fail(h->i, item.at, "the name of this setting is too long");
        return;
    }
    hocon_each (had, h, item.path) {
        if (!item.is_list && !is_null && strcmp(had->path, item.path) != 0)
            continue;
        if (!had->is_list || *had->value)
            import_leave_out(h->i, had->at, had->name, IMPORT_REPLACED);
        memmove(had, had + 1, (size_t)(h->v + --h->n - had) * sizeof *had);
    }
    item.serial = ++h->serial;
    item.name = item.path;
    if (is_null) {
        import_leave_out(h->i, item.at, item.name, "null sets nothing; nothing to do");
    } else if (h->n == ITEMS_MAX) {
        import_fail(h->i, item.at, "there are too many settings");
    } else {
        h->v = mem_realloc(h->v, (h->n + 1) * sizeof *h->v);
        h->v[h->n++] = item;
        index_add(h, &item);
    }
}

void hocon_put_text(struct hocon *h, struct import_place at, const char *path, const char *value)
{
    hocon_put(h, (struct hocon_item){.path = path, .value = value, .at = at, .is_quoted = true});
}

void hocon_init(struct hocon *h, struct import *i)
{
    *h = (struct hocon){.i = i,
                        .index = json_object(),
                        .v = mem_alloc(sizeof *h->v)}; /* loops compute v + n, which NULL does not allow */
}

void hocon_fini(struct hocon *h)
{
    free(h->v);
    json_decref(h->index);
}

struct hocon_item *hocon_find(const struct hocon *h, const char *under, const char *name)
{
    char path[2 * PATH_BYTES_MAX];
    struct hocon_item *last = NULL;
    snprintf(path, sizeof path, "%s%s%s", under, *under ? "." : "", name);
    hocon_each (item, h, path)
        last = strcmp(item->path, path) == 0 ? item : last;
    return last;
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
    hocon_each (item, h, path)
        item->is_done = true;
}

struct hocon_item *hocon_first(const struct hocon *h, const char *path)
{
    return hocon_next(h, path, &(size_t){0});
}

/* Names that are no numbers count as 0, and so keep their order. */
static unsigned long number_of(const char *path)
{
    return strtoul(strrchr(path, '.') + 1, NULL, 10);
}

const char *const *hocon_members(const struct hocon *h, const char *path)
{
    const char **found = mem_zalloc((json_array_size(json_object_get(h->index, path)) + 1) * sizeof *found);
    size_t found_n = 0, path_n = strlen(path), at;
    json_t *seen = json_object();
    hocon_each (item, h, path) {
        const char *below = item->path;
        const size_t n = below[path_n] ? path_n + 1 + strcspn(below + path_n + 1, ".") : 0;
        if (!n || json_object_getn(seen, below, n))
            continue;
        json_object_setn_new_nocheck(seen, below, n, json_true());
        const char *member = import_keep(h->i, below, n);
        for (at = found_n++; at && number_of(found[at - 1]) > number_of(member); at--)
            found[at] = found[at - 1];
        found[at] = member;
    }
    const void *kept = import_keep(h->i, (const void *)found, (found_n + 1) * sizeof *found);
    free((void *)found);
    json_decref(seen);
    return (const char *const *)kept;
}

static void items_name(struct hocon *h, const char *path, const char *name, const char *why, bool is_loss)
{
    hocon_each (item, h, path) {
        if (item->is_done)
            continue;
        item->is_done = true;
        item->is_unsure = false; /* nobody reads its value */
        (is_loss ? import_lose : import_leave_out)(h->i, item->at, name, why);
    }
}

void hocon_leave_out(struct hocon *h, const char *path, const char *name, const char *why)
{
    items_name(h, path, name, why, false);
}

void hocon_lose(struct hocon *h, const char *path, const char *name, const char *why)
{
    items_name(h, path, name, why, true);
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
