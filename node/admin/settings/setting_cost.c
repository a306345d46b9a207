/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/setting_cost.h"

#include "node/admin/api_parts.h"
#include "node/admin/fan.h"
#include "node/admin/settings/cost_count.h"
#include "node/admin/settings/setting_status.h"
#include "node/admin/settings/setting_table.h"
#include "proto/base/mem.h"

#include <stdlib.h>

static json_t *own_counts(const struct admin_env *env, const char *key, const json_t *state)
{
    json_t *values = setting_values(env->stored_settings, key, state), *counts = cost_count(env, values);
    json_decref(values);
    return counts;
}

bool setting_cost_serve(struct admin_env *env, const struct peer_request *r)
{
    const json_t *asked = json_object_get(r->json, "setting_cost");
    size_t n;
    if (!json_str(asked, "key"))
        return false;
    json_t *counts = env->stored_settings
                         ? own_counts(env, json_str(asked, "key"), json_object_get(asked, "state"))
                         : NULL;
    json_t *answer = json_pack("{so?}", "cost", counts);
    char *text = json_text(answer, &n);
    r->done(r->arg, bytes_of(text, n));
    free(text);
    json_decref(answer);
    return true;
}

static void part_add(struct setting_cost *cost, const char *node, json_t *counts)
{
    const char *name;
    json_t *n;
    if (!json_is_object(counts))
        fan_name_put(cost->not_counted, node);
    for (enum cost_kind kind = 0; kind < COST_KINDS; kind++)
        json_object_foreach (json_object_get(counts, cost_kind_name(kind)), name, n)
            cost_add(cost->counts, kind, bytes_str(name), (uint64_t)json_integer_value(n));
    json_object_foreach (json_object_get(counts, "addresses"), name, n)
        if (strchr(name, ':') && json_str(n, "bind") &&
            (!json_str(n, "fault") || !json_object_get(cost->addresses, name)))
            json_put(cost->addresses, name, json_incref(n));
    json_object_update(cost->history_topics, json_object_get(counts, "history_topics"));
}

const json_t *setting_cost_unusable_address(const struct setting_cost *cost, const char *key)
{
    char section[SETTING_KEY_MAX + 1];
    const char *id;
    json_t *trial;
    json_object_foreach (cost->addresses, id, trial)
        if (json_str(trial, "fault") && strcmp(setting_listener_key(section, id), key) == 0)
            return trial;
    return NULL;
}

struct cost_question {
    struct setting_cost *cost;
    char *node;
};

static void on_cost_answer(void *arg, enum err e, struct bytes text)
{
    enum { STATUS_UNKNOWN_CALL = 501 };
    struct cost_question *q = arg;
    struct setting_cost *cost = q->cost;
    json_t *answer = e == OK && text.n ? json_loadb((const char *)text.p, text.n, 0, NULL) : NULL;
    part_add(cost, q->node, json_object_get(answer, "cost"));
    if (e == OK && (!text.n || json_int(answer, "status", 0) == STATUS_UNKNOWN_CALL))
        fan_name_put(cost->older, q->node);
    json_decref(answer);
    free(q->node);
    free(q);
    if (--cost->waiting == 0)
        api_call_wake(cost->call);
}

bool setting_cost_begin(struct setting_cost *cost, struct api_call *c, const char *key, json_t *state)
{
    json_t *others = fan_others(c->env), *own = own_counts(c->env, key, state);
    json_t *request = json_pack("{s{ss sO}}", "setting_cost", "key", key, "state", state);
    size_t n;
    char *text = json_text(request, &n);
    *cost = (struct setting_cost){
        c, json_object(), json_array(), json_array(), json_object(), json_object(), .waiting = 1};
    part_add(cost, api_node_name(c), own);
    for (size_t i = 0; c->api->peers && i < json_array_size(others); i++) {
        struct cost_question *q = mem_alloc(sizeof *q);
        const char *node = json_string_value(json_array_get(others, i));
        *q = (struct cost_question){cost, mem_text(node)};
        cost->waiting++;
        peers_ask(c->api->peers, node, bytes_of(text, n), PEERS_REPEATABLE, on_cost_answer, q);
    }
    free(text);
    json_decref(request);
    json_decref(own);
    json_decref(others);
    return --cost->waiting > 0;
}

void setting_cost_fini(struct setting_cost *cost)
{
    json_decref(cost->counts);
    json_decref(cost->not_counted);
    json_decref(cost->older);
    json_decref(cost->addresses);
    json_decref(cost->history_topics);
}

static json_t *cost_text(enum cost_kind kind, const char *name, long long n)
{
    switch (kind) {
    case COST_LISTENER_CLOSED:
        return json_sprintf("nodes on which the listener %s closes its address: %lld", name, n);
    case COST_CLIENTS_DISCONNECTED:
        return json_sprintf("clients of the listener %s that are disconnected: %lld", name, n);
    case COST_CLIENTS_REFUSED:
        return json_sprintf("clients of the listener %s that may be refused at their next login: %lld", name,
                            n);
    case COST_BRIDGE_MESSAGES:
        return json_sprintf("messages that lose the bridge %s, and are deleted unless it comes back: %lld",
                            name, n);
    case COST_CLIENTS_LIMITED:
        return json_sprintf("clients that get a stricter %s at their next login: %lld", name, n);
    case COST_BRIDGE_MESSAGES_DELETED:
        return json_sprintf("waiting messages that the bridge %s may delete for good: %lld", name, n);
    case COST_GROUP_MESSAGES_DELETED:
        return json_sprintf("waiting jobs of the group %s that are deleted sooner, possibly at once: %lld",
                            name, n);
    case COST_BRIDGE_SESSION_DELETED:
        return json_sprintf("the bridge %s deletes all messages that wait for it at the other broker", name);
    case COST_SESSIONS_LEFT_BEHIND:
        return json_sprintf("old sessions whose clients get new ones, without the queued messages: %lld", n);
    case COST_TENANTS_ENDED:
        return json_sprintf(
            "tenants are no longer isolated: clients of the listener %s can reach the topics of all tenants",
            name);
    case COST_HISTORY_MESSAGES_DELETED:
        return json_sprintf("messages of the history %s that are deleted sooner, possibly at once: %lld",
                            name, n);
    case COST_HISTORY_HIDDEN:
        return json_sprintf(
            "readers within the new filter no longer get the past of the history %s, even by position", name);
    case COST_HISTORY_OPEN:
        return json_sprintf("every user whom the ACL allows may read the history %s", name);
    case COST_CLIENT_ID_RESERVED:
        return json_sprintf(
            "clients that are refused and lose their session, as the id %s becomes reserved: %lld", name, n);
    case COST_GROUP_MESSAGES:
    case COST_KINDS:
        break;
    }
    return json_sprintf("jobs that lose the group %s, and are deleted unless it comes back: %lld", name, n);
}

json_t *setting_cost_rows(const struct setting_cost *cost)
{
    json_t *rows = json_array(), *n;
    const char *name;
    for (enum cost_kind kind = 0; kind < COST_KINDS; kind++)
        json_object_foreach (json_object_get(cost->counts, cost_kind_name(kind)), name, n)
            json_push(rows, json_pack("{ss ss sO so}", "kind", cost_kind_name(kind), "name", name, "count", n,
                                      "text", cost_text(kind, name, json_integer_value(n))));
    return rows;
}
