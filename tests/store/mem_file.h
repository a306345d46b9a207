/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TESTS_MEM_FILE_H
#define COVEY_TESTS_MEM_FILE_H

/* The file of a journal in memory. It is small, so that it fills and wraps around in short tests. */

#include "proto/base/buffer.h"
#include "storage/journal_file.h"

enum { MEM_FILE_BLOCKS = 64 };

struct mem_file {
    struct journal_file base;
    struct buffer bytes;
    bool fails_to_sync; /* the writes arrive all the same */
    /* The power fails during the next write. Of its first block, the sectors with these bits arrive; the
     * other bits are for the next blocks. Later writes do not arrive. */
    bool loses_power, is_off;
    uint64_t arriving_sectors;
    unsigned syncs;
};

/* The caller frees `bytes`. */
void mem_file_init(struct mem_file *f);

#endif
