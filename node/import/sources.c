/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/sources.h"

#include "proto/base/check.h"

#include <stdlib.h>

enum { SOURCES_WRITTEN_MAX = 16 };

void import_source_set(json_t *record, const char *key, const char *value)
{
    const char *dot = strchr(key, '.');
    if (!value)
        return;
    if (dot && !json_object_getn(record, key, (size_t)(dot - key)))
        json_object_setn_new(record, key, (size_t)(dot - key), json_object());
    json_object_set_new(dot ? json_object_getn(record, key, (size_t)(dot - key)) : record,
                        dot ? dot + 1 : key, json_string(value));
}

/* Returns the JSON of all sources so far, and of this one; or NULL if there are too many. */
static const char *sources_text(struct import *i, const json_t *record, enum import_source_use use)
{
    const char *before = import_get(i, "user_sources"),
               *type = json_string_value(json_object_get(record, "type"));
    const char *stem = import_text(i, "%s%s", type, use == IMPORT_SOURCE_ACL ? "-acl" : ""), *name = stem;
    json_t *all = before ? json_loads(before, 0, NULL) : json_object(), *copy = json_deep_copy(record);
    if (use != IMPORT_SOURCE_OWN_ACL)
        json_object_set_new(copy, use == IMPORT_SOURCE_ACL ? "authenticate" : "authorize", json_false());
    if (use == IMPORT_SOURCE_USERS) {
        json_object_del(copy, "acl_query");
        json_object_del(copy, "acl_after_file");
        json_object_del(copy, "acl_skips_dollar_users");
        json_object_del(copy, "wildcards_match_sys");
    } else if (use == IMPORT_SOURCE_ACL && json_object_get(copy, "acl_query")) {
        json_object_del(copy, "user_query");
        json_object_del(copy, "superuser_query");
    }
    for (unsigned n = 2; json_object_get(all, name); n++)
        name = import_text(i, "%s-%u", stem, n);
    json_object_set_new(all, name, copy);
    char *text = json_dumps(all, JSON_INDENT(2));
    CHECK(text != NULL);
    const char *kept = json_object_size(all) <= SOURCES_WRITTEN_MAX ? import_text(i, "%s", text) : NULL;
    free(text);
    json_decref(all);
    return kept;
}

const char *import_source_check(struct import *i, const json_t *record, enum import_source_use use)
{
    const char *text = sources_text(i, record, use);
    struct import_problem problem;
    if (!text)
        return "there are too many user sources";
    return i->check(i->ctx, "user_sources", text, "", &problem)
               ? NULL
               : import_text(i, "%s: %s", problem.path, problem.message);
}

void import_source_add(struct import *i, const json_t *record, enum import_source_use use)
{
    const char *text = sources_text(i, record, use);
    if (text)
        import_set_map(i, "user_sources", text);
    else
        import_fail(i, (struct import_place){"user_sources", 0}, "there are too many databases");
    i->has_other_logins |= use != IMPORT_SOURCE_ACL;
}
