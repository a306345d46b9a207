/* SPDX-License-Identifier: Apache-2.0 */
/* Three nodes with a tracker each. They share their receipts, and the hook writes down what it gets. */
#include "node/notify/problems.h"
#include "node/notify/receipts.h"
#include "node/notify/tracker.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <stdio.h>

enum { NODES = 3, A = 1, B = 2, C = 4, ALL = 7 };
static const char *const names[NODES] = {"a", "b", "c"};
static struct {
    struct tracker *trackers[NODES]; /* NULL: the node is away */
    json_t *rows[NODES], *nodes, *receipts;
    int64_t now_ms;
    const char *refused; /* the key that the hook refuses */
    char heard[512];
} w;

static void start(int i)
{
    w.trackers[i] = tracker_new("hook");
    w.rows[i] = json_array();
    json_put(w.nodes, names[i], json_integer(w.now_ms));
}

static void stop(int i)
{
    tracker_free(w.trackers[i]);
    json_decref(w.rows[i]);
    w.trackers[i] = NULL;
    w.rows[i] = NULL;
    json_put(w.nodes, names[i], json_false());
}

static void on(int nodes, const char *name, const char *level)
{
    for (int i = 0; i < NODES; i++)
        if (nodes >> i & 1)
            json_push(w.rows[i], json_pack("{ss ss ss sb}", "name", name, "level", level, "message", "m",
                                           "per_client", strstr(name, "queue") != NULL));
}

static void all_off(void)
{
    for (int i = 0; i < NODES; i++)
        json_array_clear(w.rows[i]);
}

static void send_next(struct tracker *t)
{
    json_t *n = tracker_next(t, w.receipts, w.now_ms), *items = json_pack("[o*]", n);
    const size_t at = strlen(w.heard);
    if (n && strcmp(json_str(n, "key"), w.refused) != 0) {
        snprintf(w.heard + at, sizeof w.heard - at, "%c%s", receipt_is_firing(n) ? '+' : '-',
                 json_str(json_object_get(n, "problem"), "name"));
        assert_true(receipts_merge(w.receipts, items));
    }
    json_decref(items);
}

/* Returns what the hook hears in that time. */
static const char *pass(int seconds)
{
    json_t *reports = json_array();
    for (int i = 0; i < NODES; i++)
        if (w.rows[i])
            json_push(reports, json_pack("{ss sO}", "node", names[i], "problems", w.rows[i]));
    json_t *problems = problems_of_reports(reports);
    for (w.heard[0] = 0; seconds > 0; seconds -= 2) {
        w.now_ms += 2000;
        for (int i = 0; i < NODES; i++)
            if (w.trackers[i])
                tracker_observe(w.trackers[i], &(struct tracker_view){problems, w.nodes, w.receipts, w.now_ms,
                                                                      w.now_ms, 10000, 300000});
        for (int i = 0; i < NODES; i++)
            if (w.trackers[i])
                send_next(w.trackers[i]);
    }
    json_decref(problems);
    json_decref(reports);
    return w.heard;
}
#define HEARS(seconds, text) assert_string_equal(pass(seconds), text)

static int setup(void **state)
{
    (void)state;
    w.nodes = json_object();
    w.receipts = json_array();
    w.refused = "";
    for (int i = 0; i < NODES; i++)
        start(i);
    HEARS(100, "");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (int i = 0; i < NODES; i++)
        if (w.trackers[i])
            stop(i);
    json_decref(w.nodes);
    json_decref(w.receipts);
    return 0;
}

static void another_node_ends_what_a_dead_one_began(void **state)
{
    (void)state;
    on(ALL, "user_source", "critical");
    HEARS(12, "+user_source");
    stop(0);
    HEARS(600, "");
    all_off();
    HEARS(12, "-user_source");
    start(0);
    HEARS(600, "");
}

static void a_restart_neither_ends_nor_repeats_a_problem(void **state)
{
    (void)state;
    on(A, "disk_slow", "warning");
    HEARS(12, "+disk_slow");
    stop(0);
    HEARS(200, "");
    start(0);
    HEARS(50, "");
    on(A, "disk_slow", "warning");
    HEARS(600, "");
    stop(0);
    json_object_del(w.nodes, "a"); /* forgotten */
    HEARS(12, "-disk_slow");
}

static void a_restarted_node_gets_time_to_judge_its_devices(void **state)
{
    (void)state;
    on(A, "devices_failing", "critical");
    HEARS(12, "+devices_failing");
    stop(0);
    HEARS(10, "");
    start(0);
    HEARS(80, "");
    HEARS(10, "-devices_failing");
}

static void a_lost_node_is_one_problem(void **state)
{
    (void)state;
    stop(2);
    on(A | B, "session_copies", "warning");
    on(A | B, "node_unlinked/c", "warning");
    HEARS(14, "");
    on(A, "node_down/c", "critical");
    HEARS(2, "+node_down/c");
    HEARS(3600, "");
    all_off();
    start(2);
    on(ALL, "session_copies", "warning");
    HEARS(300, "-node_down/c");
    HEARS(100, "+session_copies"); /* the node does not catch up */
}

