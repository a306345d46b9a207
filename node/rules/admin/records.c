/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/admin/records.h"

#include "node/rules/admin/rule_registry.h"
#include "node/rules/connectors/action_record.h"
#include "node/rules/connectors/source_manager.h"
#include "proto/base/check.h"

#include <string.h>

enum record_kind record_kind_of(enum account_kind kind)
{
    return kind == ACCOUNT_CONNECTOR ? RECORD_CONNECTOR
           : kind == ACCOUNT_ACTION  ? RECORD_ACTION
           : kind == ACCOUNT_SOURCE  ? RECORD_SOURCE
                                     : RECORD_RULE;
}

/* ---- parsing -------------------------------------------------------------------------------------- */

/* Turns {"http": {"srv": record}} into {"http:srv": record}, and adds "type" to each record. Returns NULL if
 * the input has another shape. */
static json_t *flattened(enum record_kind kind, const json_t *by_type)
{
    json_t *all = json_object(), *names, *record;
    const char *type, *name;
    json_object_foreach ((json_t *)(uintptr_t)by_type, type, names) {
        json_object_foreach (names, name, record) {
            char id[ACCOUNT_NAME_MAX + 1];
            int n = snprintf(id, sizeof id, "%s:%s", type, name);
            json_t *copy =
                json_is_object(record) && n <= ACCOUNT_NAME_MAX ? record_normalize(kind, type, record) : NULL;
            if (!copy) {
                json_decref(all);
                return NULL;
            }
            json_put(copy, "type", json_of_str(type));
            json_put(all, id, copy);
        }
    }
    return all;
}

static json_t *rules_normalize(const json_t *by_id)
{
    json_t *all = json_object(), *record;
    const char *id;
    json_object_foreach ((json_t *)(uintptr_t)by_id, id, record)
        json_put(all, id, record_normalize(RECORD_RULE, NULL, record));
    return all;
}

json_t *records_parse(enum record_kind kind, const char *text)
{
    json_t *given = text && *text ? json_loads(text, 0, NULL) : json_object();
    json_t *all = !json_is_object(given) ? NULL
                  : kind == RECORD_RULE  ? rules_normalize(given)
                                         : flattened(kind, given);
    json_decref(given);
    return all;
}

/* ---- validating ----------------------------------------------------------------------------------- */

static json_t *without_switch(const json_t *record)
{
    static const char *const changing[] = {"enable", "created_at", "modified_at", "stamp", "node"};
    json_t *copy = json_copy((json_t *)(uintptr_t)record);
    for (size_t i = 0; i < array_len(changing); i++)
        json_object_del(copy, changing[i]);
    return copy;
}

bool record_is_switched_off(const json_t *record, const json_t *before)
{
    if (!before || !json_is_false(json_object_get(record, "enable")))
        return false;
    json_t *now = without_switch(record), *old = without_switch(before);
    const bool is_same = json_equal(now, old);
    json_decref(now);
    json_decref(old);
    return is_same;
}

bool record_validate(enum record_kind kind, const char *id, const json_t *record, const json_t *connectors,
                     struct schema_report *report)
{
    if (kind == RECORD_RULE)
        return record_check(RECORD_RULE, record, report) && rule_record_check(id, record, report);
    if (kind == RECORD_CONNECTOR)
        return connector_validate(record, report);
    return kind == RECORD_ACTION ? action_validate(record, connectors, report)
                                 : source_validate(record, connectors, report);
}

void records_validate(enum record_kind kind, const char *text, const char *connectors_text,
                      struct schema_report *report)
{
    json_t *all = records_parse(kind, text), *connectors = records_parse(RECORD_CONNECTOR, connectors_text);
    size_t n = strlen(report->prefix);
    const char *id;
    json_t *record;
    if (!all)
        schema_report_fatal(report,
                            kind == RECORD_RULE
                                ? "must be a map of rules by their ids"
                                : "must be a map by type and name, as in {http: {NAME: {KEY: VALUE}}}");
    json_object_foreach (all, id, record) {
        snprintf(report->prefix + n, sizeof report->prefix - n, ".%s", id);
        char *colon = kind == RECORD_RULE ? NULL : strchr(report->prefix + n, ':');
        if (colon)
            *colon = '.';
        record_validate(kind, id, record, connectors, report);
    }
    report->prefix[n] = 0;
    json_decref(connectors);
    json_decref(all);
}

/* ---- logging -------------------------------------------------------------------------------------- */

struct logged {
    struct log_sink *log;
    const char *kind, *id;
};

/* Unknown keys are left out: most are keys of EMQX in a body of the API. A fatal problem shows in the status.
 */
static void on_problem(void *ctx, const struct schema_problem *p)
{
    const struct logged *l = ctx;
    char id[LOG_ESCAPED_MAX], message[LOG_ESCAPED_MAX];
    if (p->level != SCHEMA_ADVICE && p->level != SCHEMA_BAD_VALUE)
        return;
    /* The message has escaped the value already, and put it in quotes of its own. */
    snprintf(message, sizeof message, "%s", p->message);
    for (char *quote = message; (quote = strchr(quote, '"')); quote++)
        *quote = '\'';
    LOG(l->log, LOG_WARNING, "%s value %s id=%s key=%s why=\"%s\"", l->kind,
        p->level == SCHEMA_ADVICE ? "doubtful" : "ignored", log_escape(id, bytes_str(l->id)), p->path,
        message);
}

void records_log_problems(struct log_sink *log, enum account_kind kind, const json_t *before,
                          const json_t *now)
{
    struct logged l = {.log = log, .kind = account_kind_name(kind)};
    json_t *record;
    json_object_foreach ((json_t *)(uintptr_t)now, l.id, record) {
        struct schema_report report = {
            .previous = json_object_get(before, l.id), .on_problem = on_problem, .ctx = &l};
        if (!json_equal(report.previous, record))
            record_check(record_kind_of(kind), record, &report);
    }
}
