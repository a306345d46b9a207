/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_IMPORT_CHANGES_H
#define COVEY_BACKUP_IMPORT_CHANGES_H

/* Counts and names the records that an import would add or replace, as rows of its cost. */

#include "node/admin/accounts/account_table.h"
#include "node/admin/env.h"

enum import_subject { /* those before the first are an enum account_kind */
                      IMPORTED_DEVICE_USERS = ACCOUNT_KINDS,
                      IMPORTED_ACLS,
                      IMPORTED_SWITCHES,
                      IMPORTED_SETTINGS,
                      IMPORTED_RETAINED,
                      IMPORTED_SUBJECTS
};

struct import_tally {
    uint64_t count;
    json_t *names;
};

/* Initialize it with zeros. */
struct import_changes {
    struct import_tally added[IMPORTED_SUBJECTS], replaced[IMPORTED_SUBJECTS];
};

void import_changes_note(struct import_changes *c, unsigned subject, struct bytes name, bool replaces);
/* These two take a checked entry of a dump, and note it unless the node has the same. */
void import_changes_account(struct import_changes *c, const struct admin_env *env, enum account_kind kind,
                            struct bytes entry);
void import_changes_retained(struct import_changes *c, const struct admin_env *env, struct bytes entry);
/* Appends {"kind", "name", "count", "names", "undo", "text"} for each tally that has counted. */
void import_changes_put(const struct import_changes *c, json_t *rows);
void import_changes_fini(struct import_changes *c);

#endif
