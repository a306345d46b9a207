/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/session.h"

#include "node/core/conn.h"
#include "node/core/partition/state.h"
#include "node/core/session/session_tenant.h"
#include "node/core/shard_i.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

uint32_t session_id_hash(const struct shard *sh, struct bytes id)
{
    return (uint32_t)hash_bytes(id.p, id.n, sh->node->conf.seed);
}

struct session *session_find_in(struct shard *sh, const struct partition *p, struct bytes id)
{
    uint32_t h = session_id_hash(sh, id), at = 0;
    struct ptrslots *slots = ptrtab_slots(&sh->sessions);
    struct session *s;
    while ((s = ptrslots_probe(slots, h, &at))) {
        if (bytes_eq(session_id(s), id) && s->partition == (p ? p->lead.partition + 1 : 0))
            return s;
    }
    return NULL;
}

struct session *session_find(struct shard *sh, struct bytes id)
{
    return session_find_in(sh, NULL, id);
}

struct session *session_find_proxy(struct shard *sh, struct bytes id)
{
    const uint32_t h = session_id_hash(sh, id);
    struct session *s;
    for (uint32_t at = 0; (s = ptrslots_probe(ptrtab_slots(&sh->proxies), h, &at));)
        if (s->conn && bytes_eq(session_id(s), id))
            return s;
    return NULL;
}

struct session *session_find_any(struct shard *sh, struct bytes id)
{
    struct session *s = session_find(sh, id);
    if (!s && sh->partitions)
        s = session_find_in(sh, sh->partitions->led[node_partition(sh->node, id)], id);
    if (!s && sh->partitions && client_id_has_tenant_prefix(id))
        s = session_find_in(sh, sh->partitions->led[node_former_partition(sh->node, id)], id);
    return s && session_is_hidden(s) ? NULL : s;
}

struct session *session_new_apart(struct shard *sh, struct bytes id)
{
    size_t n = offsetof(struct session, id) + id.n + 1;
    struct session *s = mem_zalloc(n > sizeof *s ? n : sizeof *s);
    s->shard = sh;
    s->hash = session_id_hash(sh, id);
    s->created_ms = s->since_ms = sh->wall_ms;
    s->id_n = (uint16_t)id.n;
    bytes_put((uint8_t *)s->id, id);
    s->inflight_max = sh->settings->inflight_max;
    s->wave = sh->waves.number; /* nothing that is under way is for it */
    wheel_timer_init(&s->timer);
    list_init(&s->dirty_link);
    return s;
}

struct session *session_new_in(struct shard *sh, struct partition *p, struct bytes id, uint64_t number)
{
    struct session *s = session_new_apart(sh, id);
    s->partition = p ? (uint8_t)(p->lead.partition + 1) : 0;
    s->wave = p ? 0 : s->wave;
    s->number = number ? number : p ? ++p->source.number : sh->session_next++ * NODE_SHARDS_MAX + sh->number;
    ptrtab_add(&sh->sessions, s);
    s->slot = slotmap_add(&sh->session_slots, s);
    s->is_backlog = client_id_is_backlog(id);
    if (client_id_is_bridge(id))
        bridge_queues_add(&sh->bridge_queues, s);
    return s;
}

struct session *session_new(struct shard *sh, struct bytes id, uint64_t number)
{
    return session_new_in(sh, NULL, id, number);
}

/* ---- subscriptions -------------------------------------------------------------------------------- */

struct subs *shard_subs(struct shard *sh, uint32_t table)
{
    struct partition *p = table && sh->partitions ? sh->partitions->led[table - 1] : NULL;
    return !table ? &sh->subs : p ? &p->subs : NULL;
}

/* The shorter of two lists has it: this session's, or the route's. */
struct subscription *session_sub_find(const struct session *s, const struct route *r)
{
    const struct sublist *l = subs_list(session_subs(s), r->id);
    struct subscription *const *v = l->n < s->subs_n ? sublist_items(l) : s->subs;
    uint32_t n = l->n < s->subs_n ? l->n : s->subs_n;
    for (uint32_t i = 0; i < n; i++) {
        if (v[i]->route == r && v[i]->session == s)
            return v[i];
    }
    return NULL;
}

struct subscription *session_sub_of(struct session *s, const struct topic_filter *f)
{
    struct routes *t = session_subs(s)->routes;
    routes_lock(t);
    struct route *r = routes_find(t, f->filter, f->group);
    routes_unlock(t);
    return r ? session_sub_find(s, r) : NULL;
}

static void exclusives_add(struct shard *sh, struct subscription *sub)
{
    struct exclusives *e = &sh->exclusives;
    e->v = mem_room(e->v, e->n, &e->cap, sizeof(struct subscription *));
    e->v[e->n++] = sub;
}

static void exclusives_del(struct shard *sh, struct subscription *sub)
{
    struct exclusives *e = &sh->exclusives;
    for (uint32_t i = 0; i < e->n; i++) {
        if (e->v[i] == sub) {
            e->v[i] = e->v[--e->n];
            return;
        }
    }
}

