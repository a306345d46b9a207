/* SPDX-License-Identifier: Apache-2.0 */

/* A node without retained messages gets those of a peer before it compares. */

#include "tests/unit/mesh/sync_pair.h"

enum { TOPICS = 1500, DELETED_EVERY = 50, STEP_ITEMS = 100 };

static void topics_put(struct side *s)
{
    uint8_t key[RETAINED_KEY_MAX];
    for (unsigned i = 1; i <= TOPICS; i++) {
        struct item it = {.stamp = ago(HOUR_MS) + i, .payload = i % DELETED_EVERY ? "x" : NULL};
        snprintf(it.topic, sizeof it.topic, "t/%04u", i);
        const struct bytes record = record_of(&it);
        put(&s->arriving, retained_key(key, bytes_str(it.topic)), it.stamp, 9, record);
        free((void *)(uintptr_t)record.p);
    }
    side_commit(s);
}

static void meet(struct pair *p)
{
    pair_reset(p);
    retained_sync_snapshot_begin(p->a.sync, p->b.number);
    retained_sync_snapshot_begin(p->b.sync, p->a.number);
}

static void steps_run(struct pair *p, unsigned steps)
{
    while (steps--)
        pair_step(p);
}

static void finish(struct pair *p)
{
    pair_run(p);
    pair_check(p);
    assert_true(retained_sync_is_compared(p->a.sync, p->b.number));
    assert_true(retained_sync_is_compared(p->b.sync, p->a.number));
    assert_false(retained_sync_is_urgent(p->a.sync) || retained_sync_is_urgent(p->b.sync));
    pair_free(p);
}

static void messages_come_once_and_in_the_order_of_their_topics(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 4; seed++) {
        struct pair *p = pair_new(seed, STEP_ITEMS, 500);
        struct side *full = seed % 2 ? &p->a : &p->b;
        p->no_room_percent = p->busy_percent = seed < 2 ? 0 : 30;
        topics_put(full);
        meet(p);
        steps_run(p, 20);
        side_commit(other(full));
        assert_true(side_has(other(full), "t/0001", "x") && side_has(other(full), "t/0002", "x"));
        assert_true(side_has(other(full), "t/1001", NULL));
        pair_run(p);
        assert_int_equal(full->sent_items, TOPICS);
        assert_in_range(retained_sync_differed(p->b.sync, p->a.number), 1, TOPICS / DELETED_EVERY);
        finish(p);
    }
}

static void a_slow_disk_stops_the_sender(void **state)
{
    (void)state;
    for (int has_snapshot = 0; has_snapshot < 2; has_snapshot++) {
        struct pair *p = pair_new(1, STEP_ITEMS, 65536);
        topics_put(&p->a);
        (has_snapshot ? meet : pair_reset)(p);
        for (unsigned i = 0; i < 100 && !p->a.sent_items; i++)
            pair_step(p);
        p->b.is_busy = true;
        steps_run(p, 2000);
        assert_in_range(p->a.sent_items, 1, TOPICS / 5);
        assert_false(retained_sync_is_urgent(p->a.sync) || retained_sync_is_urgent(p->b.sync));
        p->b.is_busy = false;
        finish(p);
    }
}

static void a_comparison_completes_a_broken_transfer(void **state)
{
    (void)state;
    struct pair *p = pair_new(2, STEP_ITEMS, 500);
    topics_put(&p->b);
    meet(p);
    steps_run(p, 20);
    assert_in_range(p->b.sent_items, 1, TOPICS / 2);
    meet(p);
    finish(p);
}

static void a_silent_source_is_given_up(void **state)
{
    (void)state;
    struct pair *p = pair_new(3, STEP_ITEMS, 500);
    topics_put(&p->b);
    meet(p);
    retained_sync_step(p->a.sync, p->mono_ms, p->wall_ms);
    assert_true(p->a.sent[RPC_RETAINED_WANT] > 0);
    frames_drop(&p->a);
    finish(p);
}

static void two_empty_nodes_do_not_wait_for_each_other(void **state)
{
    (void)state;
    struct pair *p = pair_new(4, STEP_ITEMS, 500);
    meet(p);
    assert_true(pair_run(p) < 50);
    finish(p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_come_once_and_in_the_order_of_their_topics),
        cmocka_unit_test(a_slow_disk_stops_the_sender),
        cmocka_unit_test(a_comparison_completes_a_broken_transfer),
        cmocka_unit_test(a_silent_source_is_given_up),
        cmocka_unit_test(two_empty_nodes_do_not_wait_for_each_other),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
