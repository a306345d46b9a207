/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/wave.h"

#include "node/core/conn_i.h"
#include "node/core/deliver.h"
#include "node/core/roam/forward.h"
#include "node/core/roam/handoff.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "node/route/subs_walk.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum {
    PIECE = 1000,        /* sessions in one turn */
    UNSTORED_MAX = 2000, /* sessions with something for the next batch */
    OPS_MAX = 8000,      /* operations in it */
    WAITING_MAX = 8,     /* messages; with more their publishers are not read, until half of them are out */
    SUBS_PIECE = 2000,
    SUBS_A_SESSION = 16, /* looking at so many subscriptions costs as much as serving a session */
};

/* A message on its way to the lists that it matched. The first `online` subscriptions of a plain list are
 * those that were served, see subs_del(); who is in several lists has the number of the wave that served it.
 */
struct wave {
    struct list link;
    struct publication p;
    uint64_t hash; /* of its topic */
    uint32_t number;
    struct subs_walk walk;
    /* Of a message of which its publisher is told before all have it: that it is kept, and who has it, is
     * stored. */
    uint64_t handoff; /* its number, see handoff.h; 0: its publisher waits */
    uint32_t pieces;
    uint32_t served_n;
    uint64_t *served;
    uint8_t how;      /* enum handoff_how: whether all this is tried again after a batch that fails */
    bool is_unstored; /* its record is in no batch that has succeeded */
};

void waves_init(struct waves *w)
{
    *w = (struct waves){0};
    list_init(&w->messages);
    list_init(&w->leaving);
}

static void go_on(struct shard *sh, void *arg);

/* In the next turn. */
static void call(struct shard *sh)
{
    if (sh->waves.is_called)
        return;
    sh->waves.is_called = true;
    shard_call(sh, sh->number, go_on, NULL);
}

/* Without room, the wave goes on when the next batch is sealed. So there has to be one. */
static bool store_has_room(struct shard *sh)
{
    const bool has_room = sh->persist.touched < UNSTORED_MAX && sh->persist.ops.ops < OPS_MAX;
    sh->persist.is_wanted |= !has_room;
    return has_room;
}

/* ---- publishers that have to wait ------------------------------------------------------------------ */

void waves_pace(struct shard *sh, const struct publication *p, uint64_t shards)
{
    if (unlikely(__atomic_load_n(&sh->node->crowded, __ATOMIC_ACQUIRE) & shards) && p->conn)
        conn_congest(p->conn);
}

static void on_room(struct shard *sh, void *arg)
{
    (void)arg;
    forward_resume(sh); /* one that waits for a peer is stopped again by its next message */
}

static void crowd_look(struct shard *sh)
{
    struct waves *ws = &sh->waves;
    uint64_t bit = 1ull << sh->number;
    if (!ws->is_crowded && ws->messages_n > WAITING_MAX) {
        ws->is_crowded = true;
        __atomic_or_fetch(&sh->node->crowded, bit, __ATOMIC_RELEASE);
    } else if (ws->is_crowded && ws->messages_n <= WAITING_MAX / 2) {
        ws->is_crowded = false;
        __atomic_and_fetch(&sh->node->crowded, ~bit, __ATOMIC_RELEASE);
        for (uint32_t i = 0; i < sh->node->conf.shards; i++)
            shard_call(sh, i, on_room, NULL);
    }
}

/* ---- a message to many ----------------------------------------------------------------------------- */

static struct wave *first_of(struct waves *ws)
{
    return list_is_empty(&ws->messages) ? NULL : container_of(ws->messages.next, struct wave, link);
}

static bool is_behind(const struct shard *sh, uint64_t hash)
{
    list_each (l, &sh->waves.messages) {
        if (container_of(l, struct wave, link)->hash == hash)
            return true;
    }
    return false;
}

static void wave_free(struct shard *sh, struct wave *w)
{
    list_del(&w->link);
    sh->waves.messages_n--;
    publication_answer_late(sh, &w->p);
    subs_walk_fini(&w->walk);
    free(w->served);
    free(w);
    crowd_look(sh);
}

/* Who is connected is served at once: several messages then leave with one send. */
static bool is_many(const struct shard *sh, const struct match *match)
{
    uint64_t n = 0;
    if (sh->sessions.n - sh->online_n < WAVE_MIN)
        return false;
    for (uint32_t i = 0; i < match->local_n && n < WAVE_MIN; i++)
        n += match->local[i]->n;
    return n >= WAVE_MIN;
}

