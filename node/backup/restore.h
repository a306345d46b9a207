/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_RESTORE_H
#define COVEY_BACKUP_RESTORE_H

/* Checks a backup or an export entry by entry, and writes it into an empty store. That becomes the store of a
 * single node, whatever the backup was made of. When such a node is part of a cluster, it imports its
 * sessions into the partitions, and the other nodes take its retained messages, users and rules. */

#include "node/admin/secrets/export_secrets.h"
#include "node/backup/backup_blobs.h"
#include "node/backup/transfer.h"
#include "storage/store.h"

/* Begins as zeros but for the first five. */
struct restore {
    struct store *store;            /* NULL: the entries are only checked */
    struct export_secrets *secrets; /* NULL, without a store only: sealed passwords are not opened */
    uint64_t now_ms;                /* wall clock */
    uint64_t sessions_before;       /* the highest number of a session in a store that is not empty */
    bool pauses_expiry;             /* the time since the backup does not count */
    uint64_t paused_ms;             /* that time */
    struct transfer_counts counts;
    struct store_batch batch;
    struct backup_blobs blobs;
    uint64_t session;  /* the number of the last one */
    struct text state; /* its state record, until its chunks are counted */
};

/* ERR_CORRUPT: the entry is malformed. ERR_DENIED: its passwords are sealed with another passphrase. Other
 * errors are those of store_commit(). */
MUST_USE enum err restore_put(struct restore *r, enum dump_type type, struct bytes entry);
/* Commits the rest, after the last entry. */
MUST_USE enum err restore_finish(struct restore *r);
void restore_fini(struct restore *r);

#endif
