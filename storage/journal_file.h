/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_JOURNAL_FILE_H
#define COVEY_STORAGE_JOURNAL_FILE_H

/* The file of a journal, as an array of blocks (journal_block.h): on a disk, or in memory for the tests. One
 * thread at a time. Buffers are aligned to JOURNAL_BLOCK_BYTES. */

#include "proto/base/err.h"
#include "proto/base/log.h"

#define JOURNAL_FILE_NAME "store-journal"

struct journal_file {
    uint32_t blocks_max; /* a power of two, and a part of the format */
    uint32_t salt;       /* makes the numbers of its blocks differ from those of other files */
    /* ERR_NOTFOUND: the file is missing, or ends before the block does. ERR_IO. */
    enum err (*read)(struct journal_file *f, uint32_t at, uint8_t *block);
    /* The first write after a removal creates the file. No other file is ever written to. */
    bool (*write)(struct journal_file *f, uint32_t at, const uint8_t *blocks, uint32_t n);
    bool (*sync)(struct journal_file *f);
    void (*remove)(struct journal_file *f);
};

/* The file in that folder, which is not touched yet. `log` may be NULL. */
struct journal_file *journal_file_new(const char *dir, struct log_sink *log);
void journal_file_free(struct journal_file *f);

#endif
