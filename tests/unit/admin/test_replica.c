/* SPDX-License-Identifier: Apache-2.0 */
/* Who is told of a change, and who is waited for: another node that has the API, has it not yet, or is
 * silent. */
#include "node/admin/devices/device_sync.h"
#include "node/admin/replica/first_contact.h"
#include "node/admin/replica/home.h"
#include "node/admin/replica/items.h"
#include "node/admin/replica/replica.h"
#include "node/mesh/mesh.h"
#include "node/core/access/bans_change.h"
#include "proto/base/clock.h"

#include <event2/event.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <cmocka.h>

/* ---- one other node, with a link; and tables without anything in them ----------------------------------
 *
 * These stand in for those of node/admin, which are not linked.
 */

static struct other_node {
    uint32_t asked;
    bool is_under_way;
    void (*done)(void *arg, enum err e, struct bytes answer);
    void *arg;
    char request[256]; /* the beginning of the last one */
} other;
enum { NOW = 0 };
static struct link_state {
    bool is_up;
    uint64_t since_ms;
} link_state;

bool cluster_view_info(const struct cluster_view_ops *v, struct mesh_info *out)
{
    (void)v;
    *out = (struct mesh_info){.is_ready = true, .peers_n = 1, .peers = calloc(1, sizeof *out->peers)};
    assert_non_null(out->peers);
    out->peers[0].is_linked = link_state.is_up;
    out->peers[0].linked_since_ms = link_state.since_ms == NOW ? wall_ms() : link_state.since_ms;
    snprintf(out->peers[0].member.name, sizeof out->peers[0].member.name, "covey@n2");
    return true;
}

void peers_ask(struct peers *p, const char *node, struct bytes request, enum peers_delivery delivery,
               void (*done)(void *arg, enum err e, struct bytes answer), void *arg)
{
    (void)p;
    assert_string_equal(node, "covey@n2");
    assert_true(request.n > 0);
    assert_int_equal(delivery, PEERS_REPEATABLE);
    assert_false(other.is_under_way);
    other = (struct other_node){other.asked + 1, true, done, arg, ""};
    snprintf(other.request, sizeof other.request, "%.*s", (int)request.n, (const char *)request.p);
}

static void answer(enum err e, const char *text)
{
    assert_true(other.is_under_way);
    other.is_under_way = false;
    other.done(other.arg, e, bytes_str(text));
}

json_t *items_all(const struct items_places *a)
{
    (void)a;
    return json_pack("[{s:s}, {s:s}]", "kind", "token", "kind", "rule");
}

json_t *items_digest(const struct items_places *a)
{
    (void)a;
    return json_string("0");
}

void items_take(const struct items_places *a, const json_t *items, bool is_of_home)
{
    (void)a;
    (void)items;
    (void)is_of_home;
}

struct home *home_new(struct admin_env *env, struct accounts *accounts)
{
    (void)env;
    (void)accounts;
    return NULL;
}

void home_free(struct home *h)
{
    (void)h;
}

void home_look(struct home *h)
{
    (void)h;
}

void home_nodes_set(struct home *h, uint32_t nodes)
{
    (void)h;
    (void)nodes;
}

json_t *home_item(struct home *h)
{
    (void)h;
    return json_object();
}

enum home_rank home_rank(struct home *h, const json_t *said)
{
    (void)h;
    (void)said;
    return HOME_SAME;
}

bool home_is_guest(struct home *h, const json_t *said)
{
    (void)h;
    (void)said;
    return false;
}

bool home_save_own(struct home *h, const json_t *said)
{
    (void)h;
    (void)said;
    return true;
}

bool home_meet(struct home *h, const json_t *said, enum home_items items)
{
    (void)h;
    (void)said;
    (void)items;
    return true;
}

bool device_sync_is_open(const struct device_sync *s)
{
    (void)s;
    return false;
}

json_t *device_sync_ask(struct device_sync *s, const struct devices *d)
{
    (void)s;
    (void)d;
    return json_object();
}

