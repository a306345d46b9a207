/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RETRY_MQTT_FAILURE_H
#define COVEY_RETRY_MQTT_FAILURE_H

/* The meaning of another MQTT broker's reason codes for a message, for bridges and MQTT actions. */

#include "node/retry/suspicion.h"
#include "proto/mqtt/packet.h"

/* Classifies the reason code of a PUBACK or PUBREC that reports a failure. */
enum failure_kind mqtt_failure_of_ack(enum reason code);
/* Classifies the end of a connection. `code` is that of the DISCONNECT, or RC_UNSPECIFIED_ERROR without one.
 * Returns false if no message can be the cause, as at a shutdown or a takeover. */
bool mqtt_failure_of_disconnect(enum reason code, enum failure_kind *kind);
/* Returns true if the reason code refuses the message's topic, and so every message with that topic. */
bool mqtt_failure_is_denial(enum reason code);

#endif
