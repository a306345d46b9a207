/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/config/config_histories.h"

#include "node/admin/secrets/setting_section.h"
#include "node/app/config/config_arena.h"
#include "node/core/history/definition.h"
#include "proto/topic/topic.h"

#include <ctype.h>
#include <stdio.h>

static const struct schema_key history_keys[] = {
    SCHEMA_KEY("topic", TEXT, "the topic filter whose messages are recorded; it cannot change",
               .flags = SCHEMA_REQUIRED),
    SCHEMA_KEY("max_age", DURATION, "how long a message is kept, with its unit", .def = "7d",
               .flags = SCHEMA_SECONDS, .min = 1000, .max = 3650 * 86400000ll),
    SCHEMA_KEY("max_bytes", SIZE, "the size above which the oldest messages are dropped, with its unit",
               .def = "1GB", .min = 1024, .max = 100ll << 30),
    SCHEMA_KEY("qos", INT, "with 0, no publisher waits until its message is recorded", .def = "2", .min = 0,
               .max = 2),
    SCHEMA_KEY("readers", CUSTOM,
               "the only users who may read the history by MQTT; if absent, the ACL alone decides",
               .flags = SCHEMA_TEXTS, .allowed = "a list of user names"),
    {0},
};

struct schema config_history_schema(void)
{
    return (struct schema){.shared = history_keys};
}

static void readers_read(struct history_definition *d, struct config_arena *arena, const json_t *list,
                         struct schema_report *report)
{
    if (!list || json_is_null(list))
        return;
    const char **names = config_arena_alloc(arena, (json_array_size(list) + 1) * sizeof *names);
    d->readers = names;
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_string_length(json_array_get(list, i)))
            names[d->readers_n++] = config_arena_str(arena, json_string_value(json_array_get(list, i)));
    if (!json_is_array(list) || d->readers_n < json_array_size(list))
        schema_report_add(report, SCHEMA_FATAL, "readers", "must be a list of user names");
}

/* Somebody who writes 30 may mean days, and would lose nearly all messages. */
static void unit_require(const json_t *record, const char *key, const char *example,
                         struct schema_report *report)
{
    const json_t *value = json_object_get(record, key);
    struct bytes text = bytes_str(json_string_value(value));
    while (text.n && text.p[text.n - 1] == ' ')
        text.n--;
    if (json_is_number(value) || (text.n && !isalpha(text.p[text.n - 1])))
        schema_report_add(report, SCHEMA_FATAL, key, "needs its unit, as in %s", example);
}

/* Each history keeps its own copies of the messages, and only its own readers guard them. */
static void exposure_check(const struct history_definition *d, const struct history_definition *other,
                           struct schema_report *report)
{
    if (history_definition_exposes(d, other))
        schema_report_add(report, SCHEMA_FATAL, "readers",
                          "the history %s records topics of %s too, so it needs the same readers or fewer",
                          d->name, other->name);
}

/* Checks the last history against the others. Readers could reach only one of two with the same filter. */
static void overlaps_check(const struct history_definition *all, uint32_t n, struct schema_report *report)
{
    for (uint32_t i = 0; i + 1 < n; i++) {
        if (strcmp(all[i].topic, all[n - 1].topic) == 0)
            schema_report_add(report, SCHEMA_FATAL, "topic",
                              "the histories %s and %s cannot have the same filter", all[i].name,
                              all[n - 1].name);
        exposure_check(&all[i], &all[n - 1], report);
        exposure_check(&all[n - 1], &all[i], report);
    }
}

static struct history_definition definition_read(struct config_arena *arena, const char *name,
                                                 const json_t *record, struct schema_report *report)
{
    const struct schema schema = config_history_schema();
    json_t *values = schema_resolve(&schema, record);
    struct history_definition d = {
        .name = config_arena_str(arena, name),
        .topic = config_arena_str(arena, json_str(values, "topic")),
        .age_ms_max = (uint64_t)json_integer_value(json_object_get(values, "max_age")),
        .bytes_max = (uint64_t)json_integer_value(json_object_get(values, "max_bytes")),
        .qos = (uint8_t)json_integer_value(json_object_get(values, "qos"))};
    struct topic_filter f;
    readers_read(&d, arena, json_object_get(values, "readers"), report);
    json_decref(values);
    if (setting_section_kind(config_arena_printf(arena, "histories.%s", name)) != SECTION_HISTORY)
        schema_report_add(report, SCHEMA_FATAL, "", "must have a name of at most %d letters, digits, _ and -",
                          HISTORY_NAME_MAX);
    if (topic_filter_parse(bytes_str(d.topic), 0, &f) != TOPIC_OK || f.group.n ||
        client_id_is_history(f.filter))
        schema_report_add(report, SCHEMA_FATAL, "topic",
                          "must be a topic filter, without $share/NAME/ or $history/");
    return d;
}

void config_histories_read(struct config *conf, struct schema_report *report)
{
    if (!*conf->histories)
        return;
    json_t *record, *all = json_loads(conf->histories, JSON_REJECT_DUPLICATES, NULL);
    if (!json_is_object(all) || json_object_size(all) > HISTORIES_MAX) {
        schema_report_add(report, SCHEMA_FATAL, "", "must be a map of at most %d histories by their names",
                          HISTORIES_MAX);
        json_decref(all);
        return;
    }
    const struct schema schema = config_history_schema();
    struct history_definition *definitions =
        config_arena_alloc(conf->arena, json_object_size(all) * sizeof *definitions);
    const size_t prefix_n = strlen(report->prefix);
    const char *name;
    conf->history_definitions = definitions;
    json_object_foreach (all, name, record) {
        snprintf(report->prefix + prefix_n, sizeof report->prefix - prefix_n, ".%s", name);
        unit_require(record, "max_age", "30d", report);
        unit_require(record, "max_bytes", "500MB", report);
        if (!schema_check(&schema, record, report))
            continue;
        definitions[conf->histories_n++] = definition_read(conf->arena, name, record, report);
        overlaps_check(definitions, conf->histories_n, report);
    }
    report->prefix[prefix_n] = 0;
    json_decref(all);
}

void config_histories_close(struct config *conf)
{
    static const char *const nobody[1];
    for (uint32_t i = 0; i < conf->histories_n; i++) {
        conf->history_definitions[i].readers = nobody;
        conf->history_definitions[i].readers_n = 0;
    }
}
