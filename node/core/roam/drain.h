/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_DRAIN_H
#define COVEY_CORE_DRAIN_H

/* Moving clients off a node, the shards' side. Connected 5.0 clients are told to use another server (0x9C,
 * with a Server Reference when one is known), and 3.x connections are closed. */

#include "proto/base/bytes.h"

struct settings;
struct shard;
struct conn;
struct mesh;

enum { DRAIN_REFERENCE_MAX = 256 };

/* One step on one shard, by MAIL_CALL drain_step(); it comes back by a call of done() on the cluster thread,
 * which owns it then. */
struct drain_step {
    uint32_t shard;
    uint32_t clients;     /* at most so many */
    bool awaits_handover; /* no client goes before other nodes lead all partitions */
    char reference[DRAIN_REFERENCE_MAX];
    void (*done)(struct mesh *m, void *step);
    uint32_t left; /* out: connections and sessions that are still here, plus 1 for data without a copy */
};

void drain_step(struct shard *sh, void *step);

/* Sends away the clients that have been connected longest, except bridges and the dashboard. Returns how
 * many.
 */
uint32_t clients_shed(struct shard *sh, uint32_t most, const char *reference);
/* Calls fn for each connection of a client of this node. fn must not close one. */
void client_conns_each(struct shard *sh, void (*fn)(void *ctx, const struct conn *c), void *ctx);
/* Disconnects the clients that were accepted with these settings. */
void listener_clients_close(struct shard *sh, const struct settings *listener);

#endif
