/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/tunnel/edge_cache.h"

#include <stdlib.h>

#include "node/core/partition/tunnel/state.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

struct cached_payload {
    struct endpoint end;
    struct list use_link; /* in cached_in_use, until its references are reported */
    struct msg *owner;
    uint64_t refs;
    uint32_t filled_bytes;
};

static struct cached_payload *cached_payload_find(const struct shard *sh, const struct shard_message *m)
{
    struct endpoint *end = endpoint_find(&sh->partitions->cached, m);
    return end ? container_of(end, struct cached_payload, end) : NULL;
}

static struct cached_payload *cached_payload_new(struct shard *sh, const struct shard_message *m)
{
    struct msg *owner = msg_new_owner(m->payload_piece.size);
    if (!owner)
        return NULL;
    struct cached_payload *p = mem_alloc(sizeof *p);
    *p = (struct cached_payload){.owner = owner};
    list_init(&p->use_link);
    endpoint_accept(&sh->partitions->cached, &p->end, m);
    return p;
}

static void cached_payload_free(struct shard *sh, struct cached_payload *p)
{
    endpoint_close(&sh->partitions->cached, &p->end);
    list_del(&p->use_link);
    msg_unref(p->owner);
    free(p);
}

void edge_cache_on_piece(struct shard *sh, const struct shard_message *m)
{
    const struct message_payload_piece *piece = &m->payload_piece;
    struct cached_payload *p = cached_payload_find(sh, m);
    REPLY(sh, m, payload_credit, .bytes = piece->bytes.n);
    if (!p && !piece->offset)
        p = cached_payload_new(sh, m);
    if (!p || piece->offset != p->filled_bytes || piece->bytes.n > p->owner->payload_n - p->filled_bytes)
        return;
    bytes_put(p->owner->data + p->filled_bytes, piece->bytes);
    p->filled_bytes += piece->bytes.n;
}

void edge_cache_on_drop(struct shard *sh, const struct shard_message *m)
{
    struct cached_payload *p = cached_payload_find(sh, m);
    if (p)
        cached_payload_free(sh, p);
}

void edge_cache_clear(struct shard *sh, uint32_t peer)
{
    list_each_safe (l, &sh->partitions->cached.all) {
        struct cached_payload *p = container_of(l, struct cached_payload, end.link);
        if (peer == LINKS || p->end.peer == peer)
            cached_payload_free(sh, p);
    }
}

struct msg *edge_cache_use(struct shard *sh, const struct shard_message *m)
{
    const struct shard_message transfer = {.id = m->shared_publish.payload, .peer = m->peer, .from = m->from};
    struct cached_payload *p = cached_payload_find(sh, &transfer);
    if (!p || p->filled_bytes < p->owner->payload_n) {
        REPLY(sh, &transfer, payload_written, .is_missing = true);
        return NULL;
    }
    p->refs++;
    list_del(&p->use_link);
    list_push_front(&sh->partitions->cached_in_use, &p->use_link);
    return p->owner;
}

void edge_cache_report(struct shard *sh, uint32_t checks_max)
{
    struct list held, *l;
    list_init(&held);
    for (; checks_max && (l = list_pop(&sh->partitions->cached_in_use)); checks_max--) {
        const struct cached_payload *p = container_of(l, struct cached_payload, use_link);
        if (__atomic_load_n(&p->owner->refs, __ATOMIC_RELAXED) == 1)
            SEND(sh, &p->end, payload_written, .refs = p->refs);
        else
            list_push(&held, l);
    }
    list_splice(&sh->partitions->cached_in_use, &held);
}
