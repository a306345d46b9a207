/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/old_debts.h"

#include "node/core/publication.h"
#include "node/core/roam/forward.h"
#include "node/core/roam/handoff.h"
#include "node/core/roam/roster.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"
#include "proto/record/record.h"

#include <stdlib.h>

enum { KEY_BYTES = 8, WINDOW = 512, WINDOW_BYTES = 4 << 20, LOOK_MAX = 8192, AGAIN_MS = 250 };

/* A node that is owed something. Its records are paid a window at a time. */
struct creditor {
    struct node_id id;
    uint64_t count, bytes;
    uint64_t window, next; /* the keys at which this window and the next one begin */
    uint64_t again_ms;
    uint32_t open; /* answers and commits that the window waits for */
    bool is_forgotten;
};

struct old_debts {
    struct creditor of[PEERS_MAX]; /* by the peer's number at the start */
};

/* A record that is on its way. */
struct payment {
    uint64_t key;
    uint32_t peer, bytes;
};

static bool creditor_read(struct cursor *c, struct node_id *id)
{
    struct bytes b;
    uint32_t to;
    return cursor_u32(c, &to) && to == HANDOFF_TO_PEER && cursor_bytes(c, NODE_ID_N, &b) &&
           node_id_read(id, b);
}

static void totals_show(struct shard *sh, uint32_t peer)
{
    const struct creditor *c = &sh->old_debts->of[peer];
    __atomic_store_n(&sh->node->peers.owed_n[peer], c->is_forgotten ? 0 : c->count, __ATOMIC_RELEASE);
    __atomic_store_n(&sh->node->peers.owed_bytes[peer], c->is_forgotten ? 0 : c->bytes, __ATOMIC_RELEASE);
}

bool old_debts_load(struct node *n, struct bytes key, struct bytes value)
{
    struct shard *sh = n->shards[0];
    struct cursor at = cursor_of(value);
    struct node_id id;
    const uint32_t peer = key.n == KEY_BYTES && creditor_read(&at, &id) ? roster_number(n, &id) : PEERS_MAX;
    if (peer == PEERS_MAX)
        return false;
    if (!sh->old_debts)
        sh->old_debts = mem_zalloc(sizeof *sh->old_debts);
    struct creditor *c = &sh->old_debts->of[peer];
    c->id = id;
    c->count++;
    c->bytes += value.n;
    totals_show(sh, peer);
    return true;
}

static void record_delete(struct shard *sh, const struct payment *p)
{
    struct creditor *c = &sh->old_debts->of[p->peer];
    handoff_forget(sh, p->key);
    c->count--;
    c->bytes -= p->bytes;
    totals_show(sh, p->peer);
}

static void on_window_stored(struct shard *sh, void *peer)
{
    sh->old_debts->of[*(uint32_t *)peer].open = 0;
    free(peer);
}

/* The next window is read after the commit of this one's deletions. */
static void window_leave(struct shard *sh, uint32_t peer)
{
    if (--sh->old_debts->of[peer].open == 1)
        persist_call(sh, on_window_stored, NULL, mem_dup(&peer, sizeof peer));
}

static void on_answer(struct shard *sh, void *arg, enum reason code)
{
    struct payment *p = arg;
    struct creditor *c = &sh->old_debts->of[p->peer];
    if (code < RC_UNSPECIFIED_ERROR || code == RC_QUOTA_EXCEEDED) { /* a full queue has refused it for good */
        record_delete(sh, p);
    } else {
        c->next = c->window;
        c->again_ms = sh->now_ms + AGAIN_MS;
    }
    window_leave(sh, p->peer);
    free(p);
}

/* at: behind the node id. */
static void record_pay(struct shard *sh, const struct payment *payment, struct cursor at)
{
    struct creditor *c = &sh->old_debts->of[payment->peer];
    struct bytes group = {0}, filter = {0};
    uint64_t uid = 0;
    struct msg *m = cursor_u64(&at, &uid) ? msg_record_take(&at) : NULL;
    if (!m || !m->qos ||
        (cursor_left(&at) && (!cursor_lenbytes(&at, &group) || !cursor_lenbytes(&at, &filter)))) {
        LOG(sh->node->conf.log, LOG_ERROR, "store damaged message for another node skipped number=%llx",
            (unsigned long long)payment->key);
        COUNT(sh, DROPPED_DAMAGED);
    } else if (msg_is_expired(m, sh->wall_ms)) {
        COUNT(sh, DROPPED_EXPIRED);
    } else if (!c->is_forgotten) {
        struct publication p = {.m = msg_view(m, sh->wall_ms), .msg = m, .uid = uid};
        p.pending = pending_new_call(on_answer, free, mem_dup(payment, sizeof *payment));
        c->open++;
        forward_old_debt(sh, &p, payment->peer, filter, group);
        publication_fini(sh, &p);
        return;
    }
    msg_unref(m);
    record_delete(sh, payment);
}

static void window_pay(struct shard *sh, uint32_t peer)
{
    struct creditor *c = &sh->old_debts->of[peer];
    uint8_t from[KEY_BYTES];
    struct bytes key, value;
    struct node_id id;
    uint64_t bytes = 0;
    if (store_read_begin(sh->reader) != OK)
        return;
    c->window = c->next;
    c->open = 2; /* this function, and the commit */
    be64_put(from, c->next);
    enum err e = store_seek(sh->reader, STORE_HANDOFF, bytes_of(from, sizeof from), &key, &value);
    for (uint32_t looked = 0; looked < LOOK_MAX && c->open < WINDOW && bytes < WINDOW_BYTES; looked++) {
        if (e != OK && (e != ERR_CORRUPT || !key.n)) {
            c->next = UINT64_MAX;
            break;
        }
        struct cursor at = cursor_of(value);
        if (key.n >= KEY_BYTES)
            c->next = be64_get(key.p) + 1;
        if (e == OK && key.n == KEY_BYTES && creditor_read(&at, &id) && node_id_eq(&id, &c->id)) {
            bytes += value.n;
            record_pay(sh, &(struct payment){be64_get(key.p), peer, value.n}, at);
        }
        e = store_next(sh->reader, &key, &value);
    }
    store_read_end(sh->reader);
    window_leave(sh, peer);
}

void old_debts_tick(struct shard *sh)
{
    const struct peers *peers = &sh->node->peers;
    for (uint32_t peer = 0; peer < PEERS_MAX; peer++) {
        struct creditor *c = &sh->old_debts->of[peer];
        const bool is_ready = peers_is_linked(peers, peer) && !(peers_get(&peers->unknown) >> peer & 1);
        if (!c->count || c->open || sh->now_ms < c->again_ms)
            continue;
        if (c->next == UINT64_MAX) { /* the rest cannot be read, and must not hold up an import */
            c->count = c->bytes = 0;
            totals_show(sh, peer);
        } else if (is_ready || c->is_forgotten) {
            window_pay(sh, peer);
        }
    }
}

void old_debts_forget(struct shard *sh, void *id)
{
    for (uint32_t peer = 0; sh->old_debts && peer < PEERS_MAX; peer++) {
        if (!node_id_eq(&sh->old_debts->of[peer].id, id))
            continue;
        sh->old_debts->of[peer].is_forgotten = true;
        totals_show(sh, peer);
    }
    free(id);
}
