/* SPDX-License-Identifier: Apache-2.0 */

/* The journal's file gives back its records after torn writes and wrong bits, or says that one is lost. */

#include "tests/unit/storage/fixture.h"

#include "storage/journal_block.h"
#include "storage/journal_ring.h"
#include "tests/store/mem_file.h"
#include "tests/unit/series.h"

enum { KEPT = 6, RECORD_BYTES_MAX = 3 * JOURNAL_BLOCK_DATA_BYTES };

static struct rig {
    struct mem_file file;
    struct journal_ring ring;
    uint64_t starts[200];
    unsigned n; /* records, of which the last KEPT count */
} rig;

static struct bytes record_of(unsigned i)
{
    static uint8_t bytes[RECORD_BYTES_MAX];
    struct random r = {i + 1};
    const uint32_t n =
        i % 7 ? 1 + random_below(&r, i % 2 ? 600 : RECORD_BYTES_MAX) : JOURNAL_BLOCK_DATA_BYTES;
    random_fill(&r, bytes, n);
    return bytes_of(bytes, n);
}

static bool append(void)
{
    rig.starts[rig.n] = rig.ring.next;
    return journal_ring_append(&rig.ring, rig.starts[rig.n < KEPT ? 0 : rig.n - KEPT], record_of(rig.n));
}

static void rig_fill(unsigned n)
{
    buffer_fini(&rig.file.bytes);
    rig = (struct rig){.ring.file = &rig.file.base};
    mem_file_init(&rig.file);
    journal_ring_restart(&rig.ring);
    for (; rig.n < n; rig.n++)
        assert_true(append());
}

static uint8_t *block_at(uint64_t number)
{
    return rig.file.bytes.p + number % MEM_FILE_BLOCKS * JOURNAL_BLOCK_BYTES;
}

struct found {
    unsigned whole, lost;
    bool has_damage;
};

/* Each record that counts as whole has to be the one that was written there. */
static struct found walk_from(uint64_t first)
{
    struct found found = {0};
    struct journal_walk w = {.file = &rig.file.base, .range.first = first};
    for (unsigned i = 0; journal_walk_next(&w);) {
        found.lost += w.result != OK;
        if (w.result != OK)
            continue;
        while (rig.starts[i] + journal_blocks_for(record_of(i).n) != w.at)
            assert_true(++i <= rig.n);
        assert_true(bytes_eq(buffer_bytes(&w.record), record_of(i)));
        found.whole++;
    }
    found.has_damage = w.has_damage;
    buffer_fini(&w.record);
    return found;
}

static struct found walk(void)
{
    return walk_from(rig.starts[rig.n - KEPT]);
}

static void a_torn_write_is_a_whole_record_or_none_and_no_damage(void **state)
{
    struct random r = random_of(1);
    unsigned arrived = 0;
    const unsigned rounds = series_size(150, 20000);
    (void)state;
    for (unsigned round = 0; round < rounds; round++) {
        rig_fill(KEPT + round % 75);
        rig.file.loses_power = true;
        random_fill(&r, (uint8_t *)&rig.file.arriving_sectors, sizeof rig.file.arriving_sectors);
        assert_false(append());
        const struct found found = walk();
        assert_in_range(found.whole, KEPT, KEPT + 1);
        assert_false(found.lost || found.has_damage);
        arrived += found.whole > KEPT;
    }
    assert_in_range(arrived, 1, rounds - 1);
}

static void a_record_whose_sync_has_failed_is_not_found(void **state)
{
    (void)state;
    rig_fill(70);
    rig.file.fails_to_sync = true;
    assert_false(append());
    assert_true(walk().whole == KEPT && !walk().lost);
}

