/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ACCESS_VERDICTS_H
#define COVEY_CORE_ACCESS_VERDICTS_H

/* An edge's verdict on a packet, as it travels with that packet to the leader.
 *
 *     PUBLISH      nothing: it is allowed
 *                  u8 VERDICT_DENIED | u8 reason code | reason string with its NUL, or nothing
 *                  u8 VERDICT_TAKEN
 *                  u8 VERDICT_CHANGED: the packet is one of MQTT 5, and its topic is the whole one
 *     (UN)SUBSCRIBE  for each filter: u8 flags | u8 QoS | be16 length, filter | be16 length, reason string
 * with its NUL
 *
 * A verdict that is missing or not understood denies. */

#include "node/core/access/state.h"
#include "proto/base/buffer.h"
#include "proto/mqtt/packet.h"

/* These numbers are sent. */
enum publish_verdict { VERDICT_ALLOWED = 0, VERDICT_DENIED = 1, VERDICT_TAKEN = 2, VERDICT_CHANGED = 3 };

void verdict_put_denied(struct buffer *out, const struct gate_ruling *why);
/* The changed packet follows the verdict, see verdict_split(). False: no packet can be so long. */
bool verdict_put_changed(struct buffer *out, const struct publish *p);
/* Of a PUBLISH: puts a changed packet in the place of the client's, and leaves the verdict alone. */
void verdict_split(struct bytes *verdict, struct bytes *packet);
/* *why is set for VERDICT_DENIED; its text is a view. */
enum publish_verdict verdict_read(struct bytes verdict, struct gate_ruling *why);

/* Of one filter. */
struct filter_verdict {
    const char *denied; /* the reason string; NULL: it is allowed */
    uint8_t grantors;   /* as of gate_subscribe() */
    bool is_reader;     /* it is about the inner filter of $history/FROM/FILTER */
};
void verdict_put_filter(struct buffer *out, const struct subscribe_item *item, struct filter_verdict v);
/* Puts the filter and the options that count into the item. All are views. */
struct filter_verdict verdict_take_filter(struct cursor *verdicts, struct subscribe_item *item);

/* Appends a client's PUBLISH with its topic, and without an alias. False: no packet can be so long. */
bool publish_put_whole(struct buffer *out, enum mqtt_version version, const struct publish *p);

#endif
