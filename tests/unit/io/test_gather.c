/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/gather.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

enum { INTERVAL_US = 200, TURN_US = 10, SECOND_US = 1000000 };

/* A worker on a simulated clock. */
struct model {
    struct gather gather;
    struct gather_mark now;
    uint64_t turns, pauses, waited_us; /* waited_us: by all packets together */
};

static void turn_of(struct model *m, uint64_t turn_us)
{
    m->gather.turn_us = m->now.us;
    m->now.us += turn_us;
    m->turns++;
    uint32_t pause_us = gather_pause_us(&m->gather, m->now);
    assert_true(pause_us <= INTERVAL_US);
    m->pauses += pause_us > 0;
    m->now.us += pause_us;
}

/* Devices that send whether or not they are answered. */
static void run_open_loop(struct model *m, uint64_t period_us, uint64_t for_us)
{
    for (uint64_t due_us = m->now.us + period_us, end_us = m->now.us + for_us; due_us < end_us;) {
        if (m->now.us < due_us)
            m->now.us = due_us;
        for (; due_us <= m->now.us; due_us += period_us) {
            m->now.arrivals++;
            m->waited_us += m->now.us - due_us;
        }
        turn_of(m, TURN_US);
    }
}

/* One client that sends its next packet when it has the answer to the last one. */
static void run_closed_loop(struct model *m, uint64_t for_us)
{
    for (uint64_t end_us = m->now.us + for_us; m->now.us < end_us;) {
        m->now.us += TURN_US;
        m->now.arrivals++;
        turn_of(m, TURN_US);
    }
}

/* A worker that has no time left: each turn takes `turn_us`, and finds what has come since the one before.
 * With a period of 0, each turn finds 50 packets, whose senders wait for it. */
static void run_saturated(struct model *m, uint64_t turn_us, uint64_t period_us, uint64_t for_us)
{
    for (uint64_t end_us = m->now.us + for_us; m->now.us < end_us;) {
        m->now.arrivals = period_us ? m->now.us / period_us : m->now.arrivals + 50;
        turn_of(m, turn_us);
    }
}

static void a_busy_worker_serves_several_packets_a_turn(void **state)
{
    struct model m = {.gather.interval_us = INTERVAL_US};
    (void)state;
    run_open_loop(&m, 50, 5 * SECOND_US);
    assert_true(m.now.arrivals > 7 * m.turns / 2);
    assert_true(m.waited_us / m.now.arrivals <= (INTERVAL_US + TURN_US) / 2);
}

static void a_worker_with_little_to_do_never_pauses(void **state)
{
    struct model m = {.gather.interval_us = INTERVAL_US};
    (void)state;
    run_open_loop(&m, INTERVAL_US, 5 * SECOND_US);
    assert_int_equal(m.pauses, 0);
}

static void the_first_packet_after_a_busy_time_ends_the_pauses(void **state)
{
    struct model m = {.gather.interval_us = INTERVAL_US};
    (void)state;
    run_open_loop(&m, 50, SECOND_US / 2);
    assert_true(m.gather.is_on);
    m.pauses = 0;
    run_open_loop(&m, SECOND_US / 10, SECOND_US);
    assert_int_equal(m.pauses, 0);
}

static void a_client_that_waits_for_answers_keeps_its_rate(void **state)
{
    struct model m = {.gather.interval_us = INTERVAL_US}, plain = {0};
    (void)state;
    run_closed_loop(&m, 10 * SECOND_US);
    run_closed_loop(&plain, 10 * SECOND_US);
    assert_int_equal(plain.pauses, 0);
    assert_true(m.now.arrivals > plain.now.arrivals * 98 / 100);
    run_open_loop(&m, 50, 3 * SECOND_US / 2);
    assert_true(m.gather.is_on);
}

static void a_worker_that_only_keeps_pace_pauses_too(void **state)
{
    struct model m = {.gather.interval_us = INTERVAL_US};
    (void)state;
    run_saturated(&m, 3 * INTERVAL_US / 2, 6, 5 * SECOND_US);
    assert_true(m.pauses > m.turns * 8 / 10);
}

static void a_worker_that_holds_its_clients_up_keeps_its_rate(void **state)
{
    (void)state;
    for (uint64_t turn_us = INTERVAL_US / 4; turn_us <= 32 * INTERVAL_US; turn_us *= 2) {
        struct model m = {.gather.interval_us = INTERVAL_US}, plain = {0};
        run_saturated(&m, turn_us, 0, 10 * SECOND_US);
        run_saturated(&plain, turn_us, 0, 10 * SECOND_US);
        assert_true(m.now.arrivals > plain.now.arrivals * 98 / 100);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_busy_worker_serves_several_packets_a_turn),
        cmocka_unit_test(a_worker_with_little_to_do_never_pauses),
        cmocka_unit_test(the_first_packet_after_a_busy_time_ends_the_pauses),
        cmocka_unit_test(a_client_that_waits_for_answers_keeps_its_rate),
        cmocka_unit_test(a_worker_that_only_keeps_pace_pauses_too),
        cmocka_unit_test(a_worker_that_holds_its_clients_up_keeps_its_rate),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
