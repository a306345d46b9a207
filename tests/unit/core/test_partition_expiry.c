/* SPDX-License-Identifier: Apache-2.0 */
/* A deposed leader may expire a session that lives on at its successor. Only a commit rules that out. */
#include "tests/unit/core/partition_peer.h"

static bool is_answered_at_once(uint64_t number)
{
    PEER_SEND(publish, STREAM, .number = number, .envelope = {.topic = bytes_str("t"), .qos = 1});
    return sent_take(MESSAGE_ANSWER, 0).id != 0;
}

static void a_message_is_answered_after_the_commit_of_an_expiry(void **state)
{
    (void)state;
    tunnel_subscribe('t', 1);
    commit();
    PEER_SEND(routes_ack, lead.epoch,
              .announcement = sent_take(MESSAGE_ROUTE_CHANGES, 0).routes.announcement);
    PEER_SEND(end, TUNNEL, .conn_end = CONN_END_LOST);
    commit();
    PEER_SEND(stream_open, STREAM, .to = lead, .source = 1, .source_epoch = 1);
    broker_wait(t.b, t.b->settings.session_expiry_default_s * 1000ull + 1000);
    turn();
    assert_int_equal(t.b->sh->counters.v[C_SESSION_TERMINATED], 1);
    t.sent_n = 0;
    assert_false(is_answered_at_once(1));
    commit();
    assert_int_not_equal(sent_take(MESSAGE_ANSWER, 0).id, 0);
    assert_true(is_answered_at_once(2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_message_is_answered_after_the_commit_of_an_expiry, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