void device_sync_take(struct device_sync *s, struct devices *d, const json_t *said, bool takes)
{
    (void)s;
    (void)d;
    (void)said;
    (void)takes;
}

json_t *device_sync_serve(const struct devices *d, const json_t *question)
{
    (void)d;
    (void)question;
    return json_object();
}

bool device_sync_differs(const struct devices *d, const json_t *question)
{
    (void)d;
    (void)question;
    return false;
}

void devices_fill_begin(struct devices *d)
{
    (void)d;
}

void devices_catch_up_end(struct devices *d)
{
    (void)d;
}

bool devices_are_let_in(const struct devices *d)
{
    (void)d;
    return false;
}

struct registry *devices_registry(const struct devices *d)
{
    (void)d;
    return NULL;
}

void devices_forget(struct devices *d)
{
    (void)d;
}

void devices_teller_set(struct devices *d, change_teller_fn *tell, void *ctx)
{
    (void)d;
    (void)tell;
    (void)ctx;
}

void switch_table_teller_set(struct switch_table *t, change_teller_fn *tell, void *ctx)
{
    (void)t, (void)tell, (void)ctx;
}

json_t *switch_table_items(const struct switch_table *t)
{
    (void)t;
    return json_array();
}

void switch_table_merge(struct switch_table *t, const json_t *items)
{
    (void)t, (void)items;
}

void switch_table_replace(struct switch_table *t, const json_t *items)
{
    (void)t, (void)items;
}

void first_contact_poll(const struct list *others, struct admin_env *e)
{
    (void)others, (void)e;
}

void accounts_teller_set(struct accounts *a, change_teller_fn *tell, void *ctx)
{
    (void)a;
    (void)tell;
    (void)ctx;
}

void io_call(struct io *io, uint32_t worker, void (*fn)(struct shard *sh, void *arg), void *arg)
{
    (void)io;
    (void)worker;
    (void)arg;
    assert_ptr_equal(fn, bans_let_go);
}

/* ---- who changes something ------------------------------------------------------------------------- */

static struct admin_env env;
static uint32_t told; /* of the changes: the others have it, as far as they can */

static void on_told(void *arg)
{
    assert_ptr_equal(arg, &told);
    told++;
}

static bool change(struct replica *r)
{
    return replica_tell(r, json_string("item"), on_told, &told);
}

static void turn(void)
{
    assert_true(event_base_loop(env.base, EVLOOP_NONBLOCK) >= 0);
}

static int begin(void **state)
{
    other = (struct other_node){0};
    link_state = (struct link_state){true, 1};
    told = 0;
    env.base = event_base_new();
    *state = replica_new(&env, NULL, &(struct items_places){0});
    return 0;
}

static int end(void **state)
{
    replica_stop(*state);
    replica_free(*state);
    event_base_free(env.base);
    return 0;
}

static void who_has_it_is_waited_for(void **state)
{
    assert_true(change(*state));
    turn();
    assert_int_equal(told, 0);
    answer(OK, "{\"status\": 200, \"answer\": {}}");
    turn();
    assert_int_equal(told, 1);
}

/* Its HTTP opens a moment after its links are up: the first change finds nobody there, the next one does. */
static void who_had_nobody_to_answer_is_told_of_the_next_change(void **state)
{
    assert_true(change(*state));
    answer(OK, "");
    turn();
    assert_int_equal(told, 1);
    assert_true(change(*state));
    assert_int_equal(other.asked, 2);
    turn();
    assert_int_equal(told, 1);
    answer(OK, "{\"status\": 200, \"answer\": {}}");
    turn();
    assert_int_equal(told, 2);
}

static void who_is_silent_holds_up_one_change_only(void **state)
{
    assert_true(change(*state));
    answer(ERR_CLOSED, "");
    turn();
    assert_int_equal(told, 1);
    assert_false(change(*state));
    assert_int_equal(other.asked, 1);
}

