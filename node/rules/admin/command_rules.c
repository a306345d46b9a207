/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command/api_request.h"
#include "node/rules/admin/rule_health.h"
#include "node/rules/connectors/action_manager.h"
#include "node/rules/connectors/source_manager.h"

#include <stdlib.h>

/* `covey ctl rules`: lists, creates, enables and deletes rules from the shell. */

static struct rule_registry *registry_of(const struct call *c)
{
    return c->env->conf.rule_registry;
}

static const char *state_of(const struct rule_entry *r)
{
    return !r->rule ? "broken" : r->rule->is_enabled ? "on" : "off";
}

static void line_put(struct call *c, const struct rule_entry *r)
{
    static const enum rule_counter counters[] = {RULE_COUNT_MATCHED, RULE_COUNT_PASSED, RULE_COUNT_EXCEPTION,
                                                 RULE_COUNT_SUCCESS, RULE_COUNT_FAILED};
    const char *sql = json_str(r->record, "sql");
    const char *state = state_of(r);
    if (call_has(c, "--json")) {
        json_t *row = json_pack("{ss ss ss?}", "id", r->id, "state", state, "sql", sql);
        for (size_t i = 0; i < sizeof counters / sizeof counters[0]; i++)
            json_put(row, rule_counter_name(counters[i]),
                     json_of_u64(rule_registry_counter(registry_of(c), r, counters[i])));
        call_row_put(c, row);
        return;
    }
    text_printf(&c->out, "%s %s", r->id, state);
    for (size_t i = 0; i < sizeof counters / sizeof counters[0]; i++)
        text_printf(&c->out, " %s=%llu", rule_counter_name(counters[i]),
                    (unsigned long long)rule_registry_counter(registry_of(c), r, counters[i]));
    text_add(&c->out, " sql=");
    text_shown(&c->out, bytes_str(sql ? sql : ""));
    text_add(&c->out, "\n");
}

static void list(struct call *c)
{
    for (uint32_t i = 0; i < rule_registry_count(registry_of(c)); i++)
        line_put(c, rule_registry_at(registry_of(c), i));
}

static void actions(struct call *c)
{
    struct action_manager *action_manager = rule_registry_action_manager(registry_of(c));
    struct action_status info;
    const char *id;
    json_t *record;
    json_object_foreach ((json_t *)(uintptr_t)rule_registry_actions(registry_of(c)), id, record) {
        if (!action_manager_status_get(action_manager, id, &info))
            continue;
        const char *error = info.is_running ? info.run.error : info.error;
        uint64_t dropped = info.counts[ACTION_QUEUE_FULL] + info.counts[ACTION_STORE_FAILED];
        const char *state = info.is_running && info.run.state != CONNECTOR_DISCONNECTED ? "on" : "waits";
        if (call_has(c, "--json")) {
            call_row_put(c, json_pack("{ss ss sI sI sI sI sI so}", "id", id, "state", state, "queuing",
                                      (json_int_t)info.messages, "success",
                                      (json_int_t)info.counts[ACTION_SUCCESS], "failed",
                                      (json_int_t)info.counts[ACTION_FAILED], "retried",
                                      (json_int_t)info.counts[ACTION_RETRIED], "dropped", (json_int_t)dropped,
                                      "why", json_of_str(error)));
            continue;
        }
        text_printf(&c->out, "%s %s queuing=%llu success=%llu failed=%llu retried=%llu dropped=%llu", id,
                    state, (unsigned long long)info.messages, (unsigned long long)info.counts[ACTION_SUCCESS],
                    (unsigned long long)info.counts[ACTION_FAILED],
                    (unsigned long long)info.counts[ACTION_RETRIED], (unsigned long long)dropped);
        if (*error)
            text_add(&c->out, " why=");
        text_shown(&c->out, bytes_str(error));
        text_add(&c->out, "\n");
    }
    uint64_t messages;
    for (size_t i = 0; (id = action_manager_orphan_at(action_manager, i, &messages)); i++)
        if (call_has(c, "--json"))
            call_row_put(
                c, json_pack("{ss ss sI}", "id", id, "state", "deleted", "queuing", (json_int_t)messages));
        else
            text_printf(&c->out, "%s deleted queuing=%llu\n", id, (unsigned long long)messages);
}

