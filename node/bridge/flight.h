/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BRIDGE_FLIGHT_H
#define COVEY_BRIDGE_FLIGHT_H

/* A flight is a message with QoS 1 or 2 between its arrival and its last acknowledgement. relay_flight.c has
 * the flights that succeed, relay_retry.c those that the destination refuses, and relay_isolate.c those that
 * end its connection. */

#include "node/bridge/relay_i.h"

enum flight_state {
    FLIGHT_SENT,     /* waits for the destination's PUBACK or PUBREC */
    FLIGHT_RECEIVED, /* waits for the source's PUBREL */
    FLIGHT_RELEASED, /* waits for the destination's PUBCOMP */
    FLIGHT_REFUSED,  /* waits for a retry, or is held behind another message of its topic */
    FLIGHT_ENDING,   /* the destination has no QoS 2 part in it; waits for the source's PUBREL */
};

struct flight {
    struct list link; /* the link in `refused` */
    struct msg *msg;  /* a copy for retries; NULL with MQTT 3, unless the side is isolating */
    struct suspicion suspicion;
    uint64_t retry_ms; /* the end of the backoff */
    uint64_t moved_ms; /* the time of the last change of `state` */
    uint64_t number;   /* in the order of arrival */
    uint32_t failures; /* on this connection */
    enum flight_state state;
    uint16_t id, topic_bucket;
    uint8_t source_qos; /* 0: a message of the bridge itself */
    bool is_retained_qos2;
    bool is_dup;       /* the destination may have it from an earlier connection */
    bool is_alone;     /* it was sent while the side was isolating */
    bool is_suspect;   /* it has failed on an earlier connection */
    bool is_throttled; /* a quota has refused it, and no new message may overtake it */
    bool is_denied;    /* the destination has refused its topic, so no message of that topic is a canary */
    bool holds_topic;  /* later messages of its topic wait */
};

/* ---- relay_flight.c --------------------------------------------------------------------------------- */

void flight_move(struct relay *r, enum side to, struct flight *f, enum flight_state state);
/* Gives a flight up, and acknowledges it to its source. */
void flight_drop(struct relay *r, enum side to, struct flight *f, const char *reason);
/* Returns true if the window, the throttle and the isolation allow another PUBLISH to a side. */
bool flight_may_write(const struct relay *r, enum side to, bool needs_window);
/* Sends a flight that has waited. Returns false if the message is too large. */
bool flight_resend(struct relay *r, enum side to, struct flight *f, const struct message_in *m);
void relay_report(struct relay *r, enum side to, enum relay_event event, struct bytes topic, const char *why);

/* ---- relay_retry.c ---------------------------------------------------------------------------------- */

/* Puts a flight at its place among those that wait. */
void retry_defer(struct relay *r, enum side to, struct flight *f);
bool retry_is_topic_held(const struct relay_side *s, struct bytes topic);
void retry_on_acceptance(struct relay *r, enum side to, const struct flight *f);
void retry_on_refusal(struct relay *r, enum side to, struct flight *f, enum reason code);
/* Records a failure of a flight that is in no list, and then drops the flight or defers it. */
void retry_on_failure(struct relay *r, enum side to, struct flight *f, enum failure_kind kind,
                      const char *why);

/* ---- relay_isolate.c -------------------------------------------------------------------------------- */

/* Returns the failures that a message has had on earlier connections, or NULL. */
const struct suspect *isolation_find(const struct relay *r, enum side to, const struct message_in *m);
/* Gives a new flight those failures. Returns true if it has to wait, so that other messages can decide. */
bool isolation_resume(struct relay *r, enum side to, struct flight *f, const struct suspect *known);
/* Sends a PINGREQ, and no PUBLISH until its answer shows that the connection has survived. `unconfirmed` is
 * the message with QoS 0 that was just sent, or NULL. */
void isolation_confirm(struct relay *r, enum side to, const struct message_in *unconfirmed);
/* The destination has accepted the flight. */
void isolation_on_acceptance(struct relay *r, enum side to, const struct flight *f);
void isolation_on_drop(struct relay *r, enum side to, const struct flight *f);

#endif
