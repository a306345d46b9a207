/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/deliver.h"
#include "node/core/publication.h"
#include "node/core/roam/debts.h"
#include "node/core/roam/debts_i.h"
#include "node/core/roam/handoff.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* What is owed goes to a member that is back: read from the store, sent, deleted when it is answered. */

enum { WINDOW = 512, WINDOW_BYTES = 4 << 20, AGAIN_MS = 250 };

/* ---- one ------------------------------------------------------------------------------------------ */

static void debt_free(struct creditor *c, struct debt *d)
{
    list_del(&d->link);
    c->list_n--;
    c->list_bytes -= d->bytes;
    c->refused_n -= d->is_refused;
    msg_unref(d->msg);
    free(d);
}

void creditor_drop_list(struct creditor *c)
{
    while (!list_is_empty(&c->list))
        debt_free(c, container_of(c->list.next, struct debt, link));
}

static void debt_send(struct shard *sh, struct creditor *c, struct debt *d)
{
    struct publication p = {.m = msg_view(d->msg, sh->wall_ms), .msg = msg_ref(d->msg), .uid = d->uid};
    p.pending = pending_new_handoff(debts_on_answer, d->number);
    LOG(sh->node->conf.log, LOG_DEBUG, "debt sent number=%llx uid=%llx", (unsigned long long)d->number,
        (unsigned long long)d->uid);
    forward_debt(sh, &p, &c->chunk, debt_peer(d->number), bytes_of(d->text, d->filter_n),
                 bytes_of(d->text + d->filter_n, d->group_n));
    publication_fini(sh, &p);
}

/* The peer has it, or need not have it any more. */
static void debt_end(struct shard *sh, struct creditor *c, struct debt *d)
{
    uint32_t peer = debt_peer(d->number);
    debts_settle(sh, d->number, debt_comes_once(d->msg->qos, bytes_of(d->text, d->group_n)) ? d->uid : 0);
    debt_less(sh, peer, d->bytes);
    sh->debts.due |= 1ull << peer;
    debt_free(c, d);
}

/* To the end of the list, and on its way. */
static void debt_begin(struct shard *sh, struct creditor *c, struct debt *d)
{
    list_push(&c->list, &d->link);
    c->list_n++;
    c->list_bytes += d->bytes;
    c->next = d->number >= c->next ? d->number + 1 : c->next;
    if (msg_is_expired(d->msg, sh->wall_ms)) {
        COUNT(sh, DROPPED_EXPIRED);
        debt_end(sh, c, d);
    } else {
        debt_send(sh, c, d);
    }
}

void debt_send_fresh(struct shard *sh, struct creditor *c, const struct debt_fresh *f)
{
    struct debt *d = mem_alloc(sizeof *d);
    *d = (struct debt){.number = f->number, .uid = f->msg->uid, .msg = f->msg, .bytes = f->bytes};
    debt_begin(sh, c, d);
}

/* ---- reading -------------------------------------------------------------------------------------- */

static struct debt *debt_read(uint64_t number, struct bytes value)
{
    struct cursor at = cursor_of(value);
    struct bytes id, group = {0}, filter = {0};
    uint32_t to;
    uint64_t uid;
    if (!cursor_u32(&at, &to) || !cursor_bytes(&at, NODE_ID_N, &id) || !cursor_u64(&at, &uid))
        return NULL;
    struct msg *m = msg_record_take(&at);
    if (!m)
        return NULL;
    if (cursor_left(&at) && (!cursor_lenbytes(&at, &group) || !cursor_lenbytes(&at, &filter))) {
        msg_unref(m);
        return NULL;
    }
    m->uid = uid;
    struct debt *d = mem_alloc(sizeof *d + filter.n + group.n);
    *d = (struct debt){.number = number,
                       .uid = uid,
                       .msg = m,
                       .bytes = value.n,
                       .filter_n = (uint16_t)filter.n,
                       .group_n = (uint16_t)group.n};
    bytes_put(bytes_put(d->text, filter), group);
    return d;
}

