/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_DAMAGE_KIND_H
#define COVEY_DAMAGE_KIND_H

/* What a damaged record of the node's own store was, as far as its table and its key say. */

#include "storage/batch.h"

/* Where a whole copy may be. */
enum damage_copy {
    COPY_NONE,
    COPY_SHARED,   /* in memory once it is loaded, and on all nodes */
    COPY_RETAINED, /* on all nodes */
    COPY_SESSION,  /* in memory once it is loaded */
    COPY_JOURNAL,  /* in memory */
    COPY_MEMBERS,  /* in the tables of the members that the key names */
};

/* A listed key that stands for the records which a salvage has lost, and which may have restricted access.
 * The ids of the node's members follow it, unless those were lost too. */
#define DAMAGE_SALVAGE_KEY "salvage/"

struct damage_kind {
    enum store_table table;
    const char *prefix; /* of the key */
    const char *name;
    enum damage_copy copy;
    unsigned closes; /* as in struct admin_env, while the node lacks the record */
    uint8_t
        subject_at; /* where the topic or name begins in the key; 0: behind the prefix; UINT8_MAX: nowhere */
};

/* An empty key stands for pages of the table. */
const struct damage_kind *damage_kind_of(enum store_table table, struct bytes key);
/* The topic or the name in the key; empty if it has none. */
struct bytes damage_subject(const struct damage_kind *kind, struct bytes key);
/* The number of the session whose record it is; 0 if it is of no session. */
uint64_t damage_session(enum store_table table, struct bytes key);

#endif
