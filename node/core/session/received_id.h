/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_RECEIVED_ID_H
#define COVEY_CORE_RECEIVED_ID_H

/* The tag that a session keeps with the id of a received QoS 2 message: a digest of the message, and whether
 * the id comes from a backup. Earlier releases stored no tag, so the digest may be 0.
 *
 * Until its PUBREL, an id stops every PUBLISH that has it [MQTT-4.3.3-10]. But the client may have released a
 * restored id after the backup, and used it again. So a restored id stops only a repeat of its own message.
 */

#include "node/kit/pidset.h"
#include "proto/base/hash.h"
#include "proto/mqtt/packet.h"

enum { RECEIVED_ID_RESTORED = 1, RECEIVED_ID_HAS_DIGEST = 2 };

/* The hash has no seed, because it is stored. A client can make only its own messages collide. */
static inline uint32_t received_id_tag(const struct message_in *m)
{
    const uint64_t hash = hash_bytes(m->payload.p, m->payload.n, hash_bytes(m->topic.p, m->topic.n, 0));
    return ((uint32_t)hash << 2 | RECEIVED_ID_HAS_DIGEST) & PIDSET_TAG_MAX;
}

/* Deletes the packet's id if it is restored, and belongs to another message. Returns the tag of the packet's
 * message. `ids` may be NULL. */
static inline uint32_t received_id_admit(struct pidset *ids, const struct publish *p)
{
    const uint32_t tag = received_id_tag(&p->m), *known = pidset_tag(ids, p->packet_id);
    if (!known || !(*known & RECEIVED_ID_RESTORED))
        return tag;
    if (!p->dup || (*known & RECEIVED_ID_HAS_DIGEST && *known != (tag | RECEIVED_ID_RESTORED)))
        pidset_del(ids, p->packet_id);
    return tag;
}

#endif
