/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/journal_block.h"

#include "storage/checksum.h"
#include "storage/journal_ecc.h"
#include "storage/tsan.h"

enum {
    SECTORS = JOURNAL_BLOCK_BYTES / JOURNAL_SECTOR_BYTES,
    PARITY_SECTOR = SECTORS - 1,
    SECTOR_HEAD_BYTES = 16,
    SECTOR_DATA_BYTES = JOURNAL_BLOCK_DATA_BYTES / PARITY_SECTOR,
    SECTOR_CHECKSUM_AT = SECTOR_HEAD_BYTES + SECTOR_DATA_BYTES,
    SECTOR_SUMS_AT = SECTOR_CHECKSUM_AT + CHECKSUM_BYTES,
};
static_assert(SECTOR_SUMS_AT + ECC_SUMS_BYTES == JOURNAL_SECTOR_BYTES, "the parts fill a sector");

static uint8_t *sector_at(uint8_t *block, size_t i)
{
    return block + i * JOURNAL_SECTOR_BYTES;
}

static uint8_t *sector_data(uint8_t *block, size_t i)
{
    return sector_at(block, i) + SECTOR_HEAD_BYTES;
}

static uint32_t sector_checksum(const uint8_t *sector, size_t i)
{
    return checksum(STORE_JOURNAL, bytes_of(&(uint8_t){(uint8_t)i}, 1), bytes_of(sector, SECTOR_CHECKSUM_AT));
}

TSAN_BY_RANGE static void sector_xor(uint8_t *restrict to, const uint8_t *restrict from)
{
    enum { VECTOR_PART_BYTES = SECTOR_DATA_BYTES / 16 * 16 }; /* -O2 vectorizes only a loop without a rest */
    TSAN_READS(from, SECTOR_DATA_BYTES);
    TSAN_WRITES(to, SECTOR_DATA_BYTES);
    for (size_t at = 0; at < VECTOR_PART_BYTES; at++)
        to[at] ^= from[at];
    for (size_t at = VECTOR_PART_BYTES; at < SECTOR_DATA_BYTES; at++)
        to[at] ^= from[at];
}

/* How much of the record the block has. */
static uint32_t block_data_bytes(struct journal_block_head head)
{
    const uint32_t left = head.record_bytes - head.index * JOURNAL_BLOCK_DATA_BYTES;
    return left < JOURNAL_BLOCK_DATA_BYTES ? left : JOURNAL_BLOCK_DATA_BYTES;
}

void journal_block_encode(uint8_t block[JOURNAL_BLOCK_BYTES], struct journal_block_head head,
                          const uint8_t *record)
{
    const size_t n = block_data_bytes(head), start = (size_t)head.index * JOURNAL_BLOCK_DATA_BYTES;
    memset(block, 0, JOURNAL_BLOCK_BYTES);
    for (size_t i = 0, at = 0; at < n; i++, at += SECTOR_DATA_BYTES) {
        memcpy(sector_data(block, i), record + start + at,
               n - at < SECTOR_DATA_BYTES ? n - at : SECTOR_DATA_BYTES);
        sector_xor(sector_data(block, PARITY_SECTOR), sector_data(block, i));
    }
    for (size_t i = 0; i < SECTORS; i++) {
        uint8_t *sector = sector_at(block, i);
        be32_put(be32_put(be64_put(sector, head.number), head.index), head.record_bytes);
        be32_put(sector + SECTOR_CHECKSUM_AT, sector_checksum(sector, i));
        ecc_sums_put(sector, SECTOR_SUMS_AT);
    }
}

/* Returns false if the sector is damaged beyond what its own sums correct. */
static bool sector_correct(uint8_t *sector, size_t i, bool *has_damage)
{
    uint8_t copy[JOURNAL_SECTOR_BYTES];
    if (be32_get(sector + SECTOR_CHECKSUM_AT) == sector_checksum(sector, i))
        return true;
    *has_damage = true;
    memcpy(copy, sector, sizeof copy);
    ecc_block_restore(copy, SECTOR_SUMS_AT, copy + SECTOR_SUMS_AT);
    if (be32_get(copy + SECTOR_CHECKSUM_AT) != sector_checksum(copy, i))
        return false;
    memcpy(sector, copy, sizeof copy);
    return true;
}

/* Sets the numbers and the head. Returns a bit for each readable sector of the block with that head. */
static unsigned sector_heads_read(struct journal_block *out, uint8_t *block)
{
    unsigned readable = 0;
    for (size_t i = 0; i < SECTORS; i++) {
        uint8_t *sector = sector_at(block, i);
        if (!sector_correct(sector, i, &out->has_damage))
            continue;
        const struct journal_block_head head = {be64_get(sector), be32_get(sector + 8),
                                                be32_get(sector + 12)};
        if (head.number < out->lowest_number)
            out->lowest_number = head.number;
        if (head.number > out->head.number && head.index < journal_blocks_for(head.record_bytes)) {
            out->head = head;
            readable = 0;
        }
        readable |= (unsigned)(head.number == out->head.number) << i;
    }
    return readable;
}

void journal_block_decode(struct journal_block *out, uint8_t block[JOURNAL_BLOCK_BYTES])
{
    *out = (struct journal_block){.lowest_number = UINT64_MAX};
    const unsigned readable = sector_heads_read(out, block);
    out->data_n = block_data_bytes(out->head);
    const size_t used = (out->data_n + SECTOR_DATA_BYTES - 1) / SECTOR_DATA_BYTES;
    const unsigned missing = ~readable & ((1u << used) - 1);
    const bool needs_parity = __builtin_popcount(missing) == 1 && readable >> PARITY_SECTOR;
    out->is_whole = used && (!missing || needs_parity);
    for (size_t i = 0; i < used; i++) {
        const bool is_rebuilt = needs_parity && missing >> i & 1;
        uint8_t *to = out->data + i * SECTOR_DATA_BYTES;
        memcpy(to, sector_data(block, is_rebuilt ? PARITY_SECTOR : i), SECTOR_DATA_BYTES);
        for (size_t k = 0; is_rebuilt && k < used; k++)
            if (k != i)
                sector_xor(to, sector_data(block, k));
    }
}
