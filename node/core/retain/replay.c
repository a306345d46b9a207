/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/conn.h"
#include "node/core/deliver.h"
#include "node/core/publication.h"
#include "node/core/retain/replay_i.h"

#include "node/core/session/payloads.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Retained messages on their way to a new subscriber. */

enum { REPLAY_OUT_BYTES = 256 << 10, REPLAY_QUEUED_MAX = 1 };
/* Messages looked at in one go, and replays that go on in one turn: some milliseconds for the other clients.
 */
enum { STEPS_MAX = 1000, RUNS_MAX = 4 };

static void item_free(struct replay *r, struct replay_item *it)
{
    it->sub->is_replayed = 0;
    sub_pass_reset(it->sub);
    if (r->items.list.next == &it->link)
        r->place.n = 0;
    replay_items_del(&r->items, it);
    uidset_fini(&it->early);
    free(it);
}

static void held_release(struct conn *c)
{
    while (c->replay && c->replay->held_n)
        pending_release(c->shard, c->replay->held[--c->replay->held_n], RC_SUCCESS);
}

void replay_free(struct conn *c)
{
    held_release(c);
    struct replay *r = c->replay;
    if (!r)
        return;
    c->replay = NULL;
    if (c->is_tunnel) /* its edge hears that the retained messages are through */
        conn_mark_dirty(c);
    while (!list_is_empty(&r->items.list))
        item_free(r, container_of(r->items.list.next, struct replay_item, link));
    replay_items_fini(&r->items);
    list_del(&r->wait_link);
    if (r->barrier)
        r->barrier->replay = NULL;
    replay_aside_end(r);
    free(r->held);
    free(r);
}

/* Whoever publishes from now on finds the subscription; what was published before is under way to the store.
 */
static void wait_anew(struct replay *r)
{
    r->is_started = false;
    __atomic_thread_fence(__ATOMIC_SEQ_CST); /* the route is there before the counts are read */
    retained_fence_set(r->conn->shard->node, &r->fence);
    r->fenced_n = r->aside_n;
}

static uint64_t sum_of_others(const struct shard *sh, const uint64_t counts[NODE_SHARDS_MAX])
{
    uint64_t n = 0;
    for (uint32_t i = 0; i < sh->node->conf.shards; i++)
        n += i == sh->number ? 0 : __atomic_load_n(&counts[i], __ATOMIC_ACQUIRE);
    return n;
}

/* Returns the number of changes by other shards that the fence counts, or 0 if their live messages are known
 * to have come. In a cluster, the barrier waits for those. */
static uint64_t changes_in_mail(const struct shard *sh, const struct retained_fence *fence)
{
    const uint64_t n = sh->node->conf.is_clustered ? 0 : sum_of_others(sh, fence->given);
    return n > sh->retained_mail_seen ? n : 0;
}

void replay_add(struct conn *c, struct subscription *sub)
{
    if (!c->replay) {
        c->replay = mem_zalloc(sizeof *c->replay);
        c->replay->conn = c;
        replay_items_init(&c->replay->items, c->shard->node->conf.seed);
        list_init(&c->replay->wait_link);
    }
    wait_anew(c->replay);
    c->replay->changes_in_mail = changes_in_mail(c->shard, &c->replay->fence);
    c->replay->may_fence_again = c->replay->changes_in_mail != 0;
    replay_del(c, sub);
    struct replay_item *it = mem_zalloc(sizeof *it);
    it->sub = sub;
    sub->is_replayed = 1;
    sub_pass_reset(sub);
    replay_items_add(&c->replay->items, it);
}

void replay_del(struct conn *c, const struct subscription *sub)
{
    struct replay_item *it = c->replay && sub->is_replayed ? replay_items_of(&c->replay->items, sub) : NULL;
    if (it)
        item_free(c->replay, it);
}

/* ---- waiting -------------------------------------------------------------------------------------- */

bool replay_is_waiting(const struct conn *c)
{
    const struct replay *r = c->replay;
    return r && !r->is_started &&
           (r->changes_in_mail || !retained_fence_is_passed(c->shard->node, &r->fence));
}

void replay_hold(struct conn *c, struct pending *p)
{
    struct replay *r = c->replay;
    r->held = mem_realloc(r->held, sizeof(struct pending *) * (r->held_n + 1));
    r->held[r->held_n++] = pending_ref(p);
}

/* Every peer knows the route: what it published without it has come here before its answer. */
static void on_barrier(struct shard *sh, void *arg, enum reason code)
{
    struct replay_barrier *b = arg;
    struct replay *r = b->replay;
    (void)code;
    (void)sh;
    free(b);
    if (!r)
        return;
    r->barrier = NULL;
    wait_anew(r);
    replay_run(r->conn);
}

