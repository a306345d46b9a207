/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_REPLICA_ITEMS_H
#define COVEY_ADMIN_REPLICA_ITEMS_H

/* The JSON items that nodes exchange (replica.h), such as {"kind": "user", "name": .., "record": ..}. */

#include "node/admin/accounts.h"
#include "node/admin/devices/devices.h"
#include "node/admin/kit/guard.h"
#include "node/admin/kit/history.h"
#include "node/admin/kit/tokens.h"
#include "node/admin/switches/switch_table.h"

/* Where they are kept. */
struct items_places {
    struct accounts *accounts;
    struct tokens *tokens;
    struct history *history;
    struct guard *guard;
    struct devices *devices;
    struct switch_table *switches;
};

/* All that this node has, but for devices, of which there are too many for one answer
 * (devices/device_sync.h). */
json_t *items_all(const struct items_places *a);
/* A digest of users, keys and rules. Logins are left out: they expire, and each change of one is sent. */
json_t *items_digest(const struct items_places *a);
/* Takes items of another node. is_of_home: of the same cluster, so that devices and switches are taken too.
 */
void items_take(const struct items_places *a, const json_t *items, bool is_of_home);

#endif
