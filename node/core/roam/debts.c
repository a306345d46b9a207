/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/publication.h"
#include "node/core/roam/debts.h"
#include "node/core/roam/debts_i.h"

#include "node/core/note.h"
#include "node/core/roam/handoff.h"
#include "node/core/roam/roster.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/kit/uidmax.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { HEAD_N = 4 + NODE_ID_N + 8, LIFE_SHIFT = UID_COUNT_BITS, LIFE_BITS = 48 - UID_COUNT_BITS };

static const uint64_t numbers_mask = (1ull << 48) - 1;

static uint64_t life_of(uint64_t number)
{
    return (number & numbers_mask) >> LIFE_SHIFT;
}

void debts_init(struct debts *d)
{
    *d = (struct debts){.owed = UINT64_MAX}; /* until somebody says that they are here */
    list_init(&d->marks);
}

struct creditor *creditor_get(struct shard *sh, uint32_t peer)
{
    struct creditor *c = sh->debts.of[peer];
    if (c)
        return c;
    c = sh->debts.of[peer] = mem_zalloc(sizeof *c);
    list_init(&c->list);
    c->shard_first = sh->number;
    c->kept_end = &c->kept;
    return c;
}

/* n and bytes may be below zero, as differences of unsigned numbers. */
static void count(struct shard *sh, uint32_t peer, uint64_t n, uint64_t bytes)
{
    struct node *node = sh->node;
    sh->debts.of[peer]->count += n;
    sh->debts.of[peer]->bytes += bytes;
    __atomic_add_fetch(&node->peers.owed_n[peer], n, __ATOMIC_RELAXED);
    __atomic_add_fetch(&node->peers.owed_bytes[peer], bytes, __ATOMIC_RELAXED);
    uint64_t all = __atomic_add_fetch(&node->debts_bytes, bytes, __ATOMIC_RELAXED);
    if (unlikely(node->debts_full) && all < node->conf.debts_bytes_max / 4 * 3)
        __atomic_store_n(&node->debts_full, 0, __ATOMIC_RELAXED);
}

void debt_more(struct shard *sh, uint32_t peer, uint32_t bytes)
{
    count(sh, peer, 1, bytes);
}

void debt_less(struct shard *sh, uint32_t peer, uint32_t bytes)
{
    count(sh, peer, 0 - 1ull, 0 - (uint64_t)bytes);
}

/* ---- taking --------------------------------------------------------------------------------------- */

/* Grows with the uid, over restarts too, so that the order on disk is that of publishing, whenever a message
 * turns out to be a debt. */
static uint64_t number_of(const struct shard *sh, uint32_t peer, uint64_t uid)
{
    const uint64_t mask = (1ull << UID_COUNT_BITS) - 1;
    uint64_t count = (sh->uid_next & ~mask) | (uid & mask);
    if (count > sh->uid_next) /* of before the counter's upper bits last changed */
        count -= mask + 1;
    return debt_first(peer, sh->number) | (((sh->node->debts_life << LIFE_SHIFT) + count) & numbers_mask);
}

static void fresh_push(struct debts_fresh *v, const struct debt_fresh *f)
{
    v->v = mem_room(v->v, v->n, &v->cap, sizeof *v->v);
    v->v[v->n++] = *f;
}

static bool is_full(struct shard *sh, struct publication *p, uint32_t peer, uint32_t bytes)
{
    struct node *n = sh->node;
    uint64_t max = n->conf.debts_bytes_max;
    if (!max || !(sh->debts.owed >> peer & 1) ||
        __atomic_load_n(&n->debts_bytes, __ATOMIC_RELAXED) + bytes <= max)
        return false;
    COUNT(sh, DROPPED_DEBTS_FULL);
    note_message(sh, p, JOURNAL_QUEUE_FULL, "What waits for nodes that are away is at its limit");
    if (!__atomic_exchange_n(&n->debts_full, 1, __ATOMIC_RELAXED))
        LOG(n->conf.log, LOG_WARNING,
            "cluster messages for nodes that are away are at their limit bytes=%llu: more are refused",
            (unsigned long long)max);
    p->refused++;
    return true;
}

/* Answers the beginning of the rest, behind the message. */
static uint8_t *record_put(const struct shard *sh, uint8_t *value, uint32_t peer, uint64_t uid,
                           const struct msg *m)
{
    uint8_t *at = bytes_put(be32_put(value, HANDOFF_TO_PEER), node_id_bytes(&sh->node->peers.ids[peer]));
    return msg_record_put(be64_put(at, uid), m);
}

