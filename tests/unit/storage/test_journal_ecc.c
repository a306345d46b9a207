/* SPDX-License-Identifier: Apache-2.0 */

/* A record of the journal with one damaged word in each block is corrected, and no damage gives a wrong
 * record. */

#include "tests/unit/storage/fixture.h"

#include "storage/checksum.h"
#include "storage/journal_ecc.h"
#include "storage/stage.h"
#include "tests/unit/series.h"

static const uint8_t number[8] = {[7] = 5};

/* The record of n random bytes, with its checksum. */
static struct buffer stored_of(struct random *r, uint32_t n)
{
    struct buffer changes = {0}, stored = {0};
    struct store_batch batch = {0};
    struct store_op op;
    random_fill(r, buffer_add(&changes, n), n);
    journal_ecc_put(&batch, bytes_of(number, sizeof number), buffer_bytes(&changes));
    assert_true(store_batch_next(&batch, &(size_t){0}, &op));
    buffer_put(&stored, op.value);
    be32_put(buffer_add(&stored, CHECKSUM_BYTES), checksum(op.table, op.key, op.value));
    struct cursor last = cursor_of(bytes_of(op.value.p + n, op.value.n - n));
    assert_true(stage_change_take(&last, &op) && journal_ecc_is_change(&op) && !cursor_left(&last));
    store_batch_fini(&batch);
    buffer_fini(&changes);
    return stored;
}

/* Frees `damaged`. */
static bool is_corrected(const struct buffer *stored, uint8_t *damaged)
{
    struct buffer out = {0};
    const bool is_done =
        journal_ecc_correct(&out, bytes_of(number, sizeof number), bytes_of(damaged, stored->n));
    assert_true(!is_done || bytes_eq(buffer_bytes(&out), bytes_of(stored->p, stored->n - CHECKSUM_BYTES)));
    buffer_fini(&out);
    free(damaged);
    return is_done;
}

static void each_wrong_bit_is_corrected(void **state)
{
    struct random r = random_of(1);
    (void)state;
    static const uint32_t sizes[] = {40, 41,   42,
                                     43, 1013, 1014}; /* the last two end a block, and begin one */
    for (size_t i = 0; i < array_len(sizes); i++) {
        struct buffer stored = stored_of(&r, sizes[i]);
        for (size_t bit = 0; bit < 8 * stored.n; bit++) {
            uint8_t *damaged = mem_dup(stored.p, stored.n);
            damaged[bit / 8] ^= (uint8_t)(1u << bit % 8);
            assert_true(is_corrected(&stored, damaged));
        }
        buffer_fini(&stored);
    }
}

static void a_word_in_each_block_is_corrected(void **state)
{
    enum { BLOCKS = 100, BLOCK_BYTES = 1024 };
    struct random r = random_of(2);
    struct buffer stored = stored_of(&r, BLOCKS * BLOCK_BYTES);
    uint8_t *damaged = mem_dup(stored.p, stored.n);
    (void)state;
    for (size_t block = 0; block < BLOCKS; block++)
        random_fill(&r, damaged + block * BLOCK_BYTES + 4 * (size_t)random_below(&r, BLOCK_BYTES / 4), 4);
    assert_true(is_corrected(&stored, damaged));
    buffer_fini(&stored);
}

static void wider_damage_gives_no_wrong_record(void **state)
{
    struct random r = random_of(3);
    const uint32_t rounds = series_size(20000, 2000000);
    uint32_t refused = 0;
    (void)state;
    for (uint32_t i = 0; i < rounds; i++) {
        struct buffer stored = stored_of(&r, 1 + random_below(&r, 200));
        uint8_t *damaged = mem_dup(stored.p, stored.n);
        for (uint32_t flips = 2 + random_below(&r, 3); flips; flips--)
            damaged[random_below(&r, (uint32_t)stored.n)] ^= (uint8_t)(1u << random_below(&r, 2));
        refused += !is_corrected(&stored, damaged);
        buffer_fini(&stored);
    }
    assert_true(refused > rounds / 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_wrong_bit_is_corrected),
        cmocka_unit_test(a_word_in_each_block_is_corrected),
        cmocka_unit_test(wider_damage_gives_no_wrong_record),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
