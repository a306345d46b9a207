/* SPDX-License-Identifier: Apache-2.0 */
/* The rules of partitions that random runs seldom reach. */
#include "tests/unit/core/partition_peer.h"

#include "node/core/deliver.h"
#include "node/core/partition/stream/send_queue.h"

/* The client subscribes to t with QoS 1. Returns the number of the announcement. */
static uint64_t subscribe(void)
{
    tunnel_subscribe('t', 1);
    assert_int_equal(sent_take(MESSAGE_ROUTE_CHANGES, 0).id, 0);
    commit();
    assert_false(packet_was_sent(PACKET_SUBACK));
    return sent_take(MESSAGE_ROUTE_CHANGES, 0).routes.announcement;
}

static void a_suback_waits_until_the_peer_has_the_route(void **state)
{
    (void)state;
    const uint64_t number = subscribe();
    PEER_SEND(routes_ack, lead.epoch, .announcement = number - 1);
    assert_false(packet_was_sent(PACKET_SUBACK));
    PEER_SEND(routes_ack, lead.epoch, .announcement = number);
    assert_true(packet_was_sent(PACKET_SUBACK));
    assert_int_equal(t.b->sh->counters.v[C_SUBSCRIBE_TIMEOUTS], 0);
}

static void a_suback_waits_for_a_limited_time(void **state)
{
    (void)state;
    subscribe();
    broker_wait(t.b, BARRIER_MS + WHEEL_TICK_MS);
    turn();
    assert_true(packet_was_sent(PACKET_SUBACK));
    assert_int_equal(t.b->sh->counters.v[C_SUBSCRIBE_TIMEOUTS], 1);
}

/* The node behind it would otherwise lack the route until the commit after the link's return. */
static void a_link_that_is_down_for_a_moment_keeps_new_routes(void **state)
{
    const struct peer_link down = {.peer = PEER, .state = PEER_LINK_DOWN, .member = 1, .generation = 1};
    (void)state;
    partitions_on_link(t.b->sh, mem_dup(&down, sizeof down));
    tunnel_subscribe('t', 1);
    commit();
    assert_int_not_equal(sent_take(MESSAGE_ROUTE_CHANGES, 0).id, 0);
}

/* Partition 1 might have a member of a shared subscription, and the message would have to pick one. */
static void a_message_waits_until_all_routes_are_known(void **state)
{
    (void)state;
    tunnel_publish('u', 1);
    commit();
    assert_false(packet_was_sent(PACKET_PUBACK));
    assert_int_equal(t.b->sh->counters.v[C_PUBLISH_RECEIVED], 0);
    peer_lead();
    const struct shard_message m = sent_take(MESSAGE_PUBLISH, 0);
    assert_int_not_equal(m.id, 0);
    PEER_SEND(answer, m.id, .number = m.publish.number);
    assert_true(packet_was_sent(PACKET_PUBACK));
}

/* The leader has taken a subscription of v while the link was down, and resigns before it has said so. */
static void a_message_waits_for_routes_that_may_have_been_missed(void **state)
{
    struct peer_link link = t.b->sh->partitions->links[PEER];
    (void)state;
    peer_lead();
    link.state = PEER_LINK_DOWN;
    partitions_on_link(t.b->sh, mem_dup(&link, sizeof link));
    link.state = PEER_LINK_UP;
    partitions_on_link(t.b->sh, mem_dup(&link, sizeof link));
    PEER_SEND(resigned, 1, .partition = 1, .group_id = 1);
    tunnel_publish('v', 1);
    commit();
    assert_false(packet_was_sent(PACKET_PUBACK));
    PEER_SEND(routes, 2, .partition = 1, .announcement = 1, .group_id = 1);
    const struct shard_message m = sent_take(MESSAGE_PUBLISH, 0);
    assert_int_not_equal(m.id, 0);
    PEER_SEND(answer, m.id, .number = m.publish.number);
    assert_true(packet_was_sent(PACKET_PUBACK));
    tunnel_publish('v', 1);
    assert_int_equal(sent_take(MESSAGE_PUBLISH, 0).id, 0);
}

