/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/conn.h"
#include "node/core/access/client_attrs.h"
#include "node/core/access/tenant.h"
#include "node/rules/engine/shard_rules_i.h"

#include "node/core/conn_i.h"
#include "node/core/deliver.h"
#include "node/core/clock/own_time.h"
#include "node/core/points.h"
#include "node/core/publication_tenant.h"
#include "node/core/roam/forward.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* The work (budget.h) that the messages of one connection may cause in one turn of the worker. It takes about
 * a tick, so the next tick is due by then and a lone publisher does not wait. */
enum { TURN_WORK_MAX = WHEEL_TICK_MS * 1000 * 1000 };

static void on_end(struct shard *sh, const struct told_end *t)
{
    struct engine *e = rules_engine(sh);
    (void)t;
    engine_fini(e);
    free(e);
    points_state_set(sh, FEATURE_RULES, NULL);
}

static void on_tick(struct shard *sh, const struct told_tick *t)
{
    (void)t;
    points_on_tick(sh, FEATURE_RULES, NULL);
    forward_resume(sh);
}

/* A connection that has had its share of the turn is not read until the next tick, so that the worker serves
 * its other clients. */
static void work_charge(struct shard *sh, struct engine *e, struct conn *c)
{
    if (e->publisher != c || e->publisher_ms != sh->now_ms) {
        e->publisher = c;
        e->publisher_ms = sh->now_ms;
        e->publisher_work = 0;
    }
    e->publisher_work += arena_work(&e->arena);
    if (likely(e->publisher_work < TURN_WORK_MAX) || c->state != CONN_OPEN)
        return;
    conn_congest(c);
    points_on_tick(sh, FEATURE_RULES, on_tick);
}

void rules_run(struct shard *sh, struct publication *trigger)
{
    struct engine *e = rules_engine(sh);
    while ((e->now = engine_next(e))) {
        struct publication nobody;
        if (likely(trigger && !e->now->is_from_event)) {
            rules_effect_run(sh, trigger, e->now);
            continue;
        }
        publication_clear(&nobody);
        nobody.m = (struct message_in){.qos = 0};
        rules_effect_run(sh, &nobody, e->now);
    }
    if (trigger && trigger->conn)
        work_charge(sh, e, trigger->conn);
    engine_end(e);
    if (e->waits_for_turn)
        points_on_turn(sh, FEATURE_RULES, NULL);
    e->waits_for_turn = false;
}

static void on_turn(struct shard *sh, const struct told_turn *t)
{
    (void)t;
    if (!rules_engine(sh)->now)
        rules_run(sh, NULL);
}

void rules_open(struct shard *sh)
{
    if (rules_engine(sh)->is_open)
        return;
    engine_begin(rules_engine(sh));
    rules_engine(sh)->waits_for_turn = true;
    points_on_turn(sh, FEATURE_RULES, on_turn);
}

void rules_effects_mark(struct engine *e, struct effect *first, struct bytes gone_client)
{
    if (!first)
        return;
    uint8_t *copy = arena_alloc(&e->arena, gone_client.n);
    bytes_put(copy, gone_client);
    for (struct effect *f = first; f; f = f->next)
        f->gone_client = bytes_of(copy, gone_client.n);
}

struct event_client rules_client(const struct session *s, const struct conn *c)
{
    struct event_client who = {.port = 0};
    if (s) {
        who.id = session_id(s);
        who.attrs = session_attrs(s);
        who.username = s->username && *s->username ? bytes_str(s->username) : bytes_of(NULL, 0);
    }
    if (c) {
        who.attrs = conn_attrs(c);
        who.address = c->peer.address;
        who.port = c->peer.port;
        who.edge = c->settings->edge;
    }
    return who;
}

/* Finds the value of a user property, or returns NULL. `head` is the wire form of the name followed by the
 * length of the value. */