/* True also of one that was not there when the message came. */
static bool is_served(const struct session *s, const struct wave *w)
{
    return (int32_t)(s->wave - w->number) >= 0;
}

static void serve(struct shard *sh, struct wave *w, struct session *s, int32_t *work)
{
    --*work;
    if (is_served(s, w))
        return;
    s->wave = w->number;
    *work -= (int32_t)(deliver_merged(sh, &w->p, s) / SUBS_A_SESSION);
    if (w->handoff)
        w->served[w->served_n++] = s->number;
}

static void served_note(struct shard *sh, struct wave *w)
{
    if (w->served_n)
        handoff_served(sh, w->handoff, w->pieces++, w->served, w->served_n, HANDOFF_KEPT);
    w->served_n = 0;
}

/* Goes on from list to list until *work is used up. True: all are served. */
static bool lists_step(struct shard *sh, struct wave *w, int32_t *work)
{
    for (struct sublist *l; (l = subs_walk_list(&w->walk, &sh->subs, w->p.m.topic));) {
        if (*work <= 0)
            return false;
        for (struct subscription *sub; *work > 0 && (sub = subs_walk_next(l));)
            serve(sh, w, sub->session, work);
    }
    return true;
}

static void wave_view(struct shard *sh, struct wave *w)
{
    w->p.m = msg_view(w->p.msg, sh->wall_ms);
    publication_encode_anew(&w->p);
}

/* True: it is done. */
static bool wave_step(struct shard *sh, struct wave *w, int32_t *work)
{
    wave_view(sh, w);
    if (w->handoff && !w->served)
        w->served = mem_alloc(PIECE * sizeof *w->served);
    sh->handoff_taking = w->handoff;
    bool is_done = lists_step(sh, w, work);
    sh->handoff_taking = 0;
    served_note(sh, w);
    if (is_done && w->handoff)
        handoff_done(sh, w->handoff, w->pieces);
    return is_done;
}

static void record_await(struct shard *sh, struct wave *w);

static void on_record(struct shard *sh, void *arg, enum reason code)
{
    struct wave *w = arg;
    if (code < RC_UNSPECIFIED_ERROR) {
        w->is_unstored = false;
        w->how = HANDOFF_KEPT;
        call(sh);
    } else if (w->how == HANDOFF_KEPT) {
        record_await(sh, w);
    } else { /* so its publisher was told, and sends it again */
        wave_free(sh, w);
        call(sh);
    }
}

static void record_await(struct shard *sh, struct wave *w)
{
    persist_await(sh, pending_new_call(on_record, NULL, w));
    persist_hurry(sh);
}

/* One whose publisher stores its packet id with it, and is told of that batch. */
static void record(struct shard *sh, struct wave *w, struct publication *p, const struct msg *m)
{
    w->p.hold = w->p.handoff = 1;
    w->how = p->handoff ? HANDOFF_KEPT : HANDOFF_ONCE;
    w->handoff = sh->handoff_taking;
    sh->handoff_taking = 0;
    if (w->handoff) /* stored by the shard that it comes from */
        return;
    w->handoff = handoff_own(sh, m, (enum handoff_how)w->how);
    w->is_unstored = true;
    record_await(sh, w);
}

/* Sessions that are never served keep an old number, which must not become a newer one. */
static uint32_t number_take(struct shard *sh)
{
    struct waves *ws = &sh->waves;
    uint32_t at = 0;
    struct session *s;
    if (ws->number >= WAVE_NUMBER_MAX && list_is_empty(&ws->messages)) {
        while ((s = ptrtab_next(&sh->sessions, &at)))
            s->wave = s->partition ? s->wave : 0;
        ws->number = 0;
    }
    return ++ws->number;
}

bool wave_takes(struct shard *sh, struct publication *p, const struct match *match)
{
    struct waves *ws = &sh->waves;
    bool is_kept = p->m.qos || sh->settings->queue_qos0;
    if (!is_kept || (!is_many(sh, match) && !is_behind(sh, match->hash)))
        return false;
    struct msg *m = publication_msg(sh, p);
    if (!m)
        return false;
    struct wave *w = mem_zalloc(sizeof *w);
    w->p = (struct publication){.msg = msg_ref(m),
                                .origin = p->origin,
                                .uid = p->uid,
                                .client_hash = p->client_hash,
                                .look = p->look};
    w->hash = match->hash;
    w->number = number_take(sh);
    if (p->hold) {
        record(sh, w, p, m);
    } else {
        w->p.pending = publication_wait(p);
        w->p.rx = p->rx;
        w->p.rx_index = p->rx_index;
    }
    p->receivers++;
    list_push(&ws->messages, &w->link);
    ws->messages_n++;
    crowd_look(sh);
    waves_pace(sh, p, 1ull << sh->number);
    call(sh);
    return true;
}

