/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_REPLICATION_IO_SURVEY_INPUT_H
#define COVEY_REPLICATION_IO_SURVEY_INPUT_H

/* Fills a survey with what gossip and Raft know now. The caller has set its up_ms and groups_n. */

#include "cluster/raft/io/host.h"
#include "node/mesh/mesh.h"
#include "node/replication/survey.h"

/* Also gives Raft the addresses of the members. The survey has views of info. */
void survey_members_take(struct survey *s, const struct mesh_info *info, struct host *host);
/* node NULL: its store is not open. */
void survey_groups_take(struct survey *s, struct multiraft *node);

#endif