/* Backlogs and exclusive subscriptions have shared routes too. */
static bool counts_as_shared(const struct session *s, const struct subscription *sub)
{
    return route_is_shared(sub->route) && !s->is_backlog &&
           !topic_group_is_exclusive(route_group(sub->route));
}

struct subscription *session_sub_add(struct session *s, const struct topic_filter *f)
{
    struct subscription *sub = subs_add(session_subs(s), s, f);
    if ((s->subs_n & (s->subs_n - 1)) == 0)
        s->subs = mem_realloc(s->subs, sizeof(struct subscription *) * (s->subs_n ? 2 * s->subs_n : 1));
    sub->index = s->subs_n;
    s->subs[s->subs_n++] = sub;
    session_subs(s)->shared_count += counts_as_shared(s, sub);
    if (route_is_shared(sub->route)) {
        s->has_shared = 1;
        subs_member_set(session_subs(s), sub, s->conn ? SUBS_ONLINE : SUBS_OFFLINE);
        if (topic_group_is_exclusive(f->group) && !s->partition)
            exclusives_add(s->shard, sub);
    }
    return sub;
}

void subscription_grant(struct subscription *sub, uint8_t grantors)
{
    sub->grantors = grantors & GRANTOR_ANY;
    sub_pass_reset(sub);
    sub->session->grantors |= sub->grantors;
}

void session_sub_del(struct session *s, struct subscription *sub)
{
    s->subs[sub->index] = s->subs[--s->subs_n];
    s->subs[sub->index]->index = sub->index;
    if (route_is_shared(sub->route) && topic_group_is_exclusive(route_group(sub->route)))
        exclusives_del(s->shard, sub);
    session_subs(s)->shared_count -= counts_as_shared(s, sub);
    subs_del(session_subs(s), sub);
}

/* ---- what its client names ------------------------------------------------------------------------ */

struct bytes session_topic(const struct session *s, struct bytes topic)
{
    return points_topic(s->shard, (struct told_topic){.topic = topic,
                                                      .client_id = session_own_id(s),
                                                      .username = bytes_str(s->username)});
}

/* ---- time ----------------------------------------------------------------------------------------- */

static uint64_t session_end_ms(const struct session *s)
{
    if (s->expiry_s == SECONDS_FOREVER)
        return UINT64_MAX;
    return shard_ages_from(s->shard, s->since_ms) + (uint64_t)s->expiry_s * 1000;
}

uint64_t session_will_ms(const struct session *s)
{
    return shard_ages_from(s->shard, s->since_ms) + (uint64_t)s->will->delay_s * 1000;
}

/* A will or a lost connection that a node finds at its start waits until the other nodes have been met, who
 * have subscribers of it. */
static uint64_t timer_ms(const struct session *s, uint64_t due_ms)
{
    const struct node_conf *conf = &s->shard->node->conf;
    uint64_t met_ms = (s->will || s->reports_loss) && conf->is_clustered && !s->partition
                          ? shard_start_ms(s->shard) + SESSION_MEET_MS
                          : 0;
    return due_ms > met_ms ? due_ms : met_ms;
}

bool session_end_is_due(const struct session *s)
{
    return !s->reports_loss && s->shard->wall_ms >= timer_ms(s, session_end_ms(s));
}

bool session_will_is_due(const struct session *s)
{
    return s->will && s->shard->wall_ms >= timer_ms(s, session_will_ms(s));
}

bool session_is_over(const struct session *s)
{
    return !s->conn && !s->awaits_edge &&
           (!session_is_persistent(s) || s->shard->wall_ms >= session_end_ms(s));
}

void session_timer_start(struct session *s)
{
    struct shard *sh = s->shard;
    uint64_t wall = UINT64_MAX;
    wheel_stop(&s->timer);
    if (s->awaits_edge) {
        wheel_set(&sh->session_wheel, &s->timer,
                  sh->now_ms + TUNNEL_GRACE_MS + peers_disk_wait_ms(&sh->node->peers));
        return;
    }
    if (s->conn) {
        uint32_t rel_s = s->conn->settings->await_rel_timeout_s;
        if (s->q && s->q->id_due_s)
            wheel_set(&sh->session_wheel, &s->timer, s->q->id_due_s * 1000ull);
        else if (s->rx2 && s->rx2->n && rel_s)
            wheel_set(&sh->session_wheel, &s->timer, sh->now_ms + (uint64_t)rel_s * 1000);
        return;
    }
    wall = s->reports_loss ? 0 : session_end_ms(s);
    if (s->will && session_will_ms(s) < wall)
        wall = session_will_ms(s);
    wall = timer_ms(s, wall);
    if (wall == UINT64_MAX)
        return;
    wheel_set(&sh->session_wheel, &s->timer, sh->now_ms + (wall > sh->wall_ms ? wall - sh->wall_ms : 0));
}
