/* SPDX-License-Identifier: Apache-2.0 */

/* Retained messages on their way to a new subscriber, and the live ones that meet them: what a client sees
 * last of a topic is the newest, and looking through many takes a bounded piece of a turn. */

#include "tests/unit/core/two_shards.h"

#include "node/core/retain/replay_i.h"
#include "node/core/retain/retained_scan.h"
#include "node/core/shard_i.h"

/* ---- order ---------------------------------------------------------------------------------------- */

/* A commit that takes its time: what comes meanwhile is in the next one. */
static void commit_begin(struct broker *b, struct store_batch *batch)
{
    store_batch_init(batch);
    assert_true(shard_seal(b->sh, batch));
}

static void commit_end(struct broker *b, struct store_batch *batch)
{
    const struct store_batch *p = batch;
    assert_int_equal(store_commit(b->store, &p, 1), OK);
    store_batch_fini(batch);
    shard_on_stored(b->sh, OK);
}

/* The next PUBLISH, whatever its packet id; its acknowledgement, if it wants one. A SUBACK before it is
 * skipped. */
static void expect_message(struct client *c, bool retain, const char *payload)
{
    uint8_t flags = 0;
    uint16_t id = 0;
    struct bytes topic;
    if (client_has_packet(c) && c->out[c->at] >> 4 == 9)
        expect_packet(c, 9, NULL);
    struct cursor body = expect_packet(c, 3, &flags);
    assert_true(cursor_lenbytes(&body, &topic));
    if (flags & 6)
        assert_true(cursor_u16(&body, &id));
    skip_props(c, &body);
    assert_true(bytes_eq(bytes_of(body.p, cursor_left(&body)), bytes_str(payload)));
    assert_int_equal(flags & 1, retain);
    if (id)
        client_ack(c, 0x40, id);
}

static void check_order(const struct connect_how *who, uint8_t qos, uint8_t live_flags)
{
    struct broker *b = broker_new();
    struct store_batch batch;
    struct client s, p;
    uint16_t id = 1;
    open_sender(b, &p, &sender5);
    client_open(b, &s, who);
    expect_connack(&s, SESSION_NEW);
    broker_commit(b);
    client_publish(&p, live_flags | RETAIN, id++, "t", "v0");
    broker_commit(b);
    client_publish(&p, live_flags | RETAIN, id++, "t", "v1");
    commit_begin(b, &batch);
    client_subscribe(&s, 1, "t", qos);
    client_publish(&p, live_flags, id++, "t", "v2");
    client_publish(&p, live_flags, id++, "t", "v3");
    commit_end(b, &batch);
    broker_commit(b);
    expect_suback(&s, 1, qos);
    const bool is_replaced = who->expiry_s && live_flags & RETAIN; /* in the commit of the subscription */
    expect_message(&s, !is_replaced, is_replaced ? "v2" : "v1");
    expect_message(&s, is_replaced, is_replaced ? "v3" : "v2");
    expect_message(&s, false, "v3");
    client_publish(&p, live_flags, id++, "t", "v4");
    broker_commit(b);
    expect_message(&s, false, "v4");
    expect_nothing(&s);
    client_lose(&s);
    client_lose(&p);
    broker_free(b);
}

static void the_newest_comes_last(void **state)
{
    static const uint8_t flags[] = {0, RETAIN, QOS1, QOS1 | RETAIN};
    (void)state;
    for (unsigned i = 0; i < sizeof flags; i++) {
        for (uint8_t qos = 0; qos < 2; qos++) {
            check_order(&(struct connect_how){.id = "s", .version = V311, .clean = true}, qos, flags[i]);
            check_order(&keeper5, qos, flags[i]);
        }
    }
}

