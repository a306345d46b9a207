/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/admin/rule_health.h"

#include "node/rules/connectors/action_manager.h"

#include <stdio.h>

enum { LOG_INTERVAL_MS = 10000 };

const struct api_shape rule_failure_shape = {
    .name = "rule_failure",
    .fields = (const struct api_field[]){
        API_HAS("at", TIME, "When it last happened"),
        API_HAS("node", STRING, "Name of the node"),
        API_HAS("reason", STRING, "Why, in English"),
        API_HAS("count", INT, "How often it has happened for this reason"),
        API_MAY("action", STRING, "The action that has failed; none: the statement"),
        API_MAY("topic", STRING, "Topic of the last message"),
        API_MAY("clientid", STRING, "Client of the last message"),
        {0},
    }};
const struct api_shape rule_stall_shape = {.name = "rule_stall",
                                           .fields = (const struct api_field[]){
                                               API_HAS("action", STRING, "Id of the action"),
                                               API_HAS("node", STRING, "Name of the node"),
                                               API_HAS("queuing", INT, "Messages that wait on disk"),
                                               API_HAS("reason", STRING, "Why the server takes none"),
                                               {0},
                                           }};

/* Gets the status of action i of a rule. Returns false if it does not send to a server, does not exist, or
 * has been named before. */
static bool status_get(const struct rule_registry *b, const struct rule *r, uint32_t i,
                       char id[ACTION_ID_MAX + 1], struct action_status *out)
{
    const struct bytes target = r->actions[i].target_id;
    if (r->actions[i].kind != RULE_ACTION_CONNECTOR)
        return false;
    for (uint32_t k = 0; k < i; k++)
        if (bytes_eq(r->actions[k].target_id, target))
            return false;
    snprintf(id, ACTION_ID_MAX + 1, "%.*s", (int)target.n, (const char *)target.p);
    return action_manager_status_get(rule_registry_action_manager(b), id, out);
}

/* ---- failures -------------------------------------------------------------------------------------- */

static void text_put(json_t *o, const char *name, const char *text)
{
    if (*text)
        json_put(o, name, json_of_str(text));
}

static json_t *failure_json(const char *node, uint64_t at_ms, uint64_t count, const char *action,
                            const char *reason)
{
    json_t *o = json_object();
    json_put(o, "at", json_of_time(at_ms));
    json_put(o, "node", json_of_str(node));
    json_put(o, "reason", json_of_str(reason));
    json_put(o, "count", json_of_u64(count));
    text_put(o, "action", action);
    return o;
}

json_t *rule_health_newest(json_t *failures)
{
    json_t *newest = json_array(), *failure;
    size_t i;
    json_array_foreach (failures, i, failure) {
        size_t at = 0;
        while (at < json_array_size(newest) &&
               strcmp(json_str(json_array_get(newest, at), "at"), json_str(failure, "at")) >= 0)
            at++;
        json_array_insert(newest, at, failure);
        json_array_remove(newest, RULE_FAILURES_KEPT);
    }
    json_decref(failures);
    return newest;
}

json_t *rule_health_failures(const struct rule_registry *b, const struct rule_entry *r, const char *node)
{
    struct rule_failure own[RULE_FAILURES_KEPT];
    struct action_status status;
    char id[ACTION_ID_MAX + 1];
    json_t *all = json_array();
    if (!r->rule)
        return all;
    for (uint32_t i = 0, n = rule_failures_get(&r->rule->counters->failures, own); i < n; i++) {
        json_t *o = failure_json(node, own[i].at_ms, own[i].count, own[i].action, own[i].reason);
        text_put(o, "topic", own[i].topic);
        text_put(o, "clientid", own[i].clientid);
        json_push(all, o);
    }
    for (uint32_t i = 0; i < r->rule->actions_n; i++) {
        if (!status_get(b, r->rule, i, id, &status))
            continue;
        for (const struct sender_failure *f = status.run.failures;
             f < status.run.failures + status.run.failures_n; f++)
            if (strcmp(f->rule, r->id) == 0 && f->at_ms >= r->rule->counters->reset_ms)
                json_push(all, failure_json(node, f->at_ms, 1, id, f->error));
    }
    return rule_health_newest(all);
}

/* ---- actions that wait ----------------------------------------------------------------------------- */

json_t *rule_health_stalls(const struct rule_registry *b, const struct rule_entry *r, const char *node,
                           uint64_t *queued)
{
    struct action_status status;
    char id[ACTION_ID_MAX + 1];
    json_t *all = json_array();
    *queued = 0;
    for (uint32_t i = 0; r->rule && i < r->rule->actions_n; i++) {
        if (!status_get(b, r->rule, i, id, &status))
            continue;
        *queued += status.messages;
        if (!status.messages || (status.is_running && status.run.state != CONNECTOR_DISCONNECTED))
            continue;
        json_t *o = json_object();
        json_put(o, "action", json_of_str(id));
        json_put(o, "node", json_of_str(node));
        json_put(o, "queuing", json_of_u64(status.messages));
        json_put(o, "reason", json_of_str(status.is_running ? status.run.error : status.error));
        json_push(all, o);
    }
    return all;
}

/* ---- the log --------------------------------------------------------------------------------------- */

static void failure_log(struct log_sink *log, const char *rule, const struct rule_failure *f, uint64_t n)
{
    char topic[LOG_ESCAPED_MAX], client[LOG_ESCAPED_MAX], reason[LOG_ESCAPED_MAX];
    LOG(log, LOG_WARNING, "rule failed rule=%s%s%s failures=%llu topic=\"%s\" client=\"%s\" why=\"%s\"", rule,
        *f->action ? " action=" : "", f->action, (unsigned long long)n,
        log_escape(topic, bytes_str(f->topic)), log_escape(client, bytes_str(f->clientid)),
        log_escape(reason, bytes_str(f->reason)));
}

void rule_health_log(const struct rule_registry *b, struct log_sink *log, uint64_t mono_ms)
{
    struct rule_failure last[RULE_FAILURES_KEPT];
    for (uint32_t i = 0; i < rule_registry_count(b); i++) {
        const struct rule_entry *r = rule_registry_at(b, i);
        struct rule_counters *c = r->rule ? r->rule->counters : NULL;
        const uint64_t total = c ? rule_failures_total(&c->failures) : 0;
        if (!c || total == c->failures_logged || mono_ms < c->next_log_ms)
            continue;
        if (rule_failures_get(&c->failures, last))
            failure_log(log, r->id, &last[0], total - c->failures_logged);
        c->failures_logged = total;
        c->next_log_ms = mono_ms + LOG_INTERVAL_MS;
    }
}
