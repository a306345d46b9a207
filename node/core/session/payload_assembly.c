/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/payload_assembly.h"

#include <stdlib.h>

#include "node/core/session/blobs_state.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/mqtt/msg.h"

enum { ASSEMBLIES_BYTES_MAX = 8 << 20 }; /* of a shard; a single assembly may be larger */

struct payload_assembly *payload_assembly_join(struct payloads *all, uint64_t hash, uint32_t payload_n)
{
    uint64_t bytes = 0;
    list_each (l, &all->assemblies) {
        struct payload_assembly *a = container_of(l, struct payload_assembly, link);
        if (a->hash == hash && a->owner->payload_n == payload_n) {
            a->users++;
            return a;
        }
        bytes += a->owner->payload_n;
    }
    struct msg *owner = !bytes || bytes + payload_n <= ASSEMBLIES_BYTES_MAX ? msg_new_owner(payload_n) : NULL;
    if (!owner)
        return NULL;
    struct payload_assembly *a = mem_alloc(sizeof *a);
    *a = (struct payload_assembly){.owner = owner, .hash = hash, .users = 1};
    list_push(&all->assemblies, &a->link);
    return a;
}

bool payload_assembly_put(struct payload_assembly *a, uint32_t offset, struct bytes part)
{
    CHECK(offset <= a->filled && part.n <= a->owner->payload_n - offset);
    const uint32_t known = a->filled - offset < part.n ? a->filled - offset : part.n;
    if (memcmp(a->owner->data + offset, part.p, known) != 0)
        return false;
    memcpy(a->owner->data + a->filled, part.p + known, part.n - known);
    a->filled += part.n - known;
    return true;
}

void payload_assembly_leave(struct payload_assembly **a)
{
    if (*a && !--(*a)->users) {
        list_del(&(*a)->link);
        msg_unref((*a)->owner);
        free(*a);
    }
    *a = NULL;
}
