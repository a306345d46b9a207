/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_DAMAGE_H
#define COVEY_CLUSTER_RAFT_DAMAGE_H

/* Which copies are known to be damaged, and what follows for their leaders. A damaged copy keeps its log and
 * its vote. It fills no other copy until repair.h has made it whole. */

#include "cluster/raft/state.h"

/* Notes that rows of the copy are unreadable, or may be missing. */
void damage_mark(struct group *g);
/* Marks the copies that are stored next to this copy number: a row whose key is damaged may be theirs. */
void damage_mark_neighbours(struct multiraft *m, uint32_t copy);
/* Adds the mark and the gaps to the next commit, if the copy is marked. */
void damage_store(struct group *g);
/* Notes a batch that is being applied: a row that it writes or deletes is no longer missing. */
void damage_on_batch(struct group *g, struct bytes ops);
/* Returns false if a fault is noted. */
bool damage_load(struct group *g, struct store_reader *reader);
/* Removes the mark, and ends the repair. */
void damage_clear(struct group *g);
/* As damage_clear(), in memory only. */
void damage_unload(struct group *g);
/* Ends the repair. It begins anew if the copy is marked. */
void damage_repair_reset(struct group *g);

/* Whether a leader must not serve with the rows as they are. */
bool damage_blocks_lead(const struct group *g);
/* Asked when a leadership is ready to serve. Returns false if it has to wait. */
bool damage_admit_lead(struct group *g);

void damage_report(struct multiraft *m, const struct multiraft_damage *damage);
/* Reports a record that was found damaged, and that the node has replaced without a peer. */
void damage_report_replaced(struct multiraft *m, const char *what);

#endif
