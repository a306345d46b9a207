/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PUBLISHER_H
#define COVEY_CORE_PUBLISHER_H

/* What the broker changes in each message of a client: it applies the mountpoint, and sets the listener's
 * publisher_properties. The client's own user properties of these names are removed, also where the broker
 * has no value, so subscribers can trust them. The results are views that live until the shard's next call.
 */

#include "proto/mqtt/packet.h"

struct conn;
struct mount;

enum { PUBLISHER_VALUE_BYTES_MAX = 1024 }; /* a longer value counts as missing */

/* Returns the properties for a message or will of c, which need not have its session yet. mount may be NULL.
 */
struct bytes publisher_props(const struct conn *c, struct bytes client_id, struct bytes username,
                             const struct mount *mount, struct bytes props);
/* Changes the topic and the properties of a PUBLISH. */
void publisher_amend(const struct conn *c, struct message_in *m);

#endif
