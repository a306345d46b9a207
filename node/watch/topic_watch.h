/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_WATCH_TOPIC_WATCH_H
#define COVEY_WATCH_TOPIC_WATCH_H

/* Copies of the latest messages of single topics, for the dashboard's page of a topic. The admin thread lends
 * each shard a watch, and collects its messages when somebody asks. Without a watch or a tally the shard
 * listens to no hook. */

#include "proto/base/bytes.h"

struct publication;
struct shard;

enum {
    RECENT_MESSAGES_MAX = 100,
    RECENT_BYTES_MAX = 1 << 20,
    RECENT_PAYLOAD_MAX = 256 << 10, /* a longer payload is cut */
};

struct seen_message {
    struct seen_message *next;
    uint64_t at_ms;  /* wall clock */
    uint64_t number; /* given by the collector */
    uint32_t payload_size;
    struct bytes client_id, username, payload; /* in `text`; n 0: none */
    uint8_t qos;
    bool retain;
    uint8_t text[];
};

/* The latest messages within the limits above, the oldest first. {0} is empty. */
struct recent_messages {
    struct seen_message *first, *last;
    uint32_t n;
    size_t bytes;
    uint64_t pushed; /* also those that were dropped since */
};

/* Returns a copy from malloc() of a message and the bytes that it points to. */
struct seen_message *seen_message_new(const struct seen_message *from);
/* Takes the message, and drops the oldest ones beyond the limits. */
void recent_messages_push(struct recent_messages *h, struct seen_message *m);
/* The caller frees the oldest message. NULL: there is none. */
struct seen_message *recent_messages_pop(struct recent_messages *h);
void recent_messages_fini(struct recent_messages *h);

/* The watch of one shard. While it is attached, only that shard's thread may touch it. */
struct topic_watch {
    struct topic_watch *next;
    struct bytes topic; /* the lender's */
    struct recent_messages recent;
};

/* On the shard's thread; `watch` is a struct topic_watch. */
void topic_watch_attach(struct shard *sh, void *watch);
void topic_watch_detach(struct shard *sh, void *watch);
/* Copies the message into the watch of its topic, if the list has one. */
void topic_watch_offer(const struct shard *sh, struct topic_watch *first, const struct publication *p);

#endif
