/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_IO_CHANNEL_H
#define COVEY_CLUSTER_RAFT_IO_CHANNEL_H

/* One TCP connection that carries whole frames, with the handshake and the sealed records of cluster/io.
 * The dialler sends HANDSHAKE_RAFT_PREFIX first. Inside the records each frame has a be32 length in front. */

#include "cluster/io/secret.h"
#include "proto/rpc/net_addr.h"

struct channel;
struct event_base;

struct channel_owner {
    /* The handshake is done: frames may be sent. */
    void (*on_open)(void *ctx);
    /* False: the channel is to be closed. */
    bool (*on_frame)(void *ctx, struct bytes frame);
    /* Bytes have come, and their frame is not whole yet. */
    void (*on_partial)(void *ctx);
    /* The channel has failed or was closed by the peer. The owner frees it, here and nowhere else in these
     * functions. */
    void (*on_close)(void *ctx, const char *reason);
};

struct channel_conf {
    struct event_base *base;
    const struct secret *secret;
    const struct channel_owner *owner;
    void *ctx;
    uint32_t frame_bytes_max;
};

/* Takes a socket that was accepted. */
struct channel *channel_accept(const struct channel_conf *conf, int fd);
/* NULL: no socket can be had, or the address is refused at once. */
struct channel *channel_dial(const struct channel_conf *conf, const struct net_addr *to);
void channel_free(struct channel *c); /* NULL is fine */

/* Queues head and body as one frame, and writes what the socket takes. A failure shows as on_close() later.
 */
void channel_send(struct channel *c, struct bytes head, struct bytes body);
size_t channel_backlog(const struct channel *c);
/* Whether the key that has opened the channel is no longer one of the secret. */
bool channel_is_revoked(const struct channel *c);
/* When the channel was made or last received a sealed record, on the monotonic clock. */
uint64_t channel_heard_ms(const struct channel *c);

#endif
