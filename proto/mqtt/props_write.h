/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_MQTT_PROPS_WRITE_H
#define COVEY_MQTT_PROPS_WRITE_H

/* Builds the property block of a message, without its length. */

#include "proto/base/buffer.h"
#include "proto/mqtt/props.h"

/* Appends a user property. The name and the value each have at most 65,535 bytes. */
void props_put_user(struct buffer *out, struct bytes name, struct bytes value);
/* Appends the properties of a valid block in their order, except those for which is_dropped() is true. */
void props_put_except(struct buffer *out, struct bytes block,
                      bool (*is_dropped)(const void *ctx, const struct prop *prop), const void *ctx);

#endif
