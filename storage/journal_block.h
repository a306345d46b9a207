/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_JOURNAL_BLOCK_H
#define COVEY_STORAGE_JOURNAL_BLOCK_H

/* A block of the journal's file: seven sectors with a part of one record, and one with their XOR. No I/O.
 *
 *     sector  be64 number of the block | be32 its index in the record | be32 length of the record
 *             476 bytes of the record, padded with zeros | be32 checksum | the sums of journal_ecc.h
 *
 * The sums correct one word in each sector, and the XOR one whole sector. A disk writes a sector whole or not
 * at all, so an intact sector of an earlier block tells a torn write from damage. */

#include "proto/base/bytes.h"

enum { JOURNAL_BLOCK_BYTES = 4096, JOURNAL_SECTOR_BYTES = 512, JOURNAL_BLOCK_DATA_BYTES = 7 * 476 };

/* All zeros: a block without a record. */
struct journal_block_head {
    uint64_t number;
    uint32_t index, record_bytes;
};

static inline uint32_t journal_blocks_for(uint32_t record_bytes)
{
    return record_bytes / JOURNAL_BLOCK_DATA_BYTES + (record_bytes % JOURNAL_BLOCK_DATA_BYTES != 0);
}

/* `record` is the start of the whole record. */
void journal_block_encode(uint8_t block[JOURNAL_BLOCK_BYTES], struct journal_block_head head,
                          const uint8_t *record);

struct journal_block {
    struct journal_block_head head; /* of the readable sector with the highest number; else zeros */
    uint64_t lowest_number;         /* of the readable sectors; UINT64_MAX if there is none */
    bool has_damage;                /* also if it was corrected */
    bool is_whole;                  /* `data` is what was written under that head */
    uint32_t data_n;
    uint8_t data[JOURNAL_BLOCK_DATA_BYTES];
};

/* Corrects `block` in place, as far as that is possible. */
void journal_block_decode(struct journal_block *out, uint8_t block[JOURNAL_BLOCK_BYTES]);

#endif
