/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses a message's source and destinations, and whether it goes by the outbox. */
#include "node/core/partition/stream/sender.h"

#include "node/core/conn.h"
#include "node/core/memory/pressure.h"
#include "node/core/partition/broadcast.h"
#include "node/core/partition/message.h"
#include "node/core/partition/route_sync.h"
#include "node/core/partition/shared_filters.h"
#include "node/core/partition/stream/unmatched.h"
#include "node/core/note.h"
#include "node/core/deliver.h"
#include "node/core/partition/tunnel/state.h"
#include "node/core/publication.h"
#include "node/core/session/blobs.h"
#include "node/core/session/payloads.h"
#include "node/core/shard_i.h"

/* A source's bytes overstate its memory: they include the outbox, and a message for each destination. */
static bool source_has_memory(const struct source *s)
{
    return !memory_has_reached(s->shard, MEMORY_FULL) || memory_admits(s->shard, s->bytes);
}

bool source_has_room(const struct source *s)
{
    const uint64_t max = s->shard->node->conf.outbox_bytes_max;
    return (!max || s->bytes < max) && (!s->partition || s->partition->has_room) && source_has_memory(s);
}

/* A will is not refused for a lack of room: nobody would send it again. MQTT 3 must not get the code by which
 * a message is acknowledged and dropped (refusal_lasts()). */
static enum reason refusal_of(const struct source *s, const struct publication *p)
{
    const struct settings *set = s->shard->settings;
    const bool is_too_large = (p->m.qos || set->upgrade_qos || set->queue_qos0) &&
                              (size_t)p->m.topic.n + p->m.props.n + p->m.payload.n >
                                  partitions_message_bytes_max(&s->shard->node->peers);
    if (!is_too_large && (publication_is_will(p) || !p->m.qos || source_has_room(s)))
        return RC_SUCCESS;
    return p->conn && p->conn->version != MQTT_V5 ? RC_IMPLEMENTATION_SPECIFIC : RC_QUOTA_EXCEEDED;
}

static void refuse(struct shard *sh, struct publication *p, enum reason code, const char *why)
{
    p->refused++;
    p->failed = (uint8_t)code;
    note_message(sh, p, JOURNAL_PUBLISH_REFUSED, why);
}

/* The publisher's own partition needs no stream: its queues are in the batch that has the packet id, or the
 * will's deletion. So the message is there before the publisher's next packet is read. A will with QoS 0 has
 * no place in a queue, and goes by the outbox, so that no later leader publishes it again. */
static void deliver_at_home(struct partition *home, struct publication *p, struct destinations *to,
                            const struct pick *pick)
{
    const uint64_t bit = 1ull << home->lead.partition;
    if (!(to->partitions & bit) || (!p->conn && !p->m.qos))
        return;
    to->partitions &= ~bit;
    p->hold |= !p->conn;
    if (unlikely(home->persist.blobs.writers) && p->m.qos && blob_writers_have(home, p->m.payload.n)) {
        publication_share_payload(home->shard, p);
        p->hold = 1; /* the next batch refers to the blob, see tunnel/tunnel_blob.h */
    }
    p->look |= p->m.qos == 1 && p->conn && conn_is_replaying(p->conn) ? DELIVER_REPEAT : 0;
    deliver_to_partition(home, p, pick);
}

static bool needs_outbox(const struct source *s, const struct publication *p, const struct destinations *to)
{
    if (s->partition)
        return p->m.qos == 2 || !p->conn;
    const struct partition_outage *outage = &s->shard->partitions->outage;
    return publication_is_will(p) || p->trigger || (p->m.qos == 2 && p->by && session_is_persistent(p->by)) ||
           (p->m.qos && to->partitions & (outage->is_local | outage->is_unknown));
}

/* The sessions of a closing partition may still publish as they go, but nothing of that is acknowledged. */
static bool source_is_closed(const struct source *s)
{
    return s->partition && !partition_is_serving(s->partition);
}

