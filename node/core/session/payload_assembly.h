/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SESSION_PAYLOAD_ASSEMBLY_H
#define COVEY_CORE_SESSION_PAYLOAD_ASSEMBLY_H

/* A shard assembles a payload in memory while its partitions store the parts. So no turn has to read the
 * whole blob back. Partitions that get the same payload share one assembly. */

#include "proto/base/bytes.h"
#include "proto/base/list.h"

struct msg;
struct payloads;

struct payload_assembly {
    struct list link;
    struct msg *owner; /* see msg_new_owner() */
    uint64_t hash;
    uint32_t filled;
    uint32_t users;
};

/* NULL: the shard's other assemblies take too much memory. */
struct payload_assembly *payload_assembly_join(struct payloads *all, uint64_t hash, uint32_t payload_n);
/* Each user puts all parts, in their order. False: another user has put other bytes there. */
bool payload_assembly_put(struct payload_assembly *a, uint32_t offset, struct bytes part);
/* Sets *a to NULL, which it may be already. */
void payload_assembly_leave(struct payload_assembly **a);

#endif
