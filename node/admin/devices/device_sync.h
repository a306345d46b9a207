/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_DEVICE_SYNC_H
#define COVEY_ADMIN_DEVICE_SYNC_H

/* Two nodes come to the same users and rules of devices, of which there may be a million: they are in buckets
 * by the hash of their names, and each node fetches those that differ, some at a time. What it asks, in its
 * requests to the other (replica.h), and the answers:
 *
 *     {"digest": of all}     {"digest": the same}, or {"buckets": digest of each, "records": how many}
 *     {"want": [numbers]}    {"items": [...]}: what is in these buckets */

#include "node/admin/devices/devices.h"

/* The state of the comparison with one peer; starts as zeros. */
struct device_sync {
    uint16_t todo[REGISTRY_BUCKETS]; /* buckets that differ */
    uint32_t n, at;                  /* buckets in todo, and those already asked for */
    uint32_t piece;                  /* buckets to be asked for at a time */
};

/* Are there buckets to be asked for? */
bool device_sync_is_open(const struct device_sync *s);
json_t *device_sync_ask(struct device_sync *s, const struct devices *d);
/* Takes the answer, which may be NULL: the other is of an older version. takes: it is of the same cluster. */
void device_sync_take(struct device_sync *s, struct devices *d, const json_t *answer, bool takes);

/* Answers what another node asks. */
json_t *device_sync_serve(const struct devices *d, const json_t *ask);
/* Has who asks so other devices than this node? */
bool device_sync_differs(const struct devices *d, const json_t *ask);

#endif
