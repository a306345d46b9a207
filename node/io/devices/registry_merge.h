/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_REGISTRY_MERGE_H
#define COVEY_IO_REGISTRY_MERGE_H

/* Applies node/kit/merge.h to the records of the registry. The parts of a user are its existence, its
 * password and its superuser flag. The parts of an ACL are its entries. */

#include "node/io/devices/registry.h"
#include "node/kit/merge.h"

/* Sets after->lineage, which points into `room`, for a change of this node. before NULL: a new record. */
void registry_lineage_make(struct registry_record *after, const struct registry_record *before,
                           struct merge_lineage *room);

/* `created` of struct registry_account, for a user that exists. */
uint64_t registry_created(const struct registry_record *user);

struct registry_combined {
    struct registry_record record; /* points into this struct and into both versions */
    struct merge_result result;
    uint8_t *entries; /* the caller frees it */
};
/* As merge_versions(). out->result.is_conflict is always set; the rest only after true. */
bool registry_combine(const struct registry_record *earlier, const struct registry_record *later,
                      struct registry_combined *out);

#endif
