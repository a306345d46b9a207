/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/connectors/source_manager.h"

#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct entry {
    struct entry *next;
    char *id;
    json_t *record, *connector;
    struct mqtt_source *source; /* NULL if the source is not running */
};

struct source_manager {
    struct mqtt_source_conf conf;
    struct entry *entries;
    struct job_assignment assignment;
    bool is_running;
};

/* ---- options ---------------------------------------------------------------------------------------- */

bool source_validate(const json_t *source, const json_t *connectors, struct schema_report *report)
{
    char error[CONNECTOR_ERROR_MAX];
    if (!record_check_runnable(RECORD_SOURCE, source, report))
        return false;
    json_t *resolved = record_resolve(RECORD_SOURCE, source);
    bool is_ok = mqtt_source_validate(json_object_get(resolved, "parameters"), error) &&
                 (option_connector(source, connectors) ||
                  option_fail(error, "connector: there is none of this type and name"));
    json_decref(resolved);
    return is_ok || schema_report_fatal(report, error);
}

/* ---- running -------------------------------------------------------------------------------------- */

static void entry_run(struct source_manager *s, struct entry *e)
{
    struct mqtt_source_conf conf = s->conf;
    char error[CONNECTOR_ERROR_MAX];
    mqtt_source_free(e->source);
    e->source = NULL;
    if (!s->is_running || option_disabled_reason(e->record, e->connector))
        return;
    if (!connector_type_validate("mqtt", error)) {
        LOG(conf.log, LOG_ERROR, "source not started source=%s why=\"%s\"", e->id, error);
        return;
    }
    json_t *connector = record_resolve(RECORD_CONNECTOR, e->connector);
    json_t *source = record_resolve(RECORD_SOURCE, e->record);
    conf.name = e->id;
    conf.connector = connector;
    conf.parameters = json_object_get(source, "parameters");
    e->source = mqtt_source_new(&conf);
    json_decref(connector);
    json_decref(source);
    if (e->source)
        mqtt_source_owner_set(e->source, job_runs_here(&s->assignment, e->id));
}

static void entry_free(struct entry *e)
{
    mqtt_source_free(e->source);
    json_decref(e->record);
    json_decref(e->connector);
    free(e->id);
    free(e);
}

static struct entry **entry_find(const struct source_manager *s, const char *id)
{
    struct entry **at = (struct entry **)(uintptr_t)&s->entries;
    while (*at && strcmp((*at)->id, id) != 0)
        at = &(*at)->next;
    return at;
}

static bool is_same(const json_t *a, const json_t *b)
{
    return a == b || (a && b && json_equal(a, b));
}

void source_manager_update(struct source_manager *s, const json_t *connectors, const json_t *sources)
{
    const char *id;
    json_t *record;
    json_object_foreach ((json_t *)(uintptr_t)sources, id, record) {
        struct entry **at = entry_find(s, id), *e = *at;
        json_t *connector = option_connector(record, connectors);
        if (e && is_same(e->record, record) && is_same(e->connector, connector))
            continue;
        if (!e) {
            e = *at = mem_zalloc(sizeof *e);
            e->id = mem_text(id);
        }
        json_incref(record);
        json_incref(connector);
        json_decref(e->record);
        json_decref(e->connector);
        e->record = record;
        e->connector = connector;
        entry_run(s, e);
    }
    for (struct entry **at = &s->entries, *e; (e = *at);) {
        if (json_object_get(sources, e->id)) {
            at = &e->next;
            continue;
        }
        *at = e->next;
        entry_free(e);
    }
}

json_t *source_manager_ids(const struct source_manager *s)
{
    json_t *ids = json_object();
    for (const struct entry *e = s->entries; e; e = e->next)
        if (e->source)
            json_object_set_new(ids, e->id, json_true());
    return ids;
}

void source_manager_assign(struct source_manager *s, const struct job_assignment *assignment)
{
    job_assignment_copy(&s->assignment, assignment);
    for (struct entry *e = s->entries; e; e = e->next)
        if (e->source)
            mqtt_source_owner_set(e->source, job_runs_here(assignment, e->id));
}

void source_manager_restart(struct source_manager *s, const char *id)
{
    struct entry *e = *entry_find(s, id);
    if (e)
        entry_run(s, e);
}

bool source_manager_status_get(const struct source_manager *s, const char *id,
                               struct mqtt_source_status *status)
{
    const struct entry *e = *entry_find(s, id);
    *status = (struct mqtt_source_status){.state = CONNECTOR_DISCONNECTED};
    const char *off = e ? option_disabled_reason(e->record, e->connector) : NULL;
    if (e && e->source)
        mqtt_source_status_get(e->source, status);
    else if (off || connector_type_validate("mqtt", status->error))
        snprintf(status->error, sizeof status->error, "%s", off ? off : "It does not run");
    if (status->state == CONNECTOR_CONNECTING && job_is_standby(&s->assignment, id))
        status->state = CONNECTOR_STANDBY;
    return e && e->source;
}

/* ---- lifecycle -------------------------------------------------------------------------------------- */

struct source_manager *source_manager_new(const struct mqtt_source_conf *conf)
{
    struct source_manager *s = mem_zalloc(sizeof *s);
    s->conf = *conf;
    return s;
}

void source_manager_start(struct source_manager *s, struct writer *writer)
{
    s->conf.writer = writer;
    s->is_running = true;
    for (struct entry *e = s->entries; e; e = e->next)
        entry_run(s, e);
}

void source_manager_stop(struct source_manager *s)
{
    if (!s)
        return;
    s->is_running = false;
    for (struct entry *e = s->entries; e; e = e->next)
        mqtt_source_stop(e->source);
    for (struct entry *e = s->entries; e; e = e->next)
        entry_run(s, e);
}

void source_manager_free(struct source_manager *s)
{
    if (!s)
        return;
    while (s->entries) {
        struct entry *e = s->entries;
        s->entries = e->next;
        entry_free(e);
    }
    job_assignment_fini(&s->assignment);
    free(s);
}
