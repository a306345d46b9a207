/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_HISTORY_READER_H
#define COVEY_CORE_HISTORY_READER_H

/* An MQTT reader: a subscription to $history/FROM/FILTER. It belongs to the connection of a clean session,
 * and holds one page at most. */

#include "node/core/history/request.h"
#include "node/core/history/state.h"

struct suback;
struct subscribe_item;

/* The readers of a shard share one copy of a page, or of a payload, of this size. */
enum { READER_SHARED_BYTES = 256 << 10 };

struct history_reader {
    struct list link;            /* in the shard's readers */
    struct history_reader *next; /* of the same connection */
    struct conn *conn;
    struct bytes subscribed; /* the client's filter, */
    uint32_t prefix_n;       /* and the length of its $history/FROM/ */
    struct bytes name;
    struct history_query query;      /* for the next page */
    struct history_request *request; /* NULL: none is in flight */
    enum history_result result;      /* of the last request */
    uint64_t asked_ms;
    struct msg *page; /* whose payload is the page; NULL: it holds none */
    struct cursor unread;
    uint64_t page_ms; /* the node's own time when the page came */
    struct {
        struct suback *packet; /* NULL: it has been released */
        struct pending *hold;
        uint32_t index;
        uint64_t since_ms;
    } suback; /* waits for the first page, so that the client misses nothing that it publishes afterwards */
    uint64_t *count; /* see reader_count.h */
    uint64_t position, gaps;
    uint32_t number; /* names it in the session's queue */
    uint32_t subscription_id;
    uint8_t qos;
    bool is_granted; /* as in struct subscription */
    bool has_gap;    /* before the next message */
    uint8_t text[];
};

/* Checks what needs no rights. Both functions return the code for the SUBACK, and set b->text for a refusal.
 */
enum reason history_reader_judge(const struct session *s, const struct subscribe_item *item,
                                 struct suback *b);
/* `inner` has the authorized filter with its mountpoint. A reader that exists only takes the new options. */
enum reason history_reader_begin(struct conn *c, struct bytes subscribed, const struct subscribe_item *inner,
                                 uint32_t subscription_id, bool is_granted, struct suback *b);
/* The new readers of this SUBACK each take a reference. */
void history_readers_hold(struct conn *c, const struct suback *b, struct pending *hold);
/* False: the connection has no reader with this filter. */
bool history_reader_unsubscribe(struct conn *c, struct bytes subscribed);
void history_readers_end(struct conn *c);

/* Why the settings keep the history from this reader now, or NULL. */
const char *history_reader_denial(const struct history_reader *r);
/* Frees the reader's page, and asks for the next one. */
void history_reader_advance(struct history_reader *r);
void history_readers_tick(struct shard *sh);

#endif
