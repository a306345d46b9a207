/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/engine/ruleset.h"

#include "node/rules/engine/action.h"
#include "node/rules/sql/run.h"
#include "proto/base/mem.h"

#include <stdlib.h>

const char *rule_event_name(enum rule_event_type k)
{
    static const char *const names[RULE_EVENT_TYPES] = {
        [ON_MESSAGE_DELIVERED] = "message.delivered",
        [ON_MESSAGE_ACKED] = "message.acked",
        [ON_MESSAGE_DROPPED] = "message.dropped",
        [ON_DELIVERY_DROPPED] = "delivery.dropped",
        [ON_CLIENT_CONNECTED] = "client.connected",
        [ON_CLIENT_DISCONNECTED] = "client.disconnected",
        [ON_CLIENT_CONNACK] = "client.connack",
        [ON_CLIENT_CHECK_AUTHZ_COMPLETE] = "client.check_authz_complete",
        [ON_CLIENT_CHECK_AUTHN_COMPLETE] = "client.check_authn_complete",
        [ON_SESSION_SUBSCRIBED] = "session.subscribed",
        [ON_SESSION_UNSUBSCRIBED] = "session.unsubscribed",
        [ON_SESSION_TERMINATED] = "session.terminated",
        [ON_ALARM_ACTIVATED] = "alarm.activated",
        [ON_ALARM_DEACTIVATED] = "alarm.deactivated",
    };
    return names[k];
}

/* ---- indexes --------------------------------------------------------------------------------------- */

static void list_add(struct rule_list *l, uint32_t number, unsigned wants)
{
    if (l->n && l->v[l->n - 1] == number) /* several sources of one rule lead to this list */
        return;
    l->v = mem_room(l->v, l->n, &l->cap, sizeof *l->v);
    l->v[l->n++] = number;
    l->wants |= wants;
}

static void filter_add(struct ruleset *s, struct bytes filter, uint32_t number, unsigned wants)
{
    const struct route *r = routes_add(s->filters, filter, bytes_of(NULL, 0), 0);
    if (r->id >= s->by_filter_n) {
        uint32_t n = (r->id + 1) * 2;
        s->by_filter = mem_realloc(s->by_filter, sizeof *s->by_filter * n);
        memset(s->by_filter + s->by_filter_n, 0, sizeof *s->by_filter * (n - s->by_filter_n));
        s->by_filter_n = n;
    }
    list_add(&s->by_filter[r->id], number, wants);
}

static void source_add(struct ruleset *s, struct bytes source, uint32_t number, unsigned wants)
{
    if (sql_source_is_event(source, "message.publish"))
        source = bytes_str("#");
    if (sql_source_is_remote(source)) {
        list_add(&s->by_remote_source, number, wants);
        return;
    }
    for (uint32_t k = 0; k < RULE_EVENT_TYPES; k++) {
        if (!sql_source_is_event(source, rule_event_name(k)))
            continue;
        list_add(&s->by_event[k], number, wants);
        s->events |= 1u << k;
        return;
    }
    filter_add(s, source, number, wants);
}

/* ---- lifecycle ------------------------------------------------------------------------------------- */

struct ruleset *ruleset_new(struct rule *const *rules, uint32_t n, uint64_t seed,
                            const struct rule_host *host, struct action *(*find)(void *ctx, struct bytes id),
                            void *ctx)
{
    struct ruleset *s = mem_zalloc(sizeof *s);
    *s = (struct ruleset){.refs = 1, .host = host};
    s->rules = mem_alloc(sizeof(struct rule *) * (n + 1));
    s->targets = mem_zalloc(sizeof *s->targets * (n + 1));
    s->filters = routes_new_alone(seed, 1, NULL);
    for (uint32_t i = 0; i < n; i++) {
        struct rule *r = rules[i];
        if (!r->is_enabled)
            continue;
        for (const struct sql_source *from = r->sql->sources; from; from = from->next)
            source_add(s, from->name, s->n, r->wants);
        for (uint32_t a = 0; a < r->actions_n; a++) {
            struct action *o =
                r->actions[a].kind == RULE_ACTION_CONNECTOR ? find(ctx, r->actions[a].target_id) : NULL;
            s->targets[s->n][a] = o ? action_ref(o) : NULL;
        }
        s->rules[s->n++] = rule_ref(r);
    }
    return s;
}

static struct action *action_or_fallback(struct action *o, uint64_t key)
{
    for (uint32_t i = 0; o && i < o->fallbacks_n; i++)
        if (o->fallbacks[i]->backlog->key == key)
            return o->fallbacks[i];
    return o && o->backlog->key == key ? o : NULL;
}

struct action *ruleset_action(const struct ruleset *s, uint64_t key)
{
    struct action *found = NULL;
    for (uint32_t i = 0; i < s->n && !found; i++)
        for (uint32_t k = 0; k < s->rules[i]->actions_n && !found; k++)
            found = action_or_fallback(s->targets[i][k], key);
    return found;
}

struct ruleset *ruleset_ref(struct ruleset *s)
{
    __atomic_add_fetch(&s->refs, 1, __ATOMIC_RELAXED);
    return s;
}

void ruleset_unref(struct ruleset *s)
{
    if (!s || __atomic_sub_fetch(&s->refs, 1, __ATOMIC_ACQ_REL))
        return;
    for (uint32_t i = 0; i < s->n; i++) {
        for (uint32_t a = 0; a < RULE_ACTIONS_MAX; a++)
            action_unref(s->targets[i][a]);
        rule_unref(s->rules[i]);
    }
    for (uint32_t i = 0; i < s->by_filter_n; i++)
        free(s->by_filter[i].v);
    for (uint32_t k = 0; k < RULE_EVENT_TYPES; k++)
        free(s->by_event[k].v);
    routes_free(s->filters);
    free(s->by_remote_source.v);
    free(s->by_filter);
    free(s->targets);
    free(s->rules);
    free(s);
}
