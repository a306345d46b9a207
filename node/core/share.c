/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/affinity.h"
#include "node/core/backlog/backlog.h"
#include "node/core/backlog/choose.h"
#include "node/core/backlog/job.h"
#include "node/core/backlog/member.h"
#include "node/core/deliver.h"
#include "node/core/note.h"
#include "node/core/partition/stream/sender.h"
#include "node/core/roam/forward.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/base/hash.h"

#include <stdlib.h>

/* Shared subscriptions: one member of the group gets each message (MQTT 5.0, 4.8.2). The QoS 1 and 2 messages
 * of a group with persistent members go to its backlog (backlog/state.h), and so do all messages under a
 * strategy with keys (backlog/affinity.h). For all others, members with a connection are preferred, on
 * whatever shard of whatever node they are. The publisher's node picks the node, and that node picks the
 * member. */

enum { PEER_NONE = UINT32_MAX, ROOM_LOOKS_MAX = 16 };

static uint32_t online_at(const struct route *r, uint32_t shard)
{
    return __atomic_load_n(&route_share(r)->online[shard], __ATOMIC_RELAXED);
}

static uint32_t online_here(const struct node *n, const struct route *r)
{
    uint32_t sum = 0;
    for (uint32_t i = 0; i < n->conf.shards; i++)
        sum += online_at(r, i);
    return sum;
}

/* Of these slots those with members; not those of a node that could not take the message. */
static uint64_t slots_among(const struct shard *sh, const struct route *r, uint64_t among, uint32_t not_peer)
{
    const struct peers *peers = &sh->node->peers;
    uint64_t slots = route_peers(r), out = 0;
    if (likely(!slots))
        return 0;
    for (slots &= among; slots; slots &= slots - 1) {
        if (__atomic_load_n(&peers->slot_peer[__builtin_ctzll(slots)], __ATOMIC_RELAXED) != not_peer)
            out |= slots & -slots;
    }
    return out;
}

/* A number below n, by the strategy that is configured. */
static uint32_t choose(struct shard *sh, const struct publication *p, struct route *r, uint32_t n)
{
    switch (sh->settings->share_strategy) {
    case SHARE_ROUND_ROBIN:
        return (uint32_t)(__atomic_fetch_add(&route_share(r)->turn, 1, __ATOMIC_RELAXED) % n);
    case SHARE_HASH_CLIENTID:
        return (uint32_t)(hash_u64(p->client_hash, 0) % n);
    case SHARE_HASH_TOPIC:
        return (uint32_t)(routes_hash(sh->node->routes, p->m.topic) % n);
    case SHARE_STICKY: {
        /* One member until the members change: the number that was drawn first is kept. */
        uint64_t drawn = __atomic_load_n(&route_share(r)->turn, __ATOMIC_RELAXED);
        if (!drawn) {
            drawn = shard_random(sh) | 1;
            __atomic_store_n(&route_share(r)->turn, drawn, __ATOMIC_RELAXED);
        }
        return (uint32_t)(drawn % n);
    }
    case SHARE_RANDOM:
    case SHARE_LOCAL:
        break;
    }
    return (uint32_t)(shard_random(sh) % n);
}

static bool has_room(const struct subscription *sub)
{
    const struct sendq *q = sub->session->q;
    return !q || (uint64_t)q->inflight + q->queued < sub->session->inflight_max;
}

/* The picked member, or if its window is full one of the next whose window is not. */
static struct subscription *member_pick(const struct shard *sh, const struct sublist *l, uint32_t pick)
{
    struct subscription *const *v = sublist_items(l), *picked = v[pick % (l->online ? l->online : l->n)];
    if (likely(has_room(picked)) || strategy_has_affinity(sh->settings->share_strategy))
        return picked;
    for (uint32_t i = 1; i < l->online && i < ROOM_LOOKS_MAX; i++)
        if (has_room(v[(pick + i) % l->online]))
            return v[(pick + i) % l->online];
    return picked;
}

