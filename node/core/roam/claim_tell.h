/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_CLAIM_TELL_H
#define COVEY_CORE_CLAIM_TELL_H

/* Which client ids this node has: the arbiters hear of it when a session comes, goes or stays, by mail to the
 * cluster thread. Nobody waits for that; who has to wait for an id claims it (claim.h). */

#include "proto/base/bytes.h"

struct session;
struct shard;

/* MAIL_HELD and MAIL_UNHELD: owned by the cluster thread once mailed; free(). */
struct held {
    uint64_t stamp;
    uint32_t shard;
    uint16_t client_id_n;
    uint8_t client_id[];
};

/* The session is this node's from now on, or no longer. */
void claim_tell_held(struct session *s);
/* It still is, since when it was claimed: the arbiter may think otherwise. */
void claim_tell_again(const struct session *s);
void claim_tell_unheld(const struct session *s);
/* The id was granted with this stamp, but gets no local session. */
void claim_tell_unused(struct shard *sh, struct bytes client_id, uint64_t stamp);

#endif