/* v1 was mailed for a subscriber who has left since, so v2 is only in the store. */
static void check_order_with_old_mail(const struct connect_how *who)
{
    struct broker *b = broker_with_two_shards();
    struct client s, gone, p;
    open_sender(b, &p, &sender5);
    at_shard(b, 1);
    open_sender(b, &s, who);
    broker_commit(b);
    open_sender(b, &gone, &(struct connect_how){.id = "gone", .version = V311, .clean = true});
    client_subscribe(&gone, 1, "t", 0);
    client_publish(&p, RETAIN, 0, "t", "v1");
    client_lose(&gone);
    client_publish(&p, RETAIN, 0, "t", "v2");
    at_shard(b, 0);
    broker_commit(b);
    at_shard(b, 1);
    client_subscribe(&s, 1, "t", 0);
    carry(b);
    broker_commit(b);
    expect_message(&s, false, "v1");
    expect_message(&s, true, "v2");
    client_lose(&s);
    client_lose(&p);
    broker_free(b);
}

static void the_newest_comes_behind_mail_of_another_shard(void **state)
{
    (void)state;
    check_order_with_old_mail(&(struct connect_how){.id = "keeper", .version = V311, .clean = true});
    check_order_with_old_mail(&keeper5);
}

/* The subscriber's shard is late: the store has v2 while v1 and v2 are in its mailbox. Its replay waits for
 * the commit of the subscription, and reads the store before the mail or after the first of it. */
static void check_order_with_late_mail(const char *filter, uint8_t qos, bool has_first_mail)
{
    struct broker *b = broker_with_two_shards();
    struct shard *from = b->sh;
    struct store_batch batch;
    struct client s, p;
    open_sender(b, &p, &sender5);
    client_publish(&p, RETAIN, 0, "t", "v0");
    broker_commit(b);
    at_shard(b, 1);
    open_sender(b, &s, &keeper5);
    broker_commit(b);
    client_subscribe(&s, 1, filter, qos);
    carry(b);
    commit_begin(b, &batch);
    client_publish(&p, RETAIN, 0, "t", "v1");
    struct mailbag *first = shard_outbox_take(from, 1);
    client_publish(&p, RETAIN, 0, "t", "v2");
    at_shard(b, 0);
    broker_commit(b);
    at_shard(b, 1);
    if (has_first_mail)
        shard_on_mail(b->sh, first);
    commit_end(b, &batch);
    if (!has_first_mail)
        shard_on_mail(b->sh, first);
    carry(b);
    broker_commit(b);
    expect_message(&s, true, "v1");
    expect_message(&s, false, "v1");
    expect_message(&s, false, "v2");
    expect_nothing(&s);
    client_lose(&s);
    client_lose(&p);
    broker_free(b);
}

static void the_store_does_not_overtake_the_mailbox(void **state)
{
    (void)state;
    for (uint8_t qos = 0; qos < 2; qos++) {
        check_order_with_late_mail("t", qos, false);
        check_order_with_late_mail("t", qos, true);
        check_order_with_late_mail("+", qos, false);
    }
}

static void subscribers_that_wait_for_mail_start_together(void **state)
{
    enum { SUBSCRIBERS = 8 };
    struct broker *b = broker_with_two_shards();
    struct client s[SUBSCRIBERS], p;
    (void)state;
    open_sender(b, &p, &sender5);
    at_shard(b, 1);
    for (unsigned i = 0; i < SUBSCRIBERS; i++) {
        open_sender(b, &s[i], &(struct connect_how){.id = "", .version = V311, .clean = true});
        client_publish(&p, RETAIN, 0, "other", "v"); /* each subscriber awaits one change more */
        client_subscribe(&s[i], 1, "t", 0);
        assert_non_null(s[i].conn.replay);
    }
    at_shard(b, 0);
    broker_commit(b);
    carry(b);
    for (unsigned i = 0; i < SUBSCRIBERS; i++) {
        assert_null(s[i].conn.replay);
        client_lose(&s[i]);
    }
    client_lose(&p);
    broker_free(b);
}

