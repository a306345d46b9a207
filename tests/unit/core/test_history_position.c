/* SPDX-License-Identifier: Apache-2.0 */
/* Persistent sessions that read a history. */
#include "node/core/access/gate.h"
#include "node/core/deliver.h"
#include "node/core/history/reader_count.h"
#include "node/core/history/reader_run.h"
#include "node/core/history/reader_store.h"
#include "node/core/history/reader_subscribe.h"
#include "tests/unit/core/history_case.h"

#include <inttypes.h>
#include <stdio.h>

static struct client reader;
static char filter[64]; /* the last one that the reader has subscribed; it has no wildcard */

static void come(uint8_t present)
{
    client_open(t.b, &reader, &keeper5);
    pass(0);
    expect_connack(&reader, present);
}

static int reader_setup(void **state)
{
    setup(state);
    come(SESSION_NEW);
    return 0;
}

static int reader_teardown(void **state)
{
    client_lose(&reader);
    return teardown(state);
}

/* The store learns nothing of the connection's end. */
static void crash_with_reader(void)
{
    client_lose(&reader);
    crash();
}

/* Publishes each letter as a message. */
static void publish(const char *topic, const char *letters)
{
    for (; *letters; letters++) {
        client_publish(&t.publisher, QOS1, 1, topic, (char[]){*letters, 0});
        pass(100);
        expect_ack(&t.publisher, PUBACK, 1, 0);
    }
}

static void subscribe(const char *from, uint8_t qos)
{
    snprintf(filter, sizeof filter, "$history/%s/t/a", from);
    client_subscribe(&reader, 1, filter, qos);
    pass(0);
    expect_suback(&reader, 1, qos);
}

/* The reader gets these messages, and no other. A ! stands for the gap before a message. It acknowledges
 * those that are in `acked`. */
static void expect_read(const char *letters, const char *acked)
{
    char got[32] = "", *at = got;
    for (uint8_t flags; at < got + sizeof got - 2 && client_has_packet(&reader);) {
        struct cursor body = expect_packet(&reader, 3, &flags);
        struct bytes topic;
        uint16_t id = 0;
        assert_true(cursor_lenbytes(&body, &topic) && (!flags || cursor_u16(&body, &id)));
        assert_true(bytes_eq(topic, bytes_str(filter)));
        if (memmem(body.p, cursor_left(&body), "history-gap", strlen("history-gap")))
            *at++ = '!';
        *at = (char)body.p[cursor_left(&body) - 1];
        if (strchr(acked, *at++))
            client_ack(&reader, 0x40, id);
        pass(0);
    }
    assert_string_equal(got, letters);
}

static void reconnect(void)
{
    client_lose(&reader);
    come(SESSION_PRESENT);
}

static struct session *session(void)
{
    return session_find(t.b->sh, bytes_str(keeper5.id));
}

static void it_resumes_at_the_first_unacknowledged_message(void **state)
{
    (void)state;
    subscribe("all", 1);
    publish("t/a", "abcd");
    expect_read("abcd", "ac");
    client_lose(&reader);
    publish("t/a", "e");
    assert_int_equal(session()->q->queued, 0);
    come(SESSION_PRESENT);
    expect_read("bcde", "bc");
    subscribe("all", 1);
    pass(1000);
    expect_read("", "");
    assert_int_equal(broker_count(t.b, C_MESSAGES_STORED), 5); /* by the history */
    crash_with_reader();
    come(SESSION_PRESENT);
    expect_read("de", "de");
    assert_true(history_reader_remove(session(), bytes_str(filter)));
    publish("t/a", "f");
    crash_with_reader();
    come(SESSION_PRESENT);
    expect_read("", "");
}

static void a_late_acknowledgement_skips_nothing(void **state)
{
    struct client second;
    (void)state;
    t.b->settings.inflight_max = 1;
    reconnect();
    publish("t/a", "ab");
    subscribe("1h", 1);
    const uint16_t old_id = expect_publish(&reader, QOS1, filter, "a");
    client_open(t.b, &second, &keeper5);
    pass(0);
    expect_connack(&second, SESSION_PRESENT);
    assert_int_not_equal(expect_publish(&second, QOS1, filter, "a"), old_id);
    client_ack(&second, 0x40, old_id);
    expect_nothing(&second);
    client_lose(&second);
    assert_int_equal(session()->q->queued, 0);
    reconnect();
    expect_read("ab", "ab");
}

static void now_is_fixed_before_the_suback(void **state)
{
    (void)state;
    publish("t/a", "a");
    subscribe("0s", 0);
    crash_with_reader();
    publish("t/a", "bc");
    come(SESSION_PRESENT);
    expect_read("bc", "");
    reconnect(); /* with QoS 0, what was sent is done */
    subscribe("0s", 0);
    expect_read("", "");
}

