/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/secrets/json_diff.h"

#include "node/admin/kit/json.h"

#include <stdio.h>

static void value_diff(json_t *out, const char *path, json_t *before, json_t *after);

static void member_diff(json_t *out, const char *parent, const char *name, json_t *before, json_t *after)
{
    char path[JSON_DIFF_PATH_MAX];
    snprintf(path, sizeof path, "%s%s%s", parent, *parent ? "." : "", *name ? name : "\"\"");
    value_diff(out, path, json_object_get(before, name), json_object_get(after, name));
}

static void value_diff(json_t *out, const char *path, json_t *before, json_t *after)
{
    const char *name;
    json_t *member;
    if (strlen(path) < JSON_DIFF_PATH_MAX - 1) {
        json_object_foreach (before, name, member)
            member_diff(out, path, name, before, after);
        json_object_foreach (after, name, member)
            if (!json_object_get(before, name))
                member_diff(out, path, name, before, after);
        before = json_is_object(before) ? NULL : before;
        after = json_is_object(after) ? NULL : after;
    }
    before = before ? before : json_null();
    after = after ? after : json_null();
    if (!json_equal(before, after))
        json_push(out, json_pack("[oOO]", json_of_str(path), before, after));
}

json_t *json_diff(const char *prefix, const json_t *before, const json_t *after)
{
    json_t *out = json_array();
    value_diff(out, prefix, (json_t *)(uintptr_t)before, (json_t *)(uintptr_t)after);
    return out;
}

struct json_diff_field json_diff_at(const json_t *diff, size_t i)
{
    const json_t *row = json_array_get(diff, i);
    json_t *before = json_array_get(row, 1), *after = json_array_get(row, 2);
    return (struct json_diff_field){json_string_value(json_array_get(row, 0)),
                                    json_is_null(before) ? NULL : before, json_is_null(after) ? NULL : after};
}
