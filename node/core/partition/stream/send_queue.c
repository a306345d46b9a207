/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/stream/send_queue.h"

#include <stdlib.h>

#include "node/core/conn_i.h"
#include "node/core/partition/stream/evict.h"
#include "node/core/deliver.h"
#include "node/core/backlog/ticket.h"
#include "node/core/envelope.h"
#include "node/core/note.h"
#include "node/core/partition/message.h"
#include "node/core/partition/stream/overtake.h"
#include "node/core/partition/stream/sender.h"
#include "node/core/partition/stream/blob_sender.h"
#include "node/core/partition/tunnel/state.h"
#include "node/core/publication.h"
#include "node/core/roam/forward.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"
#include "proto/rpc/publish_entry.h"

enum {
    WINDOW_BYTES = 256 << 10, /* of one stream: sent and not answered */
    /* A send queue above this size pauses its publishers. Without a stream it drops QoS 0. */
    CONGESTED_BYTES = 4 << 20,
    /* A connected subscriber gets a message with a Message Expiry Interval of 0, as on a single node. So a
       message expires here only when it has waited for the interval's unit. */
    EXPIRY_UNIT_MS = 1000,
    LARGE_BYTES = 1 << 20,
    LARGE_BYTES_A_MS = 2048, /* at which a destination is expected to store a large message */
};

static struct entry *first_of(const struct list *entries)
{
    return list_is_empty(entries) ? NULL : container_of(entries->next, struct entry, link);
}

static struct destinations destinations_of(uint32_t destination)
{
    if (destination < DESTINATION_NODE)
        return (struct destinations){.partitions = 1ull << destination};
    uint32_t peer = destination - DESTINATION_NODE;
    return (struct destinations){.peers = peer == LINK_SELF ? 0 : 1ull << peer, .is_here = peer == LINK_SELF};
}

/* ---- entries ---- */

static void entry_free(struct send_queue *q, struct entry *e)
{
    CHECK(q->bytes >= msg_size(e->m->msg) && q->source->bytes >= q->bytes);
    q->bytes -= msg_size(e->m->msg);
    q->source->bytes -= msg_size(e->m->msg);
    list_del(&e->link);
    stream_message_unref(e->m);
    free(e);
}

static void entry_finish(struct send_queue *q, struct entry *e, enum reason code)
{
    struct pending *pending = e->pending;
    CHECK(q->unsettled >= e->is_unsettled);
    q->unsettled -= e->is_unsettled;
    outbox_unref(q->source, e->record);
    entry_free(q, e);
    pending_answer(q->source->shard, pending, code);
}

static void entry_send(struct send_queue *q, struct entry *e, bool has_blob)
{
    struct shard *sh = q->source->shard;
    const struct partition *p = q->source->partition;
    const struct msg *msg = e->m->msg;
    CHECK(!e->record || outbox_is_committed(q->source, e->record));
    struct publish_entry out = envelope_of_msg(msg, sh->wall_ms);
    out.payload.n = has_blob ? 0 : out.payload.n;
    out.filter = e->m->pick.filter;
    out.group = e->m->pick.group;
    out.once = out.qos == 2 || e->record;
    /* The number of the publisher's session means something in its own partition only. */
    bool is_own = p && p->lead.partition == q->destination;
    const bool has_ticket = e->m->pick.kind != PICK_MEMBER && origin_is_ticket(msg->origin);
    uint64_t origin = is_own || has_ticket ? msg->origin : publication_origin(publication_hops(msg->origin));
    bool is_fence = p && q->fenced != q->source->tunnels + 1;
    q->fenced = q->source->tunnels + 1;
    const bool is_repeat = out.qos == 1 && (e->m->is_repeat || e->was_sent);
    const bool has_age =
        e->record && q->destination >= DESTINATION_NODE && link_has_verdicts(sh->partitions, q->end.peer);
    const uint64_t age_ms = sh->wall_ms > msg->created_ms ? sh->wall_ms - msg->created_ms : 0;
    SEND(sh, &q->end, publish, .number = e->m->number, .is_fence = is_fence, .is_repeat = is_repeat,
         .origin = origin, .pick = pick_word(&e->m->pick), .envelope = out, .has_age = has_age,
         .has_blob = has_blob, .delayed_id = has_age ? age_ms : e->m->delayed_id);
    e->was_sent |= !out.once;
    if (msg->payload_n > LARGE_BYTES)
        q->busy_until_ms = sh->now_ms + (q->sent_bytes + msg->payload_n) / LARGE_BYTES_A_MS;
    plain_counter_add(&sh->partitions->traffic[q->end.peer].sent, 1);
}

