/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/admin/resources_i.h"

#include "node/admin/api_call.h"
#include "node/admin/secrets/redact.h"
#include "node/admin/secrets/secret_binding.h"
#include "node/rules/admin/rule_registry.h"
#include "node/rules/connectors/action_manager.h"
#include "node/rules/connectors/source_manager.h"

/* A connector, action or source as responses show it: its record without secrets, and its status on each
 * node. */

static json_t *failures_json(const struct sender_status *run)
{
    json_t *all = json_array();
    for (uint32_t i = 0; i < run->failures_n; i++) {
        json_t *o = json_object();
        json_put(o, "at", json_of_time(run->failures[i].at_ms));
        json_put(o, "reason", json_of_str(run->failures[i].error));
        json_push(all, o);
    }
    return all;
}

/* Returns {"node", "status", "status_reason"} of a resource on this node; an action also has "failures". */
static json_t *local_status(const struct api_call *c, enum account_kind kind, const char *id)
{
    struct action_manager *s = rule_registry_action_manager(c->env->conf.rule_registry);
    enum connector_state state = CONNECTOR_CONNECTING;
    char error[CONNECTOR_ERROR_MAX] = "";
    struct action_status info;
    struct mqtt_source_status source_status;
    json_t *o = json_object();
    if (kind == ACCOUNT_SOURCE) {
        source_manager_status_get(rule_registry_source_manager(c->env->conf.rule_registry), id,
                                  &source_status);
        state = source_status.state;
        snprintf(error, sizeof error, "%s", source_status.error);
    } else if (kind == ACCOUNT_CONNECTOR) {
        action_manager_connector_status_get(s, id, &state, error);
    } else if (action_manager_status_get(s, id, &info)) {
        state = info.is_running ? info.run.state : CONNECTOR_DISCONNECTED;
        snprintf(error, sizeof error, "%s", info.is_running ? info.run.error : info.error);
        json_put(o, "failures", failures_json(&info.run));
    }
    json_put(o, "node", json_of_str(api_node_name(c)));
    if (state == CONNECTOR_STANDBY) { /* an older node would merge "standby" into "inconsistent" */
        state = CONNECTOR_CONNECTING;
        json_put(o, "is_standby", json_true());
    }
    json_put(o, "status", json_of_str(connector_state_name(state)));
    json_put(o, "status_reason", json_of_str(error));
    return o;
}

json_t *resource_json(const struct api_call *c, enum account_kind kind, const char *id, const json_t *record)
{
    const struct rule_registry *b = c->env->conf.rule_registry;
    json_t *o = redact(record, SECRETS_BY_NAME), *nodes = json_array();
    uint64_t created_ms = (uint64_t)json_int(record, "created_at", 0);
    static const char *const inner[] = {"stamp", "node", "created_at", "modified_at", FILES_GUARDED};
    for (size_t i = 0; i < sizeof inner / sizeof inner[0]; i++)
        json_object_del(o, inner[i]);
    json_push(nodes, local_status(c, kind, id));
    json_put(o, "id", json_of_str(id));
    json_put(o, "name", json_of_str(strchr(id, ':') ? strchr(id, ':') + 1 : id));
    if (!json_object_get(o, "enable"))
        json_put(o, "enable", json_true());
    json_put(o, "origin", json_of_str(rule_registry_is_from_config(b, kind, id) ? "config" : "api"));
    json_put(o, "node_status", nodes);
    if (kind == ACCOUNT_SOURCE)
        json_put(o, "is_source", json_true());
    if (created_ms) {
        json_put(o, "created_at", json_of_time(created_ms));
        json_put(o, "last_modified_at", json_of_time((uint64_t)json_int(record, "modified_at", 0)));
    }
    return o;
}

/* Derives "status" and "status_reason" from "node_status". Only one node connects a source, so the
 * "connecting" of the other nodes does not make a source "inconsistent". Nodes that have set "is_standby"
 * get the status "standby" here. */
void resource_status_aggregate(json_t *resource)
{
    const char *all = NULL, *error = "", *connecting = connector_state_name(CONNECTOR_CONNECTING);
    size_t i;
    json_t *node;
    bool is_source = json_object_get(resource, "is_source") != NULL;
    json_object_del(resource, "is_source");
    json_array_foreach (json_object_get(resource, "node_status"), i, node) {
        const char *status = json_str(node, "status"), *reason = json_str(node, "status_reason");
        if (is_source && all && strcmp(status, connecting) == 0)
            continue;
        if (is_source && all && strcmp(all, connecting) == 0)
            all = NULL;
        all = !all || strcmp(all, status) == 0 ? status : "inconsistent";
        error = *reason ? reason : error;
    }
    json_put(resource, "status", json_of_str(all ? all : "disconnected"));
    json_put(resource, "status_reason", json_of_str(error));
    json_array_foreach (json_object_get(resource, "node_status"), i, node)
        if (json_object_del(node, "is_standby") == 0)
            json_put(node, "status", json_of_str(connector_state_name(CONNECTOR_STANDBY)));
}

/* Merges the responses of all nodes into one list, in which each resource has the status of every node.
 * Only the node that was asked knows the caller's role. */
json_t *resources_join(const struct api_call *c)
{
    json_t *by_id = json_object(), *all = json_array(), *part, *resource;
    size_t i, k;
    json_array_foreach ((json_t *)(uintptr_t)c->parts, i, part) {
        json_t *answer = json_object_get(part, "answer");
        if (json_int(part, "status", 500) >= 300)
            continue;
        json_t *rows = json_is_array(answer) ? json_incref(answer) : json_pack("[O]", answer);
        json_array_foreach (rows, k, resource) {
            const char *id = json_str(resource, "id");
            json_t *before = json_object_get(by_id, id);
            if (before)
                json_array_extend(json_object_get(before, "node_status"),
                                  json_object_get(resource, "node_status"));
            else
                json_put(by_id, id, json_incref(resource));
        }
        json_decref(rows);
    }
    const char *id;
    json_object_foreach (by_id, id, resource) {
        resource_status_aggregate(resource);
        json_push(all, redact(resource, c->who.role >= API_ADMIN ? SECRETS_BY_NAME : SECRETS_POSSIBLE));
    }
    json_decref(by_id);
    return all;
}
