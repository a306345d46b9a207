/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_LIMITS_LIMITS_H
#define COVEY_LIMITS_LIMITS_H

/* Limits for a user, an address and a tenant (struct limit_settings), over all of their clients on all
 * workers and nodes. usage.h has the counts, sessions.h and owners.h enforce the limits at the core's hooks,
 * and report.h exchanges counts between nodes. While no limit is set, no hook on a packet's path is used. */

#include "proto/base/err.h"

#include <stdint.h>

struct conn;
struct limits;
struct node;
struct shard;
struct usage;

/* The state that the shards of a node share, for node_conf.limits. It outlives the node. */
struct limits *limits_new(uint64_t seed);
/* Lets sessions share what the I/O layer has looked up: fn returns what limits_address_enter() has given for
 * a connection with is_address_counted. Before the workers start. */
void limits_address_source_set(struct limits *l, struct usage *(*fn)(const struct conn *c));
void limits_free(struct limits *l); /* NULL is fine */
/* Counts the stored sessions and retained messages. After node_load(), before the workers start. */
MUST_USE enum err limits_load(struct node *n);

/* Does nothing on a node without node_conf.limits. */
void limits_attach(struct shard *sh);

/* Decides on a new connection before its handshake. False: refused, and that is counted and noted. Else *out
 * counts the connection until limits_address_leave(), or is NULL: the address has no limits. ip is that of
 * ip_parse(), or NULL: the text is parsed. */
bool limits_address_enter(struct shard *sh, const char *address, const uint8_t ip[16], struct usage **out);
void limits_address_leave(struct usage *u); /* NULL is fine */

#endif