/* The connection ends while the commit is awaited: what a session keeps is in its queue. */
static void what_waits_is_kept(void **state)
{
    struct broker *b = broker_new();
    struct store_batch batch;
    struct client s, p;
    (void)state;
    open_sender(b, &p, &sender5);
    open_subscribed(b, &s, &keeper5);
    client_publish(&p, QOS1 | RETAIN, 1, "t/1", "v1");
    broker_commit(b);
    expect_message(&s, false, "v1");
    client_publish(&p, QOS1 | RETAIN, 2, "t/1", "v2");
    expect_message(&s, false, "v2");
    commit_begin(b, &batch);
    client_subscribe(&s, 2, "t/#", 1);
    client_publish(&p, QOS1 | RETAIN, 3, "t/1", "v3");
    client_lose(&s);
    commit_end(b, &batch);
    broker_commit(b);
    expect_ack(&p, PUBACK, 1, 0);
    expect_ack(&p, PUBACK, 2, 0);
    expect_ack(&p, PUBACK, 3, 0);
    client_open(b, &s, &keeper5);
    expect_connack(&s, SESSION_PRESENT);
    expect_message(&s, false, "v3");
    expect_nothing(&s);
    client_lose(&s);
    client_lose(&p);
    broker_free(b);
}

/* What a subscription brings that waits for nothing is not held up by another one of the client, nor by one
 * of somebody else. */
static void only_its_own_topics_wait(void **state)
{
    struct broker *b = broker_new();
    struct store_batch batch;
    struct client s, other, p;
    (void)state;
    open_sender(b, &p, &sender5);
    open_sender(b, &other, &(struct connect_how){.id = "o", .version = V311, .clean = true});
    open_sender(b, &s, &(struct connect_how){.id = "s", .version = V311, .clean = true});
    client_subscribe(&s, 1, "t/#", 0);
    expect_suback(&s, 1, 0);
    client_publish(&p, RETAIN, 0, "u", "v1");
    commit_begin(b, &batch);
    client_subscribe(&s, 2, "u", 0);
    client_subscribe(&other, 1, "t/#", 0);
    client_publish(&p, 0, 0, "t/1", "a");
    expect_message(&s, false, "a");
    expect_nothing(&other);
    commit_end(b, &batch);
    expect_message(&s, true, "v1");
    expect_message(&other, false, "a");
    client_lose(&s);
    client_lose(&other);
    client_lose(&p);
    broker_free(b);
}

/* More than may wait: all of it goes at once, and in order. */
static void too_much_to_wait(void **state)
{
    enum { N = 9500, BYTES = 400 };
    static char payload[BYTES + 1];
    struct broker *b = broker_new();
    struct store_batch batch;
    struct client s, p;
    (void)state;
    b->settings.outbuf_bytes_max = 1 << 24;
    open_sender(b, &p, &sender5);
    open_sender(b, &s, &(struct connect_how){.id = "s", .version = V311, .clean = true});
    client_publish(&p, RETAIN, 0, "t", "v1");
    commit_begin(b, &batch);
    client_subscribe(&s, 1, "t",
                     0); /* its retained message is older than those that follow, and is left out */
    for (unsigned i = 0; i < N; i++) {
        memset(payload, 'a' + (int)(i % 26), BYTES);
        client_publish(&p, i % 2 ? RETAIN : 0, 0, "t", payload);
    }
    commit_end(b, &batch);
    broker_commit(b);
    for (unsigned i = 0; i < N; i++) {
        memset(payload, 'a' + (int)(i % 26), BYTES);
        expect_message(&s, false, payload);
    }
    expect_suback(&s, 1, 0);
    expect_nothing(&s);
    client_lose(&s);
    client_lose(&p);
    broker_free(b);
}

