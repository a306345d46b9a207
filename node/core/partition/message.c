/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/message.h"

#include <stdlib.h>

#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

enum { HEAD_BYTES = 22, LEADERSHIP_BYTES = 17, FRAME_FULL_BYTES = 56 << 10 };

struct open_frame {
    struct list link;
    uint32_t peer, to;
    struct rpc_buf buffer; /* begins with room for a struct shard_frame */
};

uint8_t *buffer_add(struct rpc_buf *b, size_t n)
{
    size_t end = b->n + n;
    CHECK(end < UINT32_MAX / 2);
    if (end > b->cap) {
        b->cap = (uint32_t)(end > FRAME_FULL_BYTES && n > b->n ? end : 2 * end);
        b->b = mem_realloc(b->b, b->cap);
    }
    b->n = (uint32_t)end;
    return b->b + end - n;
}

/* ---- frames ---- */

static void frame_post(struct shard *sh, struct open_frame *f)
{
    struct shard_frame *whole = (struct shard_frame *)(void *)f->buffer.b;
    whole->peer = f->peer;
    whole->generation = f->peer == LINK_SELF ? 0 : sh->partitions->links[f->peer].generation;
    whole->to = (uint8_t)f->to;
    whole->from = (uint8_t)sh->number;
    whole->n = f->buffer.n - (uint32_t)offsetof(struct shard_frame, body);
    mail_push(sh, f->peer == LINK_SELF ? f->to : MAIL_TO_CLUSTER,
              &(struct mail){.kind = MAIL_FRAME, .arg = whole});
    list_del(&f->link);
    free(f);
}

void frames_post(struct shard *sh)
{
    list_each_safe (l, &sh->frames)
        frame_post(sh, container_of(l, struct open_frame, link));
}

static struct open_frame *frame_get(struct shard *sh, uint32_t peer, uint32_t to)
{
    list_each (l, &sh->frames) {
        struct open_frame *f = container_of(l, struct open_frame, link);
        if (f->peer != peer || f->to != to)
            continue;
        if (f->buffer.n < FRAME_FULL_BYTES)
            return f;
        frame_post(sh, f);
        break;
    }
    struct open_frame *f = mem_alloc(sizeof *f);
    *f = (struct open_frame){.peer = peer, .to = to};
    buffer_add(&f->buffer, offsetof(struct shard_frame, body));
    list_push_front(&sh->frames, &f->link);
    return f;
}

/* ---- messages ---- */

uint8_t *message_add(struct shard *sh, uint32_t peer, uint32_t to, const struct shard_message *m)
{
    struct open_frame *f = frame_get(sh, peer, peer == LINK_SELF ? to % sh->node->conf.shards : to);
    uint8_t *p = buffer_add(&f->buffer, HEAD_BYTES + (size_t)m->n);
    *p++ = (uint8_t)m->kind;
    *p++ = m->code;
    return be32_put(be64_put(be64_put(p, m->id), m->number), m->n);
}

void message_reply(struct shard *sh, const struct shard_message *asked, enum message_kind kind, uint8_t code,
                   uint64_t number)
{
    message_add(sh, asked->peer, asked->from,
                &(struct shard_message){.kind = kind, .code = code, .id = asked->id, .number = number});
}

bool message_take(struct cursor *c, struct shard_message *m)
{
    struct bytes head, body;
    if (!cursor_bytes(c, HEAD_BYTES, &head) || !cursor_bytes(c, be32_get(head.p + 18), &body))
        return false;
    m->kind = (enum message_kind)head.p[0];
    m->code = head.p[1];
    m->id = be64_get(head.p + 2);
    m->number = be64_get(head.p + 10);
    m->body = (uint8_t *)(uintptr_t)body.p;
    m->n = body.n;
    return m->kind && m->kind < MESSAGE_KINDS && m->id;
}

bool shard_frame_is_whole(struct bytes body)
{
    struct shard_message m;
    for (struct cursor c = cursor_of(body); cursor_left(&c);)
        if (!message_take(&c, &m))
            return false;
    return true;
}

/* ---- endpoints ---- */