static void a_lost_sector_and_a_wrong_word_in_each_other_one_are_corrected(void **state)
{
    struct random r = random_of(2);
    (void)state;
    for (unsigned round = 0; round < series_size(40, 4000); round++) {
        rig_fill(KEPT + round % 60);
        for (size_t at = 0; at < rig.file.bytes.n; at += JOURNAL_SECTOR_BYTES)
            random_fill(&r, rig.file.bytes.p + at + 4 * (size_t)random_below(&r, JOURNAL_SECTOR_BYTES / 4),
                        4);
        for (size_t at = 0; at < rig.file.bytes.n; at += JOURNAL_BLOCK_BYTES)
            memset(rig.file.bytes.p + at + (size_t)random_below(&r, 8) * JOURNAL_SECTOR_BYTES, 0,
                   JOURNAL_SECTOR_BYTES);
        const struct found found = walk();
        assert_true(found.whole == KEPT && !found.lost && found.has_damage);
        assert_false(journal_ring_verify(&rig.ring, rig.ring.last));
    }
}

static void a_lost_block_costs_its_record_also_if_that_is_the_last(void **state)
{
    (void)state;
    rig_fill(69);
    for (uint64_t number = rig.starts[rig.n - KEPT]; number < rig.ring.next; number++) {
        assert_true(journal_ring_verify(&rig.ring, number));
        memset(block_at(number), 0, JOURNAL_BLOCK_BYTES);
        assert_true(walk().whole == KEPT - 1 && walk().lost);
        rig_fill(69);
    }
}

static void a_write_that_the_disk_has_dropped_does_not_pass_for_the_end(void **state)
{
    (void)state;
    rig_fill(KEPT);
    journal_block_encode(block_at(rig.starts[3]), (struct journal_block_head){0}, NULL);
    assert_true(walk().whole == KEPT - 1 && walk().lost == 1);
}

static void a_cut_missing_or_foreign_file_is_a_loss(void **state)
{
    (void)state;
    rig_fill(KEPT);
    assert_int_equal(walk_from(rig.starts[0] + 4 * MEM_FILE_BLOCKS).lost, 1);
    assert_int_equal(walk_from(rig.starts[0] - MEM_FILE_BLOCKS).lost, 1);
    while (rig.file.bytes.n) {
        rig.file.bytes.n -= JOURNAL_BLOCK_BYTES;
        assert_int_equal(walk().lost, 1);
    }
}

static void without_a_range_the_records_since_the_restart_are_found(void **state)
{
    (void)state;
    rig_fill(70);
    assert_true(walk_from(0).whole > MEM_FILE_BLOCKS / 3 && !walk_from(0).lost);
    journal_ring_restart(&rig.ring);
    for (rig.n = 0; rig.n < 3; rig.n++)
        assert_true(append());
    assert_true(walk_from(0).whole == 3 && !walk_from(0).lost);
}

static void a_full_ring_overwrites_nothing(void **state)
{
    (void)state;
    for (rig_fill(1); rig.n < 100; rig.n++) {
        rig.starts[rig.n] = rig.ring.next;
        if (!journal_ring_append(&rig.ring, rig.starts[0], record_of(rig.n)))
            break;
    }
    assert_true(rig.ring.next - rig.starts[0] > MEM_FILE_BLOCKS - 3);
    assert_true(walk_from(rig.starts[0]).whole == rig.n && !walk_from(rig.starts[0]).lost);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_torn_write_is_a_whole_record_or_none_and_no_damage),
        cmocka_unit_test(a_record_whose_sync_has_failed_is_not_found),
        cmocka_unit_test(a_lost_sector_and_a_wrong_word_in_each_other_one_are_corrected),
        cmocka_unit_test(a_lost_block_costs_its_record_also_if_that_is_the_last),
        cmocka_unit_test(a_write_that_the_disk_has_dropped_does_not_pass_for_the_end),
        cmocka_unit_test(a_cut_missing_or_foreign_file_is_a_loss),
        cmocka_unit_test(without_a_range_the_records_since_the_restart_are_found),
        cmocka_unit_test(a_full_ring_overwrites_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
