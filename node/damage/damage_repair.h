/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_DAMAGE_REPAIR_H
#define COVEY_DAMAGE_REPAIR_H

/* Brings a whole copy of a damaged record back into the store. A copy in memory is stored again. A peer's
 * copy comes by the usual comparison of the shared tables, the bans or the retained messages. */

#include "node/damage/damage_list.h"
#include "node/admin/env.h"

/* One round over the list. The caller sets the first three. */
struct damage_repair {
    struct admin_env *env;
    struct store_reader *reader; /* with a snapshot */
    struct store_batch *batch;
    bool stores_shared;     /* damage_repair_finish() stores the shared tables again */
    bool compares_retained; /* result: the caller asks for a comparison when the batch is stored */
};

/* Notes what a later repair is held against. Call it when the record is found. */
void damage_version_note(struct damaged *m, struct store_reader *reader);
void damage_repair_begin(struct damage_repair *r, const struct damaged *m);
/* Returns true if the store has a whole copy of the record again. */
bool damage_is_repaired(const struct damage_repair *r, const struct damaged *m);
/* Adds the records of the shared tables that memory has and the store lacks, if that is due. */
void damage_repair_finish(struct damage_repair *r);

#endif