/* ---- send queues ---- */

static void send_queue_log(const struct send_queue *q, const char *event)
{
    const struct partition *p = q->source->partition;
    const bool is_to_node = q->destination >= DESTINATION_NODE;
    LOG(q->source->shard->node->conf.log, LOG_DEBUG, "partition stream %s from=%d to_%s=%u bytes=%llu", event,
        p ? (int)p->lead.partition : -1, is_to_node ? "peer" : "partition",
        q->destination - (is_to_node ? DESTINATION_NODE : 0), (unsigned long long)q->bytes);
}

static void send_queue_relieve(struct send_queue *q)
{
    if (!q->has_congested || (q->end.id && q->bytes - q->blob.payload_n > CONGESTED_BYTES / 2))
        return;
    q->has_congested = false;
    forward_resume(q->source->shard);
}

static bool entry_is_expired(const struct shard *sh, const struct entry *e)
{
    return msg_is_expired(e->m->msg, sh->wall_ms) &&
           (e->m->is_repeat || e->m->is_loaded || sh->now_ms - e->since_ms >= EXPIRY_UNIT_MS);
}

static bool send_queue_is_paused(const struct send_queue *q)
{
    return q->destination < DESTINATION_NODE &&
           q->source->shard->partitions->leaders[q->destination].paused_until_ms;
}

static void entry_dispatch(struct send_queue *q, struct entry *e, bool is_expired, bool has_blob)
{
    if (is_expired || (e->was_sent && !e->m->msg->qos)) { /* QoS 0 is sent at most once */
        q->source->shard->counters.v[C_DROPPED_EXPIRED] += is_expired;
        entry_finish(q, e, RC_SUCCESS);
        return;
    }
    entry_send(q, e, has_blob);
    list_del(&e->link);
    list_push(&q->sent, &e->link);
    q->sent_bytes += msg_size(e->m->msg);
}

void send_queue_pump(struct send_queue *q)
{
    struct entry *e;
    if (send_queue_is_paused(q))
        return;
    while (q->end.id && (q->sent_bytes < WINDOW_BYTES || q->blob.payload_n) && (e = first_of(&q->unsent))) {
        if (!e->m) {
            if (span_reload(q, e))
                continue;
            return;
        }
        if (e->record && !outbox_is_committed(q->source, e->record))
            return;
        const bool is_expired = entry_is_expired(q->source->shard, e); /* [MQTT-3.3.2-5] */
        const bool has_blob = q->blob.payload_n || blob_sender_is_wanted(q, e);
        if (has_blob && !is_expired && !blob_sender_step(q, e))
            break;
        if (has_blob)
            (is_expired ? blob_sender_cancel : blob_sender_end)(q);
        entry_dispatch(q, e, is_expired, has_blob);
    }
    for (struct list *at = NULL;
         q->blob.payload_n && q->sent_bytes < WINDOW_BYTES && (e = overtake_next(q, &at));)
        entry_dispatch(q, e, entry_is_expired(q->source->shard, e), false);
}

static void send_queue_close(struct send_queue *q)
{
    endpoint_close(&q->source->shard->partitions->send_queues, &q->end);
    list_splice(&q->sent, &q->unsent);
    list_splice(&q->unsent, &q->sent);
    overtake_undo(q);
    blob_sender_end(q);
    q->sent_bytes = q->fenced = 0;
    send_queue_relieve(q);
}