static void retain_as_published_is_stored(void **state)
{
    (void)state;
    client_subscribe(&reader, 1, "$history/all/t/a", 1 | 8);
    client_publish(&t.publisher, QOS1 | RETAIN, 1, "t/a", "a");
    pass(100);
    crash_with_reader();
    come(SESSION_PRESENT);
    expect_publish(&reader, QOS1 | RETAIN, "$history/all/t/a", "a");
}

static void a_reader_that_is_not_stored_is_refused(void **state)
{
    (void)state;
    publish("t/a", "a");
    client_subscribe(&reader, 1, "$history/all/t/a", 1);
    broker_commit_fails(t.b, ERR_IO);
    pass(1000);
    expect_suback(&reader, 1, RC_IMPLEMENTATION_SPECIFIC);
    expect_read("", "");
    crash_with_reader();
    come(SESSION_PRESENT);
    expect_read("", "");
}

static void other_topics_move_the_position_and_a_gap_is_told_until_acknowledged(void **state)
{
    (void)state;
    t.definition.age_ms_max = 5000;
    subscribe("all", 1);
    publish("t/other", "xy");
    pass(10000);
    crash_with_reader();
    publish("t/a", "a");
    come(SESSION_PRESENT);
    expect_read("a", "a");
    client_lose(&reader);
    publish("t/a", "b");
    pass(10000);
    come(SESSION_PRESENT);
    publish("t/a", "cd");
    expect_read("!cd", "");
    pass(1000);
    crash_with_reader();
    come(SESSION_PRESENT);
    expect_read("!cd", "c");
    reconnect();
    expect_read("d", "d");
}

static void a_new_position_replaces_the_reader(void **state)
{
    char after_a[32], after_b[32];
    (void)state;
    subscribe("all", 1);
    publish("t/a", "a");
    snprintf(after_a, sizeof after_a, "@%" PRIu64, history_readers_of(session())->queued.last_match);
    publish("t/a", "b");
    snprintf(after_b, sizeof after_b, "@%" PRIu64, history_readers_of(session())->queued.last_match);
    publish("t/other", "x");
    expect_read("ab", "ab");
    client_lose(&reader);
    publish("t/a", "c");
    come(SESSION_PRESENT);
    expect_read("c", "");
    subscribe(after_b, 1);
    publish("t/a", "d");
    expect_read("d", "");
    crash_with_reader();
    come(SESSION_PRESENT);
    expect_read("cd", "cd");
    subscribe(after_a, 1);
    expect_read("bcd", "bcd");
    assert_int_equal(history_readers_count(session()), 1);
}

static void an_imported_position_repeats_nothing_for_a_connected_client(void **state)
{
    char row[80];
    (void)state;
    subscribe("all", 1);
    publish("t/a", "a");
    expect_read("a", "a");
    struct record_sub local = history_reader_record(history_readers_of(session()));
    reconnect();
    publish("t/a", "b");
    expect_read("b", "b");
    snprintf(filter, sizeof filter, "$history/@%" PRIu64 "/t/a", local.reader.from);
    snprintf(row, sizeof row, READER_ROW_PREFIX "%s", filter);
    local.filter = bytes_str(row);
    history_reader_import(session(), &local);
    pass(0);
    publish("t/a", "c");
    expect_read("c", "");
    crash_with_reader();
    come(SESSION_PRESENT);
    expect_read("c", "c");
}

static void a_start_in_the_future_is_now(void **state)
{
    (void)state;
    publish("t/a", "a");
    pass(100);
    subscribe("2100-01-01T00:00:00Z", 1);
    publish("t/a", "b");
    expect_read("b", "b");
    subscribe("@9000000000000000", 1);
    reconnect();
    publish("t/a", "c");
    expect_read("!c", "c");
}

static void a_reader_without_the_right_keeps_its_position(void **state)
{
    (void)state;
    subscribe("all", 1);
    publish("t/a", "a");
    t.definition.readers = (const char *[]){"ann"};
    t.definition.readers_n = 1;
    reconnect();
    publish("t/a", "b");
    expect_read("", "");
    t.definition.readers = NULL;
    t.definition.readers_n = 0;
    pass(1000);
    expect_read("ab", "ab");
}

static void acl_use(const char *text)
{
    struct acl_fault fault;
    struct acl *acl = acl_parse_joined(bytes_str("allow all publish #\n"), bytes_str(text), ACL_DENY, &fault);
    assert_non_null(acl);
    gate_set(t.b->sh, acl);
    acl_unref(acl);
    pass(1000);
}