static void to_member(struct shard *sh, struct publication *p, const struct subs *table,
                      const struct route *r, uint32_t pick)
{
    const struct sublist *l = subs_list(table, r->id);
    struct subscription *sub = l->n ? member_pick(sh, l, pick) : NULL;
    if (!sub || sub->route != r)
        return;
    if (sub->no_local && p->origin &&
        p->origin == sub->session->number) { /* an exclusive one; others cannot */
        COUNT(sh, DROPPED_NO_LOCAL);
        note_drop(sub->session, p, JOURNAL_NO_LOCAL);
        return;
    }
    member_deliver(sh, p, sub);
}

static void to_shard(struct shard *sh, struct publication *p, struct route *r, uint32_t shard, uint32_t pick)
{
    if (shard == sh->number) {
        to_member(sh, p, &sh->subs, r, pick);
        return;
    }
    struct msg *m = publication_msg(sh, p);
    if (!m)
        return;
    struct mail mail = {.kind = MAIL_SHARED,
                        .pick = pick,
                        .msg = msg_ref(m),
                        .pending = publication_wait(p),
                        .u.route_id = r->id};
    mail_push(sh, shard, &mail);
    p->receivers++;
}

static void to_stream(struct shard *sh, struct publication *p, const struct route *r, struct destinations to,
                      uint32_t pick)
{
    stream_publish(sh, p, &to, &(struct pick){route_filter(r), route_group(r), pick, PICK_MEMBER});
}

/* A replicated session's messages go by streams only, wherever the member is. */
static void to_node(struct shard *sh, struct publication *p, struct route *r, uint32_t pick)
{
    if (publication_partition(p))
        to_stream(sh, p, r, (struct destinations){.is_here = true}, pick);
    else
        share_deliver_on_node(sh, p, r, pick);
}

static void to_peer(struct shard *sh, struct publication *p, struct route *r, uint32_t slot, uint32_t pick)
{
    uint32_t peer = sh->node->peers.slot_peer[slot];
    if (publication_partition(p))
        to_stream(sh, p, r, (struct destinations){.peers = 1ull << peer}, pick);
    else
        forward_shared(sh, p, r, peer);
}

void share_deliver_on_node(struct shard *sh, struct publication *p, struct route *r, uint32_t pick)
{
    uint32_t shard;
    if (share_pick_here(sh->node, r, pick, &shard, &pick))
        to_shard(sh, p, r, shard, pick);
}

/* Member k of those with a connection: this node's first, then those of the other nodes, then the replicated
 * ones. */
static void to_online(struct shard *sh, struct publication *p, struct route *r, uint32_t here, uint64_t slots,
                      uint32_t k)
{
    if (k < here) {
        to_node(sh, p, r, k);
        return;
    }
    k -= here;
    for (; slots; slots &= slots - 1) {
        uint32_t slot = (uint32_t)__builtin_ctzll(slots), n = share_online_peer(r, slot);
        if (k < n) {
            to_peer(sh, p, r, slot, k);
            return;
        }
        k -= n;
    }
    for (uint64_t left = route_partitions(r); left; left &= left - 1) {
        uint32_t n = share_online_partition(r, (uint32_t)__builtin_ctzll(left));
        if (k < n) {
            to_stream(sh, p, r, (struct destinations){.partitions = left & -left}, k);
            return;
        }
        k -= n;
    }
}

/* Nobody has a connection: to a node and shard where a session can keep it, rather to one that is there. */
static void to_offline(struct shard *sh, struct publication *p, struct route *r, uint64_t slots)
{
    uint64_t shards = __atomic_load_n(&r->shards, __ATOMIC_ACQUIRE);
    uint64_t partitions = route_partitions(r);
    if (partitions && p->m.qos && route_takes_backlog(r)) { /* its backlog has no leader now */
        job_submit(sh, p, route_name(r));
        return;
    }
    if (partitions) {
        to_stream(sh, p, r, (struct destinations){.partitions = partitions & -partitions},
                  (uint32_t)shard_random(sh));
        return;
    }
    if (shards) {
        uint32_t at = shards & 1ull << sh->number ? sh->number : (uint32_t)__builtin_ctzll(shards);
        to_shard(sh, p, r, at, (uint32_t)shard_random(sh));
    } else if (slots) {
        to_peer(sh, p, r, (uint32_t)__builtin_ctzll(slots), 0);
    } else if (p->m.qos && route_peers(r) & peers_get(&sh->node->peers.slots_away)) {
        p->failed = RC_UNSPECIFIED_ERROR; /* the only persistent members are on a dead node */
    }
}

