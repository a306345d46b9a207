/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_REPLICATION_SURVEY_INPUT_H
#define COVEY_REPLICATION_SURVEY_INPUT_H

/* Fills a survey with what gossip and Raft know now. The caller has set its up_ms and groups_n. */

#include "node/mesh/mesh.h"
#include "node/replication/survey.h"

/* The survey has views of info. now_ms: the monotonic clock of the mesh. */
void survey_members_take(struct survey *s, const struct mesh_info *info, uint64_t now_ms);
/* node NULL: its store is not open. */
void survey_groups_take(struct survey *s, struct multiraft *node);

#endif
