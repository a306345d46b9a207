/* SPDX-License-Identifier: Apache-2.0 */
#include "node/schema/section.h"

#include <stdio.h>

void section_members_each(json_t *all, struct schema_report *report,
                          void (*fn)(void *ctx, const char *name, json_t *member,
                                     struct schema_report *report),
                          void *ctx)
{
    const size_t prefix_n = strlen(report->prefix);
    const char *name;
    json_t *member;
    json_object_foreach (all, name, member) {
        snprintf(report->prefix + prefix_n, sizeof report->prefix - prefix_n, ".%s", name);
        fn(ctx, name, member, report);
    }
    report->prefix[prefix_n] = 0;
}

static void plain_member_check(void *schema, const char *name, json_t *member, struct schema_report *report)
{
    (void)name;
    schema_check(schema, member, report);
}

void *section_parse(const struct setting_section *s, const char *text, struct schema_report *report)
{
    if (s->parse)
        return s->parse(text, report);
    struct schema schema = s->schema();
    json_t *all = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    if (*text && !json_is_object(all))
        schema_report_add(report, SCHEMA_FATAL, "", "must be a map of members by their names");
    section_members_each(all, report, plain_member_check, &schema);
    json_decref(all);
    return NULL;
}