static void who_is_linked_is_asked_at_once(void **state)
{
    replica_look(*state);
    assert_int_equal(other.asked, 1);
    answer(OK, "{\"status\": 200, \"answer\": {}}");
    replica_look(*state);
    assert_int_equal(other.asked, 1);
}

/* Its HTTP has opened: it is asked as soon as it asks itself. */
static void who_had_nobody_to_answer_is_asked_when_it_asks(void **state)
{
    json_t *question = json_object();
    replica_look(*state);
    answer(OK, "");
    replica_look(*state);
    assert_int_equal(other.asked, 1);
    for (int i = 0; i < 2; i++) {
        json_decref(replica_serve(*state, question));
        assert_int_equal(other.asked, 2);
    }
    json_decref(question);
}

/* Logins and logouts are not in the digests, so equal digests do not show that one was lost. */
static void logins_are_sent_again_after_a_request_has_failed(void **state)
{
    assert_true(change(*state));
    answer(OK, "");
    turn();
    assert_true(change(*state));
    answer(OK, "{\"status\": 200, \"answer\": {\"digest\": \"0\", \"items\": []}}");
    assert_true(other.is_under_way);
    assert_non_null(strstr(other.request, "token"));
    assert_null(strstr(other.request, "rule"));
}

static void link_set(struct replica *r, struct link_state to)
{
    link_state = to;
    replica_look(r);
    turn();
}

static void a_change_under_way_is_waited_for_over_a_new_link(void **state)
{
    assert_true(change(*state));
    link_set(*state, (struct link_state){true, 2});
    assert_int_equal(told, 0);
    assert_int_equal(replica_peer_state(*state, "covey@n2"), REPLICA_PEER_ASKED);
    answer(OK, "{\"status\": 200, \"answer\": {}}");
    turn();
    assert_int_equal(told, 1);
    assert_non_null(strstr(other.request, "\"digest\":\"\"")); /* the new link's comparison */
}

static void a_change_waits_for_a_link_that_has_just_broken(void **state)
{
    replica_look(*state);
    answer(OK, "{\"status\": 200, \"answer\": {}}");
    link_state = (struct link_state){false, NOW};
    assert_true(change(*state));
    link_set(*state, (struct link_state){true, 2});
    assert_int_equal(told, 0);
    assert_non_null(strstr(other.request, "[\"item\"]"));
    answer(OK, "{\"status\": 200, \"answer\": {}}");
    turn();
    assert_int_equal(told, 1);
}

static void a_change_does_not_wait_for_a_link_that_stays_down(void **state)
{
    assert_true(change(*state));
    link_set(*state, (struct link_state){false, NOW});
    assert_int_equal(told, 0);
    link_set(*state, (struct link_state){false, wall_ms() - 5000});
    assert_int_equal(told, 1);
    assert_false(change(*state));
    assert_int_equal(replica_peer_state(*state, "covey@n2"), REPLICA_PEER_SILENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(who_has_it_is_waited_for, begin, end),
        cmocka_unit_test_setup_teardown(who_had_nobody_to_answer_is_told_of_the_next_change, begin, end),
        cmocka_unit_test_setup_teardown(who_is_silent_holds_up_one_change_only, begin, end),
        cmocka_unit_test_setup_teardown(who_is_linked_is_asked_at_once, begin, end),
        cmocka_unit_test_setup_teardown(who_had_nobody_to_answer_is_asked_when_it_asks, begin, end),
        cmocka_unit_test_setup_teardown(logins_are_sent_again_after_a_request_has_failed, begin, end),
        cmocka_unit_test_setup_teardown(a_change_under_way_is_waited_for_over_a_new_link, begin, end),
        cmocka_unit_test_setup_teardown(a_change_waits_for_a_link_that_has_just_broken, begin, end),
        cmocka_unit_test_setup_teardown(a_change_does_not_wait_for_a_link_that_stays_down, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
