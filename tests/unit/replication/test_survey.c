/* SPDX-License-Identifier: Apache-2.0 */
/* When a node founds the groups, and what it does and reports without a majority. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/replication/survey.h"

static struct survey s;

/* Three linked nodes, and one group that the second one leads. */
static int setup(void **state)
{
    (void)state;
    s = (struct survey){
        .members_n = 3, .expect = 3, .serves = true, .up_ms = 60000, .is_founded = true, .groups_n = 1};
    s.groups[0] = (struct multiraft_health){.leader = 2, .voters_n = 3};
    for (uint32_t i = 0; i < 3; i++) {
        s.members[i] = (struct survey_member){.name = "n", .key = i + 1, .is_linked = true};
        s.groups[0].voters[i] = (struct multiraft_voter){.member = i + 1, .has_copy = true};
    }
    return 0;
}

static void unlink_member(uint32_t i, bool is_dead)
{
    s.members[i].is_linked = s.groups[0].voters[i].has_copy = false;
    s.members[i].is_dead = is_dead;
    s.groups[0].leader = s.groups[0].leader == i + 1 ? 0 : s.groups[0].leader;
}

static enum replication_state state_now(void)
{
    static struct replication_status status;
    survey_status(&s, &status);
    return status.state;
}

static uint64_t lossless_since_ms(void)
{
    static struct replication_status status;
    survey_status(&s, &status);
    return status.lossless_since_ms;
}

static void assert_outage(uint64_t spills, uint64_t is_local)
{
    assert_int_equal(survey_outage(&s).spills, spills);
    assert_int_equal(survey_outage(&s).is_local, is_local);
}

static void clients_wait_for_the_slowest_group_with_either_policy(void **state)
{
    (void)state;
    assert_int_equal(survey_outage(&s).disk_wait_ms, 0);
    s.groups[1] = s.groups[0];
    s.groups_n = 2;
    s.groups[0].batch_delay_ms = 3000;
    s.groups[1].batch_delay_ms = 2000;
    assert_int_equal(survey_outage(&s).disk_wait_ms, 12000);
    s.serves = false;
    assert_int_equal(survey_outage(&s).disk_wait_ms, 12000);
}

static void the_state_says_whether_another_loss_is_survived(void **state)
{
    (void)state;
    assert_int_equal(state_now(), REPLICATION_SAFE);
    unlink_member(2, false);
    assert_int_equal(state_now(), REPLICATION_DEGRADED);
    s.groups[0].voters_n = 2;
    assert_int_equal(state_now(), REPLICATION_DEGRADED);
    unlink_member(1, false);
    assert_int_equal(state_now(), REPLICATION_UNAVAILABLE);
    s.lost = 1;
    assert_int_equal(state_now(), REPLICATION_LOST);
}

static void no_node_is_safe_while_a_member_has_data_to_transfer(void **state)
{
    (void)state;
    for (struct survey_member *m = s.members; m < s.members + s.members_n; m++) {
        m->imports_sessions = true;
        assert_int_equal(state_now(), REPLICATION_DEGRADED);
        m->imports_sessions = false;
        m->fetches_retained = true;
        assert_int_equal(state_now(), REPLICATION_DEGRADED);
        m->fetches_retained = false;
        assert_int_equal(state_now(), REPLICATION_SAFE);
    }
    s.members[0].imports_sessions = true;
    s.lost = 1;
    assert_int_equal(state_now(), REPLICATION_LOST);
}

static void a_partition_is_unavailable_until_its_routes_are_known(void **state)
{
    (void)state;
    s.unknown = 1;
    assert_int_equal(state_now(), REPLICATION_UNAVAILABLE);
    s.unknown = 2; /* another group */
    assert_int_equal(state_now(), REPLICATION_SAFE);
}

static void a_node_spills_when_cut_off_and_serves_when_the_others_are_dead(void **state)
{
    (void)state;
    unlink_member(1, true);
    assert_outage(0, 0); /* an election is due */
    unlink_member(2, false);
    assert_outage(1, 0);
    unlink_member(2, true);
    assert_outage(1, 1);
    s.up_ms = SURVEY_MEET_MS - 1;
    assert_outage(0, 0);
    s.up_ms = SURVEY_MEET_MS;
    s.serves = false;
    assert_outage(0, 0);
}

