/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/setting_sort.h"

#include "proto/base/mem.h"

#include <stdlib.h>

struct sorting {
    settings_try_fn *try;
    const void *ctx;
    const json_t *values;
    json_t *taken, *faults;
    json_t *own_fault; /* the fault without any value; NULL: none, or a value has mended it */
};

/* Returns the place of the value that the fault names, or else the middle. */
static size_t suspect_find(const char *const *paths, size_t n, const char *fault)
{
    for (size_t i = n; i-- > 0;)
        if (bytes_starts(bytes_str(fault), bytes_str(paths[i])) && strspn(fault + strlen(paths[i]), ".:"))
            return i;
    return n / 2;
}

/* Takes all these values, or else splits them at a suspect. So loads are repeated for each fault, and not for
 * each value. */
static void values_take(struct sorting *s, const char *const *paths, size_t n)
{
    if (!n)
        return;
    for (size_t i = 0; i < n; i++)
        json_put(s->taken, paths[i], json_incref(json_object_get(s->values, paths[i])));
    json_t *fault = s->try(s->ctx, s->taken);
    if (!fault) {
        json_decref(s->own_fault);
        s->own_fault = NULL;
        return;
    }
    for (size_t i = 0; i < n; i++)
        json_object_del(s->taken, paths[i]);
    if (n == 1 || json_equal(fault, s->own_fault)) {
        for (size_t i = 0; i < n; i++)
            json_put(s->faults, paths[i], json_incref(fault));
    } else {
        const size_t at = suspect_find(paths, n, json_string_value(fault));
        values_take(s, paths, at);
        values_take(s, paths + at, 1);
        values_take(s, paths + at + 1, n - at - 1);
    }
    json_decref(fault);
}

/* A value may depend on a later one, so the rest is tried until none is taken. */
void settings_sort_out(const json_t *values, settings_try_fn *try, const void *ctx, json_t *taken,
                       json_t *faults)
{
    const char **rest = mem_alloc((json_object_size(values) + 1) * sizeof *rest), *path;
    struct sorting s = {try, ctx, values, taken, faults, try(ctx, taken)};
    json_t *value;
    for (size_t before = SIZE_MAX; json_object_size(taken) != before;) {
        size_t n = 0;
        before = json_object_size(taken);
        json_object_clear(faults);
        json_object_foreach ((json_t *)(uintptr_t)values, path, value)
            if (!json_object_get(taken, path))
                rest[n++] = path;
        values_take(&s, rest, n);
    }
    json_decref(s.own_fault);
    free(rest);
}
