/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BRIDGE_RELAY_I_H
#define COVEY_BRIDGE_RELAY_I_H

/* The state of one run of a relay. relay.c reads packets and translates messages, the files of flight.h
 * follow their acknowledgements, relay_progress.c watches that they move, and relay_sync.c subscribes and
 * compares retained messages. */

#include "node/bridge/echo_filter.h"
#include "node/bridge/relay.h"
#include "proto/base/counter.h"

struct flight;

/* One broker, as a source of messages and as their destination. */
struct relay_side {
    struct mqtt_client *client;
    /* As a source. */
    struct mqtt_queue held;    /* whole PUBLISH packets that wait for room at the destination */
    uint32_t unacked;          /* messages that the broker has sent and waits for */
    uint32_t releases_awaited; /* QoS 2 messages that wait for the broker's PUBREL */
    struct bytes *aliases;     /* the topics of the aliases 1 to aliases_n; owned */
    uint16_t aliases_n;
    /* As a destination. */
    struct flight **flights; /* by packet identifier */
    struct list refused;     /* flights that wait for a retry or behind a denied one, oldest first */
    uint64_t flights_begun;
    uint32_t inflight, inflight_max;
    uint32_t retained_unreleased; /* retained messages with QoS 2 whose PUBREL is not yet sent */
    uint32_t packet_size_max;
    uint32_t throttled;       /* flights that a quota has refused, and that no new message may overtake */
    uint32_t suspects;        /* flights that have failed on an earlier connection */
    uint64_t confirm_ping;    /* the number of the PINGREQ whose answer the next PUBLISH waits for */
    uint64_t unconfirmed_key; /* suspect_key() of a retained message with QoS 0 before that PINGREQ, or 0 */
    struct topic_bar bar; /* for the last poison message, should the connection end before an acceptance */
    bool is_overdue;      /* an acknowledgement has timed out */
    uint16_t last_id;
    bool keeps_retain;
    /* Subscribing and replaying. */
    uint32_t acks_awaited; /* SUBACK and UNSUBACK */
    uint16_t first_subscribe_id;
    uint64_t replay_began_ms, replay_active_ms, replay_since_ms;
    /* The probe that tells whether the broker has a backlog. */
    uint64_t probe_ping; /* the number of its PINGREQ; 0: none is under way */
    uint64_t probe_ms;
    uint64_t clear_ms;      /* when the last probe was sent, if it found no backlog; else 0 */
    uint32_t probe_unacked; /* `unacked` at the PINGREQ, and all that have come since */
    uint32_t window_seen;   /* a lower bound of the broker's inflight window */
};

/* After a connect the queued messages cross, then the other broker's retained ones, and then the local. */
enum sync_phase { SYNC_QUEUES, SYNC_REMOTE, SYNC_LOCAL, SYNC_DONE };

/* The timeout of the other broker's acknowledgements. */
struct ack_timer {
    uint64_t ping; /* the number of the PINGREQ that follows a late message, or 0 */
    uint64_t pinged_ms, due_ms;
};

struct relay {
    struct relay_context *c;
    struct relay_side sides[SIDES];
    uint64_t now_ms, began_ms; /* monotonic, as are the next two */
    uint64_t active_ms;        /* the time of the last message from either side */
    uint64_t leave_ms;         /* when the relay leaves the server at the latest; 0: it is not leaving */
    enum sync_phase phase;
    struct store_reader *reader; /* NULL if the store cannot be read */
    struct echo_filter echoes;
    bool has_echoes, detects_loops;
    struct ack_timer ack_timer;
    bool is_state_due[SIDES]; /* the side has yet to get the 1 of the state topic */
    /* For each entry of the topics: the other broker has replayed a retained message of it. */
    bool has_replayed[BRIDGE_TOPICS_MAX];
    struct bytes state_topic;
    uint8_t topic[UINT16_MAX], response_topic[UINT16_MAX];
    struct buffer props;
};

/* Returns true if a side gets one message at a time, so that the end of its connection names the message. */
static inline bool relay_is_isolating(const struct relay *r, enum side to)
{
    const struct relay_destination *d = &r->c->destinations[to];
    return d->isolated_left || r->sides[to].suspects ||
           (d->replay_ends > 1 && r->phase == (to == SIDE_REMOTE ? SYNC_LOCAL : SYNC_REMOTE));
}

/* ---- relay_flight.c --------------------------------------------------------------------------------- */

/* Returns true if a side can take another message now, under this packet identifier (0: QoS 0). */
bool flight_has_room(const struct relay *r, enum side to, uint16_t id);
/* Returns true if the source repeats a message that is still under way. */
bool flight_is_repeated(const struct relay *r, enum side to, uint16_t id);
/* Sends `m`, which is the translation of `p`. */
void flight_send(struct relay *r, enum side to, const struct publish *p, const struct message_in *m);
/* Sends a message of the bridge itself with QoS 1. Returns false if there is no room now. */
bool flight_send_own(struct relay *r, enum side to, const struct message_in *m);
/* Acknowledges a message to its source without sending it. A reason makes it count as dropped. */
void flight_skip(struct relay *r, enum side to, const struct publish *p, const char *reason);
/* Handles PUBACK, PUBREC, PUBREL or PUBCOMP. Returns false if the packet is malformed. */
bool flight_on_ack(struct relay *r, enum side from, const struct mqtt_packet *packet);
void flights_free(struct relay_side *side);

/* ---- relay_retry.c ------------------------------------------------------------------------------------- */

void flights_retry(struct relay *r, enum side to);

/* ---- relay_isolate.c ----------------------------------------------------------------------------------- */

/* Returns true if a message has ended connections, so that the bridge must not send it of its own accord. */
bool isolation_rejects(const struct relay *r, enum side to, const struct message_in *m);
/* Looks for the cause of a side's failed connection among its messages. */
void isolation_on_end(struct relay *r, enum side failed);
/* Returns true if that search advances. `finished` is the sum over both destinations at the connect. */
bool isolation_advances(const struct relay_context *c, uint64_t finished);
/* Keeps the failures of the flights that wait, for the next connection. */
void isolation_save(struct relay *r, enum side to);

/* ---- relay_progress.c ---------------------------------------------------------------------------------- */

/* Returns false, with the reason in the remote client's `error`, if an acknowledgement has timed out. */
bool progress_tick(struct relay *r);
/* Updates stalled_since_ms of both destinations. */
void progress_note(struct relay *r);

/* ---- relay_sync.c ----------------------------------------------------------------------------------- */

void sync_begin(struct relay *r);
void sync_tick(struct relay *r);
void sync_on_pingresp(struct relay *r, enum side from);
/* Handles SUBACK or UNSUBACK. Returns false if the packet is malformed or unexpected. */
bool sync_on_suback(struct relay *r, enum side from, const struct mqtt_packet *packet);
/* Records a retained message, whose topic on the other side is `mapped`. Returns false if it is the replay of
 * an old value and must not cross. */
bool sync_on_retained(struct relay *r, enum side from, const struct publish *p, struct bytes mapped);
/* Returns true if a retained message that is retried is still the newest of its topic. */
bool sync_is_newest(struct relay *r, enum side to, const struct message_in *m);

#endif
