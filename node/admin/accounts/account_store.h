/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_ACCOUNT_STORE_H
#define COVEY_ADMIN_ACCOUNT_STORE_H

/* The records of account_table.h and their lineages in STORE_META. */

#include "node/admin/accounts/account_table.h"
#include "storage/store.h"

/* record NULL: nothing stays of the name. */
void account_record_store(struct store_batch *batch, enum account_kind kind, const char *name,
                          const json_t *record);
/* Deletes the stored lineage if `v` has none. */
void account_lineage_store(struct store_batch *batch, enum account_kind kind, const char *name,
                           struct account_version v);
/* Returns a new reference, or NULL if this version of the record has no lineage. */
json_t *account_lineage_load(struct store_reader *r, enum account_kind kind, const char *name,
                             const json_t *record);
/* Adds a record of an export to a batch, as a change of this node. Any thread. */
void account_restore(struct store_batch *batch, enum account_kind kind, struct bytes name,
                     struct bytes record, uint64_t stamp, uint64_t tag);

#endif
