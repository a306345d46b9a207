/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/handoff.h"

#include "node/core/deliver.h"
#include "node/core/publication.h"
#include "node/core/roam/old_debts.h"
#include "node/core/roam/roster.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

#include <stdlib.h>

enum { KEY_N = 8, LONG_KEY_N = 16 };

static struct bytes number_key(uint8_t buf[KEY_N], uint64_t number)
{
    be64_put(buf, number);
    return bytes_of(buf, KEY_N);
}

static void handoffs_add(struct handoffs *h, const struct handoff *item)
{
    h->v = mem_room(h->v, h->n, &h->cap, sizeof *h->v);
    h->v[h->n++] = *item;
}

void handoffs_fini(struct handoffs *h)
{
    for (uint32_t i = 0; i < h->n; i++) {
        msg_unref(h->v[i].msg);
        pending_drop(h->v[i].pending);
    }
    free(h->v);
    *h = (struct handoffs){0};
}

static uint64_t number_take(const struct shard *sh)
{
    return __atomic_fetch_add(&sh->node->handoff_next, 1, __ATOMIC_RELAXED);
}

/* Room for the record of one; its number is taken. */
static uint8_t *record_begin(struct shard *sh, struct handoff *h, uint32_t size)
{
    uint8_t key[KEY_N];
    h->number = number_take(sh);
    uint8_t *at = store_batch_reserve(&sh->persist.ops, STORE_HANDOFF, number_key(key, h->number), 4 + size);
    return be32_put(at, h->to);
}

static uint64_t publisher_bit(const struct session *s)
{
    return s ? 1ull << s->hash % 64 : 0;
}

void handoffs_hold_mail(const struct session *s)
{
    struct shard *sh = s->shard;
    sh->handoffs.behind |= sh->handoffs.publishers & publisher_bit(s);
    sh->handoffs_sealed.behind |= sh->handoffs_sealed.publishers & publisher_bit(s);
}

void handoffs_mail(struct shard *sh, const struct publication *p, uint32_t to, const struct mail *m)
{
    const uint64_t bit = publisher_bit(publication_session(p));
    struct handoffs *last = sh->handoffs.behind & bit ? &sh->handoffs : &sh->handoffs_sealed;
    if (last->behind & bit)
        handoffs_add(last,
                     &(struct handoff){.msg = m->msg, .pending = m->pending, .to = to, .is_mail = true});
    else
        mail_push(sh, to, m);
}

void handoff_give(struct shard *sh, struct publication *p, uint64_t shards)
{
    struct msg *m = publication_msg(sh, p);
    if (!m)
        return;
    for (; shards; shards &= shards - 1) {
        struct handoff h = {.msg = msg_ref(m),
                            .pending = publication_wait_for_result(p),
                            .to = (uint32_t)__builtin_ctzll(shards)};
        msg_record_put(be64_put(record_begin(sh, &h, (uint32_t)(8 + msg_record_size(m))), m->uid), m);
        handoffs_add(&sh->handoffs, &h);
        p->receivers++;
    }
    sh->handoffs.publishers |= publisher_bit(publication_session(p));
    persist_hurry(sh);
}

void handoffs_seal(struct shard *sh)
{
    CHECK(sh->handoffs_sealed.n == 0);
    struct handoffs t = sh->handoffs_sealed;
    sh->handoffs_sealed = sh->handoffs;
    sh->handoffs = t;
}

void handoffs_on_stored(struct shard *sh, bool stored)
{
    struct handoffs *h = &sh->handoffs_sealed;
    for (uint32_t i = 0; i < h->n; i++) {
        struct mail m = {.kind = h->v[i].is_mail ? MAIL_PUBLISH : MAIL_HANDOFF,
                         .msg = h->v[i].msg,
                         .pending = h->v[i].pending,
                         .u.code = h->v[i].number};
        if (stored || h->v[i].is_mail) {
            mail_push(sh, h->v[i].to, &m);
            continue;
        }
        msg_unref(m.msg);
        pending_release(sh, m.pending, RC_SUCCESS); /* the commit tells the failure */
    }
    h->n = 0;
    h->publishers = h->behind = 0;
}

void handoff_forget(struct shard *sh, uint64_t number)
{
    uint8_t key[KEY_N];
    persist_del(sh, STORE_HANDOFF, number_key(key, number));
}

static void record_put(struct shard *sh, struct handoff *h, const struct msg *m, enum handoff_how how)
{
    uint32_t n = (uint32_t)(8 + msg_record_size(m));
    uint8_t key[KEY_N], *at = record_begin(sh, h, n);
    msg_record_put(be64_put(at, m->uid), m);
    if (how == HANDOFF_KEPT)
        store_batch_put(&sh->persist.keep, STORE_HANDOFF, number_key(key, h->number),
                        bytes_of(at - 4, 4 + n));
}