struct pending *replay_barrier(struct conn *c)
{
    struct replay *r = c->replay;
    if (r->barrier)
        r->barrier->replay = NULL; /* the later one is enough */
    r->barrier = mem_zalloc(sizeof *r->barrier);
    r->barrier->replay = r;
    return pending_new_call(on_barrier, free, r->barrier);
}

static void on_hurry(struct shard *sh, void *arg)
{
    (void)arg;
    persist_hurry(sh);
}

/* Deferred changes, and those of other nodes, wait for company when nobody wants to see them. */
static void hurry(struct shard *sh, const struct replay *r)
{
    const struct node *node = sh->node;
    const bool may_wait = node->conf.is_clustered || node->conf.flush_interval_ms;
    for (uint32_t i = 0; may_wait && i < node->conf.shards; i++) {
        if (retained_fence_is_passed_by(node, &r->fence, i))
            continue;
        if (i == sh->number)
            persist_hurry(sh);
        else
            shard_call(sh, i, on_hurry, NULL);
    }
}

static void wake(struct shard *sh, void *arg);

/* Returns true, and has wake() called later, if the changes before the fence are not all stored yet. */
static bool fence_await(struct shard *sh, struct replay *r)
{
    if (retained_fence_is_passed(sh->node, &r->fence))
        return false;
    if (list_is_empty(&r->wait_link)) {
        list_push(&sh->replays, &r->wait_link);
        hurry(sh, r);
    }
    __atomic_or_fetch(&sh->node->replays_waiting, 1ull << sh->number, __ATOMIC_ACQ_REL);
    __atomic_thread_fence(__ATOMIC_SEQ_CST);           /* the flag is set before the counts are read again */
    if (retained_fence_is_passed(sh->node, &r->fence)) /* done between the look and the flag */
        shard_call(sh, sh->number, wake, NULL);
    return true;
}

static void on_mail_seen(struct shard *sh, void *arg)
{
    sh->retained_mail_seen = sh->retained_mail_awaited;
    wake(sh, arg);
}

/* Returns true, and has wake() called later, if live messages from before the fence may be in the mailbox.
 * The live messages of all stored changes were posted, so one call to the shard itself comes behind them, and
 * serves every replay whose fence has been passed. */
static bool mail_await(struct shard *sh, struct replay *r)
{
    if (r->changes_in_mail <= sh->retained_mail_seen)
        return false;
    if (list_is_empty(&r->wait_link))
        list_push(&sh->replays, &r->wait_link);
    if (sh->retained_mail_awaited == sh->retained_mail_seen) {
        sh->retained_mail_awaited = sum_of_others(sh, sh->node->retained_done);
        shard_call(sh, sh->number, on_mail_seen, NULL);
    }
    return true;
}

/* A live message may have been sent to this shard for a subscriber who has left since. Then a newer one may
 * be only in the store, and a second fence shows which is newer. In a cluster, the barrier sets that fence.
 */
static bool second_fence_await(struct shard *sh, struct replay *r)
{
    if (!r->may_fence_again || r->aside_n <= r->fenced_n)
        return false;
    wait_anew(r);
    r->may_fence_again = false;
    return fence_await(sh, r);
}

/* False: it has to wait, or its connection has ended. */
static bool start(struct replay *r)
{
    struct conn *c = r->conn;
    struct shard *sh = c->shard;
    if (r->barrier || fence_await(sh, r) || mail_await(sh, r) || second_fence_await(sh, r))
        return false;
    r->is_started = true;
    /* The retained messages have missed the commit of the subscription, so the SUBACK waits for theirs. */
    for (uint32_t i = 0; r->changes_in_mail && session_is_persistent(c->session) && i < r->held_n; i++)
        session_await_store(c->session, pending_ref(r->held[i]));
    held_release(c);
    if (c->replay == r)
        replay_aside_release(r);
    return c->replay == r;
}

/* ---- sending -------------------------------------------------------------------------------------- */

static bool has_room(const struct conn *c)
{
    const struct sendq *q = c->session->q;
    /* In a partition those with QoS 2 wait for a commit, which they are to share. */
    uint32_t queued_max = c->is_tunnel ? c->session->inflight_max : REPLAY_QUEUED_MAX;
    return outbuf_bytes(&c->out) < REPLAY_OUT_BYTES && (!q || q->next - q->sent < queued_max);
}