static void a_denial_of_the_whole_filter_holds_the_position(void **state)
{
    static const char *const denials[] = {"deny all subscribe t/#\n", "allow all subscribe u\n",
                                          "allow all subscribe #\ndeny all subscribe $history/+/t/#\n"};
    (void)state;
    subscribe("all", 1);
    for (size_t i = 0; i < array_len(denials); i++) {
        acl_use(denials[i]);
        publish("t/a", "a");
        reconnect();
        publish("t/a", "b");
        expect_read("", "");
        acl_use("allow all subscribe #\n");
        expect_read("ab", "ab");
    }
}

static void a_denial_takes_back_a_queued_message(void **state)
{
    (void)state;
    subscribe("all", 1);
    session()->conn->out_held = 1;
    publish("t/a", "a");
    assert_int_equal(session()->q->queued, 1);
    acl_use("deny all subscribe t/#\n");
    session()->conn->out_held = 0;
    session_pump(session());
    assert_int_equal(session()->q->queued + session()->q->inflight, 0);
    acl_use("allow all subscribe #\n");
    expect_read("a", "a");
}

static void a_reader_with_one_allowed_topic_goes_on(void **state)
{
    (void)state;
    client_subscribe(&reader, 1, "$history/all/t/#", 1);
    pass(0);
    expect_suback(&reader, 1, 1);
    acl_use("allow all subscribe t/a\ndeny all subscribe t/#\n");
    publish("t/other", "x");
    publish("t/a", "a");
    expect_publish(&reader, QOS1, "$history/all/t/a", "a");
}

static void a_new_time_replaces_the_reader(void **state)
{
    (void)state;
    subscribe("1970-01-01T00:00:01Z", 1);
    reconnect();
    subscribe("1970-01-01T00:00:02Z", 1);
    publish("t/a", "a");
    expect_read("a", "a");
    assert_int_equal(history_readers_count(session()), 1);
}

static void on_deleted(struct shard *sh, void *arg, enum history_result result,
                       const struct history_page *page)
{
    (void)sh, (void)arg, (void)page;
    assert_int_equal(result, HISTORY_OK);
}

static void a_reader_goes_on_in_the_next_history(void **state)
{
    static const char *const names[] = {"h", "other"};
    (void)state;
    subscribe("all", 1);
    for (size_t i = 0; i < array_len(names); i++) {
        t.b->settings.histories_n = 0;
        history_delete(t.b->sh, bytes_str("h"), 5000, on_deleted, NULL);
        pass(100);
        t.definition.name = names[i];
        t.b->settings.histories_n = 1;
        pass(2000);
        pass(2000);
        publish("t/a", "a");
        expect_read("!a", "a");
    }
}

static void a_resumed_reader_without_a_place_is_disconnected(void **state)
{
    uint64_t *other = NULL;
    (void)state;
    subscribe("all", 1);
    client_lose(&reader);
    publish("t/a", "a");
    for (int i = 0; i < HISTORY_READERS_MAX; i++)
        other = history_reader_count(t.b->node, bytes_str("h"), bytes_str(""));
    assert_non_null(other);
    come(SESSION_PRESENT);
    pass(10000);
    expect_disconnect(&reader, RC_QUOTA_EXCEEDED);
    reconnect();
    history_reader_uncount(other);
    pass(1000);
    expect_read("a", "a");
}

#define POSITION_TEST(name) cmocka_unit_test_setup_teardown(name, reader_setup, reader_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        POSITION_TEST(it_resumes_at_the_first_unacknowledged_message),
        POSITION_TEST(a_late_acknowledgement_skips_nothing),
        POSITION_TEST(now_is_fixed_before_the_suback),
        POSITION_TEST(retain_as_published_is_stored),
        POSITION_TEST(a_reader_that_is_not_stored_is_refused),
        POSITION_TEST(other_topics_move_the_position_and_a_gap_is_told_until_acknowledged),
        POSITION_TEST(a_new_position_replaces_the_reader),
        POSITION_TEST(an_imported_position_repeats_nothing_for_a_connected_client),
        POSITION_TEST(a_start_in_the_future_is_now),
        POSITION_TEST(a_reader_without_the_right_keeps_its_position),
        POSITION_TEST(a_denial_of_the_whole_filter_holds_the_position),
        POSITION_TEST(a_denial_takes_back_a_queued_message),
        POSITION_TEST(a_reader_with_one_allowed_topic_goes_on),
        POSITION_TEST(a_new_time_replaces_the_reader),
        POSITION_TEST(a_reader_goes_on_in_the_next_history),
        POSITION_TEST(a_resumed_reader_without_a_place_is_disconnected),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