/* The peer may have restarted, and another leader may have taken a subscription of v. */
static void routes_are_not_trusted_after_lost_frames(void **state)
{
    struct peer_link link = t.b->sh->partitions->links[PEER];
    (void)state;
    peer_lead();
    link.generation++;
    partitions_on_link(t.b->sh, mem_dup(&link, sizeof link));
    tunnel_open_for(TUNNEL + 1, TUNNEL, 0);
    tunnel_publish('v', 1);
    assert_int_not_equal(sent_take(MESSAGE_PUBLISH, 0).id, 0);
    peer_lead();
    tunnel_publish('v', 1);
    assert_int_equal(sent_take(MESSAGE_PUBLISH, 0).id, 0);
}

static void a_long_outbox_leaves_the_memory_and_comes_back_in_order(void **state)
{
    enum { MESSAGES = 50, BURST = 5, MEMORY_BYTES = 400 };
    (void)state;
    t.b->node->conf.partitions.outbox_memory_bytes = MEMORY_BYTES;
    peer_lead();
    PEER_SEND(resigned, 1, .partition = 1, .group_id = 1);
    for (int i = 0; i < MESSAGES; i += BURST) {
        for (int k = 0; k < BURST; k++) /* these get consecutive numbers in the outbox */
            tunnel_publish('u', 1);
        broker_wait(t.b, FORWARD_MS + 2 * WHEEL_TICK_MS);
        turn();
        commit();
        assert_true(packet_was_sent(PACKET_PUBACK));
        t.sent_n = 0;
    }
    const struct send_queue *q = t.b->sh->partitions->led[0]->source.send_queues[1];
    assert_true(q->bytes > 5 * MEMORY_BYTES);
    assert_in_range(q->bytes - q->evicted_bytes, 1, 2 * MEMORY_BYTES);
    assert_int_equal(partitions_outbox_count(t.b->sh), MESSAGES);

    struct shard_message last = {0};
    PEER_SEND(routes, 2, .partition = 1, .announcement = 1, .group_id = 1);
    for (int i = 0; i < MESSAGES; i++) {
        const struct shard_message m = sent_take(MESSAGE_PUBLISH, 0);
        assert_true(m.id && m.publish.number > last.publish.number);
        last = m;
    }
    PEER_SEND(answer, last.id, .number = last.publish.number);
    commit();
    assert_int_equal(partitions_outbox_count(t.b->sh), 0);
    assert_int_equal(store_count(t.rows, STORE_HANDOFF), 0);
}

static bool next_message_is_a_fence(void)
{
    tunnel_publish('u', 0);
    const struct shard_message m = sent_take(MESSAGE_PUBLISH, 0);
    assert_int_not_equal(m.id, 0);
    return m.publish.is_fence;
}

static void a_new_tunnel_puts_a_fence_into_the_stream(void **state)
{
    (void)state;
    peer_lead();
    assert_true(next_message_is_a_fence());
    assert_false(next_message_is_a_fence());
    tunnel_open(TUNNEL + 1);
    assert_true(next_message_is_a_fence());
    assert_false(next_message_is_a_fence());
}

/* Whether the client gets a QoS 1 message of the peer's stream at once. */
static bool is_sent_at_once(uint64_t number, const char *topic, bool is_fence)
{
    PEER_SEND(publish, STREAM, .number = number, .is_fence = is_fence,
              .envelope = {.topic = bytes_str(topic), .qos = 1});
    return packet_was_sent(PACKET_PUBLISH);
}

/* The peer has picked a clean member of $share/g/t on this node, which has none any more. */
static void job_for_a_member_that_left(void)
{
    PEER_SEND(stream_open, STREAM, .is_for_node = true, .source = 7, .incarnation = 1);
    PEER_SEND(
        publish, STREAM, .number = 1,
        .envelope = {.topic = bytes_str("t"), .qos = 1, .filter = bytes_str("t"), .group = bytes_str("g")});
}