static void discard(struct call *c)
{
    uint64_t n;
    const enum err e =
        action_manager_orphan_discard(rule_registry_action_manager(registry_of(c)), c->args[0], &n);
    if (e == OK)
        text_printf(&c->out, "discarded=%llu\n", (unsigned long long)n);
    else
        call_fail(c, e == ERR_NOTFOUND ? "There is no deleted action of this id."
                                       : "The store cannot be written.");
}

static void sources(struct call *c)
{
    struct mqtt_source_status s;
    const char *id;
    json_t *record;
    json_object_foreach ((json_t *)(uintptr_t)rule_registry_sources(registry_of(c)), id, record) {
        source_manager_status_get(rule_registry_source_manager(registry_of(c)), id, &s);
        const char *state = connector_state_name(s.state);
        if (call_has(c, "--json")) {
            call_row_put(c, json_pack("{ss ss sI so}", "id", id, "state", state, "received",
                                      (json_int_t)s.received, "why", json_of_str(s.error)));
            continue;
        }
        text_printf(&c->out, "%s %s received=%llu%s", id, state, (unsigned long long)s.received,
                    *s.error ? " why=" : "");
        text_shown(&c->out, bytes_str(s.error));
        text_add(&c->out, "\n");
    }
}

static const struct rule_entry *rule_from_args(struct call *c)
{
    const struct rule_entry *r = rule_registry_find(registry_of(c), c->args[0]);
    if (!r)
        call_fail(c, "There is no rule of this id.");
    return r;
}

/* Writes a line of key=value for each row, with the reason last. Takes `rows`. */
static void rows_put(struct call *c, const char *what, json_t *rows)
{
    static const char *const keys[] = {"at", "action", "count", "queuing", "topic", "clientid", "reason"};
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        text_printf(&c->out, "%s:", what);
        for (size_t k = 0; k < sizeof keys / sizeof keys[0]; k++) {
            const json_t *v = json_object_get(row, keys[k]);
            if (v)
                text_printf(&c->out, " %s=", keys[k]);
            if (json_is_integer(v))
                text_printf(&c->out, "%lld", (long long)json_integer_value(v));
            else if (v)
                text_shown(&c->out, json_bytes(row, keys[k]));
        }
        text_add(&c->out, "\n");
    }
    json_decref(rows);
}

/* A rule of the configuration may be on some nodes only, so a node without it writes nothing. */
static void show_json(struct call *c)
{
    const struct rule_entry *r = rule_registry_find(registry_of(c), c->args[0]);
    const char *node = node_conf(c->env->conf.node)->name;
    uint64_t queued;
    if (!r)
        return;
    json_t *row = json_pack("{ss ss}", "id", r->id, "state", state_of(r));
    json_object_update_missing(row, (json_t *)(uintptr_t)r->record);
    json_object_del(row, "stamp");
    for (int t = 0; r->rule && t < RULE_COUNTERS; t++)
        json_put(row, rule_counter_name((enum rule_counter)t),
                 json_of_u64(rule_registry_counter(registry_of(c), r, (enum rule_counter)t)));
    if (!r->rule)
        json_put(row, "error", json_of_str(r->error));
    json_put(row, "stalled_actions", rule_health_stalls(registry_of(c), r, node, &queued));
    json_put(row, "last_failures", rule_health_failures(registry_of(c), r, node));
    call_row_put(c, row);
}

