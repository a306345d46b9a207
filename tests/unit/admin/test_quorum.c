/* SPDX-License-Identifier: Apache-2.0 */
/* Which nodes a partition's quorum needs, and the verdict on the loss of a node. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/admin/nodes/quorum.h"

#include <stdlib.h>

static struct replication_status s;
static struct partition_status *const p = s.partitions;

/* Four nodes, of which the first three have the only partition. */
static int setup(void **state)
{
    (void)state;
    s = (struct replication_status){.nodes_n = 4, .partitions_n = 1, .expect = 3};
    *p = (struct partition_status){.leader = 1, .voters_n = 3};
    for (uint8_t i = 0; i < 4; i++) {
        s.nodes[i] = (struct replication_node){.name = {'n', (char)('1' + i)}, .is_up = true};
        p->voters[i] = (struct partition_voter){.node = i, .is_current = true};
    }
    return 0;
}

static void assert_json(json_t *value, const char *wanted)
{
    size_t n;
    char *text = json_text(value, &n);
    assert_string_equal(text, wanted);
    free(text);
    json_decref(value);
}

/* awaited NULL: the node is not needed. */
static void assert_needed(const char *leaving_name, const char *awaited)
{
    json_t *leaving = json_pack("{sb}", leaving_name, true), *names = json_array();
    assert_int_equal(quorum_needs_node(&s, leaving, names), awaited != NULL);
    assert_json(names, awaited ? awaited : "[]");
    json_decref(leaving);
}

static void assert_verdict(enum replication_state state, const char *reason, const char *nodes)
{
    s.state = p->state = state;
    json_t *verdict = quorum_verdict(&s);
    assert_int_equal(json_bool(verdict, "survives", false), state == REPLICATION_SAFE);
    assert_string_equal(json_str(verdict, "reason"), reason);
    assert_json(json_incref(json_object_get(verdict, "nodes")), nodes);
    json_decref(verdict);
}

static void a_node_waits_only_for_those_that_share_a_partition_with_it(void **state)
{
    (void)state;
    assert_needed("n4", NULL);
    assert_needed("n2", "[\"n2\"]");
    p->voters[2].is_current = false;
    assert_needed("n4", "[\"n3\"]");
    assert_needed("n2", "[\"n2\",\"n3\"]");
    p->voters[0].node = 3;
    assert_needed("n2", NULL);
    assert_false(quorum_needs_node(&s, NULL, NULL));
    s.is_giving = true;
    assert_needed("n2", "[]");
}

static void each_replica_is_needed_without_a_leader_or_with_a_lost_voter(void **state)
{
    (void)state;
    p->leader = 4;
    assert_needed("n4", "[]");
    p->leader = 1;
    p->voters[2].node = 4;
    assert_needed("n4", "[]");
}

static void the_verdict_names_its_cause(void **state)
{
    (void)state;
    assert_verdict(REPLICATION_SAFE, "safe", "[]");
    p->voters[1].is_current = p->voters[2].is_current = false;
    assert_verdict(REPLICATION_DEGRADED, "catching_up", "[\"n2\",\"n3\"]");
    s.nodes[2].is_up = false;
    assert_verdict(REPLICATION_DEGRADED, "node_down", "[\"n3\"]");
    assert_verdict(REPLICATION_UNAVAILABLE, "no_quorum", "[\"n3\"]");
    s.nodes_n = p->voters_n = 2;
    p->voters[1].is_current = true;
    assert_verdict(REPLICATION_DEGRADED, "two_nodes", "[]");
    s.partitions_n = 0;
    assert_verdict(REPLICATION_UNFOUNDED, "waiting", "[]");
    s.nodes_n = s.expect = 1;
    assert_verdict(REPLICATION_UNFOUNDED, "single_node", "[]");
}

/* `letters` has the zone of each node: "-" is none, and "?" is unknown. */
static void assert_zone_problems(const char *letters, const char *wanted)
{
    json_t *zones = json_object(), *row;
    char found[200] = "";
    size_t i;
    for (i = 0; letters[i]; i++)
        if (letters[i] != '?')
            json_put(zones, s.nodes[i].name, json_stringn(letters + i, letters[i] != '-'));
    json_t *rows = quorum_zones(&s, zones);
    json_array_foreach (rows, i, row)
        if (json_str(row, "problem"))
            snprintf(found + strlen(found), sizeof found - strlen(found), "%s:%s ", json_str(row, "zone"),
                     json_str(row, "problem"));
    assert_string_equal(found, wanted);
    json_decref(rows);
    json_decref(zones);
}

static void zones_are_judged_by_their_voters(void **state)
{
    (void)state;
    assert_zone_problems("abca", "");
    assert_zone_problems("----", "");
    assert_zone_problems("aa??", "");
    assert_zone_problems("abba", "b:zone_quorum ");
    assert_zone_problems("aabc", "a:zone_quorum ");
    assert_zone_problems("aab?", "a:zone_quorum ");
    assert_zone_problems("abc-", ":zone_missing ");
    assert_zone_problems("aa--", ":zone_missing a:zone_quorum ");
    assert_zone_problems("aaaa", "a:zone_single ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(zones_are_judged_by_their_voters, setup),
        cmocka_unit_test_setup(a_node_waits_only_for_those_that_share_a_partition_with_it, setup),
        cmocka_unit_test_setup(each_replica_is_needed_without_a_leader_or_with_a_lost_voter, setup),
        cmocka_unit_test_setup(the_verdict_names_its_cause, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
