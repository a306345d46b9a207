/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/forward.h"

#include "node/core/conn_i.h"
#include "node/core/envelope.h"
#include "node/core/note.h"
#include "node/core/publication.h"
#include "node/core/session/pending.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/rpc/publish_entry.h"

#include <stdlib.h>

enum {
    CHUNK_FIRST = 2048,
    CHUNK_FULL = 56 << 10, /* a frame is sealed when it is this long, so that records stay whole */
    PENDINGS_FIRST = 16,
};

/* ---- chunks --------------------------------------------------------------------------------------- */

void fchunk_free(struct fchunk *c)
{
    frame_buf_unref(c->frame);
    free(c->pendings);
    free(c);
}

void fchunk_drop(struct fchunk *c)
{
    for (uint32_t i = 0; i < c->pendings_n; i++)
        pending_drop(c->pendings[i]);
    fchunk_free(c);
}

static void chunk_post(struct shard *sh, uint32_t peer)
{
    struct fchunk *c = sh->chunks[peer];
    sh->chunks[peer] = NULL;
    sh->chunks_open &= ~(1ull << peer);
    mail_push(sh, MAIL_TO_CLUSTER, &(struct mail){.kind = MAIL_FORWARD, .arg = c});
}

void forward_flush(struct shard *sh)
{
    for (uint64_t open = sh->chunks_open; open; open &= open - 1)
        chunk_post(sh, (uint32_t)__builtin_ctzll(open));
}

void forward_fini(struct shard *sh)
{
    for (uint64_t open = sh->chunks_open; open; open &= open - 1)
        fchunk_drop(sh->chunks[__builtin_ctzll(open)]);
}

static struct fchunk *chunk_new(const struct shard *sh, uint32_t peer, uint32_t n)
{
    struct fchunk *c = mem_zalloc(sizeof *c);
    c->peer = peer;
    c->shard = sh->number;
    c->frame = frame_buf_new(n > CHUNK_FIRST ? n : CHUNK_FIRST);
    return c;
}

/* The chunk for a peer, with room for n more bytes. */
static struct fchunk *chunk_get(struct shard *sh, uint32_t peer, uint32_t n)
{
    struct fchunk *c = sh->chunks[peer];
    if (c && c->body_n + n > CHUNK_FULL) {
        chunk_post(sh, peer);
        c = NULL;
    }
    if (!c) {
        c = sh->chunks[peer] = chunk_new(sh, peer, n);
        sh->chunks_open |= 1ull << peer;
    }
    return c;
}

static void chunk_wait(struct fchunk *c, struct pending *p)
{
    if (c->count >= c->pendings_n) {
        uint32_t cap = c->pendings_n ? c->pendings_n : PENDINGS_FIRST;
        while (cap <= c->count)
            cap *= 2;
        c->pendings = mem_realloc(c->pendings, cap * sizeof(struct pending *));
        memset(c->pendings + c->pendings_n, 0, (cap - c->pendings_n) * sizeof(struct pending *));
        c->pendings_n = cap;
    }
    c->pendings[c->count] = p;
    c->waits++;
}

/* ---- publishes ------------------------------------------------------------------------------------ */

static void entry_of(struct shard *sh, struct publication *p, struct publish_entry *e)
{
    /* QoS 0 is not looked for doubles, unless it may be delivered with more. */
    if (!p->uid && (p->m.qos || sh->settings->upgrade_qos))
        p->uid = shard_uid(sh, p->hold);
    *e = envelope_of(&p->m, p->origin, p->uid, p->msg ? p->msg->id_age : p->id_age);
    e->wants_answer = p->m.qos > 0;
}

static void nobody_told(struct shard *sh, void *arg, enum reason code)
{
    (void)sh, (void)arg, (void)code;
}

/* What rules and the like publish has no publisher who waits, but who gets it has to answer all the same:
 * another member of a shared subscription may have to get it. */
static void wait_for_nobody(struct publication *p)
{
    if (p->m.qos && !p->conn && !p->pending)
        p->pending = pending_new_call(nobody_told, NULL, NULL);
}

/* More than half of the ring to this peer is in use: what has QoS 1 or 2 is no longer read from this client
 * until there is room again. */
static void pace(struct shard *sh, struct publication *p, uint64_t peers)
{
    if (likely(!(peers_get(&sh->node->peers.congested) & peers)) || !p->conn || !p->m.qos)
        return;
    conn_congest(p->conn);
}

void forward_resume(struct shard *sh)
{
    struct list *l;
    while ((l = list_pop(&sh->congested))) {
        struct conn *c = container_of(l, struct conn_extra, congested_link)->conn;
        c->rx_ms = sh->now_ms; /* it was silent because nobody listened */
        conn_extra_trim(c);
        conn_pace(c);
    }
}

static void chunk_add(struct fchunk *c, struct publication *p, const struct publish_entry *e, uint32_t size)
{
    c->frame = frame_buf_room(c->frame, c->body_n + size);
    uint8_t *at = frame_buf_body(c->frame) + c->body_n;
    CHECK(publish_entry_put(at, e) == at + size);
    c->body_n += size;
    if (e->wants_answer)
        chunk_wait(c, publication_wait(p));
    c->count++;
}

static bool entry_add(struct shard *sh, struct publication *p, const struct publish_entry *e, uint32_t size,
                      uint32_t peer)
{
    if (p->m.qos == 0 && unlikely(peers_get(&sh->node->peers.full) & 1ull << peer)) {
        COUNT(sh, DROPPED_PEER_FULL);
        note_message(sh, p, JOURNAL_LINK_FULL, NULL);
        return false;
    }
    chunk_add(chunk_get(sh, peer, size), p, e, size);
    return true;
}

void forward_publish(struct shard *sh, struct publication *p, uint64_t peers)
{
    struct publish_entry e;
    wait_for_nobody(p);
    entry_of(sh, p, &e);
    uint32_t size = publish_entry_size(&e);
    pace(sh, p, peers);
    for (uint64_t left = peers; left; left &= left - 1)
        p->receivers += entry_add(sh, p, &e, size, (uint32_t)__builtin_ctzll(left));
}

void forward_old_debt(struct shard *sh, struct publication *p, uint32_t peer, struct bytes filter,
                      struct bytes group)
{
    struct publish_entry e;
    entry_of(sh, p, &e);
    e.once = p->m.qos == 2 || !group.n; /* a node of an earlier release may have had it already */
    e.filter = filter;
    e.group = group;
    entry_add(sh, p, &e, publish_entry_size(&e), peer);
}

bool forward_shared(struct shard *sh, struct publication *p, const struct route *r, uint32_t peer)
{
    struct publish_entry e;
    wait_for_nobody(p);
    entry_of(sh, p, &e);
    e.group = route_group(r);
    e.filter = route_filter(r);
    pace(sh, p, 1ull << peer);
    if (!entry_add(sh, p, &e, publish_entry_size(&e), peer))
        return false;
    p->receivers++;
    return true;
}