static void damaged(struct shard *sh, struct creditor *c, uint64_t number, uint32_t bytes)
{
    LOG(sh->node->conf.log, LOG_ERROR, "store damaged message for another node skipped number=%llx",
        (unsigned long long)number);
    COUNT(sh, DROPPED_DAMAGED);
    c->next = number + 1;
    debts_settle(sh, number, 0);
    debt_less(sh, debt_peer(number), bytes);
}

/* The queue of this one is read to its end: on to the next one, or there is no more. */
static void queue_next(const struct shard *sh, struct creditor *c)
{
    uint32_t shard = debt_shard(c->next);
    if (shard == sh->number)
        c->is_tail = true;
    else
        c->next = debt_first(debt_peer(c->next), shard - sh->node->conf.shards);
}

static void later(struct shard *sh, uint32_t peer, struct creditor *c, uint32_t ms)
{
    c->again_ms = sh->now_ms + ms;
    sh->debts.refused |= 1ull << peer;
}

/* Is the batch under way in the store already, though this shard has not heard so yet? */
static bool sees_sealed(const struct shard *sh)
{
    const struct debts_fresh *d = &sh->debts.sealed;
    uint8_t key[DEBT_KEY_N];
    struct bytes value;
    uint32_t i = 0;
    while (i < d->n && !d->v[i].msg)
        i++;
    return i < d->n && store_get(sh->reader, STORE_HANDOFF, debt_key(key, d->v[i].number), &value) == OK;
}

/* More of them into memory, and on their way. */
static void load(struct shard *sh, struct creditor *c)
{
    uint8_t from[DEBT_KEY_N];
    struct bytes key, value;
    uint64_t queue = c->next >> 48;
    if (store_read_begin(sh->reader) != OK) {
        later(sh, debt_peer(c->next), c, AGAIN_MS);
        return;
    }
    const uint64_t start = c->next;
    const bool is_seen = sees_sealed(sh);
    enum err e = store_seek(sh->reader, STORE_HANDOFF, debt_key(from, c->next), &key, &value);
    while (c->list_n < WINDOW && c->list_bytes < WINDOW_BYTES) {
        uint64_t number = key.n == DEBT_KEY_N ? be64_get(key.p) : UINT64_MAX;
        if ((e != OK && e != ERR_CORRUPT) || number >> 48 != queue || debt_is_note(sh, number)) {
            queue_next(sh, c);
            break;
        }
        const bool is_settled = creditor_has_settled(c, number);
        struct debt *d = e == OK && !is_settled ? debt_read(number, value) : NULL;
        if (is_settled)
            c->next = number + 1;
        else if (d)
            debt_begin(sh, c, d);
        else
            damaged(sh, c, number, value.n);
        e = store_next(sh->reader, &key, &value);
    }
    store_read_end(sh->reader);
    if (is_seen && c->next >> 48 == queue) {
        c->seen_from = c->seen_to ? c->seen_from : start;
        c->seen_to = c->next;
    }
}

/* ---- the turn ------------------------------------------------------------------------------------- */

static struct fchunk *kept_take(struct creditor *c)
{
    struct fchunk *chunk = c->kept;
    c->kept = NULL;
    c->kept_end = &c->kept;
    return chunk;
}

static void kept_send(struct shard *sh, struct creditor *c)
{
    for (struct fchunk *chunk = kept_take(c), *next; chunk; chunk = next) {
        next = chunk->next;
        chunk->next = NULL;
        forward_post(sh, &chunk);
    }
}

/* It does not come to their turn. */
static void kept_owe(struct shard *sh, struct creditor *c)
{
    for (struct fchunk *chunk = kept_take(c), *next; chunk; chunk = next) {
        next = chunk->next;
        forward_returned(sh, chunk);
    }
}

