/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_ACCOUNT_MERGE_H
#define COVEY_ADMIN_ACCOUNT_MERGE_H

/* Applies node/kit/merge.h to the records of account_table.h. The parts of a record are its existence, its
 * password or secret, its role, its switch `enable`, its expiry, and all other fields together.
 *
 * A lineage is a JSON string in hex. It is kept beside its record, so that earlier releases never copy it
 * into a change that it does not describe. */

#include "node/admin/kit/json.h"
#include "node/kit/merge.h"

struct account_version {
    json_t *record;  /* a tombstone too */
    json_t *lineage; /* NULL: none */
};

json_t *merge_lineage_to_json(struct bytes lineage);
/* Returns a view of `room`; it is empty if `json` is no valid lineage. */
struct bytes merge_lineage_from_json(const json_t *json, struct merge_lineage *room);

/* Returns the lineage of `record`, a change that this node makes. before.record NULL: a new record. */
json_t *account_lineage_make(struct account_version before, json_t *record);
/* Merges two versions. `out` gets its own references; out->record is later.record if that one stands. Returns
 * true if the versions are in conflict. */
bool account_combine(struct account_version earlier, struct account_version later,
                     struct account_version *out);

#endif
