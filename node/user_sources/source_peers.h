/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USER_SOURCES_SOURCE_PEERS_H
#define COVEY_USER_SOURCES_SOURCE_PEERS_H

/* Nodes exchange the state of their user sources. A node that cannot reach a source asks whether others
 * can. If so, it is not ready while they would serve its logins, and they run the queries of its reviews. A
 * node that finds cached rows changed tells the others to drop theirs. */

#include "node/admin/api_parts.h"
#include "node/rights/acl.h"

struct source_peers;

/* A source that this node cannot reach, and a node that can. */
struct source_gap {
    char source[ACL_SOURCE_NAME_MAX + 1];
    char node[ALARM_NAME_MAX];
};

struct source_peers *source_peers_new(struct api *api);
void source_peers_free(struct source_peers *p); /* no call of the API is under way */
void source_peers_tick(struct source_peers *p); /* once a second */
/* Returns NULL unless this node should leave new clients to others. */
const struct source_gap *source_peers_gap(const struct source_peers *p);
/* Answers another node as peers_conf.serve does. Returns false if the request is of another kind. */
bool source_peers_serve(struct source_peers *p, const json_t *request,
                        void (*done)(void *arg, struct bytes answer), void *arg);

#endif