void replay_send(struct shard *sh, struct subscription *sub, struct bytes record)
{
    struct publication p = {.look = DELIVER_REPLAYS};
    if (!msg_record_view(record, sh->wall_ms, &p.m, &p.origin) || (p.m.has_expiry && p.m.expiry_s == 0))
        return;
    p.origin = 0; /* No Local is about live messages; a client may read back what it has stored */
    publication_share_payload(sh, &p);
    deliver_sub(sh, &p, sub, true); /* [MQTT-3.3.1-8] of 3.1.1 */
    publication_fini(sh, &p);
}

struct replay_ctx {
    struct conn *conn;
    struct replay_item *item;
};

static bool replay_one(void *ctx, struct bytes key, struct bytes record)
{
    const struct replay_ctx *x = ctx;
    struct bytes topic = key;
    if (!has_room(x->conn))
        return false;
    bool is_early = x->item->early.now &&
                    (key.n <= RETAINED_PREFIX_MAX || msg_record_topic(record, &topic)) &&
                    replay_is_early(x->conn->shard, x->item, topic);
    if (!is_early)
        replay_send(x->conn->shard, x->item->sub, record);
    return true;
}

static void go_on(struct shard *sh, void *arg);

static void go_on_later(struct shard *sh)
{
    if (!sh->replays_are_called)
        shard_call(sh, sh->number, go_on, NULL);
    sh->replays_are_called = true;
}

static void go_on(struct shard *sh, void *arg)
{
    struct list *l;
    (void)arg;
    sh->replays_are_called = false;
    for (unsigned i = 0; i < RUNS_MAX && (l = list_pop(&sh->replays_tired)); i++)
        replay_run(container_of(l, struct replay, wait_link)->conn);
    if (!list_is_empty(&sh->replays_tired))
        go_on_later(sh);
}

void replay_run(struct conn *c)
{
    struct replay *r = c->replay;
    struct shard *sh = c->shard;
    uint32_t steps = STEPS_MAX;
    if (!r || r->is_running || (!r->is_started && !start(r)))
        return;
    r->is_running = true;
    while (!list_is_empty(&r->items.list)) {
        struct replay_ctx x = {c, container_of(r->items.list.next, struct replay_item, link)};
        switch (retained_scan(sh, route_filter(x.item->sub->route), &r->place, &steps, replay_one, &x)) {
        case RETAINED_SCAN_DONE:
            item_free(r, x.item);
            continue;
        case RETAINED_SCAN_STOPPED:
            c->out_waits = 1; /* the drained buffer, or an acknowledgement, calls again */
            break;
        case RETAINED_SCAN_TIRED:
            if (list_is_empty(&r->wait_link))
                list_push(&sh->replays_tired, &r->wait_link);
            go_on_later(sh);
            break;
        }
        r->is_running = false;
        return;
    }
    replay_free(c);
}

/* Those that wait for a commit look again. */
static void wake(struct shard *sh, void *arg)
{
    struct list ready;
    (void)arg;
    list_init(&ready);
    __atomic_and_fetch(&sh->node->replays_waiting, ~(1ull << sh->number), __ATOMIC_ACQ_REL);
    list_splice(&ready, &sh->replays);
    struct list *l;
    while ((l = list_pop(&ready)))
        replay_run(container_of(l, struct replay, wait_link)->conn);
}

void retained_on_stored(struct shard *sh, uint64_t n, enum err result)
{
    struct node *node = sh->node;
    __atomic_sub_fetch(&node->retained_arriving, sh->persist.retained_bytes_sealed, __ATOMIC_RELAXED);
    sh->persist.retained_bytes_sealed = 0;
    __atomic_store_n(&node->retained_arrived[sh->number], sh->persist.retained_arrived_sealed,
                     __ATOMIC_RELEASE);
    struct persist *p = &sh->persist;
    if (result != OK) {
        p->has_lost_retained |= node->retained_done[sh->number] != n;
        p->urgent |= p->has_lost_retained; /* there may be no other reason for a batch */
    } else if (p->has_lost_retained) {     /* they can be stored now, and are asked for behind the changes
                                              themselves */
        p->has_lost_retained = 0;
        if (node->conf.is_clustered)
            mail_push(sh, MAIL_TO_CLUSTER, &(struct mail){.kind = MAIL_RETAINED});
    }
    __atomic_store_n(&node->retained_done[sh->number], n, __ATOMIC_SEQ_CST);
    uint64_t waiting = __atomic_load_n(&node->replays_waiting, __ATOMIC_SEQ_CST);
    for (; waiting; waiting &= waiting - 1) {
        uint32_t to = (uint32_t)__builtin_ctzll(waiting);
        if (to == sh->number)
            wake(sh, NULL);
        else
            shard_call(sh, to, wake, NULL);
    }
}