static void show(struct call *c)
{
    if (call_has(c, "--json")) {
        show_json(c);
        return;
    }
    const struct rule_entry *r = rule_from_args(c);
    if (!r)
        return;
    char *text = json_dumps(r->record, JSON_INDENT(2));
    text_printf(&c->out, "%s\n", text);
    free(text);
    for (int t = 0; r->rule && t < RULE_COUNTERS; t++)
        text_printf(&c->out, "%s: %llu\n", rule_counter_name((enum rule_counter)t),
                    (unsigned long long)rule_registry_counter(registry_of(c), r, (enum rule_counter)t));
    if (!r->rule)
        text_printf(&c->out, "%s\n", r->error);
    uint64_t queued;
    rows_put(c, "stalled", rule_health_stalls(registry_of(c), r, "", &queued));
    rows_put(c, "failure", rule_health_failures(registry_of(c), r, ""));
}

static void create(struct call *c)
{
    static const struct api_wording wordings[] = {
        {"id: there is a rule", "There is a rule of this id."},
        {"id: must have", "id: must be letters, digits, _ and -, at most 64"},
        {0}};
    json_t *actions = c->args_n > 2 ? json_loads(c->args[2], JSON_DECODE_ANY, NULL) : json_array();
    if (!actions) {
        call_fail(c, "The actions are no JSON, as [\"http:hook\", {\"function\": \"console\"}].");
        return;
    }
    json_t *body = json_pack("{so so so}", "id", json_of_str(c->args[0]), "sql", json_of_str(c->args[1]),
                             "actions", json_is_string(actions) ? json_pack("[o]", actions) : actions);
    API_REQUEST(c, API_POST, "/rules", .body = body, .wordings = wordings);
}

static void delete (struct call *c)
{
    API_REQUEST(c, API_DELETE, "/rules/{id}", .params = {c->args[0]});
}

static void enable_set(struct call *c, bool is_on)
{
    API_REQUEST(c, API_PUT, "/rules/{id}/enable/{enable}", .params = {c->args[0], is_on ? "true" : "false"});
}

static void enable(struct call *c)
{
    enable_set(c, true);
}

static void disable(struct call *c)
{
    enable_set(c, false);
}

const struct command commands_rules[] = {
    {"rules", "list", "", "List the rules, with what this node has counted of each", 0, 0, COMMAND_ROWS,
     .run = list},
    {"rules", "actions", "", "List the actions that send to servers, with what waits for them on this node",
     0, 0, COMMAND_ROWS, .run = actions},
    {"rules", "discard", "<action>", "Discard the messages of a deleted action that wait on this node", 1, 1,
     COMMAND_CHANGES, .run = discard, .does = "discard/Discarded this node's messages for {0}",
     COMMAND_ASKS("Messages that wait", "actions", "id", .sum = {"queuing"}, .is_whole = true,
                  .is_local = true)},
    {"rules", "sources", "", "List the sources that read from other brokers, with their state on this node",
     0, 0, COMMAND_ROWS, .run = sources},
    {"rules", "show", "<id>", "Show a rule, with its counters and last failures on this node", 1, 1,
     COMMAND_ROWS, .run = show},
    {"rules", "create", "<id> <sql> [<actions>]",
     "Make a rule on all nodes; actions are JSON, as '[\"http:hook\", {\"function\": \"console\"}]'", 2, 3,
     COMMAND_CHANGES | COMMAND_REPLICATES, .run = create, .does = "create/Created the rule {0}"},
    {"rules", "delete", "<id>", "Delete a rule", 1, 1, COMMAND_CHANGES | COMMAND_REPLICATES, .run = delete,
     .does = "delete/Deleted the rule {0}",
     COMMAND_ASKS("Rules with this id", "list", "id", .is_whole = true, .is_local = true)},
    {"rules", "enable", "<id>", "Switch a rule on", 1, 1, COMMAND_CHANGES | COMMAND_REPLICATES, .run = enable,
     .does = "enable/Enabled the rule {0}"},
    {"rules", "disable", "<id>", "Switch a rule off", 1, 1, COMMAND_CHANGES | COMMAND_REPLICATES,
     .run = disable, .does = "disable/Disabled the rule {0}"},
    {0},
};