void send_queue_reset(struct send_queue *q)
{
    if (!list_is_empty(&q->sent)) {
        COUNT(q->source->shard, STREAM_RESETS);
        send_queue_log(q, "reset");
    }
    send_queue_close(q);
}

void send_queue_open(struct send_queue *q)
{
    struct shard *sh = q->source->shard;
    const struct partition *p = q->source->partition;
    bool is_to_node = q->destination >= DESTINATION_NODE;
    uint32_t peer = is_to_node ? q->destination - DESTINATION_NODE : leader_link(sh, q->destination);
    if (q->end.id || list_is_empty(&q->unsent) || peer == LINKS ||
        sh->partitions->links[peer].state != PEER_LINK_UP)
        return;
    /* All leaders of a partition reach the same shard of a node, which remembers the highest number. */
    endpoint_connect(sh, &sh->partitions->send_queues, &q->end, peer,
                     is_to_node ? p->lead.partition : q->destination);
    uint64_t source =
        p ? p->lead.partition : source_of_shard(partition_member(&sh->node->conf.id), sh->number);
    SEND(sh, &q->end, stream_open, .is_for_node = is_to_node,
         .to = is_to_node ? (struct leadership){0} : leadership_known(sh, q->destination), .source = source,
         .source_epoch = p ? p->lead.epoch : 0, .incarnation = q->source->incarnation);
    send_queue_pump(q);
}

static bool send_queue_is_overdue(const struct send_queue *q)
{
    const struct shard *sh = q->source->shard;
    const struct entry *e = first_of(list_is_empty(&q->sent) ? &q->unsent : &q->sent);
    /* Nobody is elected in place of a node's local sessions, so there is nothing to wait for. */
    const bool is_unlinked = q->destination >= DESTINATION_NODE &&
                             sh->partitions->links[q->destination - DESTINATION_NODE].state != PEER_LINK_UP;
    return e && (is_unlinked || shard_answer_is_overdue(
                                    sh, e->since_ms > q->busy_until_ms ? e->since_ms : q->busy_until_ms));
}

/* Whether a destination is among these partitions. */
static bool is_among(uint32_t destination, uint64_t partitions)
{
    return destination < DESTINATION_NODE && partitions >> destination & 1;
}

static bool send_queue_may_spill(const struct send_queue *q)
{
    return q->source->partition || is_among(q->destination, q->source->shard->partitions->outage.spills);
}

static void on_local_stored(struct shard *sh, void *number)
{
    struct source *s = &sh->partitions->local;
    s->stored = *(uint64_t *)number > s->stored ? *(uint64_t *)number : s->stored;
    free(number);
    source_pump(s);
}

void outbox_await(struct source *s, struct pending *pending)
{
    persist_wait(s->partition ? &s->partition->persist : &s->shard->persist, pending);
    if (!s->partition)
        persist_call(s->shard, on_local_stored, NULL, mem_dup(&s->number, sizeof s->number));
}

static void overdue_note(struct shard *sh, const struct publication *p)
{
    COUNT(sh, STREAM_OVERDUE);
    note_message(sh, p, JOURNAL_PUBLISH_REFUSED,
                 "The partition of a subscriber has no leader, or a slow one");
}

static void entry_spill(struct send_queue *q, struct entry *e, struct pending *pending)
{
    const struct destinations to = destinations_of(q->destination);
    COUNT(q->source->shard, STREAM_SPILLED);
    e->record = outbox_put(q->source, e->m, &to, e->was_sent);
    outbox_await(q->source, pending);
}

/* Ends the publisher's wait for an entry, by a spill or by a failure. */
static void entry_settle(struct send_queue *q, struct entry *e)
{
    if (!e->is_unsettled || (e->m->is_patient && !send_queue_may_spill(q)))
        return;
    struct pending *pending = entry_take_pending(q, e);
    if (e->record || !send_queue_may_spill(q)) {
        if (!e->record)
            overdue_note(q->source->shard,
                         &(struct publication){.m = msg_view(e->m->msg, e->m->msg->created_ms)});
        pending_release(q->source->shard, pending, e->record ? RC_SUCCESS : RC_UNSPECIFIED_ERROR);
        return;
    }
    entry_spill(q, e, pending);
}