uint64_t handoff_own(struct shard *sh, const struct msg *m, enum handoff_how how)
{
    struct handoff h = {.to = sh->number};
    record_put(sh, &h, m, how);
    return h.number;
}

uint64_t handoff_put(struct shard *sh, struct bytes value, enum handoff_how how)
{
    uint8_t key[KEY_N];
    const uint64_t number = number_take(sh);
    if (how == HANDOFF_KEPT)
        persist_put(sh, STORE_HANDOFF, number_key(key, number), value);
    else
        store_batch_put(&sh->persist.ops, STORE_HANDOFF, number_key(key, number), value);
    return number;
}

static void on_noted(struct shard *sh, uint64_t number, enum reason code)
{
    (void)code;
    handoff_forget(sh, number);
}

struct pending *handoff_pending(uint64_t number)
{
    return pending_new_handoff(on_noted, number);
}

struct pending *handoff_note(struct shard *sh, const struct msg *m, uint32_t to)
{
    struct handoff h = {.to = to};
    record_put(sh, &h, m, HANDOFF_KEPT);
    return handoff_pending(h.number);
}

static struct bytes served_key(uint8_t buf[LONG_KEY_N], uint64_t number, uint32_t piece)
{
    be64_put(be64_put(buf, number), 1ull << 63 | piece);
    return bytes_of(buf, LONG_KEY_N);
}

void handoff_served(struct shard *sh, uint64_t number, uint32_t piece, const uint64_t *sessions, uint32_t n,
                    enum handoff_how how)
{
    uint8_t key[LONG_KEY_N];
    struct bytes k = served_key(key, number, piece);
    uint8_t *value = store_batch_reserve(&sh->persist.ops, STORE_HANDOFF, k, 4 + 8 * n);
    uint8_t *at = be32_put(value, HANDOFF_SERVED);
    for (uint32_t i = 0; i < n; i++)
        at = be64_put(at, sessions[i]);
    if (how == HANDOFF_KEPT)
        store_batch_put(&sh->persist.keep, STORE_HANDOFF, k, bytes_of(value, 4 + 8 * n));
}

void handoff_done(struct shard *sh, uint64_t number, uint32_t pieces)
{
    uint8_t key[LONG_KEY_N];
    for (uint32_t i = 0; i < pieces; i++) {
        persist_del(sh, STORE_HANDOFF, served_key(key, number, i));
    }
    handoff_forget(sh, number);
}

void handoff_take(struct shard *sh, struct publication *p, uint64_t number)
{
    enum topic_verdict verdict;
    p->hold = p->handoff = 1;
    sh->handoff_taking = number;
    const struct match *match = subs_match(&sh->subs, p->m.topic, &verdict);
    if (match)
        deliver_local(sh, p, match);
    if (sh->handoff_taking)
        handoff_forget(sh, number);
    sh->handoff_taking = 0;
    persist_hurry(sh);
}

/* ---- at start ------------------------------------------------------------------------------------- */

/* Who has one already of those that were on their way to very many, in order. */
struct served {
    struct has {
        uint64_t number;
        uint64_t session;
    } * v;
    uint32_t n, cap;
};

static int has_cmp(const void *a, const void *b)
{
    const struct has *x = a, *y = b;
    if (x->number != y->number)
        return x->number < y->number ? -1 : 1;
    return (x->session > y->session) - (x->session < y->session);
}

static bool is_served(const struct served *all, uint64_t number, const struct session *s)
{
    struct has has = {number, s->number};
    return all->n && bsearch(&has, all->v, all->n, sizeof has, has_cmp);
}

static bool is_served_record(struct bytes key, struct bytes value)
{
    return key.n == LONG_KEY_N && value.n >= 4 && be32_get(value.p) == HANDOFF_SERVED;
}

static void served_add(struct served *all, uint64_t number, struct bytes value)
{
    for (uint32_t at = 4; at + 8 <= value.n; at += 8) {
        all->v = mem_room(all->v, all->n, &all->cap, sizeof *all->v);
        all->v[all->n++] = (struct has){number, be64_get(value.p + at)};
    }
}

