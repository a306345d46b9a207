/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_PEERS_H
#define COVEY_ADMIN_API_PEERS_H

/* Calls between the admin threads of nodes, over the links of the mesh:
 *
 *     asker                           answerer
 *       CALL id, request      ---->   serve()
 *       PIECE id, offset      <----   the first piece of the answer
 *       MORE id, offset       ---->
 *       PIECE ...             <----   and so on: a long answer is never in the way of messages for longer
 *                                     than a piece takes
 *
 * Nothing is kept for long: an asker that hears nothing for PEERS_SILENCE_MS gives up, and an answer that
 * nobody takes goes. */

#include "node/admin/env.h"
#include "node/admin/kit/offload.h"

struct peers;

enum {
    PEERS_PIECE_BYTES = 128 * 1024,
    PEERS_ANSWER_BYTES_MAX = 320 << 20, /* a piece of a backup with the largest message that MQTT allows */
    PEERS_CALLS_MAX = 64,               /* under way, of each kind */
    PEERS_SILENCE_MS = 4000,            /* less than a connection of HTTP may last */
};

struct peers_conf {
    struct admin_env *env; /* env->conf.cluster is there */
    struct offload *offload;
    /* Answers a request of another node; done is called once, perhaps before this returns. */
    void (*serve)(void *ctx, struct bytes request, void (*done)(void *arg, struct bytes answer), void *arg);
    void (*linked)(void *ctx); /* a link to another node is up */
    void *ctx;
};

struct peers *peers_new(const struct peers_conf *conf);
/* A link that breaks loses the frames on it. A request that does no harm when it is served twice is sent
 * again as soon as the node is linked again. */
enum peers_delivery { PEERS_AT_MOST_ONCE, PEERS_REPEATABLE };
/* Sends the request to a node; done is called once with the answer, or with why there is none. */
void peers_ask(struct peers *p, const char *node, struct bytes request, enum peers_delivery delivery,
               void (*done)(void *arg, enum err e, struct bytes answer), void *arg);
/* Calls done after a pause between two requests, or earlier from peers_stop(). p is not stopped. */
void peers_pause(struct peers *p, uint32_t ms, void (*done)(void *arg), void *arg);
/* No call comes in any more, those that went out fail with ERR_CLOSED. NULL is fine. */
void peers_stop(struct peers *p);
void peers_free(struct peers *p); /* stopped, and no call is under way; NULL is fine */

#endif
