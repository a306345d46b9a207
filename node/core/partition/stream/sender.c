/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/stream/sender.h"

#include "node/core/deliver.h"
#include "node/core/partition/stream/blob_size.h"
#include "node/core/partition/stream/evict.h"
#include "node/core/partition/stream/send_queue.h"
#include "node/core/partition/tunnel/state.h"
#include "node/core/publication.h"
#include "node/core/shard_i.h"

/* ---- publishing ---- */

/* Takes the next destination out of the set; DESTINATIONS: it is empty. */
static uint32_t destination_take(struct destinations *to)
{
    uint64_t *bits = to->partitions ? &to->partitions : &to->peers;
    if (*bits) {
        uint32_t at = (uint32_t)__builtin_ctzll(*bits);
        *bits &= *bits - 1;
        return bits == &to->peers ? DESTINATION_NODE + at : at;
    }
    bool is_here = to->is_here;
    to->is_here = false;
    return is_here ? DESTINATION_NODE + LINK_SELF : DESTINATIONS;
}

/* Takes the partitions out of the set whose send queues are long, and gives each a record of its own. */
static void long_queues_publish(struct source *s, struct publication *p, struct stream_message *m,
                                struct destinations *to)
{
    for (uint64_t left = to->partitions; left; left &= left - 1) {
        struct send_queue *q = send_queue_get(s, (uint32_t)__builtin_ctzll(left));
        if (!send_queue_is_long(q))
            continue;
        const struct destinations one = {.partitions = left & -left};
        struct outbox_record *record = outbox_put(s, m, &one, false);
        to->partitions &= ~one.partitions;
        outbox_await(s, publication_wait(p));
        send_queue_publish(q, p, m, record);
        outbox_unref(s, record);
    }
}

void source_publish(struct source *s, struct publication *p, const struct destinations *to,
                    const struct pick *pick, bool by_outbox)
{
    struct destinations left = *to;
    struct msg *msg = publication_msg(s->shard, p);
    if (!msg)
        return;
    struct stream_message *m =
        stream_message_new(by_outbox ? outbox_number_take(s, msg, pick) : ++s->number, msg, pick);
    m->is_repeat = p->conn && conn_is_replaying(p->conn);
    m->is_patient = p->look & DELIVER_PACED;
    m->delayed_id = p->delayed_id;
    m->is_large = blob_is_large(s->shard, m->msg->payload_n, to->partitions);
    if (by_outbox)
        long_queues_publish(s, p, m, &left);
    const bool has_more = left.partitions || left.peers || left.is_here;
    struct outbox_record *record = by_outbox && has_more ? outbox_put(s, m, &left, false) : NULL;
    if (record)
        outbox_await(s, publication_wait(p));
    for (uint32_t destination; (destination = destination_take(&left)) != DESTINATIONS;)
        send_queue_publish(send_queue_get(s, destination), p, m, record);
    outbox_unref(s, record);
    stream_message_unref(m);
}

/* ---- sources ---- */

static void on_loaded(struct source *s, struct stream_message *m, const struct destinations *to,
                      struct outbox_record *record)
{
    struct destinations left = *to;
    for (uint32_t destination; (destination = destination_take(&left)) != DESTINATIONS;)
        send_queue_push(send_queue_get(s, destination), m, record, NULL);
}

/* A start's numbers are above those of the starts before it. */
void source_init_local(struct source *s, struct shard *sh)
{
    const struct node *n = sh->node;
    *s = (struct source){.shard = sh, .number = n->conf.epoch << 40, .incarnation = n->tag ^ n->conf.seed};
}

enum err source_load(struct source *s, struct store_reader *reader)
{
    const enum err e = outbox_load(s, reader, on_loaded);
    if (s->bytes)
        outbox_await(s, NULL);
    return e;
}

enum err source_load_slice(struct source *s, struct outbox_place *at, int32_t *work)
{
    return outbox_load_slice(s, at, work, on_loaded);
}

bool source_has_older(const struct source *s, uint32_t destination, uint64_t time_ms)
{
    return s->send_queues[destination] && send_queue_has_older(s->send_queues[destination], time_ms);
}

bool source_has_delivered(const struct source *s, uint64_t time_ms)
{
    for (uint32_t i = 0; i < PARTITIONS_MAX; i++)
        if (source_has_older(s, i, time_ms))
            return false;
    return true;
}

void source_fini(struct source *s)
{
    for (uint32_t i = 0; i < DESTINATIONS; i++)
        if (s->send_queues[i])
            send_queue_free(s->send_queues[i]);
    CHECK(!s->bytes && !s->records);
}

void source_pump(struct source *s)
{
    for (uint32_t i = 0; i < DESTINATIONS; i++) {
        if (!s->send_queues[i])
            continue;
        send_queue_open(s->send_queues[i]);
        send_queue_pump(s->send_queues[i]);
    }
}

void source_spill(struct source *s)
{
    for (uint32_t i = 0; i < DESTINATIONS; i++)
        if (s->send_queues[i])
            send_queue_spill(s->send_queues[i]);
}

bool source_is_answered(const struct source *s)
{
    for (uint32_t i = 0; i < DESTINATIONS; i++)
        if (s->send_queues[i] && !send_queue_is_answered(s->send_queues[i]))
            return false;
    return true;
}

void source_tick(struct source *s)
{
    for (uint32_t i = 0; i < DESTINATIONS; i++)
        if (s->send_queues[i])
            send_queue_tick(s->send_queues[i]);
    source_pump(s);
}

void source_on_leader(struct source *s, uint32_t partition)
{
    struct send_queue *q = s->send_queues[partition];
    if (!q)
        return;
    send_queue_reset(q);
    send_queue_open(q);
}

void source_on_break(struct source *s, uint32_t peer)
{
    struct send_queue *to_node = s->send_queues[DESTINATION_NODE + peer];
    for (uint32_t i = 0; i < DESTINATIONS; i++)
        if (s->send_queues[i] && s->send_queues[i]->end.id && s->send_queues[i]->end.peer == peer)
            send_queue_reset(s->send_queues[i]);
    /* The local sessions of a dead node have ended with it. */
    if (to_node && s->shard->partitions->links[peer].state == PEER_LINK_DEAD)
        send_queue_discard(to_node);
}