/* Topics change while a long replay is on its way to them. */
static void amid_a_long_replay(void **state)
{
    enum { N = 5000 };
    static char seen[N][8];
    static unsigned retained[N];
    struct broker *b = broker_new();
    struct client s, p;
    char topic[32];
    (void)state;
    b->settings.outbuf_bytes_max = 1 << 24;
    open_sender(b, &p, &sender);
    for (unsigned i = 0; i < N; i++) {
        snprintf(topic, sizeof topic, "t/%04u", i);
        client_publish(&p, RETAIN, 0, topic, "old");
    }
    broker_commit(b);
    open_sender(b, &s, &(struct connect_how){.id = "s", .version = V311, .clean = true});
    client_subscribe(&s, 1, "t/#", 0);
    expect_suback(&s, 1, 0);
    for (unsigned i = 0; i < N; i += 7) { /* some were sent, most were not */
        snprintf(topic, sizeof topic, "t/%04u", i);
        client_publish(&p, i % 2 ? RETAIN : 0, 0, topic, "new");
        if (i % 700 == 0)
            broker_wait(b, 100);
    }
    broker_wait(b, 5000);
    while (client_has_packet(&s)) {
        uint8_t flags = 0;
        struct bytes t;
        struct cursor body = expect_packet(&s, 3, &flags);
        assert_true(cursor_lenbytes(&body, &t));
        unsigned i = (unsigned)strtoul((const char *)t.p + 2, NULL, 10);
        assert_true(i < N && cursor_left(&body) == 3);
        memcpy(seen[i], body.p, 3);
        retained[i] += flags & 1;
    }
    for (unsigned i = 0; i < N; i++) {
        assert_string_equal(seen[i], i % 7 ? "old" : "new");
        assert_int_equal(retained[i], 1);
    }
    client_lose(&s);
    client_lose(&p);
    broker_free(b);
}

/* ---- looking through ------------------------------------------------------------------------------ */

static void where_to_look_next(void **state)
{
    static const struct {
        const char *filter, *key, *next; /* NULL: at the next one */
    } rows[] = {
        {"plant/+/dev7/3", "plant/a/dev1/1", "plant/a/dev7"},
        {"plant/+/dev7/3", "plant/a/dev7/1", "plant/a/dev7/3"},
        {"plant/+/dev7/3", "plant/a/dev7/4", "plant/a0"},
        {"plant/+/dev7/3", "plant/a/dev7!/3", "plant/a/dev7/"},
        {"plant/+/dev7/3", "plant/a/dev70/3", "plant/a0"},
        {"plant/+/dev7/3", "plant/a/dev7/3/x", "plant/a/dev7/30"},
        {"plant/+/dev7/3", "plant/a/dev7", NULL},
        {"+/+/x", "a/b/y", "a/b0"},
        {"+/+/x", "a/b/c", "a/b/x"},
        {"+", "a/b", "a0"},
        {"+/x/#", "a/b/c", "a/x"},
        {"+/x/#", "a/y/c", "a0"},
        {"a/+", "a", NULL},
    };
    uint8_t out[STORE_KEY_MAX];
    (void)state;
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        uint32_t n = retained_skip(bytes_str(rows[i].filter), bytes_str(rows[i].key), out);
        if (!bytes_eq(bytes_of(out, n), bytes_str(rows[i].next ? rows[i].next : "")))
            fail_msg("%s %s: %.*s", rows[i].filter, rows[i].key, (int)n, (const char *)out);
    }
}

static bool count_one(void *ctx, struct bytes key, struct bytes record)
{
    (void)key, (void)record;
    ++*(unsigned *)ctx;
    return true;
}

/* All matches, in pieces of so many steps; answers the steps. */
static uint32_t scan(struct broker *b, const char *filter, uint32_t piece, unsigned *found)
{
    struct retained_place at = {0};
    uint32_t steps = 0;
    *found = 0;
    for (;;) {
        uint32_t left = piece;
        enum retained_scan_end end = retained_scan(b->sh, bytes_str(filter), &at, &left, count_one, found);
        steps += piece - left;
        if (end == RETAINED_SCAN_DONE)
            return steps;
        assert_int_equal(end, RETAINED_SCAN_TIRED);
        assert_int_equal(left, 0);
    }
}