static void a_message_whose_group_has_ended_on_its_way_is_counted(void **state)
{
    (void)state;
    job_for_a_member_that_left();
    assert_int_equal(t.b->sh->counters.v[C_DROPPED_NO_SUBSCRIBERS], 1);
}

static void a_job_whose_member_has_left_goes_to_the_rest_of_its_group(void **state)
{
    static const char packet[] = "\x82\x0f\0\1\0\x0a$share/g/t\1";
    (void)state;
    PEER_SEND(packet, TUNNEL, .packet = bytes_of(packet, sizeof packet - 1));
    commit();
    job_for_a_member_that_left();
    assert_int_equal(t.b->sh->counters.v[C_DROPPED_NO_SUBSCRIBERS], 0);
}

static void nothing_behind_a_fence_is_sent_before_a_commit(void **state)
{
    (void)state;
    PEER_SEND(routes_ack, lead.epoch, .announcement = subscribe());
    PEER_SEND(stream_open, STREAM, .to = lead, .source = 1, .source_epoch = 1);
    is_sent_at_once(1, "t", false); /* the first one waits until packet ids are reserved */
    commit();
    t.sent_n = 0;
    assert_true(is_sent_at_once(2, "t", false));
    commit();
    assert_false(is_sent_at_once(3, "other", true));
    assert_false(is_sent_at_once(4, "t", false));
    commit();
    assert_true(packet_was_sent(PACKET_PUBLISH));
    assert_true(is_sent_at_once(5, "t", false));
}

/* The source deletes what is answered, and the original may still be lost with its batch. */
static void a_duplicate_is_answered_after_the_commit_of_its_original(void **state)
{
    const struct publish_entry e = {.topic = bytes_str("t"), .qos = 2, .once = true};
    (void)state;
    PEER_SEND(routes_ack, lead.epoch, .announcement = subscribe());
    for (uint64_t epoch = 1; epoch <= 2; epoch++) {
        PEER_SEND(stream_open, STREAM + epoch, .to = lead, .source = 1, .source_epoch = epoch);
        PEER_SEND(publish, STREAM + epoch, .number = 1, .envelope = e);
    }
    assert_int_equal(sent_take(MESSAGE_ANSWER, 0).id, 0);
    commit();
    assert_int_equal(sent_take(MESSAGE_ANSWER, 0).id, STREAM + 2);
}

/* The source may spill message 2, and the next leader would then drop it as a duplicate. */
static void a_mark_is_stored_only_with_all_messages_below_it(void **state)
{
    const struct publish_entry e = {.topic = bytes_str("other"), .qos = 2, .once = true};
    (void)state;
    PEER_SEND(routes_ack, lead.epoch, .announcement = subscribe());
    PEER_SEND(stream_open, STREAM, .to = lead, .source = 1, .source_epoch = 1);
    is_sent_at_once(1, "t", false);
    commit();
    t.b->node->conf.partitions.gather_ms = 8;
    assert_true(is_sent_at_once(2, "t", false));
    commit();
    assert_int_equal(store_count(t.rows, STORE_QUEUE), 1);
    PEER_SEND(publish, STREAM, .number = 3, .envelope = e);
    commit();
    assert_int_equal(store_count(t.rows, STORE_QUEUE), 2);
}

/* The next leader would count a message that it does not have, and refuse a new one for it. */
static void a_stored_queue_counts_only_its_stored_messages(void **state)
{
    struct store_walk states = {.table = STORE_STATE};
    struct queue_state stored;
    (void)state;
    t.b->settings.queue_qos0 = true;
    PEER_SEND(routes_ack, lead.epoch, .announcement = subscribe());
    PEER_SEND(end, TUNNEL, .conn_end = CONN_END_LOST);
    PEER_SEND(stream_open, STREAM, .to = lead, .source = 1, .source_epoch = 1);
    PEER_SEND(publish, STREAM, .number = 1, .envelope = {.topic = bytes_str("t")});
    PEER_SEND(publish, STREAM, .number = 2, .envelope = {.topic = bytes_str("t"), .qos = 1});
    commit();
    const struct session *s = ptrtab_next(&t.b->sh->sessions, &(uint32_t){0});
    assert_int_equal(s->q->queued, 2);
    assert_int_equal(store_look_begin(&states.reader, t.rows), OK);
    assert_true(store_walk_next(&states) && queue_state_read(&stored, states.value));
    store_look_end(states.reader);
    assert_int_equal(stored.queued, 1);
    assert_int_equal(2 * stored.queued_bytes, s->q->queued_bytes);
}

