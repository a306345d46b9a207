/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/journal_ecc.h"

#include "storage/checksum.h"
#include "storage/stage.h"

#define ECC_KEY "ecc"

enum { ECC_WORD_BYTES = 4, ECC_SUMS_BYTES = 16 };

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

static struct ecc_sums ecc_sums_of(const uint8_t *p, size_t n)
{
    struct ecc_sums s = {0};
    for (; n >= ECC_WORD_BYTES; n -= ECC_WORD_BYTES, p += ECC_WORD_BYTES)
        s.weighted += s.plain += ecc_word(p, ECC_WORD_BYTES);
    if (n)
        s.weighted += s.plain += ecc_word(p, n);
    return s;
}

/* Writes the sums of n bytes behind them. */
static void ecc_sums_put(uint8_t *p, size_t n)
{
    const struct ecc_sums s = ecc_sums_of(p, n);
    be64_put(be64_put(p + n, s.plain), s.weighted);
}

void journal_ecc_put(struct store_batch *b, struct bytes key, struct bytes changes)
{
    static const uint8_t blank[ECC_SUMS_BYTES];
    const struct store_op sums = {.kind = STORE_DEL,
                                  .table = STORE_META,
                                  .key = bytes_str(ECC_KEY),
                                  .value = bytes_of(blank, sizeof blank)};
    const uint32_t n = changes.n + (uint32_t)stage_change_size(&sums);
    uint8_t *record = store_batch_reserve(b, STORE_JOURNAL, key, n);
    stage_change_put(bytes_put(record, changes), &sums);
    ecc_sums_put(record, n - ECC_SUMS_BYTES);
}

bool journal_ecc_is_change(const struct store_op *change)
{
    return change->kind == STORE_DEL && change->table == STORE_META && change->value.n == ECC_SUMS_BYTES &&
           bytes_eq(change->key, bytes_str(ECC_KEY));
}

/* A word that has changed by d changes the plain sum by d, and the weighted one by d times its place from the
 * end. Returns false if the sums behind the n bytes point to no word. */
static bool ecc_word_restore(uint8_t *p, size_t n)
{
    const struct ecc_sums now = ecc_sums_of(p, n);
    const uint64_t words = (n + ECC_WORD_BYTES - 1) / ECC_WORD_BYTES;
    const uint64_t plain = now.plain - be64_get(p + n), weighted = now.weighted - be64_get(p + n + 8);
    const bool has_fallen = plain >> 63;
    const uint64_t change = has_fallen ? 0 - plain : plain, product = has_fallen ? 0 - weighted : weighted;
    if (!change || !product || product % change || product / change > words)
        return false;
    const size_t at = (size_t)(words - product / change) * ECC_WORD_BYTES;
    const size_t bytes = n - at < ECC_WORD_BYTES ? n - at : ECC_WORD_BYTES;
    const uint32_t word = htole32(ecc_word(p + at, bytes) - (uint32_t)plain);
    memcpy(p + at, &word, bytes);
    return true;
}

static uint32_t ecc_checksum_errors(struct bytes key, const struct buffer *record, uint32_t stored)
{
    return (uint32_t)__builtin_popcount(checksum(STORE_JOURNAL, key, buffer_bytes(record)) ^ stored);
}

bool journal_ecc_correct(struct buffer *out, struct bytes key, struct bytes stored)
{
    if (stored.n <= ECC_SUMS_BYTES + CHECKSUM_BYTES)
        return false;
    const size_t n = stored.n - ECC_SUMS_BYTES - CHECKSUM_BYTES;
    const uint32_t sum = be32_get(stored.p + n + ECC_SUMS_BYTES);
    out->n = 0;
    buffer_put(out, bytes_of(stored.p, n + ECC_SUMS_BYTES));
    if (ecc_word_restore(out->p, n) && !ecc_checksum_errors(key, out, sum))
        return true;
    /* The damage may be in the sums. If they are right, the checksum may have a wrong bit itself. */
    memcpy(out->p, stored.p, n);
    ecc_sums_put(out->p, n);
    const bool are_sums_right = memcmp(out->p + n, stored.p + n, ECC_SUMS_BYTES) == 0;
    return ecc_checksum_errors(key, out, sum) <= (are_sums_right ? 1 : 0);
}