static void few_steps_to_few_matches(void **state)
{
    enum { PLANTS = 30, DEVICES = 40, VALUES = 5, ALL = PLANTS * DEVICES * VALUES };
    struct broker *b = broker_new();
    struct client p;
    char topic[64];
    unsigned found;
    (void)state;
    open_sender(b, &p, &sender);
    for (unsigned i = 0; i < ALL; i++) {
        snprintf(topic, sizeof topic, "plant/%u/dev%u/%u", i / VALUES / DEVICES, i / VALUES % DEVICES,
                 i % VALUES);
        client_publish(&p, RETAIN, 0, topic, "x");
    }
    broker_commit(b);
    for (uint32_t piece = 7; piece < 3 * ALL; piece *= 11) {
        scan(b, "plant/#", piece, &found);
        assert_int_equal(found, ALL);
        scan(b, "+/+/+/3", piece, &found);
        assert_int_equal(found, PLANTS * DEVICES);
        scan(b, "plant/7/+/+", piece, &found);
        assert_int_equal(found, DEVICES * VALUES);
        scan(b, "plant/+/dev7/3", piece, &found);
        assert_int_equal(found, PLANTS);
    }
    assert_true(scan(b, "plant/+/dev7/3", 100000, &found) < 20 * PLANTS);
    assert_true(scan(b, "plant/+/none", 100000, &found) < 20 * PLANTS);
    client_lose(&p);
    broker_free(b);
}

/* One that has a great many subscriptions which wait costs each live message no more than one with few. */
static void one_look_among_many(void **state)
{
    (void)state;
    enum { FILTERS = 4000, LIVE = 100 };
    struct broker *b = broker_new();
    struct store_batch batch;
    struct client s, p;
    char topic[16];
    open_sender(b, &p, &sender5);
    client_open(b, &s, &(struct connect_how){.id = "dashboard", .version = V5, .clean = true});
    client_publish(&p, QOS1 | RETAIN, 1, "t/7", "old");
    commit_begin(b, &batch);
    for (unsigned i = 0; i < FILTERS; i++) {
        snprintf(topic, sizeof topic, i % 10 ? "t/%u" : "+/%u", i);
        client_subscribe(&s, 1, topic, 0);
    }
    struct replay *r = s.conn.replay;
    for (unsigned i = 0; i < LIVE; i++) {
        snprintf(topic, sizeof topic, "t/%u", i);
        client_publish(&p, 0, 0, topic, "new");
    }
    print_message("waiting subscriptions=%u looked at for a message=%.1f\n", r->items.n,
                  (double)r->items.looks / LIVE);
    assert_int_equal(r->items.n, FILTERS);
    assert_in_range(r->items.looks, 1, 2 * LIVE);
    commit_end(b, &batch);
    uint64_t subacks = 0, values = 0;
    while (client_has_packet(&s)) {
        uint8_t type = s.out[s.at] >> 4;
        struct cursor body = expect_packet(&s, type, NULL);
        subacks += type == 9;
        values += type == 3 && cursor_left(&body) > 0;
    }
    assert_int_equal(subacks, FILTERS);
    assert_int_equal(values, LIVE + 1);
    client_lose(&s);
    client_lose(&p);
    broker_free(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_newest_comes_last),
        cmocka_unit_test(what_waits_is_kept),
        cmocka_unit_test(only_its_own_topics_wait),
        cmocka_unit_test(too_much_to_wait),
        cmocka_unit_test(amid_a_long_replay),
        cmocka_unit_test(where_to_look_next),
        cmocka_unit_test(few_steps_to_few_matches),
        cmocka_unit_test(one_look_among_many),
        cmocka_unit_test(the_newest_comes_behind_mail_of_another_shard),
        cmocka_unit_test(the_store_does_not_overtake_the_mailbox),
        cmocka_unit_test(subscribers_that_wait_for_mail_start_together),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