/* Release 0.2.0 has stored such counts. */
static void a_count_of_messages_that_are_not_there_ends(void **state)
{
    (void)state;
    PEER_SEND(routes_ack, lead.epoch, .announcement = subscribe());
    PEER_SEND(stream_open, STREAM, .to = lead, .source = 1, .source_epoch = 1);
    is_sent_at_once(1, "t", false);
    commit();
    struct session *s = ptrtab_next(&t.b->sh->sessions, &(uint32_t){0});
    s->q->queued = 3;
    session_pump(s);
    assert_int_equal(s->q->queued, 0);
}

/* Its messages would overtake those of its successor. */
static void a_deposed_source_opens_no_stream(void **state)
{
    (void)state;
    PEER_SEND(stream_open, STREAM + 1, .to = lead, .source = 1, .source_epoch = 2);
    PEER_SEND(stream_open, STREAM, .to = lead, .source = 1, .source_epoch = 1);
    is_sent_at_once(1, "t", false);
    assert_int_equal(sent_take(MESSAGE_STREAM_RESET, 0).id, STREAM);
}

static void decisions_about_streams_are_counted(void **state)
{
    const struct publish_entry once = {.topic = bytes_str("other"), .qos = 2, .once = true};
    const uint64_t *counters = t.b->sh->counters.v;
    (void)state;
    PEER_SEND(stream_open, STREAM, .to = lead, .source = 1, .source_epoch = 1);
    PEER_SEND(publish, STREAM, .number = 1, .envelope = once);
    PEER_SEND(publish, STREAM, .number = 1, .envelope = once);
    assert_int_equal(counters[C_STREAM_DUPLICATES], 1);
    peer_lead();
    tunnel_publish('u', 1);
    PEER_SEND(stream_reset, sent_take(MESSAGE_PUBLISH, 0).id, 0);
    assert_int_equal(counters[C_STREAM_RESETS], 1);
    broker_wait(t.b, FORWARD_MS + 2 * WHEEL_TICK_MS);
    assert_int_equal(counters[C_STREAM_SPILLED], 1);
    assert_int_equal(partitions_outbox_count(t.b->sh), 1);
}

/* Plugins on all nodes know a message by its uid. */
static void a_message_keeps_its_uid_in_a_stream(void **state)
{
    (void)state;
    peer_lead();
    tunnel_publish('u', 1);
    assert_int_not_equal(sent_take(MESSAGE_PUBLISH, 0).publish.envelope.uid, 0);
    PEER_SEND(routes_ack, lead.epoch, .announcement = subscribe());
    PEER_SEND(stream_open, STREAM, .to = lead, .source = 1);
    PEER_SEND(publish, STREAM, .number = 1,
              .envelope = {.topic = bytes_str("t"), .qos = 1, .uid = 77, .id_age = 3});
    const struct session *s = ptrtab_next(&t.b->sh->sessions, &(uint32_t){0});
    assert_int_equal(sendq_find(s->q, 1)->msg->uid, 77);
    assert_int_equal(sendq_find(s->q, 1)->msg->id_age, 3);
}

static void a_malformed_message_resets_its_stream(void **state)
{
    (void)state;
    PEER_SEND(stream_open, STREAM, .to = lead, .source = 1);
    PEER_SEND(publish, STREAM, .number = 1, .envelope = {.qos = 1}); /* without a topic */
    is_sent_at_once(2, "t", false);
    commit();
    assert_int_equal(sent_take(MESSAGE_STREAM_RESET, 0).id, STREAM);
    assert_int_equal(sent_take(MESSAGE_ANSWER, 0).id, 0);
    assert_int_equal(broker_count(t.b, C_SHARD_MALFORMED), 1);
}

