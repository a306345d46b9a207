/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IMPORT_MNESIA_H
#define COVEY_IMPORT_MNESIA_H

/* Reads the backup of one Mnesia table, as `emqx ctl data export` of EMQX 5 writes it: a disk_log of terms
 * in Erlang's external format. A header and the table's schema come before the records. */

#include "node/import/terms.h"

struct mnesia_backup {
    struct import *i;
    struct import_place at;
    const char *table;
    struct bytes rest; /* the records that are not read yet */
};

bool mnesia_is_backup(struct bytes file);
/* False: the import has failed. */
bool mnesia_open(struct mnesia_backup *out, struct import *i, const char *name, struct bytes file);
/* The next record, {TABLE, KEY, ...}. NULL: that was all, or the import has failed. As in the terms of a
 * text, a binary is a string and a number is an atom. */
const struct term *mnesia_next(struct mnesia_backup *b);

#endif
