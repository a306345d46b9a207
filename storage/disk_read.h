/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_DISK_READ_H
#define COVEY_STORAGE_DISK_READ_H

/* Decides what a read error in a file of a store means. A block is *bad* if it fails each time that it is
 * read alone, while the disk returns other blocks. A bad block reads as zeros, so the checksums above find it
 * as they find any damage. Every other lasting error is an *outage*, which says nothing about the data. */

#include <stdint.h>
#include <sys/types.h>

enum {
    DISK_BLOCK_BYTES = 4096,
    DISK_BAD_BLOCKS_MAX = 1024, /* of a process; a disk that has more is failing as a whole */
};

/* As pread(), but short only at the end of the file. -1: an outage, and errno says why. */
ssize_t disk_read(int fd, void *buf, size_t n, off_t at);

enum disk_verdict { DISK_READABLE, DISK_BAD_BLOCK, DISK_BEHIND_END, DISK_OUTAGE };
/* Judges the block with that offset, after a fault in a map of the file. A readable block is brought into the
 * page cache. May sleep for half a second. */
enum disk_verdict disk_block_judge(int fd, off_t at);

/* Counts the reads of this thread that have met an outage. Whoever gives up data for being damaged first
 * checks that this number has not changed while it read. */
uint64_t disk_outages(void);

/* The read errors of this process. */
struct disk_errors {
    bool has_any; /* also one that has passed, or was that of a block nearby */
    uint32_t bad_blocks;
    char path[128];     /* of the file with the last bad block; only the end of a longer path */
    uint64_t outage_ms; /* of the last outage, on the monotonic clock; 0: there was none */
};
struct disk_errors disk_errors_get(void);

#endif