static void send_queue_settle(struct send_queue *q)
{
    const struct list *const newest_first[] = {&q->unsent, &q->sent};
    const uint32_t before = q->unsettled;
    for (unsigned i = 0; i < array_len(newest_first); i++)
        for (struct list *at = newest_first[i]->prev; q->unsettled && at != newest_first[i]; at = at->prev)
            entry_settle(q, container_of(at, struct entry, link));
    if (q->unsettled < before)
        send_queue_log(q, send_queue_may_spill(q) ? "spilled" : "overdue");
}

struct send_queue *send_queue_get(struct source *s, uint32_t destination)
{
    struct send_queue *q = s->send_queues[destination];
    if (q)
        return q;
    q = s->send_queues[destination] = mem_alloc(sizeof *q);
    *q = (struct send_queue){.source = s, .destination = destination};
    list_init(&q->sent);
    list_init(&q->unsent);
    return q;
}

void send_queue_push(struct send_queue *q, struct stream_message *m, struct outbox_record *record,
                     struct pending *pending)
{
    struct entry *e = mem_alloc(sizeof *e);
    *e = (struct entry){.m = m, .pending = pending, .record = record, .since_ms = q->source->shard->now_ms};
    m->refs++;
    if (record)
        record->refs++;
    list_push(&q->unsent, &e->link);
    q->bytes += msg_size(m->msg);
    q->source->bytes += msg_size(m->msg);
    e->is_unsettled = m->msg->qos && (!record || pending);
    q->unsettled += e->is_unsettled;
    if (q->bytes - q->evicted_bytes > q->evict_at)
        send_queue_evict(q);
}

bool send_queue_has_older(const struct send_queue *q, uint64_t time_ms)
{
    list_each (at, &q->sent) {
        if (entry_of(at)->since_ms <= time_ms)
            return true;
        if (entry_of(at)->m->number > q->overtaker) /* the entry has passed none, so the rest are newer */
            return false;
    }
    return !list_is_empty(&q->unsent) && first_of(&q->unsent)->since_ms <= time_ms;
}

bool send_queue_is_answered(const struct send_queue *q)
{
    return list_is_empty(&q->sent);
}

void send_queue_tick(struct send_queue *q)
{
    if (send_queue_is_overdue(q))
        send_queue_settle(q);
    send_queue_evict(q);
}

/* A backlog passes a QoS 0 message on before the commit of its mark, so the next leader might repeat it. */
static bool entry_may_spill_qos0(const struct send_queue *q, const struct entry *e)
{
    return e->m && !e->m->msg->qos && !e->record && !e->was_sent && e->m->pick.kind == PICK_MEMBER &&
           q->source->partition->has_room &&
           msg_size(e->m->msg) <= partitions_message_bytes_max(&q->source->shard->node->peers);
}

void send_queue_spill(struct send_queue *q)
{
    if (list_is_empty(&q->unsent))
        return;
    blob_sender_spill(q);
    send_queue_settle(q); /* with the unanswered messages, or the outbox would have newer ones only */
    list_each (at, &q->unsent)
        if (entry_may_spill_qos0(q, container_of(at, struct entry, link)))
            entry_spill(q, container_of(at, struct entry, link), NULL);
}

void send_queue_discard(struct send_queue *q)
{
    list_each_safe (at, &q->unsent) {
        COUNT(q->source->shard, DROPPED_DEBTS_FULL);
        entry_finish(q, container_of(at, struct entry, link), RC_SUCCESS);
    }
}