/* Whether the leader goes on with the client's connection in a new tunnel. */
static bool is_reopened(const struct leadership *to, uint64_t tunnel)
{
    const struct bytes hello = hello_of(TUNNEL, TUNNEL);
    PEER_SEND(reopen, tunnel, .to = *to, .hello = hello);
    free((void *)(uintptr_t)hello.p);
    return sent_take(MESSAGE_PACKETS, 0).id == tunnel;
}

/* Packets follow such a request that another leader may have answered since. */
static void a_request_for_another_leadership_is_refused(void **state)
{
    (void)state;
    assert_false(is_reopened(&(struct leadership){0, lead.group_id, lead.epoch + 1}, 21));
    assert_false(is_reopened(&(struct leadership){0, lead.group_id + 1, lead.epoch}, 22));
    assert_true(is_reopened(&lead, 23));
}

/* The request names no connection, as if it had asked before the one that the session has now. */
static void a_late_request_ends_no_newer_connection(void **state)
{
    (void)state;
    const struct bytes hello = hello_of(TUNNEL, TUNNEL);
    PEER_SEND(open, 21, .to = lead, .hello = hello);
    free((void *)(uintptr_t)hello.p);
    commit();
    assert_int_equal(sent_take(MESSAGE_LEADER_RESET, 0).id, 21);
    assert_int_equal(sent_take(MESSAGE_CLOSE, 0).id, 0);
}

/* The client leaves. 100 s later another node leads, whose clock is so far ahead. */
static void fail_over(int64_t ahead_ms)
{
    PEER_SEND(end, TUNNEL, .conn_end = CONN_END_LOST);
    commit();
    struct store *rows = store_mem_clone(t.rows);
    const uint64_t time_ms = t.b->wall_ms + 100000;
    node_free(t.b->node);
    t.b->wall_ms += (uint64_t)(100000 + ahead_ms);
    broker_boot(t.b);
    PEER_SEND(routes, lead.epoch + 1, .announcement = 1, .group_id = lead.group_id, .time_ms = time_ms);
    partition_open(t.b->sh, &lead, t.rows = rows, ROWS_UNCHECKED, 4 << 20);
    turn();
    commit();
}

static void expiry_check(int64_t ahead_ms)
{
    fail_over(ahead_ms);
    broker_wait(t.b, (t.b->settings.session_expiry_default_s - 100 - 1) * 1000ull);
    assert_int_equal(t.b->sh->sessions.n, 1);
    broker_wait(t.b, 2000);
    assert_int_equal(t.b->sh->sessions.n, 0);
}

static void a_leader_whose_clock_is_ahead_ends_no_session_early(void **state)
{
    (void)state;
    expiry_check(24 * 3600 * 1000);
}

static void a_leader_whose_clock_is_behind_ends_sessions_in_time(void **state)
{
    (void)state;
    expiry_check(-24 * 3600 * 1000);
}

/* Each message is for the queue of one client, and five of them fill a batch. */
static void a_full_batch_makes_streams_wait(void **state)
{
    static uint8_t payload[900 << 10];
    const struct publish_entry e = {
        .topic = bytes_str("t"), .payload = bytes_of(payload, sizeof payload), .qos = 1};
    (void)state;
    PEER_SEND(routes_ack, lead.epoch, .announcement = subscribe());
    PEER_SEND(end, TUNNEL, .conn_end = CONN_END_LOST);
    PEER_SEND(stream_open, STREAM, .to = lead, .source = 1, .source_epoch = 1);
    for (uint64_t number = 1; number <= 12; number++)
        PEER_SEND(publish, STREAM, .number = number, .envelope = e);
    const struct session *s = ptrtab_next(&t.b->sh->sessions, &(uint32_t){0});
    assert_int_equal(s->q->queued, 5);
    commit();
    assert_int_equal(s->q->queued, 12);
}