void stream_publish(struct shard *sh, struct publication *p, const struct destinations *to,
                    const struct pick *pick)
{
    struct partition *from = publication_partition(p);
    struct source *s = from ? &from->source : &sh->partitions->local;
    struct destinations left = *to;
    for (uint64_t peers = to->peers; peers; peers &= peers - 1)
        if (sh->partitions->links[__builtin_ctzll(peers)].state == PEER_LINK_DEAD)
            left.peers &= ~(peers & -peers);
    if ((!left.partitions && !left.peers && !left.is_here) || source_is_closed(s))
        return;
    if (!p->m.qos && p->conn && !source_has_memory(s)) {
        COUNT(sh, DROPPED_OVERLOAD);
        note_message(sh, p, JOURNAL_OVERLOAD, NULL);
        p->refused++;
        return;
    }
    const enum reason refusal = refusal_of(s, p);
    if (refusal != RC_SUCCESS) {
        refuse(sh, p, refusal,
               source_has_room(s) ? "It is above 15 MiB, and a node runs a release before 0.3.0"
                                  : "The cluster has no room for it");
        return;
    }
    if (from)
        deliver_at_home(from, p, &left, pick);
    if (!left.partitions && !left.peers && !left.is_here)
        return;
    source_publish(s, p, &left, pick, needs_outbox(s, p, &left));
}

void stream_move(struct source *s, struct publication *p, const struct destinations *to,
                 const struct pick *pick)
{
    struct destinations left = *to;
    if (source_is_closed(s))
        return;
    if (s->partition)
        deliver_at_home(s->partition, p, &left, pick);
    if (left.partitions || left.peers || left.is_here)
        source_publish(s, p, &left, pick, true);
}

/* Whether the message may wait in the outbox for the partitions whose routes are not known. */
static bool may_wait(const struct shard *sh, const struct publication *p, uint64_t unknown)
{
    const struct partitions *all = sh->partitions;
    return !(unknown & ~(all->was_local | all->outage.is_unknown)) &&
           !shared_filters_match(sh, unknown & all->outage.is_unknown, p->m.topic);
}

/* Why the publisher has to send the message again, or NULL. Nobody would repeat what a rule republishes. */
static const char *obstacle_of(const struct shard *sh, const struct publication *p, uint64_t unknown)
{
    const struct partitions *all = sh->partitions;
    const char *why = NULL;
    if (unlikely(peers_is_held(&sh->node->peers)))
        why = "The cluster is being merged into another one";
    else if (unlikely(unknown & ~all->was_local) && !publication_partition(p) && !may_wait(sh, p, unknown))
        why = "A partition has no leader, so its subscribers are not known";
    return why && (p->conn || p->pending) && !publication_hops(p->origin) ? why : NULL;
}

/* Whether the message is kept for the shared subscriptions that the node may not know yet. */
static bool is_unmatched(const struct shard *sh, const struct publication *p)
{
    const struct source *local = &sh->partitions->local;
    const struct partition *from = publication_partition(p);
    return p->m.qos && !sh->partitions->outage.has_no_groups && refusal_of(local, p) == RC_SUCCESS &&
           !(from && source_is_closed(&from->source));
}

void stream_route(struct shard *sh, struct publication *p, const struct match *match)
{
    const struct peers *peers = &sh->node->peers;
    const struct session *by = publication_session(p);
    const bool is_replicated = by && by->partition;
    struct destinations to = {.partitions = match->partitions};
    const uint64_t unknown = p->m.qos ? partitions_unknown(sh->partitions, peers) : 0;
    const char *obstacle = p->m.qos ? obstacle_of(sh, p, unknown) : NULL;
    if (unlikely(obstacle))
        refuse(sh, p, RC_UNSPECIFIED_ERROR, obstacle);
    else
        to.partitions |= unknown;
    if (unlikely(sh->partitions->stale) && p->m.qos && !obstacle && !sh->partitions->outage.has_no_groups)
        to.partitions |= partitions_unannounced(sh, sh->partitions->stale);
    if (is_replicated) {
        to.partitions |= 1ull << (by->partition - 1); /* its newest routes are not announced yet */
        to.peers = peers_of_slots(peers, match->peers);
        to.is_here = match->local_n || match->remote;
    }
    if (to.partitions)
        stream_publish(sh, p, &to, &(struct pick){0});
    struct match plain;
    if (unlikely(sh->partitions->local.unmatched != NULL) && !obstacle && is_unmatched(sh, p)) {
        unmatched_publish(&sh->partitions->local, p, match);
        plain = *match;
        plain.shared_n = 0;
        match = &plain;
    }
    if (!is_replicated) {
        deliver_match(sh, p, match);
        return;
    }
    for (uint32_t i = 0; i < match->shared_n; i++)
        share_deliver(sh, p, match->shared[i]);
    deliver_finish(sh, p, match);
}