/* All that is stored is on its way: what is new may follow directly, behind what is being stored. */
static void turn(struct shard *sh, struct creditor *c, uint64_t bit)
{
    struct debts *d = &sh->debts;
    d->owed &= ~bit;
    if (c->fresh_n) {
        d->turning |= bit;
        return;
    }
    d->turning &= ~bit;
    kept_send(sh, c);
}

static void pay(struct shard *sh, uint32_t peer, struct creditor *c)
{
    if (debts_is_away(&sh->debts, peer) || c->is_waiting || sh->now_ms < c->again_ms)
        return;
    while (!c->is_tail && !c->refused_n && !c->is_full && c->list_n < WINDOW / 2 &&
           c->list_bytes < WINDOW_BYTES / 2 && sh->now_ms >= c->again_ms)
        load(sh, c);
    if (c->chunk)
        forward_post(sh, &c->chunk);
    if (c->is_tail && !c->refused_n && !c->is_full)
        turn(sh, c, 1ull << peer);
}

struct debts_mark {
    struct list link;
    uint64_t peers;
    void (*fn)(struct shard *sh, void *arg);
    void (*drop)(void *arg);
    void *arg;
};

static void marks_look(struct shard *sh)
{
    struct debts *d = &sh->debts;
    struct list todo, *l;
    list_init(&todo);
    list_splice(&todo, &d->marks);
    while ((l = list_pop(&todo))) {
        struct debts_mark *m = container_of(l, struct debts_mark, link);
        if (m->peers & d->here & (d->owed | d->turning)) {
            list_push(&d->marks, l);
            continue;
        }
        m->fn(sh, m->arg);
        free(m);
    }
}

void debts_wait(struct shard *sh, uint64_t peers, void (*fn)(struct shard *sh, void *arg),
                void (*drop)(void *arg), void *arg)
{
    struct debts_mark *m = mem_alloc(sizeof *m);
    *m = (struct debts_mark){.peers = peers, .fn = fn, .drop = drop, .arg = arg};
    list_push(&sh->debts.marks, &m->link);
    marks_look(sh);
}

void debts_drop_marks(struct debts *d)
{
    struct list *l;
    while ((l = list_pop(&d->marks))) {
        struct debts_mark *m = container_of(l, struct debts_mark, link);
        m->drop(m->arg);
        free(m);
    }
}

void debts_pay(struct shard *sh)
{
    struct debts *d = &sh->debts;
    while (d->due) {
        uint32_t peer = (uint32_t)__builtin_ctzll(d->due);
        d->due &= d->due - 1;
        if (d->of[peer])
            pay(sh, peer, d->of[peer]);
    }
    marks_look(sh);
}

bool debts_are_open(const struct shard *sh)
{
    const struct debts *d = &sh->debts;
    for (uint32_t i = 0; i < PEERS_MAX; i++) {
        if (d->of[i] && (d->here >> i & 1) && d->of[i]->count)
            return true;
    }
    return d->fresh.n || d->sealed.n;
}

/* ---- answers -------------------------------------------------------------------------------------- */

static struct debt *debt_find(const struct creditor *c, uint64_t number)
{
    list_each (l, &c->list) {
        struct debt *d = container_of(l, struct debt, link);
        if (d->number == number)
            return d;
    }
    return NULL;
}

/* The peer's store could not write: it gets it again, and what is new goes behind it. */
static void on_refused(struct shard *sh, uint32_t peer, struct creditor *c, struct debt *d)
{
    uint64_t bit = 1ull << peer;
    c->refused_n += !d->is_refused;
    d->is_refused = true;
    c->is_tail = false;
    c->is_full = true;
    if (sh->now_ms >= c->again_ms) /* the first one of a turn; soon, since all for the peer waits behind it */
        later(sh, peer, c, AGAIN_MS);
    sh->debts.owed |= bit;
    sh->debts.turning &= ~bit;
    kept_owe(sh, c);
}