/* Of these slots those whose nodes are reached. The members of another one may have no connection any more,
 * and clean sessions that ended with it. */
static uint64_t slots_reached(const struct shard *sh, uint64_t slots)
{
    uint64_t out = 0;
    for (; slots; slots &= slots - 1) {
        if (peers_is_linked(&sh->node->peers, sh->node->peers.slot_peer[__builtin_ctzll(slots)]))
            out |= slots & -slots;
    }
    return out;
}

static uint32_t online_far(const struct route *r, uint64_t slots, uint64_t partitions)
{
    uint32_t total = 0;
    for (; slots; slots &= slots - 1)
        total += share_online_peer(r, (uint32_t)__builtin_ctzll(slots));
    for (; partitions; partitions &= partitions - 1)
        total += share_online_partition(r, (uint32_t)__builtin_ctzll(partitions));
    return total;
}

uint64_t share_client_hash(const struct session *publisher)
{
    return hash_bytes(publisher->id, publisher->id_n, 0);
}

uint32_t share_online(const struct shard *sh, const struct route *r)
{
    const uint64_t slots = slots_among(sh, r, peers_get(&sh->node->peers.slots_live), PEER_NONE);
    return online_here(sh->node, r) + online_far(r, slots_reached(sh, slots), route_partitions(r));
}

static void deliver(struct shard *sh, struct publication *p, struct route *r, uint32_t not_peer)
{
    const bool has_backlog = p->m.qos && backlog_is_wanted(sh, r);
    const bool has_key = strategy_has_affinity(sh->settings->share_strategy) && affinity_needs_backlog(sh, r);
    if (((has_backlog || has_key) && backlog_is_reachable(sh, route_name(r))) ||
        job_needs_backlog(sh, p, r)) {
        job_submit(sh, p, route_name(r));
        return;
    }
    const uint32_t here = online_here(sh->node, r), mine = online_at(r, sh->number);
    const bool is_local = sh->settings->share_strategy == SHARE_LOCAL;
    const bool are_all_mine = mine == here && !route_peers(r) && !route_partitions(r);
    if (mine && (is_local || are_all_mine) && !publication_partition(p)) {
        to_member(sh, p, &sh->subs, r, choose(sh, p, r, mine));
        return;
    }
    uint64_t slots = slots_among(sh, r, peers_get(&sh->node->peers.slots_live), not_peer);
    uint64_t reached = slots_reached(sh, slots), partitions = has_backlog ? 0 : route_partitions(r);
    if (is_local && here)
        reached = partitions = 0;
    const uint32_t total = here + online_far(r, reached, partitions);
    if (total)
        to_online(sh, p, r, here, reached, choose(sh, p, r, total));
    else
        to_offline(sh, p, r, slots);
}

void share_deliver(struct shard *sh, struct publication *p, struct route *r)
{
    /* A node that lacks routes may refuse each repeat of a job, and must not keep a copy of each. */
    if (unlikely(p->failed == RC_UNSPECIFIED_ERROR) &&
        route_partitions(r) & peers_get(&sh->node->peers.partitions_unknown))
        return;
    deliver(sh, p, r, PEER_NONE);
}

static struct route *route_matched(struct shard *sh, const struct publication *p, uint32_t route_id)
{
    enum topic_verdict verdict;
    const struct match *match = subs_match(&sh->subs, p->m.topic, &verdict);
    for (uint32_t i = 0; match && i < match->shared_n; i++)
        if (match->shared[i]->id == route_id)
            return match->shared[i];
    return NULL;
}

