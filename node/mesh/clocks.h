/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_MESH_CLOCKS_H
#define COVEY_MESH_CLOCKS_H

/* The times of the peers, and the vote on the date (node/core/clock/date.h). A greeting measures how two own
 * times differ. After that a node only says how far its machine's clock is from its own time, so a frame that
 * is late makes no clock look wrong. */

#include "node/mesh/mesh_i.h"

enum { CLOCK_PING_N = 9 }; /* be64 how far the machine's clock is ahead | u8 0 */

/* Whether the peer tells its clock, and exchanges bans in its own time: 0.5.0 and later do. */
static inline bool peer_tells_clock(const struct peer *p)
{
    return rpc_features_have_0_5(p->features);
}

void mesh_clocks_hello_fill(struct wire *w, struct rpc_hello *h);
void mesh_clocks_on_hello(struct wire *w, const struct rpc_hello *h);
void mesh_clocks_resume_fill(struct wire *w, struct rpc_resume *r);
void mesh_clocks_on_resume(struct wire *w, const struct rpc_resume *r);
void mesh_clocks_on_ping(struct peer *p, struct bytes body);
void mesh_clocks_tick(struct mesh *m);
/* How far the clock of a linked peer's machine is ahead of the date. 0: it is not known. */
int64_t mesh_clock_error_ms(const struct mesh *m, const struct peer *p);

#endif
