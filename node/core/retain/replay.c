/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/conn.h"
#include "node/core/retain/replay_i.h"

#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* The life of a replay, and what it waits for before it runs. */

enum {
    RUNS_MAX = 4,              /* replays that go on in one turn: some milliseconds for the other clients */
    OFFLINE_TOPICS_MAX = 1024, /* in queued_topics of a replay that its connection leaves */
};

void replays_init(struct shard *sh)
{
    list_init(&sh->replays.connected);
    list_init(&sh->replays.fenced);
    list_init(&sh->replays.tired);
    ptrtab_init(&sh->replays.by_session, offsetof(struct replay_items, hash), NULL);
}

void replays_fini(struct shard *sh)
{
    ptrtab_fini(&sh->replays.by_session);
}

void replay_free(struct session *s)
{
    struct replay *r = replay_of(s);
    if (!r)
        return;
    CHECK(!r->conn);
    replay_items_fini(&r->items);
    uidset_fini(&r->queued_topics);
    free(r->held);
    free(r);
}

static void held_release(struct conn *c)
{
    while (c->replay && c->replay->held_n)
        pending_release(c->shard, c->replay->held[--c->replay->held_n], RC_SUCCESS);
}

void replay_detach(struct conn *c)
{
    held_release(c);
    struct replay *r = c->replay;
    if (!r)
        return;
    c->replay = NULL;
    if (c->is_tunnel) /* its edge hears that the retained messages are through */
        conn_mark_dirty(c);
    list_del(&r->wait_link);
    list_del(&r->connected_link);
    c->shard->replays.connected_n--;
    if (r->barrier)
        r->barrier->replay = NULL;
    r->barrier = NULL;
    replay_mail_abandon(r);
    replay_live_end(r);
    r->conn = NULL;
    r->is_running = false;
    if (!replay_is_resumable(c->session) || (!r->items.n && !replay_has_queued(r)))
        replay_free(c->session);
    else if (r->queued_topics.n > OFFLINE_TOPICS_MAX)
        uidset_fini(&r->queued_topics);
}

/* Whoever publishes from now on finds the subscription; what was published before is under way to the store.
 */
