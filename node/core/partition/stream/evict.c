/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/stream/evict.h"

#include "node/core/shard_i.h"
#include "node/kit/memory_budget.h"
#include "proto/base/mem.h"
#include "proto/mqtt/msg.h"
#include "storage/walk.h"

struct span {
    struct entry entry;
    uint64_t first, last; /* the numbers of its messages are among these */
    uint64_t count, bytes;
};

static struct span *span_of(struct entry *e)
{
    return container_of(e, struct span, entry);
}

static uint32_t memory_max(const struct send_queue *q)
{
    return (uint32_t)memory_budget(q->source->shard->node->conf.partitions.outbox_memory_bytes);
}

bool send_queue_is_long(const struct send_queue *q)
{
    return memory_max(q) && q->bytes - q->blob.payload_n > memory_max(q) && q->destination < DESTINATION_NODE;
}

/* A span reads all records between its numbers, so none of those may have overtaken it. */
static bool may_evict(const struct send_queue *q, const struct entry *e)
{
    return e->record && e->record->refs == 1 && !e->is_unsettled && !e->was_sent &&
           e->m->number > q->overtaker && outbox_is_committed(q->source, e->record);
}

/* Returns the span that has taken the entry's place. */
static struct span *entry_evict(struct send_queue *q, struct entry *e)
{
    struct list *next = e->link.next;
    struct span *span = next != &q->unsent && !entry_of(next)->m ? span_of(entry_of(next)) : NULL;
    if (!span) {
        span = mem_dup(&(struct span){.last = e->m->number}, sizeof *span);
        list_init(&span->entry.link);
        list_push(next, &span->entry.link);
    }
    span->entry.since_ms = e->since_ms;
    span->first = e->m->number;
    span->count++;
    span->bytes += msg_size(e->m->msg);
    q->evicted_bytes += msg_size(e->m->msg);
    COUNT(q->source->shard, STREAM_EVICTED);
    list_del(&e->link);
    stream_message_unref(e->m);
    free(e->record);
    free(e);
    return span;
}

static void spans_join(struct span *older, struct span *newer)
{
    older->last = newer->last;
    older->count += newer->count;
    older->bytes += newer->bytes;
    list_del(&newer->entry.link);
    free(newer);
}

void send_queue_evict(struct send_queue *q)
{
    struct list *at = q->unsent.prev;
    while (send_queue_is_long(q) && at != &q->unsent && entry_of(at)->m) {
        struct entry *e = entry_of(at);
        at = at->prev;
        if (!may_evict(q, e) || at == &q->unsent)
            continue;
        struct span *span = entry_evict(q, e);
        if (!entry_of(at)->m)
            spans_join(span_of(entry_of(at)), span);
        if (q->bytes - q->evicted_bytes <= memory_max(q) / 2)
            break;
    }
    q->evict_at = q->bytes - q->evicted_bytes + memory_max(q) / 2;
}

void span_drop(struct send_queue *q, struct entry *e)
{
    struct span *span = span_of(e);
    q->evicted_bytes -= span->bytes;
    q->bytes -= span->bytes;
    q->source->bytes -= span->bytes;
    q->source->records -= span->count;
    list_del(&e->link);
    free(span);
}

static void message_restore(struct send_queue *q, struct span *span, struct stream_message *m,
                            struct outbox_record *record)
{
    struct entry *e = mem_alloc(sizeof *e);
    *e = (struct entry){.m = m, .record = record, .since_ms = span->entry.since_ms};
    CHECK(span->bytes >= msg_size(m->msg));
    list_init(&e->link);
    list_push(&span->entry.link, &e->link);
    span->count--;
    span->bytes -= msg_size(m->msg);
    q->evicted_bytes -= msg_size(m->msg);
}

bool span_reload(struct send_queue *q, struct entry *e)
{
    struct source *s = q->source;
    struct span *span = span_of(e);
    struct outbox_cursor c = {
        .source = s, .partition = q->destination, .next = span->first, .last = span->last};
    const uint64_t bytes_before = span->bytes;
    if (store_look_begin(&c.walk.reader, s->partition ? s->partition->rows : s->shard->node->conf.store) !=
        OK)
        return false;
    while (span->count && bytes_before - span->bytes <= memory_max(q) / 4 && outbox_cursor_next(&c))
        message_restore(q, span, c.message, c.record);
    store_look_end(c.walk.reader);
    span->first = c.next;
    if (span->count && bytes_before - span->bytes > memory_max(q) / 4)
        return true;
    if (span->count && s->partition) { /* it skips nothing: another copy has it */
        s->partition->failure = c.walk.result == ERR_IO ? ERR_IO : ERR_CORRUPT;
        return false;
    }
    if (span->count)
        LOG(s->shard->node->conf.log, LOG_ERROR, "store damaged messages of the outbox lost=%llu",
            (unsigned long long)span->count);
    s->shard->counters.v[C_DROPPED_DAMAGED] += span->count;
    span_drop(q, e);
    return true;
}
