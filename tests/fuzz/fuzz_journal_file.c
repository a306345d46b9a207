/* SPDX-License-Identifier: Apache-2.0 */

/* The file of a journal with any heads and any damage. A walk ends, and gives no more bytes than the file
 * has.
 */

#include "proto/base/check.h"
#include "storage/journal_block.h"
#include "storage/journal_ring.h"
#include "tests/store/mem_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

/* Two bytes of the input are the range. Each further six make a block: its turn of the ring, its index, the
 * length of its record, and where damage begins and ends. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static const uint8_t record[UINT16_MAX + 257 * JOURNAL_BLOCK_DATA_BYTES];
    struct mem_file file;
    if (n < 2)
        return 0;
    mem_file_init(&file);
    for (size_t i = 0; i < MEM_FILE_BLOCKS && 2 + 6 * (i + 1) <= n; i++) {
        const uint8_t *in = data + 2 + 6 * i;
        uint8_t *block = buffer_add(&file.bytes, JOURNAL_BLOCK_BYTES);
        journal_block_encode(
            block,
            (struct journal_block_head){(size_t)in[0] % 4 * MEM_FILE_BLOCKS + i, in[1], be16_get(in + 2)},
            record);
        for (size_t at = 16 * (size_t)in[4]; at < 16 * (size_t)in[5]; at += 16)
            block[at] ^= in[0];
    }
    struct journal_walk w = {.file = &file.base,
                             .range = {data[0], data[0] && data[1] ? data[0] + data[1] : 0}};
    for (size_t records = 1, bytes = 0; journal_walk_next(&w); records++) {
        bytes += w.record.n;
        CHECK(records <= MEM_FILE_BLOCKS && bytes <= file.bytes.n && (w.record.n || w.result != OK));
    }
    buffer_fini(&w.record);
    buffer_fini(&file.bytes);
    return 0;
}
