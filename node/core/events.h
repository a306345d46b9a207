/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_EVENTS_H
#define COVEY_CORE_EVENTS_H

/* What may happen to clients and messages that people want to know of: the journal keeps it, traces show it.
 */

#include <stddef.h>

/* X(id, name for people and programs, what a trace calls it or NULL: it shows that otherwise, ring, the text
 * where none is given) */
#define JOURNAL_EVENTS(X)                                                                                \
    X(CONNECTED, "connected", NULL, CLIENTS, NULL)                                                       \
    X(TUNNEL_OPENED, "tunnel_opened", NULL, CLIENTS, "This node passes its packets to its session")      \
    X(REFUSED, "connect_refused", "refused", CLIENTS, NULL)                                              \
    X(FAULT, "fault", "fault", CLIENTS, NULL)                                                            \
    X(REVOKED, "revoked", NULL, CLIENTS, NULL)                                                           \
    X(DISCONNECTED, "disconnected", NULL, CLIENTS, NULL)                                                 \
    X(SUBSCRIBED, "subscribed", NULL, CLIENTS, NULL)                                                     \
    X(SUBSCRIBE_DENIED, "subscribe_denied", "denied", CLIENTS, NULL)                                     \
    X(SUBSCRIBE_REFUSED, "subscribe_refused", "refused", CLIENTS, NULL)                                  \
    X(UNSUBSCRIBED, "unsubscribed", NULL, CLIENTS, NULL)                                                 \
    X(SESSION_ENDED, "session_ended", NULL, CLIENTS, NULL)                                               \
    X(LIMIT_REACHED, "limit_reached", NULL, CLIENTS, NULL)                                               \
    X(LINK_DOWN, "link_down", NULL, CLIENTS, NULL)                                                       \
    X(LINK_UP, "link_up", NULL, CLIENTS, "What waited for it is sent")                                   \
    X(NODE_GIVEN_UP, "node_given_up", NULL, CLIENTS, NULL)                                               \
    X(PUBLISH_DENIED, "publish_denied", "denied", MESSAGES, NULL)                                        \
    X(PUBLISH_REFUSED, "publish_refused", "refused", MESSAGES, NULL)                                     \
    X(NO_SUBSCRIBERS, "no_subscribers", "dropped", MESSAGES, "Nobody has subscribed to it")              \
    X(QUEUE_FULL, "queue_full", "dropped", MESSAGES, "The queue is full")                                \
    X(SLOW_READER, "slow_reader", "dropped", MESSAGES, "It reads too slowly")                            \
    X(OFFLINE_QOS0, "offline_qos0", "dropped", MESSAGES, "It is offline, and QoS 0 is not kept")         \
    X(EXPIRED, "expired", "dropped", MESSAGES, "It has expired")                                         \
    X(TOO_LARGE, "too_large", "dropped", MESSAGES, "It is larger than the client's Maximum Packet Size") \
    X(NO_LOCAL, "no_local", "dropped", MESSAGES,                                                         \
      "It is the client's own, and the subscription has No Local")                                       \
    X(DELIVERY_DENIED, "delivery_denied", "denied", MESSAGES, NULL)                                      \
    X(LINK_FULL, "link_full", "dropped", MESSAGES, "The link to another node is full")                   \
    X(OVERLOAD, "overload", "dropped", MESSAGES, "The node has more to do than it can")                  \
    X(STORE_FAILED, "store_failed", "dropped", MESSAGES, "The store could not write it")                 \
    X(STORE_DAMAGED, "store_damaged", "dropped", MESSAGES, "The store is damaged where it was")          \
    X(QUEUE_LOST, "queue_lost", "dropped", MESSAGES, "It waited in a session that has ended")            \
    X(RETAINED_REFUSED, "retained_refused", "refused", MESSAGES, "Not retained: a limit is reached")     \
    X(RETAINED, "retained", NULL, MESSAGES, NULL)                                                        \
    X(PUBLISHED, "published", NULL, MESSAGES, NULL)                                                      \
    X(QUEUED, "queued", NULL, MESSAGES, NULL)                                                            \
    X(SENT, "sent", NULL, MESSAGES, NULL)

enum journal_ring { JOURNAL_CLIENTS, JOURNAL_MESSAGES, JOURNAL_RINGS };
enum journal_what {
#define X(id, name, word, ring, text) JOURNAL_##id,
    JOURNAL_EVENTS(X)
#undef X
        JOURNAL_WHATS
};
const char *journal_name(enum journal_what w);
const char *journal_drop_word(enum journal_what w);    /* why a message is dropped, as EMQX says it */
const char *journal_trace_word(enum journal_what w);   /* NULL: traces show it otherwise */
const char *journal_default_text(enum journal_what w); /* NULL: there is none */
enum journal_ring journal_ring_of(enum journal_what w);

enum { JOURNAL_TEXT_MAX = 160 /* of a text for people; what is longer is cut */ };

#endif
