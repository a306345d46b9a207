/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_ACT_H
#define COVEY_ADMIN_ACT_H

/* What an operator does to a session, as closures for its home shard; arg is a struct act. */

#include "node/core/access/bans_change.h"
#include "node/core/shard.h"
#include "node/io/io.h"
#include "proto/mqtt/packet.h"

enum act_result { ACT_OK, ACT_NOT_FOUND, ACT_REFUSED };

struct act {
    struct bytes client_id;
    struct subscribe_item item; /* of the subscribe; its filter of the unsubscribe too */
    bool drops_will;            /* of the discard */
    enum act_result result;
    enum reason code;   /* of ACT_REFUSED */
    const char *text;   /* static, or NULL */
    char withheld[160]; /* of the subscribe: why the ACL denies deliveries of the filter, or "" */
};

/* Ends the client's connection; its session stays as long as it was to. ACT_NOT_FOUND: not connected. */
void act_kick(struct shard *sh, void *arg);
/* Ends the session, and before it its connection. */
void act_discard(struct shard *sh, void *arg);
void act_subscribe(struct shard *sh, void *arg);
/* ACT_NOT_FOUND: no session, or no such subscription. */
void act_unsubscribe(struct shard *sh, void *arg);

#define BAN_AS_NAMES "clientid|username|peerhost|peerhost_net|clientid_re|username_re"

/* A ban that is set or lifted, on shard 0; arg is a struct act_ban. */
struct act_ban {
    struct rpc_ban ban;
    bool is_done;
    char why[160]; /* of one that was not set */
};
void act_ban_add(struct shard *sh, void *arg);
void act_ban_del(struct shard *sh, void *arg);
/* Asks for a piece of the bans, from *place on: a struct rpc_bans on the wire. False: that was the last. */
bool act_bans_list(struct io *io, uint32_t *place, struct rpc_buf *out);

#endif
