/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_IO_LINKS_H
#define COVEY_CLUSTER_RAFT_IO_LINKS_H

/* Raft's own links: one channel to each member, so that heartbeats never wait behind other traffic.
 *
 * Of two members the lower one dials. Its first frame names both ends, as two be64 member keys, so a channel
 * that has reached another node at a reused address is refused. A link that has been silent for five seconds
 * is closed and dialled again. */

#include "cluster/io/secret.h"
#include "proto/rpc/net_addr.h"

struct links;
struct event_base;

struct link_target {
    uint64_t member;
    struct net_addr address; /* port 0: it is neither dialled nor accepted */
};

struct links_conf {
    struct event_base *base;
    const struct secret *secret;
    struct log_sink *log;
    uint64_t self; /* this node's member key */
    uint32_t frame_bytes_max;
    void (*on_link)(void *ctx, uint64_t member, bool is_up);
    bool (*on_frame)(void *ctx, uint64_t member, struct bytes frame); /* false: close the link */
    void (*on_partial)(void *ctx, uint64_t member);                   /* a part of a frame has come */
    void *ctx;
};

struct links *links_new(const struct links_conf *conf);
void links_free(struct links *l); /* NULL is fine */
/* Takes a socket that was accepted at this node's address. */
void links_accept(struct links *l, int fd);
/* Keeps links to these members and to no others. The node itself may be among them. */
void links_set_members(struct links *l, const struct link_target *members, uint32_t n);
/* Closes all links; they come up again by themselves. */
void links_reset(struct links *l);
/* Drops the frame if the link is down, or is behind by more than the largest frame. */
void links_send(struct links *l, uint64_t member, struct bytes head, struct bytes body);
size_t links_backlog(const struct links *l, uint64_t member);

#endif