/* An acknowledgement would tell it that the message is safe. */
static void messages_wait_for_room_and_acknowledgements_pass(void **state)
{
    (void)state;
    peer_lead();
    partition_set_room(t.b->sh, &lead, PARTITION_IS_FULL);
    tunnel_publish('u', 1);
    tunnel_publish('u', 0);
    tunnel_pubrec();
    commit();
    assert_true(packet_was_sent(PACKET_PUBREL));
    assert_false(packet_was_sent(PACKET_PUBACK));
    assert_int_equal(t.b->sh->counters.v[C_PUBLISH_RECEIVED], 0);
    partition_set_room(t.b->sh, &lead, PARTITION_HAS_ROOM);
    turn();
    assert_int_equal(t.b->sh->counters.v[C_PUBLISH_RECEIVED], 2);
    assert_int_equal(sent_take(MESSAGE_CLOSE, 0).id, 0);
}

static void the_end_of_a_connection_does_not_wait_for_room(void **state)
{
    (void)state;
    peer_lead();
    partition_set_room(t.b->sh, &lead, PARTITION_IS_FULL);
    tunnel_publish('u', 1);
    PEER_SEND(end, TUNNEL, .conn_end = CONN_END_LOST);
    commit();
    assert_int_equal(sent_take(MESSAGE_CLOSE, 0).id, TUNNEL);
    assert_int_equal(t.b->sh->counters.v[C_PUBLISH_RECEIVED], 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_suback_waits_until_the_peer_has_the_route, setup, teardown),
        cmocka_unit_test_setup_teardown(a_suback_waits_for_a_limited_time, setup, teardown),
        cmocka_unit_test_setup_teardown(a_link_that_is_down_for_a_moment_keeps_new_routes, setup, teardown),
        cmocka_unit_test_setup_teardown(a_duplicate_is_answered_after_the_commit_of_its_original, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_mark_is_stored_only_with_all_messages_below_it, setup, teardown),
        cmocka_unit_test_setup_teardown(a_malformed_message_resets_its_stream, setup, teardown),
        cmocka_unit_test_setup_teardown(a_stored_queue_counts_only_its_stored_messages, setup, teardown),
        cmocka_unit_test_setup_teardown(decisions_about_streams_are_counted, setup, teardown),
        cmocka_unit_test_setup_teardown(a_count_of_messages_that_are_not_there_ends, setup, teardown),
        cmocka_unit_test_setup_teardown(a_deposed_source_opens_no_stream, setup, teardown),
        cmocka_unit_test_setup_teardown(a_message_keeps_its_uid_in_a_stream, setup, teardown),
        cmocka_unit_test_setup_teardown(a_message_waits_until_all_routes_are_known, setup, teardown),
        cmocka_unit_test_setup_teardown(a_message_waits_for_routes_that_may_have_been_missed, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(routes_are_not_trusted_after_lost_frames, setup, teardown),
        cmocka_unit_test_setup_teardown(a_long_outbox_leaves_the_memory_and_comes_back_in_order, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_new_tunnel_puts_a_fence_into_the_stream, setup, teardown),
        cmocka_unit_test_setup_teardown(a_message_whose_group_has_ended_on_its_way_is_counted, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_job_whose_member_has_left_goes_to_the_rest_of_its_group, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(nothing_behind_a_fence_is_sent_before_a_commit, setup, teardown),
        cmocka_unit_test_setup_teardown(a_request_for_another_leadership_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(a_late_request_ends_no_newer_connection, setup, teardown),
        cmocka_unit_test_setup_teardown(a_leader_whose_clock_is_ahead_ends_no_session_early, setup, teardown),
        cmocka_unit_test_setup_teardown(a_leader_whose_clock_is_behind_ends_sessions_in_time, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_full_batch_makes_streams_wait, setup, teardown),
        cmocka_unit_test_setup_teardown(messages_wait_for_room_and_acknowledgements_pass, setup, teardown),
        cmocka_unit_test_setup_teardown(the_end_of_a_connection_does_not_wait_for_room, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
