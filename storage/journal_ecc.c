/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/journal_ecc.h"

#include "storage/checksum.h"
#include "storage/stage.h"
#include "storage/tsan.h"

#define ECC_KEY "ecc"

enum { ECC_WORD_BYTES = 4, ECC_BLOCK_BYTES = 1024, ECC_LANES = 4 };

/* `weighted` counts the last word once, the one before it twice, and so on. */
struct ecc_sums {
    uint64_t plain, weighted;
};

/* Words are little-endian, and the last one is padded with zeros. */
static uint32_t ecc_word(const uint8_t *p, size_t n)
{
    uint32_t word = 0;
    memcpy(&word, p, n);
    return le32toh(word);
}

/* The sums of `steps` times ECC_LANES words. Each lane sums up its own words, which the compiler vectorizes.
 */
TSAN_BY_RANGE static struct ecc_sums ecc_sums_in_lanes(const uint8_t *p, size_t steps)
{
    uint64_t plain[ECC_LANES] = {0}, weighted[ECC_LANES] = {0};
    struct ecc_sums s = {0};
    TSAN_READS(p, steps * ECC_LANES * ECC_WORD_BYTES);
    for (; steps; steps--, p += ECC_LANES * ECC_WORD_BYTES)
        for (size_t i = 0; i < ECC_LANES; i++) {
            uint32_t word; /* a debug build would not inline ecc_word(), and call memcpy() for each word */
            memcpy(&word, p + i * ECC_WORD_BYTES, ECC_WORD_BYTES);
            weighted[i] += plain[i] += le32toh(word);
        }
    for (size_t i = 0; i < ECC_LANES; i++) {
        s.plain += plain[i];
        s.weighted += ECC_LANES * weighted[i] - i * plain[i];
    }
    return s;
}

static struct ecc_sums ecc_sums_of(const uint8_t *p, size_t n)
{
    enum { STEP_BYTES = ECC_LANES * ECC_WORD_BYTES };
    struct ecc_sums s = ecc_sums_in_lanes(p, n / STEP_BYTES);
    p += n - n % STEP_BYTES;
    n %= STEP_BYTES;
    for (; n >= ECC_WORD_BYTES; n -= ECC_WORD_BYTES, p += ECC_WORD_BYTES)
        s.weighted += s.plain += ecc_word(p, ECC_WORD_BYTES);
    if (n)
        s.weighted += s.plain += ecc_word(p, n);
    return s;
}

static size_t ecc_blocks(size_t n)
{
    return (n + ECC_BLOCK_BYTES - 1) / ECC_BLOCK_BYTES;
}

/* The length of the block that begins at `at`, of n bytes in all. */
static size_t ecc_block_bytes(size_t at, size_t n)
{
    return n - at < ECC_BLOCK_BYTES ? n - at : ECC_BLOCK_BYTES;
}

void ecc_sums_put(uint8_t *p, size_t n)
{
    uint8_t *out = p + n;
    for (size_t at = 0; at < n; at += ECC_BLOCK_BYTES) {
        const struct ecc_sums s = ecc_sums_of(p + at, ecc_block_bytes(at, n));
        out = be64_put(be64_put(out, s.plain), s.weighted);
    }
}

void journal_ecc_put(struct store_batch *b, struct bytes key, struct bytes changes)
{
    struct store_op sums = {.kind = STORE_DEL, .table = STORE_META, .key = bytes_str(ECC_KEY)};
    const size_t n = changes.n + stage_change_size(&sums);
    sums.value.n = (uint32_t)(ECC_SUMS_BYTES * ecc_blocks(n));
    uint8_t *record = store_batch_reserve(b, STORE_JOURNAL, key, (uint32_t)n + sums.value.n);
    stage_change_head_put(bytes_put(record, changes), &sums);
    ecc_sums_put(record, n);
}

bool journal_ecc_is_change(const struct store_op *change)
{
    return change->kind == STORE_DEL && change->table == STORE_META && change->value.n &&
           bytes_eq(change->key, bytes_str(ECC_KEY));
}

/* A word that has changed by d changes the plain sum by d, and the weighted one by d times its place from the
 * end. The block stays as it is if its sums point to no word. */
void ecc_block_restore(uint8_t *p, size_t n, const uint8_t sums[ECC_SUMS_BYTES])
{
    const struct ecc_sums now = ecc_sums_of(p, n);
    const uint64_t words = (n + ECC_WORD_BYTES - 1) / ECC_WORD_BYTES;
    const uint64_t plain = now.plain - be64_get(sums), weighted = now.weighted - be64_get(sums + 8);
    const bool has_fallen = plain >> 63;
    const uint64_t change = has_fallen ? 0 - plain : plain, product = has_fallen ? 0 - weighted : weighted;
    if (!change || !product || product % change || product / change > words)
        return;
    const size_t at = (size_t)(words - product / change) * ECC_WORD_BYTES;
    const size_t bytes = n - at < ECC_WORD_BYTES ? n - at : ECC_WORD_BYTES;
    const uint32_t word = htole32(ecc_word(p + at, bytes) - (uint32_t)plain);
    memcpy(p + at, &word, bytes);
}

bool journal_ecc_correct(struct buffer *out, struct bytes key, struct bytes stored)
{
    enum { BOTH_BYTES = ECC_BLOCK_BYTES + ECC_SUMS_BYTES };
    const size_t length = stored.n > CHECKSUM_BYTES ? stored.n - CHECKSUM_BYTES : 0;
    const size_t blocks = (length + BOTH_BYTES - 1) / BOTH_BYTES, n = length - blocks * ECC_SUMS_BYTES;
    if (length <= blocks * ECC_SUMS_BYTES || ecc_blocks(n) != blocks)
        return false;
    out->n = 0;
    buffer_put(out, bytes_of(stored.p, length));
    for (size_t i = 0, at = 0; i < blocks; i++, at += ECC_BLOCK_BYTES)
        ecc_block_restore(out->p + at, ecc_block_bytes(at, n), stored.p + n + i * ECC_SUMS_BYTES);
    ecc_sums_put(out->p, n); /* the damage may be in the sums */
    const uint32_t wrong = checksum(STORE_JOURNAL, key, buffer_bytes(out)) ^ be32_get(stored.p + length);
    /* If the record and its sums agree as they are, the checksum may have a wrong bit itself. */
    return !wrong || (__builtin_popcount(wrong) == 1 && memcmp(out->p, stored.p, length) == 0);
}
