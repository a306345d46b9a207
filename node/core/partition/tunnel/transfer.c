/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/tunnel/transfer.h"

#include <stdlib.h>

#include "node/core/shard_i.h"
#include "node/kit/memory_budget.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

enum {
    TRANSFER_IDLE_MS = 2000, /* the next slice of a broadcast finds the payload still there */
    TRANSFER_SAMPLES = 16,
    TRANSFER_SAMPLE_BYTES = 64,
    TRANSFER_COMPARISONS_MAX = 4,
};

static struct transfer_link *transfer_link_of(const struct shard *sh, const struct transfer *x)
{
    return &sh->partitions->transfers->links[x->end.peer];
}

uint64_t transfers_bytes(const struct shard *sh, uint32_t peer)
{
    return __atomic_load_n(&sh->node->transfer_bytes[peer], __ATOMIC_RELAXED);
}

uint64_t transfers_budget(const struct shard *sh)
{
    const uint64_t nodes = 1 + (uint64_t)__builtin_popcountll(peers_get(&sh->node->peers.live));
    return memory_budget(sh->node->conf.partitions.payloads.budget_bytes) / nodes;
}

uint64_t transfers_window(const struct shard *sh)
{
    const struct node_conf *conf = &sh->node->conf;
    return conf->partitions.payloads.window_bytes /
           (conf->shards < conf->partitions.count ? conf->shards : conf->partitions.count);
}

/* ---- the end of a transfer ---- */

static void transfer_free_if_over(struct transfer *x)
{
    if (!list_is_empty(&x->refs))
        return;
    msg_unref(x->msg);
    free(x);
}

static void transfer_wake(const struct transfer *x)
{
    list_each (l, &x->refs)
        conn_mark_dirty(container_of(l, struct transfer_ref, link)->conn);
}

static void transfer_close(struct shard *sh, struct transfer *x)
{
    struct transfers *all = sh->partitions->transfers;
    transfer_link_of(sh, x)->bytes -= x->msg->payload_n;
    __atomic_sub_fetch(&sh->node->transfer_bytes[x->end.peer], x->msg->payload_n, __ATOMIC_RELAXED);
    ptrtab_del(&all->by_content, x);
    endpoint_close(&all->all, &x->end);
    list_del(&x->link);
    transfer_wake(x);
    transfer_free_if_over(x);
}

static void transfer_end(struct shard *sh, struct transfer *x)
{
    if (x->sent_bytes)
        SEND(sh, &x->end, payload_drop, 0);
    transfer_close(sh, x);
}

/* Ends an unused transfer, or keeps it for a while if other clients are likely to get its payload. */
static void transfer_settle(struct shard *sh, struct transfer *x)
{
    if (!list_is_empty(&x->refs) || x->refs_written != x->refs_sent)
        return;
    const bool is_for_many =
        x->refs_sent > 1 || x->msg->shares_payload || __atomic_load_n(&x->msg->refs, __ATOMIC_RELAXED) > 1;
    if (x->sent_bytes < x->msg->payload_n || !is_for_many) {
        transfer_end(sh, x);
        return;
    }
    x->used_ms = sh->now_ms;
    list_del(&x->link);
    list_push(&transfer_link_of(sh, x)->idle, &x->link);
}

void transfers_trim(struct shard *sh, uint32_t peer)
{
    list_each_safe (l, &sh->partitions->transfers->links[peer].idle) {
        struct transfer *x = container_of(l, struct transfer, link);
        const bool is_spent = x->refs_sent <= 1 && !x->msg->shares_payload &&
                              __atomic_load_n(&x->msg->refs, __ATOMIC_RELAXED) == 1;
        if (!is_spent && sh->now_ms < x->used_ms + TRANSFER_IDLE_MS &&
            transfers_bytes(sh, peer) < transfers_budget(sh))
            return;
        transfer_end(sh, x);
    }
}

void transfers_on_written(struct shard *sh, const struct shard_message *m)
{
    struct endpoint *end = endpoint_find(&sh->partitions->transfers->all, m);
    if (!end)
        return;
    struct transfer *x = container_of(end, struct transfer, end);
    if (m->payload_written.is_missing) {
        transfer_end(sh, x);
        return;
    }
    x->refs_written = m->payload_written.refs;
    transfer_settle(sh, x);
}

void transfers_on_break(struct shard *sh, uint32_t peer)
{
    struct transfers *all = sh->partitions->transfers;
    list_each_safe (l, &all->all.all) {
        struct transfer *x = container_of(l, struct transfer, end.link);
        if (x->end.peer == peer)
            transfer_close(sh, x);
    }
    all->links[peer].unacked_bytes = 0;
}

void transfers_init(struct shard *sh)
{
    struct transfers *all = sh->partitions->transfers = mem_zalloc(sizeof *all);
    endpoints_init(&all->all);
    ptrtab_init(&all->by_content, offsetof(struct transfer, hash), NULL);
    for (struct transfer_link *k = all->links; k < all->links + LINKS; k++) {
        list_init(&k->sending);
        list_init(&k->idle);
        list_init(&k->waiting);
        list_init(&k->unread);
    }
}

void transfers_fini(struct shard *sh)
{
    struct transfers *all = sh->partitions->transfers;
    list_each_safe (l, &all->all.all)
        transfer_close(sh, container_of(l, struct transfer, end.link));
    endpoints_fini(&all->all);
    ptrtab_fini(&all->by_content);
    free(all);
}