static void voters_that_have_lost_their_disks_count_as_dead(void **state)
{
    (void)state;
    s.groups[0].voters[1].is_lost = s.groups[0].voters[2].is_lost = true;
    assert_outage(0, 0); /* the leader is still reached */
    s.groups[0].leader = 0;
    assert_outage(1, 1);
}

static void an_old_member_puts_off_the_founding(void **state)
{
    (void)state;
    s.is_founded = false;
    assert_true(survey_may_found(&s));
    assert_false(survey_outage(&s).has_no_groups);
    s.members[2].is_old = true;
    assert_false(survey_may_found(&s));
    assert_true(survey_outage(&s).is_upgrading);
    assert_outage(0, 0);
    unlink_member(2, true);
    s.members[2].away_ms = PARTITIONS_RESTART_MS - 1;
    assert_false(survey_may_found(&s));
    assert_int_equal(state_now(), REPLICATION_UPGRADING);
    s.members[2].away_ms++;
    assert_true(survey_may_found(&s));
    assert_int_equal(state_now(), REPLICATION_UNFOUNDED);
}

static void a_node_that_expects_nobody_serves_at_once(void **state)
{
    (void)state;
    s = (struct survey){.members = {s.members[0]}, .members_n = 1, .groups_n = 1};
    assert_outage(0, 1);
    s.expect = 3;
    s.up_ms = 60000;
    assert_outage(0, 0);
    s.serves = true;
    assert_outage(0, 1);
}

static void the_first_node_is_alone_until_a_member_is_linked(void **state)
{
    (void)state;
    s.is_founded = false;
    s.expect = 1;
    s.members_n = 2;
    assert_false(survey_outage(&s).is_alone);
    unlink_member(1, false);
    assert_true(survey_outage(&s).is_alone);
    s.expect = 2;
    assert_false(survey_outage(&s).is_alone);
}

static void a_cluster_is_small_only_without_a_third_member_or_voter(void **state)
{
    (void)state;
    s.members_n = 1; /* the others were dead for longer than cluster.autoclean */
    assert_false(survey_is_small(&s));
    s.groups[0].voters_n = 2;
    s.members_n = 3; /* the third one has just joined */
    assert_false(survey_is_small(&s));
    s.members_n = 2;
    assert_true(survey_is_small(&s));
}

static void a_majority_has_all_only_since_the_last_founding_and_without_a_recovery(void **state)
{
    (void)state;
    s.groups_n = 2;
    s.groups[0].identity.founded_ms = 1000;
    s.groups[1] = s.groups[0];
    unlink_member(0, false);
    assert_int_equal(lossless_since_ms(), 1000);
    s.groups[1].identity.founded_ms = 2000; /* it has begun empty again */
    assert_int_equal(lossless_since_ms(), 2000);
    s.groups[0].identity.recoveries = 1;
    assert_int_equal(lossless_since_ms(), 0);
    s.groups[0].identity.recoveries = 0;
    s.groups[0].voters[2].is_behind = true;
    assert_int_equal(lossless_since_ms(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(clients_wait_for_the_slowest_group_with_either_policy, setup),
        cmocka_unit_test_setup(the_state_says_whether_another_loss_is_survived, setup),
        cmocka_unit_test_setup(no_node_is_safe_while_a_member_has_data_to_transfer, setup),
        cmocka_unit_test_setup(a_partition_is_unavailable_until_its_routes_are_known, setup),
        cmocka_unit_test_setup(a_node_spills_when_cut_off_and_serves_when_the_others_are_dead, setup),
        cmocka_unit_test_setup(voters_that_have_lost_their_disks_count_as_dead, setup),
        cmocka_unit_test_setup(a_cluster_is_small_only_without_a_third_member_or_voter, setup),
        cmocka_unit_test_setup(a_majority_has_all_only_since_the_last_founding_and_without_a_recovery, setup),
        cmocka_unit_test_setup(an_old_member_puts_off_the_founding, setup),
        cmocka_unit_test_setup(a_node_that_expects_nobody_serves_at_once, setup),
        cmocka_unit_test_setup(the_first_node_is_alone_until_a_member_is_linked, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
