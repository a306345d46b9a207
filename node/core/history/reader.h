/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_HISTORY_READER_H
#define COVEY_CORE_HISTORY_READER_H

/* An MQTT reader: a subscription to $history/FROM/FILTER. It has no route, and holds one page at most. A
 * clean session's reader ends with the connection. A persistent session's reader is stored, see
 * reader_store.h. */

#include "node/core/history/request.h"
#include "node/core/history/state.h"

struct suback;

/* The readers of a shard share one copy of a page, or of a payload, of this size. */
enum { READER_SHARED_BYTES = 256 << 10 };

/* How far a reader has come. */
struct reader_progress {
    struct history_from from; /* of the rest; never an age */
    uint64_t last_match;      /* the reader has had no message between this position and `from` */
    bool has_gap;             /* before the next message */
};

struct history_reader {
    struct list link;            /* in the shard's readers */
    struct list connected_link;  /* in its connected_readers */
    struct history_reader *next; /* of the same session */
    struct session *session;
    struct conn *conn;       /* NULL: the client is away */
    struct bytes subscribed; /* the client's filter, */
    uint32_t prefix_n;       /* and the length of its $history/FROM/ */
    char name[HISTORY_NAME_MAX + 1];
    struct history_query query;      /* for the next page */
    struct history_request *request; /* NULL: none is in flight */
    enum history_result result;      /* of the last request */
    uint64_t connected_ms, asked_ms;
    struct msg *page; /* whose payload is the page; NULL: it holds none */
    struct cursor unread;
    uint64_t page_ms; /* the node's own time when the page came */
    struct {
        struct suback *packet; /* NULL: it has been released */
        struct pending *hold;
        uint32_t index;
        bool awaits_commit;
    } suback; /* waits for the first page, so that the client misses nothing that it publishes afterwards */
    uint64_t *count;               /* see reader_count.h; NULL: the reader is away, or waits for a place */
    struct reader_progress queued; /* with all messages that it has put into the session's queue */
    struct {
        struct buffer all; /* of struct unacked_message */
        size_t first;      /* the offset of the oldest one */
    } unacked;
    struct {
        struct reader_progress progress;
        uint64_t at_ms;
        uint8_t batch; /* that has its options, as `stored_in` of struct subscription */
    } stored;
    uint64_t resumed_after; /* `last_match` when its session was resumed; 0: this connection has made it */
    char *edge_denial;      /* why its edge denies the whole filter, or NULL */
    uint64_t gaps;
    uint32_t number; /* names it in the session's queue */
    uint32_t subscription_id;
    uint8_t qos;
    bool retain_as_published;
    uint8_t grantors; /* as in struct subscription */
    bool is_persistent;
    uint8_t text[];
};

/* The session's first reader, or NULL. */
struct history_reader *history_readers_of(const struct session *s);
uint32_t history_readers_count(const struct session *s);
/* The position of the last message of the reader that is furthest behind. UINT64_MAX: there is no reader. */
uint64_t history_readers_position(const struct session *s);
/* NULL: the session has no reader with this filter. */
struct history_reader *history_reader_find(const struct session *s, struct bytes subscribed);
struct history_reader *history_reader_by_number(const struct session *s, uint32_t number);
/* The FROM that the client has subscribed with. */
struct history_from history_reader_from(const struct history_reader *r);
/* Makes a reader without a connection. `filter` is the inner filter with its mountpoint. */
struct history_reader *history_reader_new(struct session *s, struct bytes subscribed, struct bytes filter);
void history_reader_move_last(struct history_reader *r);
/* These two free only the memory, of readers without a connection. */
void history_reader_free(struct history_reader *r);
void history_readers_free(struct session *s);

#endif
