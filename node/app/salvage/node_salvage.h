/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_NODE_SALVAGE_H
#define COVEY_APP_NODE_SALVAGE_H

/* The salvage of a node's own store (storage/salvage/salvage.h), for `covey salvage` and for a cluster's node
 * that heals itself. It makes the records that were found agree with each other, and reports what is lost. */

#include "node/admin/kit/text.h"
#include "node/app/config/config.h"
#include "storage/salvage/salvage.h"

#define SALVAGE_REPORT "report.txt" /* in the folder of the damaged store */

struct node_salvage {
    struct salvage *store;
    struct text report; /* lines for the operator */
    bool is_damaged;    /* false: there is nothing to do, and the rest is not set */
    /* The node has peers, which have the shared tables. It will admit no client before it has those. */
    bool is_member;
    bool may_open_access; /* a record that restricts access may be lost, and no peer has it */
    struct salvage_room room;
    const char *aside; /* the folder of the damaged store, once it is made */
    const char *why;   /* of an error */
};

/* Reads the store, and changes nothing. *n begins as zeros, and needs node_salvage_fini() in any case. */
MUST_USE enum err node_salvage_plan(struct node_salvage *n, const struct config *conf);
/* Replaces the store. After an error, the old one is still in its place. */
MUST_USE enum err node_salvage_run(struct node_salvage *n, const struct config *conf);
void node_salvage_fini(struct node_salvage *n);
/* Adds a line if this process has met bad blocks. */
void salvage_bad_blocks_tell(struct text *report);

/* For a node that has stopped on damage: salvages the store if the node has peers. ERR_CORRUPT: that is
 * left to an operator. Logs the outcome. */
MUST_USE enum err node_heal(const struct config *conf, struct log_sink *log);

/* sessions.c: deletes what belongs to lost sessions, corrects the others, and reports both. */
void salvage_sessions_mend(struct salvage *s, struct text *report);

/* access.c: whether a change of users, ACL entries, bans, switches or settings may be lost. */
bool salvage_may_lack_access(struct salvage *s);
/* Keeps lost switches and settings from turning checks off. */
void salvage_access_close(struct salvage *s, const char *data_dir, struct text *report);

#endif