/* The members of the group that were there have gone: a message of QoS 1 is for others. */
static void share_again(struct shard *sh, uint32_t peer, const struct debt *d)
{
    struct publication p = {.m = msg_view(d->msg, sh->wall_ms), .msg = msg_ref(d->msg)};
    share_deliver_again(sh, &p, bytes_of(d->text, d->filter_n), bytes_of(d->text + d->filter_n, d->group_n),
                        peer);
    publication_fini(sh, &p);
}

void debts_on_answer(struct shard *sh, uint64_t number, enum reason code)
{
    struct creditor *c = sh->debts.of[debt_peer(number)];
    struct debt *d = c ? debt_find(c, number) : NULL;
    LOG(sh->node->conf.log, LOG_DEBUG, "debt answered number=%llx code=0x%02x", (unsigned long long)number,
        (unsigned)code);
    if (!d)
        return;
    if (code == RC_IMPLEMENTATION_SPECIFIC) {
        on_refused(sh, debt_peer(number), c, d);
        return;
    }
    if (code == RC_NO_MATCHING_SUBSCRIBERS && d->group_n && d->msg->qos == 1)
        share_again(sh, debt_peer(number), d);
    if (c->is_full && c->refused_n) /* the others, too */
        later(sh, debt_peer(number), c, 0);
    c->is_full = false;
    debt_end(sh, c, d);
}

void debts_tick(struct shard *sh)
{
    struct debts *d = &sh->debts;
    for (uint64_t left = d->refused; left; left &= left - 1) {
        uint32_t peer = (uint32_t)__builtin_ctzll(left);
        struct creditor *c = d->of[peer];
        if (sh->now_ms < c->again_ms)
            continue;
        d->refused &= ~(1ull << peer);
        d->due |= 1ull << peer;
        list_each (l, &c->list) {
            struct debt *one = container_of(l, struct debt, link);
            if (!one->is_refused)
                continue;
            one->is_refused = false;
            c->refused_n--;
            debt_send(sh, c, one);
            if (c->is_full)
                break;
        }
    }
}

/* ---- who answers ---------------------------------------------------------------------------------- */

void debts_away(struct shard *sh, void *arg)
{
    struct debts_order *o = arg;
    struct debts *d = &sh->debts;
    struct creditor *c = d->of[o->peer];
    uint64_t bit = 1ull << o->peer;
    d->here &= ~bit;
    d->turning &= ~bit;
    d->refused &= ~bit;
    d->owed |= bit;
    forward_flush_peer(sh, o->peer);
    if (c) {
        /* All of it is on disk. */
        creditor_drop_list(c);
        if (c->chunk)
            fchunk_drop(c->chunk);
        c->chunk = NULL;
        c->is_tail = c->is_waiting = false;
        c->again_ms = 0;
        c->is_full = false;
        kept_owe(sh, c);
    }
    marks_look(sh);
    shard_mesh_call(sh, o->done, free, o);
}

static void on_waited(struct shard *sh, void *arg, enum reason code)
{
    struct debts_order *o = arg;
    struct creditor *c = sh->debts.of[o->peer];
    (void)code; /* what a failed commit had is not owed */
    if (c && c->is_waiting) {
        c->is_waiting = false;
        creditor_note_settled(&sh->debts, o->peer);
        sh->debts.due |= 1ull << o->peer;
    }
    free(o);
}

void debts_here(struct shard *sh, void *arg)
{
    struct debts_order *o = arg;
    struct debts *d = &sh->debts;
    struct creditor *c = creditor_get(sh, o->peer);
    d->here |= 1ull << o->peer;
    d->due |= 1ull << o->peer;
    c->is_tail = c->count == 0;
    c->next = debt_first(o->peer, c->is_tail ? sh->number : c->shard_first);
    if (c->is_tail) {
        free(o);
        return;
    }
    /* Of what was stored last some may belong before what is there already. */
    struct pending *w = pending_new_call(on_waited, free, o);
    c->is_waiting = true;
    persist_await(sh, w);
    persist_hurry(sh);
}
