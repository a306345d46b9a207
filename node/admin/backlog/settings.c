/* SPDX-License-Identifier: Apache-2.0 */
/* The section `shared_groups` of the configuration: the settings of shared subscriptions, by share name. */
#include "node/admin/env.h"
#include "node/admin/kit/ask.h"
#include "node/admin/kit/json.h"
#include "node/core/backlog/backlog_info.h"
#include "node/core/settings.h"
#include "node/schema/section.h"
#include "proto/base/mem.h"
#include "proto/topic/topic.h"

#include <stdlib.h>
#include <string.h>

enum { GROUPS_MAX = 256, DAY_MS = 86400000 };

static const struct schema_key keys[] = {
    SCHEMA_KEY("ack_timeout", DURATION, "how long a worker may take for a job before another one gets it",
               .def = "infinity", .flags = SCHEMA_NO_LIMIT | SCHEMA_SECONDS, .min = 100, .max = 7 * DAY_MS),
    SCHEMA_KEY("max_attempts", INT, "how often a job may fail before it becomes a dead letter",
               .def = "infinity", .flags = SCHEMA_NO_LIMIT, .min = 1, .max = 1000000),
    SCHEMA_KEY("prefetch", INT, "how many jobs a worker gets before it has acknowledged one",
               .def = "infinity", .flags = SCHEMA_NO_LIMIT, .min = 1, .max = 65535),
    SCHEMA_KEY("dead_letter_topic", TEXT, "dead letters are also published below this topic"),
    SCHEMA_KEY("max_dead_letters", INT, "how many dead letters each backlog keeps for the operator",
               .def = "10000", .min = 0, .max = 30000),
    SCHEMA_KEY("keep_filters", CUSTOM,
               "the filters whose backlogs collect jobs without members; if absent, mqtt.keep_named_backlogs "
               "decides",
               .allowed = "a list of topic filters"),
    SCHEMA_KEY("keep_for", DURATION, "how long such a backlog lasts without a worker", .def = "infinity",
               .flags = SCHEMA_NO_LIMIT | SCHEMA_SECONDS | SCHEMA_WANTS_UNIT, .min = 1000,
               .max = 3650ll * DAY_MS),
    SCHEMA_KEY("max_backlog_len", INT, "replaces mqtt.max_backlog_len for this group", .min = 1,
               .max = 1000000000),
    SCHEMA_KEY("max_backlog_bytes", SIZE, "replaces mqtt.max_backlog_bytes for this group", .min = 1,
               .max = 1ll << 40),
    {0},
};

struct group_confs {
    json_t *held; /* owns the strings of the groups */
    struct group_settings v[GROUPS_MAX];
    const char **kept_filters[GROUPS_MAX];
    uint32_t n;
};

static struct schema group_schema(void)
{
    return (struct schema){.shared = keys};
}

static uint64_t number_of(const json_t *values, const char *key)
{
    return (uint64_t)json_integer_value(json_object_get(values, key));
}

static void group_check(const struct group_settings *g, struct schema_report *report)
{
    const char *topic = g->dead_letter_topic;
    if (!*g->name || strpbrk(g->name, "/+#"))
        schema_report_add(report, SCHEMA_FATAL, "",
                          "must be the NAME of $share/NAME/FILTER, without /, + and #");
    if (*topic && (*topic == '$' || topic_name_check(bytes_str(topic), 0) != TOPIC_OK))
        schema_report_add(report, SCHEMA_FATAL, "dead_letter_topic",
                          "must be a topic without + and #, and must not begin with $");
    if (*topic && !g->attempts_max)
        schema_report_add(report, SCHEMA_ADVICE, "dead_letter_topic",
                          "gets only rejected jobs without max_attempts");
}

/* Returns the list that g->kept_filters points to, from malloc(), or NULL. */
static const char **kept_filters_read(struct group_settings *g, const json_t *list,
                                      struct schema_report *report)
{
    if (!list || json_is_null(list))
        return NULL;
    const char **filters = mem_zalloc((json_array_size(list) + 1) * sizeof *filters);
    g->kept_filters = filters;
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));
        struct topic_filter f;
        if (text && topic_filter_parse(bytes_str(text), 0, &f) == TOPIC_OK && !f.group.n)
            filters[g->kept_filters_n++] = text;
    }
    if (!json_is_array(list) || g->kept_filters_n < json_array_size(list))
        schema_report_add(report, SCHEMA_FATAL, "keep_filters",
                          "must be a list of topic filters, each without $share/NAME/");
    return filters;
}