static void wait_anew(struct replay *r)
{
    r->is_started = false;
    __atomic_thread_fence(__ATOMIC_SEQ_CST); /* the route is there before the counts are read */
    retained_fence_set(r->conn->shard->node, &r->fence);
    r->fenced_n = r->aside_n;
    r->mail.seen_ms = r->conn->shard->wall_ms;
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

static void wait_begin(struct replay *r)
{
    wait_anew(r);
    r->changes_in_mail = changes_in_mail(r->conn->shard, &r->fence);
    r->may_fence_again = r->changes_in_mail != 0;
    r->is_overtaken = client_id_is_bridge(session_id(r->items.session)); /* see replay_is_resumable() */
}

static void replay_link(struct replay *r, struct conn *c)
{
    r->conn = c;
    c->replay = r;
    list_push(&c->shard->replays.connected, &r->connected_link);
    c->shard->replays.connected_n++;
}

void replay_attach(struct conn *c)
{
    struct replay *r = replay_of(c->session);
    if (!r)
        return;
    while (r->items.n && !c->settings->retain_available)
        replay_finish(r, container_of(r->items.list.next, struct replay_item, link));
    replay_link(r, c);
    wait_begin(r);
    r->holds_all_topics = true;
    r->is_started = list_is_empty(&r->fresh) && !replay_is_waiting(c);
    c->out_waits = 1; /* it runs behind the CONNACK */
}

static struct replay *replay_get(struct session *s)
{
    struct replay *r = replay_of(s);
    if (r)
        return r;
    r = mem_zalloc(sizeof *r);
    replay_items_init(&r->items, s);
    list_init(&r->fresh);
    list_init(&r->dirty);
    list_init(&r->wait_link);
    list_init(&r->behind_store);
    list_init(&r->behind_queue);
    if (s->conn)
        replay_link(r, s->conn);
    return r;
}

void replay_add(struct conn *c, struct subscription *sub)
{
    struct replay *r = replay_get(c->session);
    struct replay_item *it = replay_item_of(sub);
    wait_begin(r);
    if (it)
        replay_item_restart(it);
    else
        it = replay_items_add(&r->items, sub);
    if (list_is_empty(&it->fresh_link))
        list_push(&r->fresh, &it->fresh_link);
    if (replay_is_resumable(c->session))
        replay_probe(r, it);
}

void replay_restore(struct subscription *sub, const struct record_replay *stored)
{
    if (stored->is_due && !sub->is_replayed)
        replay_item_restore(replay_items_add(&replay_get(sub->session)->items, sub), stored);
}

void replay_del(const struct subscription *sub)
{
    struct replay_item *it = replay_item_of(sub);
    if (it)
        replay_items_del(replay_items_of(sub->session), it);
}

/* ---- waiting -------------------------------------------------------------------------------------- */

bool replay_is_waiting(const struct conn *c)
{
    const struct replay *r = c->replay;
    return r && !r->is_started &&
           (r->changes_in_mail || !retained_fence_is_passed(c->shard->node, &r->fence));
}

bool replay_is_unstored(const struct conn *c)
{
    return c->replay && !list_is_empty(&c->replay->dirty);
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
        list_push(&sh->replays.fenced, &r->wait_link);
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
        list_push(&sh->replays.fenced, &r->wait_link);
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

/* The store has all that was published before the SUBSCRIBE. A position that only now proves to be needed has
 * missed the commit of the subscription, so the SUBACK waits for the next one. */
static void fresh_settle(struct replay *r)
{
    struct session *s = r->items.session;
    bool needs_commit = false;
    for (struct list *l; (l = list_pop(&r->fresh));) {
        struct replay_item *it = container_of(l, struct replay_item, fresh_link);
        if (it->is_durable || !replay_is_resumable(s))
            continue;
        replay_probe(r, it);
        needs_commit |= it->is_durable;
        if (!it->is_durable)
            replay_finish(r, it);
    }
    for (uint32_t i = 0; needs_commit && !session_persist(s)->has_failed && i < r->held_n; i++)
        session_await_store(s, pending_ref(r->held[i]));
}

/* The SUBACK comes first. But it may stand behind the PUBACK of a message that a replay holds aside, and then
 * each would wait for the other. */
static bool suback_is_awaited(const struct replay *r)
{
    const struct ackq *acks = r->conn->ackq;
    return r->items.n && acks && acks->subacks && (acks->next.first->suback || !replay_aside_is_awaited(r));
}

enum start_when { START_BEHIND_SUBACK, START_NOW };

/* False: it has to wait, or its connection has ended. */
static bool start(struct replay *r, enum start_when when)
{
    struct conn *c = r->conn;
    struct shard *sh = c->shard;
    if (r->barrier || fence_await(sh, r) || mail_await(sh, r) || second_fence_await(sh, r))
        return false;
    r->may_fence_again = false;
    r->holds_all_topics = true;
    fresh_settle(r);
    r->is_running = true; /* each SUBACK calls replay_run() */
    held_release(c);
    if (c->replay != r)
        return false;
    r->is_running = false;
    if (when == START_BEHIND_SUBACK && suback_is_awaited(r))
        return false;
    r->is_started = true;
    replay_aside_release(r);
    return c->replay == r;
}

/* ---- running -------------------------------------------------------------------------------------- */

static void go_on(struct shard *sh, void *arg);

static void go_on_later(struct shard *sh)
{
    if (!sh->replays.is_called)
        shard_call(sh, sh->number, go_on, NULL);
    sh->replays.is_called = true;
}

static void go_on(struct shard *sh, void *arg)
{
    struct list *l;
    (void)arg;
    sh->replays.is_called = false;
    for (unsigned i = 0; i < RUNS_MAX && (l = list_pop(&sh->replays.tired)); i++)
        replay_run(container_of(l, struct replay, wait_link)->conn);
    if (!list_is_empty(&sh->replays.tired))
        go_on_later(sh);
}

static void piece_run(struct replay *r)
{
    struct conn *c = r->conn;
    r->is_running = true;
    replay_on_queue_step(c);
    switch (replay_send_piece(r)) {
    case RETAINED_SCAN_DONE:
        replay_behind_release(r);
        break;
    case RETAINED_SCAN_STOPPED:
        c->out_waits = 1; /* the drained buffer, or an acknowledgement, calls again */
        break;
    case RETAINED_SCAN_TIRED:
        if (list_is_empty(&r->wait_link))
            list_push(&c->shard->replays.tired, &r->wait_link);
        go_on_later(c->shard);
        break;
    }
    r->is_running = false;
    if (!r->items.n && !r->behind_bytes && !replay_has_queued(r))
        replay_detach(c);
}

void replay_run(struct conn *c)
{
    struct replay *r = c->replay;
    if (r && !r->is_running && (r->is_started || start(r, START_BEHIND_SUBACK)))
        piece_run(r);
    if (c->replay)
        replay_touch(c->replay);
}

void replay_on_unsubscribe(struct conn *c, struct bytes filter)
{
    struct replay *r = c->replay;
    struct topic_filter f;
    const struct subscription *sub =
        r && topic_filter_parse(filter, 0, &f) == TOPIC_OK ? session_sub_of(c->session, &f) : NULL;
    if (sub && sub->is_replayed && !r->is_started && start(r, START_NOW))
        replay_run(c);
}

/* Whether neither an acknowledgement nor the out buffer is sure to make the replay go on. */
static bool needs_turn(const struct replay *r)
{
    const struct sendq *q = r->items.session->q;
    return !r->is_started || (outbuf_is_empty(&r->conn->out) && !(q && sendq_is_waiting(q))) ||
           (!r->items.n && !list_is_empty(&r->behind_store));
}

void replays_tick(struct shard *sh)
{
    list_each (l, &sh->replays.connected) {
        struct replay *r = container_of(l, struct replay, connected_link);
        if (r->behind_bytes && sh->now_ms >= r->pass_ms)
            replay_overtake(r);
        if (r->barrier || !list_is_empty(&r->wait_link) || !needs_turn(r))
            continue;
        list_push(&sh->replays.tired, &r->wait_link);
        go_on_later(sh);
    }
}

/* Those that wait for a commit look again. */
static void wake(struct shard *sh, void *arg)
{
    struct list ready;
    (void)arg;
    list_init(&ready);
    __atomic_and_fetch(&sh->node->replays_waiting, ~(1ull << sh->number), __ATOMIC_ACQ_REL);
    list_splice(&ready, &sh->replays.fenced);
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
