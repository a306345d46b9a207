/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_STREAM_SEND_QUEUE_H
#define COVEY_CORE_PARTITION_STREAM_SEND_QUEUE_H

/* A send queue has one source's messages for one destination, and their stream. See sender.h. */

#include "node/core/partition/endpoint.h"
#include "node/core/partition/stream/outbox.h"

struct pending;
struct publication;

/* Sends the payload of a send queue's first unsent entry in parts, see blob_sender.h. */
struct blob_sender {
    uint32_t payload_n; /* 0: there is none */
    uint32_t sent;
    bool is_awaited;       /* the answer to the last part */
    uint64_t examined;     /* the entries up to this number may not overtake, see overtake.h */
    struct uidset waiting; /* the hashes of their publishers and topics */
};

struct send_queue {
    struct endpoint end;
    struct source *source;
    uint32_t destination;
    struct list sent, unsent; /* of struct entry */
    uint64_t bytes, sent_bytes;
    uint64_t evicted_bytes, evict_at; /* see evict.h; the next eviction is due with so many bytes in memory */
    uint64_t busy_until_ms; /* the destination may need so long for the large messages that it was sent */
    uint32_t unsettled;     /* entries */
    uint64_t fenced;        /* source.tunnels + 1 when the stream last had a fence; 0: it has had none */
    bool has_congested;
    uint64_t overtaker; /* the highest number that was sent before a lower one */
    struct blob_sender blob;
};

/* Made when it is first needed. */
struct send_queue *send_queue_get(struct source *s, uint32_t destination);
/* Tells no publisher. The records stay in the outbox. */
void send_queue_free(struct send_queue *q);

/* Adds a new message, or refuses it. record: NULL, or the message's in the outbox. */
void send_queue_publish(struct send_queue *q, struct publication *p, struct stream_message *m,
                        struct outbox_record *record);
/* Adds a message that is never refused. Takes the reference of pending. */
void send_queue_push(struct send_queue *q, struct stream_message *m, struct outbox_record *record,
                     struct pending *pending);

/* Opens the stream, if there is something to send and the destination is reached. */
void send_queue_open(struct send_queue *q);
void send_queue_pump(struct send_queue *q);
/* Closes the stream. The next one has its unanswered messages again. */
void send_queue_reset(struct send_queue *q);
/* Ends the waits of publishers when an answer is overdue. */
void send_queue_tick(struct send_queue *q);
/* If a message cannot be sent now, moves all into the outbox, also QoS 0. */
void send_queue_spill(struct send_queue *q);
/* The destination is gone, and its messages count as answered. The stream is closed. */
void send_queue_discard(struct send_queue *q);
/* Whether no message is on its way that only an answer would make safe. */
bool send_queue_is_answered(const struct send_queue *q);
bool send_queue_has_older(const struct send_queue *q, uint64_t time_ms);

/* The reference of pending, which may be NULL, waits until the outbox has all that was put so far. */
void outbox_await(struct source *s, struct pending *pending);

#endif
