/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_ORIGIN_H
#define COVEY_BACKUP_ORIGIN_H

/* The first entry of a backup (DUMP_ORIGIN): when and of what it was made, and what it lacks. The latter is
 *
 *     {"missing_nodes": the members that were down, "other_files": see other_files.h,
 *      "missing_secrets": [{"kind", "name"}] of the records whose secrets are left out,
 *      "missing_access": the keys of missing_access.h,
 *      "encrypted": whether it has secrets, which need the passphrase}
 *
 * It follows the name, behind a NUL, so that 0.2.0 still reads the entry. Files of releases up to 0.3.0 lack
 * the last three fields. From 0.5.0 on, the same object also has "release" and "defaults". */

#include "node/admin/kit/json.h"
#include "node/admin/kit/text.h"

#define BACKUP_ACCESS_WARNING "Not in the backup: the access control of "

/* Stands for any release up to 0.3.0: the oldest has only the former defaults that they all share. */
#define RELEASE_UNKNOWN "0.1.0"

struct backup_origin {
    uint64_t started_ms; /* wall clock */
    uint32_t nodes_n;    /* with those that were down */
    struct bytes name;   /* of the cluster, or of the only node */
    json_t *lacks;
    json_t *defaults; /* see setting_defaults(); may be NULL */
    char release[32]; /* that has made the backup */
};

/* Appends the entry. */
void backup_origin_add(struct text *out, const struct backup_origin *o);
/* False: the entry is too short. Else `lacks` and `defaults` are the caller's references, and `lacks` has the
 * first two arrays. */
bool backup_origin_read(struct backup_origin *out, struct bytes entry);
/* Appends a line for each array that is not empty. */
void backup_lacks_put(struct text *out, const json_t *lacks);

#endif
