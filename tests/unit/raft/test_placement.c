/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/placement.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { GROUPS = 16, MEMBERS = 9, CLUSTERS = 200 };

static void candidates_make(struct candidate out[MEMBERS], uint32_t zones, uint64_t cluster)
{
    for (uint32_t i = 0; i < MEMBERS; i++)
        out[i] = (struct candidate){.member = 100 * cluster + i + 1, .zone = zones ? 1 + i % zones : 0};
}

/* Nodes of different versions would move a group back and forth. */
static void scores_never_change(void **state)
{
    (void)state;
    assert_int_equal(placement_score(0, 1), 0x83ec686c1600460a);
    assert_int_equal(placement_score(15, 0xfedcba9876543210), 0xb057fa72ba614f91);
}

static void spread_check(const struct candidate *all, uint32_t n, uint32_t copies_min, uint32_t copies_max,
                         uint32_t leads_max)
{
    uint32_t chosen[CONFIG_VOTERS], copies[MEMBERS] = {0}, leads[MEMBERS] = {0};
    for (uint32_t group = 0; group < GROUPS; group++) {
        assert_int_equal(placement_choose(group, GROUPS, all, n, chosen), CONFIG_VOTERS);
        assert_true(chosen[0] != chosen[1] && chosen[1] != chosen[2] && chosen[0] != chosen[2]);
        assert_in_range(++leads[chosen[0]], 1, leads_max);
        for (uint32_t i = 0; i < CONFIG_VOTERS; i++)
            copies[chosen[i]]++;
    }
    for (uint32_t i = 0; i < n; i++)
        assert_in_range(copies[i], copies_min, copies_max);
}

static void copies_and_leads_are_spread(void **state)
{
    struct candidate all[MEMBERS];
    (void)state;
    for (uint32_t cluster = 0; cluster < CLUSTERS; cluster++) {
        candidates_make(all, cluster % 2 * 3, cluster);
        spread_check(all, MEMBERS, 4, GROUPS / 2 - 1, 4);
        spread_check(all, 3, GROUPS, GROUPS, 6);
        candidates_make(all, 0, cluster);
        spread_check(all, 4, 11, 13, 5);
        spread_check(all, 5, 8, 11, 5);
    }
}

static bool is_among(uint32_t i, const uint32_t chosen[CONFIG_VOTERS])
{
    return i == chosen[0] || i == chosen[1] || i == chosen[2];
}

static void a_new_member_moves_few_copies_but_its_own(void **state)
{
    struct candidate all[MEMBERS];
    uint32_t before[CONFIG_VOTERS], after[CONFIG_VOTERS], own = 0, others = 0;
    (void)state;
    for (uint32_t n = 0; n < CLUSTERS * GROUPS; n++) {
        candidates_make(all, n / GROUPS % 2 * 3, n / GROUPS);
        placement_choose(n % GROUPS, GROUPS, all, MEMBERS - 1, before);
        placement_choose(n % GROUPS, GROUPS, all, MEMBERS, after);
        for (uint32_t i = 0; i < CONFIG_VOTERS; i++) {
            own += after[i] == MEMBERS - 1;
            others += after[i] != MEMBERS - 1 && !is_among(after[i], before);
        }
    }
    assert_in_range(others, 0, own / 2);
}

/* A restart would move groups otherwise. */
static void an_unavailable_member_changes_only_the_groups_that_want_it(void **state)
{
    struct candidate all[MEMBERS];
    uint32_t before[CONFIG_VOTERS], after[CONFIG_VOTERS];
    (void)state;
    for (uint32_t n = 0; n < CLUSTERS * GROUPS; n++) {
        candidates_make(all, 0, n / GROUPS);
        placement_choose(n % GROUPS, GROUPS, all, MEMBERS, before);
        all[4].is_unavailable = true;
        placement_choose(n % GROUPS, GROUPS, all, MEMBERS, after);
        assert_false(is_among(4, after));
        if (!is_among(4, before))
            assert_memory_equal(before, after, sizeof before);
    }
}

static void zones_differ_as_far_as_there_are_some(void **state)
{
    struct candidate all[MEMBERS];
    uint32_t chosen[CONFIG_VOTERS];
    (void)state;
    for (uint32_t group = 0; group < GROUPS; group++) {
        uint32_t zones = 1 + group % 4, seen = 0;
        candidates_make(all, zones, group);
        assert_int_equal(placement_choose(group, GROUPS, all, MEMBERS, chosen), CONFIG_VOTERS);
        for (uint32_t i = 0; i < CONFIG_VOTERS; i++)
            seen |= 1u << all[chosen[i]].zone;
        assert_int_equal(__builtin_popcount(seen), zones < CONFIG_VOTERS ? zones : CONFIG_VOTERS);
    }
}

static void a_fallback_comes_last_whatever_its_zone(void **state)
{
    struct candidate all[] = {
        {1, 7, true, false}, {2, 8, false, false}, {3, 8, false, false}, {4, 8, false, false}};
    uint32_t chosen[CONFIG_VOTERS];
    (void)state;
    for (uint32_t group = 0; group < GROUPS; group++) {
        placement_choose(group, GROUPS, all, 4, chosen);
        assert_true(chosen[0] && chosen[1] && chosen[2]);
        placement_choose(group, GROUPS, all, 3, chosen);
        assert_int_equal(chosen[2], 0);
    }
    assert_int_equal(placement_choose(0, GROUPS, all, 1, chosen), 1);
    assert_int_equal(placement_choose(0, GROUPS, all, 0, chosen), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(scores_never_change),
        cmocka_unit_test(copies_and_leads_are_spread),
        cmocka_unit_test(a_new_member_moves_few_copies_but_its_own),
        cmocka_unit_test(an_unavailable_member_changes_only_the_groups_that_want_it),
        cmocka_unit_test(zones_differ_as_far_as_there_are_some),
        cmocka_unit_test(a_fallback_comes_last_whatever_its_zone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