static const char *property(struct bytes props, const char *head, size_t head_n, size_t value_n)
{
    const uint8_t *at = props.n >= head_n + value_n ? memmem(props.p, props.n, head, head_n) : NULL;
    return at && at + head_n + value_n <= props.p + props.n ? (const char *)at + head_n : NULL;
}

uint32_t rules_hops_before(struct bytes props)
{
    static const char head[] = "\0\012covey-hops\0\001";
    const char *digit = property(props, head, sizeof head - 1, 1);
    return digit && *digit >= '0' && *digit <= '9' ? (uint32_t)(*digit - '0') : 0;
}

static bool is_id(const struct node_id *id, const char *text)
{
    char own[NODE_ID_TEXT_N];
    return memcmp(node_id_text(own, id), text, NODE_ID_TEXT_N - 1) == 0;
}

bool rules_has_sent(const struct shard *sh, struct bytes props)
{
    static const char head[] = "\0\012covey-from\0\040";
    const char *id = property(props, head, sizeof head - 1, NODE_ID_TEXT_N - 1);
    if (!id)
        return false;
    bool has_sent = is_id(&sh->node->conf.id, id);
    const struct peers *p = &sh->node->peers;
    for (uint64_t live = peers_get(&p->live); live && !has_sent; live &= live - 1)
        has_sent = is_id(&p->ids[__builtin_ctzll(live)], id);
    return has_sent;
}

/* A delayed or republished message has no publisher, but its mountpoint names the tenant. May return NULL. */
static char *tenant_attrs_new(const struct shard *sh, struct bytes mount)
{
    struct buffer attrs = {0};
    attrs_add(&attrs, bytes_str(ATTR_TENANT), topic_tenant(sh->settings, mount));
    return attrs_take(&attrs);
}

/* Called for a message that matches a filter of the rule set. A republished message re-enters here while
 * its effect is running (e->now); the outer rules_run() then carries out the new effects. */
static void on_watched(struct shard *sh, const struct told_watched *t)
{
    struct engine *e = rules_engine(sh);
    struct publication *p = t->message;
    struct engine_message m = {.m = &p->m,
                               .from = rules_client(p->by, p->conn),
                               .tenant_mount = publication_tenant_mount(p),
                               .api_client = p == sh->api_message ? sh->api_client : NULL,
                               .is_dup = p->raw.n && p->raw.p[0] >> 3 & 1,
                               .hops = publication_hops(p->origin),
                               .hops_before = rules_hops_before(p->m.props)};
    char *attrs = !p->by && m.tenant_mount.n ? tenant_attrs_new(sh, m.tenant_mount) : NULL;
    if (attrs)
        m.from.attrs = bytes_str(attrs);
    if (m.hops && e->now)
        m.from.id = e->now->rule->id;
    if (!e->is_open)
        engine_begin(e);
    struct effect **added = e->last;
    engine_message(e, &m, t->match->watched, t->match->watched_n, own_time_clock(sh), shard_random(sh));
    if (unlikely(!p->conn) && p->by && !p->by->partition)
        rules_effects_mark(e, *added, session_id(p->by));
    else if (unlikely(e->now) && e->now->gone_client.n)
        rules_effects_mark(e, *added, e->now->gone_client);
    if (!e->now)
        rules_run(sh, p);
    free(attrs);
}

void rules_set(struct shard *sh, struct ruleset *set)
{
    struct engine *e = rules_engine(sh);
    if (!e) {
        e = mem_alloc(sizeof *e);
        engine_init(e, sh->number, sh->node->conf.name, sh->node->tag);
        points_state_set(sh, FEATURE_RULES, e);
        points_on_end(sh, FEATURE_RULES, on_end);
        points_on_watched(sh, FEATURE_RULES, on_watched);
        points_on_request(sh, FEATURE_RULES, rules_on_request);
    }
    if (e->is_open)
        rules_run(sh, NULL);
    subs_watch(&sh->subs, set ? set->filters : NULL);
    rules_listen(sh, set ? set->events : 0);
    engine_rules_set(e, set);
}
