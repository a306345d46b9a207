/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_NODES_COMMAND_CLUSTER_H
#define COVEY_ADMIN_NODES_COMMAND_CLUSTER_H

/* Functions that the commands of `covey ctl cluster` share, also with node/app/cli/cli_join.c. */

#include "node/admin/command.h"

struct mesh;

#define ACCESS_MISSING_ALARM "access_missing"
#define JOIN_DONE_TEXT       "Join the cluster successfully.\n"
/* Ends a join for which the command line has held all nodes, and has written CLUSTER_MERGE_FILE. */
#define JOIN_TOKEN_USAGE "Usage: covey cluster join TOKEN [--address IP[:PORT]] [--name NAME] [--merge]"
#define JOIN_MERGE_WORD  "--merge"
enum { JOIN_NEEDS_MERGE = 3 /* the status of a join, when both clusters have sessions */ };

void cluster_status_put(struct call *c);
/* A number from 1 to `most`. */
bool cluster_number_read(const char *text, unsigned long most, uint32_t *out);
/* As cluster_number_read() for the value of an option. Without the option, *out stays and it returns true. */
bool cluster_option_read(const struct call *c, const char *option, unsigned long most, uint32_t *out);

/* A token's time to live. JOIN_TTL_TEXT says what it may be. */
bool join_ttl_read(const char *text, uint64_t *out_ms);
#define JOIN_TTL_TEXT "A token's time to live is a duration from 1s to 7d, such as 15m."

void command_init(struct call *c);
void command_token(struct call *c);
void command_local_sessions(struct call *c);
void command_join_by_token(struct call *c);
void command_join(struct call *c);
void command_hold(struct call *c);

#endif