static void a_stopped_node_counts_only_if_it_stays_away(void **state)
{
    (void)state;
    stop(2);
    on(A, "node_stopped/c", "notice");
    on(B, "node_down/c", "critical"); /* b has restarted, and has not heard c leave */
    on(A | B, "no_quorum", "critical");
    HEARS(290, "");
    all_off();
    start(2);
    on(A, "node_unlinked/c", "warning");
    HEARS(4, "");
    all_off();
    HEARS(600, "");
    stop(2);
    on(A | B, "node_stopped/c", "notice");
    HEARS(302, "+node_stopped/c");
    stop(1);
    on(A, "no_quorum", "critical");
    HEARS(12, "+no_quorum");
}

static void stall(int seconds)
{
    w.now_ms += seconds * 1000;
    for (int i = 0; i < NODES; i++)
        tracker_on_stall(w.trackers[i], seconds * 1000);
}

static void a_stall_neither_begins_nor_ends_a_problem(void **state)
{
    (void)state;
    on(A, "x", "warning");
    HEARS(2, "");
    stall(20);
    HEARS(8, "");
    HEARS(2, "+x");
    HEARS(2, "");
    all_off();
    stall(20);
    HEARS(8, "");
    HEARS(2, "-x");
}

static void a_problem_that_gets_worse_is_sent_again(void **state)
{
    (void)state;
    on(A, "node_unlinked/c", "warning");
    HEARS(60, "+node_unlinked/c");
    on(A, "node_down/c", "critical");
    HEARS(60, "+node_down/c");
    all_off();
    HEARS(60, "-node_down/c");
}

static size_t flap(int seconds, int times)
{
    size_t heard = 0;
    while (times--) {
        on(A, "x", "warning");
        heard += strlen(pass(seconds));
        all_off();
        heard += strlen(pass(seconds));
    }
    return heard / strlen("+x");
}

static void flapping_is_damped(void **state)
{
    (void)state;
    assert_int_equal(flap(10, 1), 0);
    assert_int_equal(flap(4, 100), 1);
    HEARS(4000, "-x");
    assert_int_equal(flap(30, 100), 3);
    HEARS(4000, "-x");
    assert_int_equal(flap(30, 1), 2);
}

static void clients_are_one_problem_and_notices_none(void **state)
{
    (void)state;
    on(A, "queue_full/1", "critical");
    on(A | B, "queue_full/2", "critical");
    on(ALL, "zone_single", "notice");
    on(ALL, "not ready", "warning");
    HEARS(600, "+queue_full/1");
}

static void a_refused_message_waits_and_blocks_no_other(void **state)
{
    (void)state;
    w.refused = "x";
    on(A, "x", "warning");
    on(A, "y", "warning");
    HEARS(60, "+y");
    all_off();
    HEARS(60, "-y");
    assert_int_equal(tracker_due_count(w.trackers[1], w.receipts), 1);
    w.refused = "";
    HEARS(60, "+x-x");
}

static void receipts_converge_in_any_order_and_are_bounded(void **state)
{
    json_t *items = json_pack("[{ss} i]", "kind", RECEIPT_KIND, 7), *reversed = json_array(),
           *other = json_array();
    char digests[2][TABLE_DIGEST_N];
    (void)state;
    for (int i = 0; i < 2 * RECEIPTS_MAX + 10; i++) { /* pairs with the same key and time */
        json_t *r = json_pack("{ss ss so sb si si s{ss ss ss}}", "kind", RECEIPT_KIND, "hook", "h", "key",
                              json_sprintf("%d", i / 2), "firing", i < 2, "at_ms", 1 + i / 2, "flaps", i,
                              "problem", "name", "", "level", "", "message", "");
        json_array_insert(reversed, 0, r);
        json_push(items, r);
    }
    receipts_merge(w.receipts, items);
    receipts_merge(other, reversed);
    receipts_digest(w.receipts, digests[0]);
    receipts_digest(other, digests[1]);
    assert_string_equal(digests[0], digests[1]);
    assert_int_equal(json_array_size(other), RECEIPTS_MAX);
    assert_non_null(receipt_find(other, "h", "0"));
    assert_null(receipt_find(other, "h", "1"));
    json_decref(items);
    json_decref(reversed);
    json_decref(other);
}

#define STORY(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORY(another_node_ends_what_a_dead_one_began),
        STORY(a_restart_neither_ends_nor_repeats_a_problem),
        STORY(a_restarted_node_gets_time_to_judge_its_devices),
        STORY(a_lost_node_is_one_problem),
        STORY(a_stopped_node_counts_only_if_it_stays_away),
        STORY(a_stall_neither_begins_nor_ends_a_problem),
        STORY(a_problem_that_gets_worse_is_sent_again),
        STORY(flapping_is_damped),
        STORY(clients_are_one_problem_and_notices_none),
        STORY(a_refused_message_waits_and_blocks_no_other),
        STORY(receipts_converge_in_any_order_and_are_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
