/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/connectors/action_record.h"

#include "node/outbound/client_tls.h"

#include <stdio.h>

static bool type_resolve(const json_t *record, const struct connector_type **type,
                         char error[CONNECTOR_ERROR_MAX])
{
    const char *name = option_text(record, "type", "");
    *type = connector_type_find(name);
    return connector_type_validate(name, error);
}

bool connector_validate(const json_t *connector, struct schema_report *report)
{
    const struct connector_type *type;
    char error[CONNECTOR_ERROR_MAX];
    if (!record_check_runnable(RECORD_CONNECTOR, connector, report))
        return false;
    json_t *resolved = record_resolve(RECORD_CONNECTOR, connector);
    bool is_ok = type_resolve(connector, &type, error) && type->validate(resolved, error) &&
                 client_tls_validate(resolved, error);
    json_decref(resolved);
    return is_ok || schema_report_fatal(report, error);
}

struct action *action_make(const char *id, const json_t *record, const json_t *connectors, struct backlog *b,
                           char error[CONNECTOR_ERROR_MAX])
{
    const struct connector_type *type;
    struct schema_report report = {.refuses_from = SCHEMA_FATAL};
    if (!record_check_runnable(RECORD_ACTION, record, &report)) {
        option_fail(error, "%s", report.refusal);
        return NULL;
    }
    if (!type_resolve(record, &type, error))
        return NULL;
    json_t *resolved = record_resolve(RECORD_ACTION, record);
    const json_t *opts = json_object_get(resolved, "resource_opts");
    struct action *o = action_new(bytes_str(id), b);
    o->messages_max = (uint64_t)option_int(opts, "max_buffer_messages");
    o->bytes_max = (uint64_t)option_int(opts, "max_buffer_bytes");
    json_t *parameters = json_object_get(resolved, "parameters");
    const json_t *connector = option_connector(record, connectors);
    if (type->parameters_inherit && connector) {
        json_t *inherited = record_resolve(RECORD_CONNECTOR, connector);
        type->parameters_inherit(parameters, inherited);
        json_decref(inherited);
    }
    bool is_ok = type->action_parse(o, parameters, error);
    json_decref(resolved);
    if (is_ok)
        return o;
    action_unref(o);
    return NULL;
}

/* An element of "fallback_actions" is an id such as "http:other", or EMQX's {"kind": "reference", "type": ..,
 * "name": ..}. */
const char *action_fallback_id(const json_t *record, size_t i, char id[ACTION_ID_MAX + 1])
{
    const json_t *one = json_array_get(json_object_get(record, "fallback_actions"), i);
    id[0] = 0;
    if (json_is_string(one))
        snprintf(id, ACTION_ID_MAX + 1, "%s", json_string_value(one));
    else if (one)
        snprintf(id, ACTION_ID_MAX + 1, "%s:%s", option_text(one, "type", ""), option_text(one, "name", ""));
    return one ? id : NULL;
}

static bool fallbacks_validate(const json_t *record, char error[CONNECTOR_ERROR_MAX])
{
    const json_t *all = json_object_get(record, "fallback_actions"), *one;
    size_t i;
    if (all && !json_is_null(all) && !json_is_array(all))
        return option_fail(error, "fallback_actions: must be a list of actions");
    if (json_array_size(all) > ACTION_FALLBACKS_MAX)
        return option_fail(error, "fallback_actions: at most %d", ACTION_FALLBACKS_MAX);
    json_array_foreach ((json_t *)(uintptr_t)all, i, one)
        if (!json_is_string(one) && !*option_text(one, "name", ""))
            return option_fail(
                error, "fallback_actions: the %zu. must be the id of an action, as \"http:hook\"", i + 1);
    return true;
}

bool action_validate(const json_t *record, const json_t *connectors, struct schema_report *report)
{
    char error[CONNECTOR_ERROR_MAX];
    if (!record_check_runnable(RECORD_ACTION, record, report))
        return false;
    struct backlog *b = backlog_new(bytes_str("new"));
    struct action *o = action_make("new", record, connectors, b, error);
    if (o && *o->warning &&
        !json_equal(json_object_get(record, "parameters"), json_object_get(report->previous, "parameters")))
        schema_report_add(report, SCHEMA_BAD_VALUE, "parameters", "%s", o->warning);
    bool is_ok = o && fallbacks_validate(record, error) &&
                 (option_connector(record, connectors) ||
                  option_fail(error, "connector: there is none of this type and name"));
    action_unref(o);
    backlog_unref(b);
    return is_ok || schema_report_fatal(report, error);
}