static void group_read(void *ctx, const char *name, json_t *record, struct schema_report *report)
{
    struct group_confs *confs = ctx;
    const struct schema schema = group_schema();
    if (!schema_check(&schema, record, report))
        return;
    json_t *values = schema_resolve(&schema, record);
    const char *topic = json_string_value(json_object_get(values, "dead_letter_topic"));
    struct group_settings g = {.name = name,
                               .ack_timeout_ms = number_of(values, "ack_timeout"),
                               .attempts_max = (uint32_t)number_of(values, "max_attempts"),
                               .prefetch = (uint32_t)number_of(values, "prefetch"),
                               .dead_letters_max = (uint32_t)number_of(values, "max_dead_letters"),
                               .dead_letter_topic = topic ? topic : "",
                               .keep_ms = number_of(values, "keep_for"),
                               .len_max = (uint32_t)number_of(values, "max_backlog_len"),
                               .bytes_max = number_of(values, "max_backlog_bytes")};
    json_push(confs->held, values);
    confs->kept_filters[confs->n] = kept_filters_read(&g, json_object_get(record, "keep_filters"), report);
    group_check(&g, report);
    confs->v[confs->n++] = g;
}

static void *group_confs_parse(const char *text, struct schema_report *report)
{
    if (!*text)
        return NULL;
    json_t *all = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    struct group_confs *confs = mem_zalloc(sizeof *confs);
    confs->held = json_pack("[o?]", all);
    if (json_is_object(all) && json_object_size(all) <= GROUPS_MAX)
        section_members_each(all, report, group_read, confs);
    else
        schema_report_add(report, SCHEMA_FATAL, "", "must be a map of at most %d groups by their share names",
                          GROUPS_MAX);
    return confs;
}

static void group_confs_free(void *parsed)
{
    struct group_confs *confs = parsed;
    for (uint32_t i = 0; i < confs->n; i++)
        free(confs->kept_filters[i]);
    json_decref(confs->held);
    free(confs);
}

static void group_settings_fill(const void *parsed, struct settings *settings)
{
    const struct group_confs *confs = parsed;
    settings->backlogs.groups = confs->v;
    settings->backlogs.groups_n = confs->n;
}

/* ---- costs ---- */

enum { COST_GROUP_MESSAGES, COST_GROUP_MESSAGES_DELETED };
static const struct section_cost group_costs[] = {
    [COST_GROUP_MESSAGES] = {"group_messages", .after = "bridge_messages"},
    [COST_GROUP_MESSAGES_DELETED] = {"group_messages_deleted", .after = "bridge_messages_deleted"},
    {0},
};

static json_t *group_cost_text(size_t kind, const char *name, long long n)
{
    if (kind == COST_GROUP_MESSAGES)
        return json_sprintf("jobs that lose the group %s, and are deleted unless it comes back: %lld", name,
                            n);
    return json_sprintf("waiting jobs of the group %s that are deleted sooner, possibly at once: %lld", name,
                        n);
}

struct group_census {
    const struct section_change *change;
    json_t *counts;
};

static uint64_t group_keep_ms(const struct backlog_settings *settings, struct bytes name)
{
    for (uint32_t i = 0; i < settings->groups_n; i++)
        if (settings->groups[i].keep_ms && bytes_eq(bytes_str(settings->groups[i].name), name))
            return settings->groups[i].keep_ms;
    return UINT64_MAX;
}

static void on_backlog_counted(void *arg, const struct backlog_info *b)
{
    const struct group_census *census = arg;
    const struct settings *before = census->change->settings_before, *after = census->change->settings_after;
    const struct bytes name = b->name.group;
    const bool is_removed = json_object_getn(census->change->before, (const char *)name.p, name.n) &&
                            !json_object_getn(census->change->after, (const char *)name.p, name.n);
    const bool expires_sooner =
        group_keep_ms(&after->backlogs, name) < group_keep_ms(&before->backlogs, name);
    if (b->awaits_workers && is_removed)
        change_cost_add(census->counts, group_costs[COST_GROUP_MESSAGES].name, name, b->waiting);
    else if (((b->awaits_workers || b->orphan_left_ms) && expires_sooner) ||
             (b->orphan_left_ms && after->orphan_expiry_s < before->orphan_expiry_s))
        change_cost_add(census->counts, group_costs[COST_GROUP_MESSAGES_DELETED].name, name, b->waiting);
}

static void group_costs_visit(struct shard *sh, void *census)
{
    backlogs_each(sh, on_backlog_counted, census);
}

static void group_cost_count(const struct admin_env *env, const struct section_change *change, json_t *counts)
{
    struct group_census census = {change, counts};
    shards_ask_if(env->conf.io, env->conf.node, backlogs_exist, group_costs_visit, &census);
}

const struct setting_section shared_groups_section = {
    .key = "shared_groups",
    .meaning =
        "settings of shared subscriptions by their share names, see docs/guide/work-queues.md; empty: none",
    .when = "Name a group here when its workers may hang, or its jobs may fail.",
    .example = "{jobs: {ack_timeout: 30s, max_attempts: 5, dead_letter_topic: dead}}",
    .schema = group_schema,
    .flags = SETTING_WHOLE | SETTING_SINCE_0_4,
    .precedes = "rule_engine.rules",
    .parse = group_confs_parse,
    .free = group_confs_free,
    .settings_fill = group_settings_fill,
    .count_cost = group_cost_count,
    .costs = group_costs,
    .cost_text = group_cost_text,
};
