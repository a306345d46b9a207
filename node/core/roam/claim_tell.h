/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_CLAIM_TELL_H
#define COVEY_CORE_CLAIM_TELL_H

/* Which client ids this node has: the arbiters hear of it when a session comes, goes or stays, by mail to the
 * cluster thread. Nobody waits for that; who has to wait for an id claims it (claim.h). */

#include <stdbool.h>
#include <stdint.h>

struct session;

/* MAIL_HELD and MAIL_UNHELD: owned by the cluster thread once mailed; free(). */
struct held {
    uint64_t stamp;
    uint32_t shard;
    bool is_address; /* the session has left: where it is now the rest is to go, see address.h */
    uint16_t client_id_n;
    uint8_t client_id[];
};

/* The session is this node's from now on, or no longer. */
void claim_tell_held(struct session *s);
/* It still is, since when it was claimed: the arbiter may think otherwise. */
void claim_tell_again(const struct session *s);
void claim_tell_unheld(const struct session *s);
/* It is at another node, and something for it is here. */
void claim_tell_address(const struct session *s);

#endif
