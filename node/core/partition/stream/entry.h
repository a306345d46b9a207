/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_STREAM_ENTRY_H
#define COVEY_CORE_PARTITION_STREAM_ENTRY_H

/* The entries of a send queue. */

#include "node/core/partition/stream/send_queue.h"

struct entry {
    struct list link;
    struct stream_message *m;     /* NULL: the entry stands for evicted messages, see evict.h */
    struct pending *pending;      /* the publisher's; NULL: nobody waits */
    struct outbox_record *record; /* NULL: it is in memory only */
    uint64_t since_ms;
    uint32_t client_hash; /* of the publisher's client id, which outlasts a session; 0: not known */
    bool was_sent;        /* and the destination keeps no mark of that */
    bool goes_whole;      /* the destination has refused a part of its payload */
    bool is_unsettled;    /* QoS 1 or 2 in memory only, or its publisher waits: see entry_settle() */
};

static inline struct entry *entry_of(const struct list *link)
{
    return container_of((struct list *)(uintptr_t)link, struct entry, link);
}

/* Marks an unsettled entry as settled. Returns the publisher's reference, which may be NULL. */
static inline struct pending *entry_take_pending(struct send_queue *q, struct entry *e)
{
    struct pending *pending = e->pending;
    q->unsettled--;
    e->is_unsettled = false;
    e->pending = NULL;
    return pending;
}

#endif