void send_queue_free(struct send_queue *q)
{
    send_queue_close(q);
    list_each_safe (at, &q->unsent) {
        struct entry *e = container_of(at, struct entry, link);
        if (!e->m) {
            span_drop(q, e);
            continue;
        }
        pending_drop(e->pending);
        outbox_forget(q->source, e->record);
        entry_free(q, e);
    }
    CHECK(!q->bytes);
    free(q);
}

/* ---- publishing ---- */

/* A message in the outbox is safe, so its publisher does not wait for a destination that has no leader. */
static struct pending *publisher_wait(const struct send_queue *q, struct publication *p,
                                      const struct outbox_record *record)
{
    if (!record)
        return p->m.qos ? publication_wait(p) : NULL;
    const bool is_reachable =
        q->destination >= DESTINATION_NODE || leader_link(q->source->shard, q->destination) != LINKS;
    return is_reachable ? publication_wait_for_result(p) : NULL;
}

void send_queue_publish(struct send_queue *q, struct publication *p, struct stream_message *m,
                        struct outbox_record *record)
{
    struct shard *sh = q->source->shard;
    bool is_congested = q->bytes - q->blob.payload_n > CONGESTED_BYTES;
    if (!record && !p->m.qos && is_congested && (!q->end.id || !p->conn)) {
        COUNT(sh, DROPPED_PEER_FULL);
        note_message(sh, p, JOURNAL_LINK_FULL, NULL);
        return;
    }
    bool is_overdue = send_queue_is_overdue(q);
    if (is_overdue && !record && !send_queue_may_spill(q) && p->m.qos && (p->conn || p->pending) &&
        !m->is_patient) {
        send_queue_settle(q);
        overdue_note(sh, p);
        p->refused++;
        p->failed = RC_UNSPECIFIED_ERROR;
        return;
    }
    /* A destination drops what is not above its high-water mark, so numbers have to ascend. */
    CHECK(list_is_empty(&q->unsent) || !entry_of(q->unsent.prev)->m ||
          entry_of(q->unsent.prev)->m->number < m->number);
    send_queue_push(q, m, record, publisher_wait(q, p, record));
    entry_of(q->unsent.prev)->client_hash = (uint32_t)p->client_hash;
    p->receivers++;
    if (is_overdue)
        send_queue_settle(q);
    is_congested = is_congested && !is_overdue && q->end.id && p->conn;
    send_queue_open(q);
    send_queue_pump(q);
    if (is_congested && q->overtaker != m->number) {
        q->has_congested = true;
        conn_congest(p->conn);
    }
}

/* ---- answers ---- */

static struct send_queue *send_queue_find(struct shard *sh, const struct shard_message *m)
{
    struct endpoint *e = endpoint_find(&sh->partitions->send_queues, m);
    return e ? container_of(e, struct send_queue, end) : NULL;
}

void stream_on_answer(struct shard *sh, const struct shard_message *m)
{
    struct send_queue *q = send_queue_find(sh, m);
    if (!q)
        return;
    list_each_safe (at, &q->sent) {
        struct entry *e = container_of(at, struct entry, link);
        const bool is_last = e->m->number == m->answer.number;
        if (e->m->number > m->answer.number && e->m->number > q->overtaker)
            break;
        q->sent_bytes -= msg_size(e->m->msg);
        entry_finish(q, e, is_last ? (enum reason)m->answer.reason : RC_SUCCESS);
        if (is_last)
            break;
    }
    CHECK(list_is_empty(&q->sent) == (q->sent_bytes == 0));
    send_queue_pump(q);
    send_queue_relieve(q);
}

void stream_on_blob_ack(struct shard *sh, const struct shard_message *m)
{
    struct send_queue *q = send_queue_find(sh, m);
    if (!q)
        return;
    blob_sender_on_ack(q, &m->blob_ack);
    send_queue_pump(q);
    send_queue_relieve(q);
}

/* The next tick, or the next message, opens it again. */
void stream_on_reset(struct shard *sh, const struct shard_message *m)
{
    struct send_queue *q = send_queue_find(sh, m);
    if (q)
        send_queue_reset(q);
}