void endpoints_init(struct endpoints *all)
{
    ptrtab_init(&all->by_id, offsetof(struct endpoint, hash), NULL);
    list_init(&all->all);
}

void endpoints_fini(struct endpoints *all)
{
    CHECK(list_is_empty(&all->all));
    ptrtab_fini(&all->by_id);
}

static void endpoint_open(struct endpoints *all, struct endpoint *e, uint64_t id, uint32_t peer, uint32_t to)
{
    CHECK(!e->id);
    *e = (struct endpoint){.id = id, .hash = (uint32_t)(id >> 32), .peer = (uint8_t)peer, .to = (uint8_t)to};
    ptrtab_add(&all->by_id, e);
    list_push(&all->all, &e->link);
}

void endpoint_connect(struct shard *sh, struct endpoints *all, struct endpoint *e, uint32_t peer, uint32_t to)
{
    endpoint_open(all, e, (shard_random(sh) ^ sh->node->tag) | 1, peer, to);
}

void endpoint_accept(struct endpoints *all, struct endpoint *e, const struct shard_message *m)
{
    endpoint_open(all, e, m->id, m->peer, m->from);
}

void endpoint_close(struct endpoints *all, struct endpoint *e)
{
    if (!e->id)
        return;
    ptrtab_del(&all->by_id, e);
    list_del(&e->link);
    e->id = 0;
}

struct endpoint *endpoint_find(const struct endpoints *all, const struct shard_message *m)
{
    struct ptrslots *slots = ptrtab_slots(&all->by_id);
    struct endpoint *e;
    for (uint32_t at = 0; (e = ptrslots_probe(slots, (uint32_t)(m->id >> 32), &at));)
        if (e->id == m->id && e->peer == m->peer)
            return e;
    return NULL;
}

uint8_t *endpoint_send(struct shard *sh, const struct endpoint *e, enum message_kind kind, uint8_t code,
                       uint64_t number, size_t n)
{
    CHECK(e->id);
    return message_add(
        sh, e->peer, e->to,
        &(struct shard_message){.kind = kind, .code = code, .id = e->id, .number = number, .n = (uint32_t)n});
}

/* ---- leaders ---- */

uint8_t *request_send(struct shard *sh, const struct endpoint *e, uint32_t partition, enum message_kind kind,
                      uint64_t number, size_t n)
{
    const struct leadership *lead = &sh->partitions->leaders[partition].lead;
    uint8_t *at = endpoint_send(sh, e, kind, 0, number, LEADERSHIP_BYTES + n);
    *at++ = (uint8_t)partition;
    return be64_put(be64_put(at, lead->group_id), lead->epoch);
}

struct partition *request_take(const struct shard *sh, const struct shard_message *m, struct bytes *rest)
{
    if (m->n < LEADERSHIP_BYTES || m->body[0] >= PARTITIONS_MAX)
        return NULL;
    *rest = bytes_of(m->body + LEADERSHIP_BYTES, m->n - LEADERSHIP_BYTES);
    return partition_led(sh->partitions,
                         &(struct leadership){m->body[0], be64_get(m->body + 1), be64_get(m->body + 9)});
}

bool partition_has_id(const struct partition *p, struct bytes client_id)
{
    return node_partition(p->shard->node, client_id) == p->lead.partition;
}

bool links_have_all(const struct shard *sh, const bool flags[LINKS], uint64_t patience_ms)
{
    const uint64_t absent = sh->now_ms < patience_ms ? peers_get(&sh->node->peers.absent) : 0;
    const uint64_t live = sh->now_ms < patience_ms ? peers_get(&sh->node->peers.live) : 0;
    for (uint32_t peer = 0; peer < LINKS; peer++) {
        const bool is_member = peer < PEERS_MAX && (absent | live) >> peer & 1;
        if (!flags[peer] && (is_member || sh->partitions->links[peer].state != PEER_LINK_DEAD))
            return false;
    }
    return true;
}

uint32_t leader_link(const struct shard *sh, uint32_t partition)
{
    const struct leader *l = &sh->partitions->leaders[partition];
    return l->lead.epoch && sh->partitions->links[l->peer].state == PEER_LINK_UP ? l->peer : LINKS;
}
