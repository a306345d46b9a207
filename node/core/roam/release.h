/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ROAM_RELEASE_H
#define COVEY_CORE_ROAM_RELEASE_H

/* A client has connected to another node, which has claimed its id (claim.h). This node closes the client's
 * local connection. A persistent local session stays for the importer, unless the client wants a clean start.
 *
 * The claimant is answered when the client's will has reached the partitions, so that nothing which the
 * client publishes at its new node overtakes it [MQTT-4.6.0-5]. If the claimant may have stopped waiting, an
 * inquiry decides about the will (inquiry.h).
 *
 * A claim of somebody else than the session's owner is denied. The arbiter has given the id to the claimant
 * by then, so this node takes it back with a newer stamp. Until the arbiter hears of that it may order a
 * release without a CONNECT, and so a contested session yields only to a claim that says who makes it.
 * A CONNECT that arrived before the session's last one is denied too (login_order.h). */

#include "cluster/core/member.h"
#include "proto/base/bytes.h"
#include "proto/base/list.h"

struct mesh;
struct shard;

/* By MAIL_CALL release_run(); it comes back by a call of done() on the cluster thread. From malloc(). */
struct release {
    struct list link;
    struct node_id claimant;
    uint64_t token; /* of a CONNECT that waits at the claimant; 0: none does */
    uint64_t stamp; /* of the claim */
    uint64_t since_ms;
    uint32_t waited_ms; /* since the CONNECT arrived at the claimant; 0: not known */
    void (*done)(struct mesh *m, void *release);
    bool clean_start;
    bool claims_again;    /* the claimant can be told that its claim is too old */
    bool had_connection;  /* out */
    uint64_t newer_stamp; /* out: this node keeps the id, by a claim with this stamp; 0: it does not */
    bool is_denied;       /* out */
    bool is_superseded;   /* out, with is_denied */
    bool was_same_user;   /* out: of the connection that it had */
    bool has_left;        /* out: this node has no such session, whatever the arbiter thinks */
    uint32_t client_id_n, owner_n;
    uint8_t client_id[]; /* then who claims it, as of owner_put() */
};

static inline struct bytes release_id(const struct release *r)
{
    return bytes_of(r->client_id, r->client_id_n);
}

void release_run(struct shard *sh, void *release);
/* Answers the releases whose wills are through. */
void releases_step(struct shard *sh);
void releases_fini(struct shard *sh);

#endif