static void messages_go_on(struct shard *sh)
{
    struct waves *ws = &sh->waves;
    struct wave *w;
    int32_t work = PIECE;
    while (work > 0 && store_has_room(sh) && (w = first_of(ws)) && !w->is_unstored) {
        if (wave_step(sh, w, &work))
            wave_free(sh, w);
    }
    if ((w = first_of(ws)) && !w->is_unstored && store_has_room(sh))
        call(sh);
}

void waves_give(struct session *s)
{
    struct shard *sh = s->shard;
    uint64_t served[1] = {s->number};
    list_each (l, &sh->waves.messages) {
        struct wave *w = container_of(l, struct wave, link);
        if (is_served(s, w))
            continue;
        wave_view(sh, w);
        sh->handoff_taking = w->handoff;
        w->p.handoff = w->how == HANDOFF_KEPT;
        deliver_merged(sh, &w->p, s);
        w->p.handoff = w->p.hold;
        sh->handoff_taking = 0;
        if (w->handoff)
            handoff_served(sh, w->handoff, w->pieces++, served, 1, (enum handoff_how)w->how);
        s->wave = w->number;
    }
}

/* ---- timers ---------------------------------------------------------------------------------------- */

void wave_timers(struct shard *sh)
{
    struct waves *ws = &sh->waves;
    struct wheel_timer *t = NULL;
    uint32_t n = 0;
    while (n++ < PIECE && store_has_room(sh) && (t = wheel_pop(&sh->session_wheel, sh->now_ms)))
        session_on_timer(container_of(t, struct session, timer));
    ws->has_late = n > PIECE || !store_has_room(sh);
    if (ws->has_late && store_has_room(sh))
        call(sh);
}

/* ---- subscriptions --------------------------------------------------------------------------------- */

static void subs_end(struct session *s, uint32_t n)
{
    while (s->subs_n && n--)
        session_sub_del(s, s->subs[s->subs_n - 1]);
}

/* The rest belongs to nobody: another session of its client id may begin. */
static void leave(struct session *s)
{
    struct shard *sh = s->shard;
    struct session *rest = session_new_apart(sh, session_id(s));
    rest->has_tenant = s->has_tenant;
    rest->subs = s->subs;
    rest->subs_n = s->subs_n;
    s->subs = NULL;
    s->subs_n = 0;
    for (uint32_t i = 0; i < rest->subs_n; i++) {
        rest->subs[i]->session = rest;
        rest->subs[i]->pass = SUBS_PASS_NEVER;
    }
    list_push(&sh->waves.leaving, &rest->dirty_link);
    call(sh);
}

void wave_subs_end(struct session *s)
{
    for (uint32_t i = s->subs_n;
         s->has_shared && i-- > 0;) { /* members are picked, and exclusive ones free */
        if (route_is_shared(s->subs[i]->route))
            session_sub_del(s, s->subs[i]);
    }
    subs_end(s, s->partition ? UINT32_MAX : SUBS_PIECE); /* the rest must not outlive its partition */
    if (s->subs_n)
        leave(s);
}

static void leaving_go_on(struct shard *sh)
{
    struct list *all = &sh->waves.leaving;
    if (list_is_empty(all))
        return;
    struct session *s = container_of(all->next, struct session, dirty_link);
    subs_end(s, SUBS_PIECE);
    if (!s->subs_n)
        session_free(s);
    if (!list_is_empty(all))
        call(sh);
}

/* ---- pieces ---------------------------------------------------------------------------------------- */

static void go_on(struct shard *sh, void *arg)
{
    (void)arg;
    sh->waves.is_called = false;
    messages_go_on(sh);
    leaving_go_on(sh);
    if (sh->waves.has_late)
        wave_timers(sh);
}

void waves_on_sealed(struct shard *sh)
{
    if (sh->waves.has_late || !list_is_empty(&sh->waves.messages))
        call(sh);
}

void waves_fini(struct shard *sh)
{
    struct list *l;
    while ((l = list_pop(&sh->waves.leaving)))
        session_free(container_of(l, struct session, dirty_link));
    while ((l = list_pop(&sh->waves.messages))) {
        struct wave *w = container_of(l, struct wave, link);
        pending_drop(w->p.pending);
        msg_unref(w->p.msg);
        subs_walk_fini(&w->walk);
        free(w->served);
        free(w);
    }
}
