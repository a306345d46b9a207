/* SPDX-License-Identifier: Apache-2.0 */
/* Each node is called once, whoever knows of it. */
#include "node/mesh/mesh_i.h"

#include "proto/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <cmocka.h>

enum { REDIAL_MS = 100, ATTEMPT_MS = 5000 };

static struct peer peer;

static struct net_addr addr_of(uint16_t port)
{
    return (struct net_addr){.ip = {[15] = 1}, .port = port};
}

/* A node that starts: it was in a cluster with another one, whose address is in its configuration, too. */
static int begin(void **state)
{
    struct members_conf conf;
    const struct member_self self = {
        .id = {{1}}, .epoch = 1, .addr = addr_of(1), .name = "a", .cluster = "c"};
    const struct net_addr seeds[] = {addr_of(1), addr_of(2)};
    struct mesh *m = *state = mem_zalloc(sizeof *m);
    members_conf_default(&conf);
    m->now_ms = 100000;
    m->conf.id = self.id;
    m->conf.redial_ms = REDIAL_MS;
    list_init(&m->wires);
    m->members = members_new(&conf, &self, 1, m->now_ms, NULL);
    peer = (struct peer){.id = {{2}}, .addr = addr_of(2), .is_dead = true};
    m->peers[0] = &peer;
    m->peers_end = 1;
    members_remember(m->members, &peer.id, 1, &peer.addr, "b");
    mesh_seeds_set(m, seeds, 2);
    return 0;
}

static int end(void **state)
{
    struct mesh *m = *state;
    dial_fini(m);
    members_free(m->members);
    free(m);
    return 0;
}

/* How many calls are to be made. */
static unsigned calls(struct mesh *m)
{
    struct net_addr to;
    unsigned n = 0;
    while (mesh_dial_take(m, &to)) {
        assert_int_equal(to.port, 2);
        n++;
    }
    return n;
}

static void as_member_or_by_its_address(void **state)
{
    struct mesh *m = *state;
    assert_int_equal(calls(m), 1);
    m->now_ms += ATTEMPT_MS - 1;
    assert_int_equal(calls(m), 0);
    m->now_ms += 1;
    assert_int_equal(calls(m), 1);
}

static void known_while_it_is_called(void **state)
{
    struct mesh *m = *state;
    m->peers[0] = NULL;
    assert_int_equal(calls(m), 1);
    m->peers[0] = &peer; /* it has said so itself */
    assert_int_equal(calls(m), 0);
}

static void until_it_has_answered(void **state)
{
    struct mesh *m = *state;
    struct wire w = {.side = WIRE_DIALED, .state = WIRE_RESUME, .addr = addr_of(2)};
    assert_int_equal(calls(m), 1);
    dial_is_over(m, &w.addr);
    list_push(&m->wires, &w.all_link);
    m->now_ms += ATTEMPT_MS;
    assert_int_equal(calls(m), 0);
    list_del(&w.all_link);
    assert_int_equal(calls(m), 1);
}

/* It is in the cluster, whether this node has reached it since or not. */
static void again_when_it_has_failed(void **state)
{
    struct mesh *m = *state;
    const struct net_addr to = addr_of(2);
    const struct member_self other = {.id = peer.id, .epoch = 1, .addr = to, .name = "b", .cluster = "c"};
    members_on_contact(m->members, &other, m->now_ms);
    peer.dial_wait_ms = REDIAL_MS;
    assert_int_equal(calls(m), 1);
    mesh_on_dial_failed(m, &to, false);
    assert_int_equal(calls(m), 0);
    m->now_ms += REDIAL_MS;
    assert_int_equal(calls(m), 1);
}

static void now_and_then_while_it_is_dead(void **state)
{
    struct mesh *m = *state;
    const struct net_addr to = addr_of(2);
    peer.was_linked = true; /* so that its address in the configuration does not count */
    assert_int_equal(calls(m), 1);
    mesh_on_dial_failed(m, &to, false);
    m->now_ms += 9999;
    assert_int_equal(calls(m), 0);
    m->now_ms += 1;
    assert_int_equal(calls(m), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(as_member_or_by_its_address, begin, end),
        cmocka_unit_test_setup_teardown(known_while_it_is_called, begin, end),
        cmocka_unit_test_setup_teardown(until_it_has_answered, begin, end),
        cmocka_unit_test_setup_teardown(again_when_it_has_failed, begin, end),
        cmocka_unit_test_setup_teardown(now_and_then_while_it_is_dead, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