static void count_no_member(struct shard *sh, struct publication *p)
{
    COUNT(sh, DROPPED_NO_SUBSCRIBERS);
    note_message(sh, p, JOURNAL_NO_SUBSCRIBERS, NULL);
}

/* The member that was picked has gone while the message was on its way. r NULL: its group has gone too. */
static void pick_again(struct shard *sh, struct publication *p, struct route *r)
{
    if (r)
        share_deliver(sh, p, r);
    if (!p->receivers && !p->refused && !p->failed)
        count_no_member(sh, p);
}

void share_deliver_here(struct shard *sh, struct publication *p, uint32_t route_id, uint32_t pick)
{
    const struct sublist *l = subs_list(&sh->subs, route_id);
    const struct route *r = l->n ? sublist_items(l)[0]->route : NULL;
    /* While the message was on its way the group may have gone and its id be another route's. */
    if (r && route_is_shared(r) && topic_match(route_filter(r), p->m.topic)) {
        to_member(sh, p, &sh->subs, r, pick);
        return;
    }
    if (!p->rx) /* a node that has forwarded the job picks another member itself */
        pick_again(sh, p, p->m.qos ? route_matched(sh, p, route_id) : NULL);
}

/* ---- with other nodes ----------------------------------------------------------------------------- */

bool share_pick_here(const struct node *n, const struct route *r, uint64_t random, uint32_t *shard,
                     uint32_t *pick)
{
    uint32_t here = online_here(n, r);
    uint64_t shards = __atomic_load_n(&r->shards, __ATOMIC_ACQUIRE);
    if (here) {
        uint32_t k = (uint32_t)(random % here);
        for (uint32_t i = 0; i < n->conf.shards; i++) {
            if (k < online_at(r, i)) {
                *shard = i;
                *pick = k;
                return true;
            }
            k -= online_at(r, i);
        }
    }
    if (!shards)
        return false;
    *shard = (uint32_t)__builtin_ctzll(shards);
    *pick = (uint32_t)(random >> 32);
    return true;
}

struct route *share_route_of(const struct match *match, struct bytes filter, struct bytes group)
{
    for (uint32_t i = 0; match && i < match->shared_n; i++) {
        if (bytes_eq(route_group(match->shared[i]), group) &&
            bytes_eq(route_filter(match->shared[i]), filter))
            return match->shared[i];
    }
    return NULL;
}

void share_arrive(struct shard *sh, struct partition *at, struct publication *p, const struct match *match,
                  const struct pick *pick)
{
    struct route *r = share_route_of(match, pick->filter, pick->group);
    if (pick->kind != PICK_MEMBER)
        job_arrive(sh, at, p, pick);
    else if (r && at && subs_list(&at->subs, r->id)->n)
        to_member(sh, p, &at->subs, r, pick->member);
    else if (r && !at && __atomic_load_n(&r->shards, __ATOMIC_ACQUIRE))
        share_deliver_on_node(sh, p, r, pick->member);
    else /* a job for replicated members goes by their backlog, and never names one of a partition */
        pick_again(sh, p, at ? NULL : r);
}

void redispatch_drop(void *arg)
{
    struct redispatch *d = arg;
    msg_unref(d->msg);
    pending_drop(d->pending);
    free(d);
}

void share_redispatch(struct shard *sh, void *arg)
{
    struct redispatch *d = arg;
    struct publication p = {
        .m = msg_view(d->msg, sh->wall_ms), .msg = d->msg, .pending = d->pending, .uid = d->msg->uid};
    enum topic_verdict verdict;
    struct route *r =
        share_route_of(subs_match(&sh->subs, p.m.topic, &verdict), bytes_of(d->text, d->filter_n),
                       bytes_of(d->text + d->filter_n, d->group_n));
    if (r)
        deliver(sh, &p, r, d->not_peer);
    if (!p.receivers) {
        count_no_member(sh, &p);
        p.failed = p.failed ? p.failed : d->otherwise;
    }
    publication_answer_late(sh, &p);
    free(d);
}