/* filter and group: of a shared subscription, else empty. */
static bool take_one(struct shard *sh, struct publication *p, const struct msg *m, uint32_t peer,
                     struct bytes filter, struct bytes group)
{
    uint8_t key[DEBT_KEY_N];
    uint32_t bytes = HEAD_N + (uint32_t)msg_record_size(m) + (group.n ? 4 + filter.n + group.n : 0);
    if (is_full(sh, p, peer, bytes))
        return false;
    uint64_t uid = group.n ? shard_uid(sh, p->hold) : m->uid;
    struct debt_fresh f = {.msg = msg_ref((struct msg *)(uintptr_t)m),
                           .number = number_of(sh, peer, uid),
                           .bytes = bytes,
                           .is_held = p->hold,
                           .is_kept =
                               !p->hold && !p->conn && (!p->pending || p->pending->role == PENDING_CALL),
                           .is_shared = group.n > 0};
    struct bytes k = debt_key(key, f.number);
    uint8_t *value = store_batch_reserve(&sh->persist.ops, STORE_HANDOFF, k, bytes);
    uint8_t *at = record_put(sh, value, peer, uid, m);
    if (group.n)
        bytes_put(be16_put(bytes_put(be16_put(at, (uint16_t)group.n), group), (uint16_t)filter.n), filter);
    if (f.is_kept)
        store_batch_put(&sh->persist.keep, STORE_HANDOFF, k, bytes_of(value, bytes));
    creditor_get(sh, peer)->fresh_n += !f.is_held;
    debt_more(sh, peer, bytes);
    fresh_push(&sh->debts.fresh, &f);
    p->receivers++;
    return true;
}

static void wait_stored(struct shard *sh, struct publication *p)
{
    if (!p->hold)
        persist_await(sh, publication_wait(p));
    persist_hurry(sh);
}

void debts_take(struct shard *sh, struct publication *p, uint64_t peers)
{
    struct msg *m = publication_msg(sh, p);
    bool any = false;
    for (; m && peers; peers &= peers - 1)
        any |= take_one(sh, p, m, (uint32_t)__builtin_ctzll(peers), bytes_of(NULL, 0), bytes_of(NULL, 0));
    if (any)
        wait_stored(sh, p);
}

void debts_take_shared(struct shard *sh, struct publication *p, struct bytes filter, struct bytes group,
                       uint32_t peer)
{
    const struct msg *m = publication_msg(sh, p);
    if (m && take_one(sh, p, m, peer, filter, group))
        wait_stored(sh, p);
}

void debts_hold_back(struct shard *sh, struct fchunk *chunk)
{
    struct creditor *c = sh->debts.of[chunk->peer];
    chunk->next = NULL;
    *c->kept_end = chunk;
    c->kept_end = &chunk->next;
}

/* ---- on their way without being owed -------------------------------------------------------------- */

struct note {
    struct msg *msg; /* owned */
    uint64_t number;
};

static void note_drop_arg(void *arg)
{
    struct note *n = arg;
    msg_unref(n->msg);
    free(n);
}

/* The peer has it, or it is owed. Or nobody knows: then it comes again, and once. */
static void on_noted(struct shard *sh, void *arg, enum reason code)
{
    const struct note *n = arg;
    uint32_t peer = debt_peer(n->number);
    if (code == RC_IMPLEMENTATION_SPECIFIC) {
        struct publication p = {
            .m = msg_view(n->msg, sh->wall_ms), .msg = msg_ref(n->msg), .uid = n->msg->uid};
        debts_take(sh, &p, 1ull << peer);
        publication_fini(sh, &p);
    }
    debts_settle(sh, n->number, code != RC_IMPLEMENTATION_SPECIFIC && n->msg->qos == 2 ? n->msg->uid : 0);
    note_drop_arg(arg);
}

struct pending *debts_note(struct shard *sh, struct publication *p, uint32_t peer)
{
    struct msg *m = publication_msg(sh, p);
    uint8_t key[DEBT_KEY_N];
    if (!m)
        return NULL;
    struct note *n = mem_alloc(sizeof *n);
    *n = (struct note){.msg = msg_ref(m),
                       .number = number_of(sh, peer, m->uid) + ((uint64_t)sh->node->conf.shards << 48)};
    uint32_t bytes = HEAD_N + (uint32_t)msg_record_size(m);
    struct bytes k = debt_key(key, n->number);
    uint8_t *value = store_batch_reserve(&sh->persist.ops, STORE_HANDOFF, k, bytes);
    record_put(sh, value, peer, m->uid, m);
    store_batch_put(&sh->persist.keep, STORE_HANDOFF, k, bytes_of(value, bytes));
    return pending_new_call(on_noted, note_drop_arg, n);
}

bool debt_is_note(const struct shard *sh, uint64_t number)
{
    return debt_shard(number) >= sh->node->conf.shards && life_of(number) >= sh->node->debts_life;
}

/* ---- the batch ------------------------------------------------------------------------------------ */

