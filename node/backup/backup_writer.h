/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_BACKUP_WRITER_H
#define COVEY_BACKUP_BACKUP_WRITER_H

/* Writes the entries of a backup to a file or pipe, and checks each as a restore would. It waits for the
 * disk, so the admin thread does not use it. */

#include "node/backup/backup_blobs.h"
#include "node/backup/transfer.h"

/* Begins as zeros but for out.file, which it closes. backup_writer_fini() ends it in any case. */
struct backup_writer {
    struct dump_writer out;
    struct transfer_counts counts;
    struct backup_blobs blobs;
    enum dump_version version; /* 0: the first entry, which decides it, has not come */
    uint64_t bytes, flushed;
};

/* Also takes BACKUP_HAS_BLOBS. Leaves out a BLOB that the file has already. ERR_CORRUPT: the entry is
 * malformed. ERR_IO, with errno. */
MUST_USE enum err backup_writer_put(struct backup_writer *w, uint8_t type, struct bytes entry);
/* Ends the file and syncs it. Unless `partial` is empty, renames it from there to `path`, which must not
 * exist. False: errno says why, and `path` was not made. */
bool backup_writer_finish(struct backup_writer *w, const char *partial, const char *path);
void backup_writer_fini(struct backup_writer *w);

#endif