/* ---- references ---- */

/* The hash reads only samples, because each client of a broadcast looks its payload up. */
uint32_t transfer_hash(const struct shard *sh, const struct endpoint *tunnel, struct bytes payload)
{
    uint64_t hash =
        hash_u64((uint64_t)payload.n << 16 | (uint64_t)tunnel->peer << 8 | tunnel->to, sh->node->conf.seed);
    CHECK(payload.n >= TRANSFER_SAMPLE_BYTES);
    for (uint64_t i = 0; i < TRANSFER_SAMPLES; i++)
        hash = hash_bytes(payload.p + i * (payload.n - TRANSFER_SAMPLE_BYTES) / (TRANSFER_SAMPLES - 1),
                          TRANSFER_SAMPLE_BYTES, hash);
    return (uint32_t)hash;
}

struct transfer *transfer_find(struct shard *sh, const struct endpoint *tunnel, struct bytes payload)
{
    struct ptrslots *slots = ptrtab_slots(&sh->partitions->transfers->by_content);
    const uint32_t hash = transfer_hash(sh, tunnel, payload);
    uint32_t comparisons = 0;
    struct transfer *x;
    for (uint32_t at = 0; (x = ptrslots_probe(slots, hash, &at));) {
        const struct bytes own = msg_payload(x->msg);
        if (x->end.peer != tunnel->peer || x->end.to != tunnel->to || own.n != payload.n)
            continue;
        if (own.p == payload.p || (comparisons++ < TRANSFER_COMPARISONS_MAX && bytes_eq(own, payload)))
            return x;
    }
    return NULL;
}

static struct transfer *transfer_new(struct shard *sh, const struct endpoint *tunnel, struct bytes payload)
{
    struct transfers *all = sh->partitions->transfers;
    struct transfer *x = mem_alloc(sizeof *x);
    *x = (struct transfer){.hash = transfer_hash(sh, tunnel, payload)};
    list_init(&x->link);
    list_init(&x->refs);
    endpoint_connect(sh, &all->all, &x->end, tunnel->peer, tunnel->to);
    ptrtab_add(&all->by_content, x);
    transfer_link_of(sh, x)->bytes += payload.n;
    __atomic_add_fetch(&sh->node->transfer_bytes[tunnel->peer], payload.n, __ATOMIC_RELAXED);
    return x;
}

void transfer_ref_init(struct transfer_ref *ref, const struct endpoint *tunnel, struct msg *m, unsigned qos)
{
    struct shard *sh = ref->conn->shard;
    struct transfer *x = transfer_find(sh, tunnel, msg_payload(m));
    if (!x) {
        x = transfer_new(sh, tunnel, msg_payload(m));
        x->has_qos = qos != 0;
    }
    struct msg *before = x->msg;
    x->msg = msg_ref(m); /* the next client of this message needs no comparison */
    msg_unref(before);
    if (x->sent_bytes == m->payload_n)
        list_del(&x->link);
    ref->transfer = x;
    list_push(&x->refs, &ref->link);
}

void transfer_ref_fini(struct transfer_ref *ref)
{
    list_del(&ref->link);
    if (ref->transfer->end.id)
        transfer_settle(ref->conn->shard, ref->transfer);
    else
        transfer_free_if_over(ref->transfer);
}

/* ---- pieces ---- */

static void transfer_piece_send(struct shard *sh, struct transfer *x)
{
    struct transfer_link *k = transfer_link_of(sh, x);
    const struct bytes payload = msg_payload(x->msg);
    const uint32_t left = payload.n - x->sent_bytes, max = sh->node->conf.partitions.payloads.piece_bytes;
    const uint32_t n = left < max ? left : max;
    SEND(sh, &x->end, payload_piece, .size = payload.n, .offset = x->sent_bytes,
         .bytes = bytes_of(payload.p + x->sent_bytes, n));
    x->sent_bytes += n;
    k->unacked_bytes += n;
    list_del(&x->link);
    if (n < left)
        list_push(&k->sending, &x->link);
    else
        transfer_wake(x);
}

static void transfers_pump(struct shard *sh, struct transfer_link *k)
{
    while (!list_is_empty(&k->sending) && k->unacked_bytes < transfers_window(sh))
        transfer_piece_send(sh, container_of(k->sending.next, struct transfer, link));
}

bool transfer_send(struct shard *sh, struct transfer *x, bool is_urgent)
{
    if (!x->end.id || x->sent_bytes == x->msg->payload_n)
        return true;
    if (list_is_empty(&x->link))
        list_push(&transfer_link_of(sh, x)->sending, &x->link);
    while (is_urgent && x->sent_bytes < x->msg->payload_n)
        transfer_piece_send(sh, x);
    transfers_pump(sh, transfer_link_of(sh, x));
    return x->sent_bytes == x->msg->payload_n;
}

void transfers_on_credit(struct shard *sh, const struct shard_message *m)
{
    struct transfer_link *k = &sh->partitions->transfers->links[m->peer];
    k->unacked_bytes -=
        m->payload_credit.bytes < k->unacked_bytes ? m->payload_credit.bytes : k->unacked_bytes;
    transfers_pump(sh, k);
}