static void settled_add(struct settled **v, uint32_t *n, uint32_t *cap, const struct settled *s)
{
    *v = mem_room(*v, *n, cap, sizeof **v);
    (*v)[(*n)++] = *s;
}

void debts_settle(struct shard *sh, uint64_t number, uint64_t uid)
{
    struct debts *d = &sh->debts;
    handoff_forget(sh, number);
    settled_add(
        &d->settled, &d->settled_n, &d->settled_cap,
        &(struct settled){.to = sh->node->peers.ids[debt_peer(number)], .uid = uid, .number = number});
}

static int number_cmp(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

void creditor_note_settled(const struct debts *d, uint32_t peer)
{
    struct creditor *c = d->of[peer];
    const uint32_t n = d->settled_n + d->settled_sealed_n;
    free(c->settled);
    c->settled = NULL;
    c->settled_n = n;
    if (!n)
        return;
    c->settled = mem_alloc(n * sizeof *c->settled);
    for (uint32_t i = 0; i < n; i++)
        c->settled[i] = i < d->settled_n ? d->settled[i].number : d->settled_sealed[i - d->settled_n].number;
    qsort(c->settled, n, sizeof *c->settled, number_cmp);
}

bool creditor_has_settled(const struct creditor *c, uint64_t number)
{
    return c->settled && bsearch(&number, c->settled, c->settled_n, sizeof number, number_cmp);
}

static uint64_t peers_of(const struct shard *sh, const struct settled *v, uint32_t n)
{
    uint64_t peers = 0;
    for (uint32_t i = 0; i < n; i++)
        for (uint32_t peer = 0; peer < PEERS_MAX; peer++)
            peers |= (uint64_t)(v[i].uid && node_id_eq(&sh->node->peers.ids[peer], &v[i].to)) << peer;
    return peers;
}

uint64_t debts_ending(const struct shard *sh)
{
    const struct debts *d = &sh->debts;
    return peers_of(sh, d->settled, d->settled_n) | peers_of(sh, d->settled_sealed, d->settled_sealed_n);
}

void debts_seal(struct shard *sh)
{
    struct debts *d = &sh->debts;
    CHECK(d->sealed.n == 0);
    struct debts_fresh t = d->sealed;
    d->sealed = d->fresh;
    d->fresh = t;
    for (uint32_t i = 0; i < d->settled_n; i++)
        settled_add(&d->settled_sealed, &d->settled_sealed_n, &d->settled_sealed_cap, &d->settled[i]);
    d->settled_n = 0;
}

/* Whoever turns out late to be owed something may have a number that was passed: it is not read any more. */
static void one_on_stored(struct shard *sh, const struct debt_fresh *f)
{
    uint32_t peer = debt_peer(f->number);
    struct creditor *c = sh->debts.of[peer];
    bool was_read = f->number >= c->seen_from && f->number < c->seen_to;
    bool is_passed =
        !debts_is_away(&sh->debts, peer) && f->number < c->next && f->number >> 48 == c->next >> 48;
    c->fresh_n -= !f->is_held;
    sh->debts.due |= 1ull << peer;
    if (!was_read && !f->is_shared && (c->is_tail || is_passed)) {
        debt_send_fresh(sh, c, f);
        return;
    }
    c->is_tail = c->is_tail && was_read;
    msg_unref(f->msg);
}

static void one_on_failed(struct shard *sh, const struct debt_fresh *f)
{
    uint32_t peer = debt_peer(f->number);
    if (f->is_kept) { /* it is in the next batch again */
        fresh_push(&sh->debts.fresh, f);
        return;
    }
    sh->debts.of[peer]->fresh_n -= !f->is_held;
    sh->debts.due |= 1ull << peer;
    debt_less(sh, peer, f->bytes);
    msg_unref(f->msg);
}

static void settled_on_stored(struct shard *sh)
{
    struct debts *d = &sh->debts;
    for (uint32_t i = 0; i < d->settled_sealed_n; i++) {
        const struct settled *s = &d->settled_sealed[i];
        if (s->uid)
            mail_push(sh, MAIL_TO_CLUSTER,
                      &(struct mail){.kind = MAIL_SETTLED, .arg = mem_dup(s, sizeof *s)});
    }
    d->settled_sealed_n = 0;
    for (uint32_t peer = 0; peer < PEERS_MAX; peer++)
        if (d->of[peer] && d->of[peer]->settled)
            creditor_note_settled(d, peer);
}

void debts_on_stored(struct shard *sh, bool stored)
{
    struct debts *d = &sh->debts;
    for (uint32_t i = 0; i < d->sealed.n; i++) {
        const struct debt_fresh *f = &d->sealed.v[i];
        if (!f->msg) /* its peer was forgotten */
            continue;
        if (stored)
            one_on_stored(sh, f);
        else
            one_on_failed(sh, f);
    }
    for (uint32_t i = 0; i < d->sealed.n; i++) {
        struct creditor *c = d->of[debt_peer(d->sealed.v[i].number)];
        if (c)
            c->seen_from = c->seen_to = 0;
    }
    d->sealed.n = 0;
    if (stored && d->settled_sealed_n) /* else it goes with the next one: what it deletes is kept for it */
        settled_on_stored(sh);
}

/* ---- the end -------------------------------------------------------------------------------------- */

static void fresh_drop(struct debts_fresh *v, uint32_t peer)
{
    for (uint32_t i = 0; i < v->n; i++) {
        if (!v->v[i].msg || (peer != PEERS_MAX && debt_peer(v->v[i].number) != peer))
            continue;
        msg_unref(v->v[i].msg);
        v->v[i].msg = NULL;
    }
}

static void creditor_free(struct creditor *c)
{
    creditor_drop_list(c);
    if (c->chunk)
        fchunk_drop(c->chunk);
    while (c->kept) {
        struct fchunk *next = c->kept->next;
        fchunk_drop(c->kept);
        c->kept = next;
    }
    free(c->settled);
    free(c);
}

void debts_fini(struct debts *d)
{
    fresh_drop(&d->fresh, PEERS_MAX);
    fresh_drop(&d->sealed, PEERS_MAX);
    free(d->fresh.v);
    free(d->sealed.v);
    free(d->settled);
    free(d->settled_sealed);
    for (uint32_t i = 0; i < PEERS_MAX; i++)
        if (d->of[i])
            creditor_free(d->of[i]);
    debts_drop_marks(d);
}

void debts_forget(struct shard *sh, void *arg)
{
    struct debts_order *o = arg;
    struct debts *d = &sh->debts;
    struct creditor *c = d->of[o->peer];
    uint64_t bit = 1ull << o->peer;
    d->here &= ~bit;
    d->turning &= ~bit;
    d->refused &= ~bit;
    d->due &= ~bit;
    d->owed |= bit;
    if (c) {
        struct store_batch *const lists[] = {&sh->persist.ops, &sh->persist.keep};
        for (uint32_t from = sh->number; from <= c->shard_first; from += sh->node->conf.shards) {
            const uint8_t prefix[] = {(uint8_t)(DEBT_OTHER | o->peer), (uint8_t)from};
            for (unsigned i = 0; i < array_len(lists); i++)
                store_batch_del_prefix(lists[i], STORE_HANDOFF, bytes_of(prefix, sizeof prefix));
        }
        fresh_drop(&d->fresh, o->peer);
        fresh_drop(&d->sealed, o->peer);
        count(sh, o->peer, 0 - c->count, 0 - c->bytes);
        creditor_free(c);
        d->of[o->peer] = NULL;
    }
    free(o);
}

/* ---- at start ------------------------------------------------------------------------------------- */

static void load_count(struct node *n, uint64_t number, uint32_t bytes)
{
    uint32_t peer = debt_peer(number), shard = debt_shard(number);
    struct shard *sh = n->shards[shard % n->conf.shards];
    struct creditor *c = creditor_get(sh, peer);
    uint64_t life = life_of(number);
    c->shard_first = shard > c->shard_first ? shard : c->shard_first;
    n->debts_life = life >= n->debts_life ? life + 1 : n->debts_life;
    debt_more(sh, peer, bytes);
}

/* Of an older version of the program: it gets a key in its place. */
static bool load_older(struct node *n, struct bytes key, struct bytes value, const struct node_id *id)
{
    struct shard *sh = n->shards[0];
    uint8_t buf[DEBT_KEY_N];
    uint32_t peer = roster_number(n, id);
    if (peer == PEERS_MAX)
        return false;
    uint64_t number = debt_first(peer, (uint32_t)(be64_get(key.p) % n->conf.shards)) | n->debts_older++;
    store_batch_put(&sh->persist.ops, STORE_HANDOFF, debt_key(buf, number), value);
    store_batch_del(&sh->persist.ops, STORE_HANDOFF, key);
    load_count(n, number, value.n);
    return true;
}

bool debts_load(struct node *n, struct bytes key, struct bytes value)
{
    struct node_id id;
    if (key.n != DEBT_KEY_N || value.n < HEAD_N || !node_id_read(&id, bytes_of(value.p + 4, NODE_ID_N)))
        return false;
    uint64_t number = be64_get(key.p);
    bool is_in_place = key.p[0] >= DEBT_OTHER && key.p[0] < DEBT_OTHER + PEERS_MAX &&
                       key.p[1] < NODE_SHARDS_MAX && node_id_eq(&n->roster[debt_peer(number)].id, &id);
    if (!is_in_place)
        return load_older(n, key, value, &id);
    load_count(n, number, value.n);
    return true;
}