/* To the sessions that lived on shard `to` when it was written, or to the one that held it aside. */
static void handoff_replay(struct node *n, const struct served *served, uint64_t number, uint32_t to,
                           uint64_t session, struct msg *m)
{
    for (uint32_t i = 0; i < n->conf.shards; i++) {
        struct shard *sh = n->shards[i];
        uint32_t at = 0;
        struct session *s;
        while ((s = ptrtab_next(&sh->sessions, &at))) {
            bool is_for =
                to == HANDOFF_TO_SESSION ? s->number == session : node_home_before(n, session_id(s)) == to;
            if (!is_for || (to != HANDOFF_TO_SESSION && is_served(served, number, s)))
                continue;
            struct publication p = {.m = msg_view(m, sh->wall_ms),
                                    .msg = msg_ref(m),
                                    .origin = m->origin,
                                    .uid = m->uid,
                                    .hold = 1,
                                    .handoff = 1};
            deliver_merged(sh, &p, s);
            publication_fini(sh, &p);
        }
    }
}

/* One record; false: it is damaged. */
static bool replay_one(struct node *n, const struct served *served, struct bytes key, struct bytes value)
{
    struct cursor c = cursor_of(value);
    uint32_t to;
    uint64_t uid;
    if (key.n < KEY_N || !cursor_u32(&c, &to) ||
        key.n != (to == HANDOFF_TO_SESSION ? (uint32_t)LONG_KEY_N : (uint32_t)KEY_N))
        return false;
    if (to == HANDOFF_TO_PEER)
        return old_debts_load(n, key, value);
    if (to == HANDOFF_TO_BACKLOG) /* see jobs_load() */
        return true;
    struct msg *m = cursor_u64(&c, &uid) ? msg_record_take(&c) : NULL;
    if (!m)
        return false;
    m->uid = uid;
    handoff_replay(n, served, be64_get(key.p), to, to == HANDOFF_TO_SESSION ? be64_get(key.p + KEY_N) : 0, m);
    persist_del(n->shards[0], STORE_HANDOFF, key);
    msg_unref(m);
    return true;
}

/* Numbers with this bit are keys of debts. */
static const uint64_t debts_bit = 1ull << 63;

static struct served served_load(struct store_reader *r)
{
    struct store_walk w = {.reader = r, .table = STORE_HANDOFF};
    struct served all = {0};
    while (store_walk_next(&w) && !(w.key.p[0] & 0x80))
        if (w.result == OK && is_served_record(w.key, w.value))
            served_add(&all, be64_get(w.key.p), w.value);
    if (all.n)
        qsort(all.v, all.n, sizeof *all.v, has_cmp);
    return all;
}

static uint64_t replay_all(struct node *n, struct store_reader *r)
{
    struct store_walk w = {.reader = r, .table = STORE_HANDOFF};
    uint64_t count = 0;
    struct served served = served_load(r);
    for (; store_walk_next(&w); count++) {
        uint64_t number = w.key.n >= KEY_N ? be64_get(w.key.p) : 0;
        if (number >= n->handoff_next && !(number & debts_bit))
            n->handoff_next = number + 1;
        if (w.result == OK && is_served_record(w.key, w.value))
            persist_del(n->shards[0], STORE_HANDOFF, w.key);
        else if (w.result != OK || !replay_one(n, &served, w.key, w.value))
            LOG(n->conf.log, LOG_ERROR, "store damaged handoff skipped number=%llu",
                (unsigned long long)number);
    }
    if (w.result != ERR_NOTFOUND)
        LOG(n->conf.log, LOG_ERROR, "store damaged handoffs skipped");
    free(served.v);
    return count;
}

/* All shards' changes in one transaction. */
static enum err commit_all(struct node *n)
{
    struct store_batch batches[NODE_SHARDS_MAX];
    const struct store_batch *sealed[NODE_SHARDS_MAX];
    bool is_sealed[NODE_SHARDS_MAX];
    unsigned count = 0;
    for (uint32_t i = 0; i < n->conf.shards; i++) {
        store_batch_init(&batches[i]);
        is_sealed[i] = shard_seal(n->shards[i], &batches[i]);
        if (is_sealed[i])
            sealed[count++] = &batches[i];
    }
    enum err e = count ? store_commit(n->conf.store, sealed, count) : OK;
    for (uint32_t i = 0; i < n->conf.shards; i++) {
        if (is_sealed[i])
            shard_on_stored(n->shards[i], e);
        store_batch_fini(&batches[i]);
    }
    return e;
}

enum err handoff_load(struct node *n)
{
    struct store_reader *r;
    n->handoff_next = 1;
    enum err e = roster_load(n);
    if (e == OK)
        e = store_look_begin(&r, n->conf.store);
    if (e != OK)
        return e;
    uint64_t count = replay_all(n, r);
    store_look_end(r);
    return count ? commit_all(n) : OK;
}
