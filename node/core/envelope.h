/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ENVELOPE_H
#define COVEY_CORE_ENVELOPE_H

/* The envelope: all that a message takes along to another node, a partition or a member of a shared
 * subscription. Within a node, struct msg has the same fields. */

#include "node/core/publication.h"
#include "proto/rpc/publish_entry.h"

static inline struct publish_entry envelope_of(const struct message_in *m, uint64_t origin, uint64_t uid,
                                               uint32_t id_age)
{
    return (struct publish_entry){.topic = m->topic,
                                  .payload = m->payload,
                                  .props = m->props,
                                  .uid = uid,
                                  .expiry_s = m->expiry_s,
                                  .id_age = id_age,
                                  .qos = m->qos,
                                  .hops = (uint8_t)publication_hops(origin),
                                  .retain = m->retain,
                                  .has_expiry = m->has_expiry};
}

static inline struct publish_entry envelope_of_msg(const struct msg *msg, uint64_t wall_ms)
{
    const struct message_in m = msg_view(msg, wall_ms);
    return envelope_of(&m, msg->origin, msg->uid, msg->id_age);
}

/* The result has views of the envelope's bytes. */
static inline struct publication publication_of_envelope(const struct publish_entry *e)
{
    return (struct publication){.m = publish_entry_message(e),
                                .origin = publication_origin(e->hops),
                                .uid = e->uid,
                                .id_age = e->id_age};
}

#endif
