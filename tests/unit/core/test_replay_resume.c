/* SPDX-License-Identifier: Apache-2.0 */

/* A subscriber gets all its retained messages, over any number of connections, and before live ones. */

#include "tests/unit/core/broker.h"

#include "node/core/shard_i.h"

enum { TOPICS_MAX = 12000, FEW = 300, ALL = INT32_MAX };

static const struct connect_how cleaner = {.id = "s", .version = V5, .clean = true};

/* A publisher, and a subscriber with what it has received of the topics t/NUMBER. */
struct scene {
    struct broker *b;
    struct client p, s;
    const struct connect_how *who;
    unsigned topics_n, retained_n, live_n, retained_before_live;
    unsigned retained[TOPICS_MAX];
    char last[TOPICS_MAX];
    bool is_open[UINT16_MAX + 1]; /* QoS 2 ids that wait for their PUBREL */
};

/* Each publish is acknowledged after one commit, whatever the subscriber does. */
static void publish(struct scene *x, uint8_t flags, unsigned number, const char *value)
{
    char topic[16];
    snprintf(topic, sizeof topic, "t/%05u", number);
    client_publish(&x->p, flags, 1, topic, value);
    if (!(flags & (QOS1 | QOS2)))
        return;
    broker_commit(x->b);
    expect_ack(&x->p, flags & QOS1 ? PUBACK : PUBREC, 1, 0);
    if (flags & QOS2) {
        client_ack(&x->p, 0x62, 1);
        expect_ack(&x->p, PUBCOMP, 1, 0);
    }
}

static struct scene *scene_new(const struct connect_how *who, unsigned topics_n, uint8_t qos)
{
    struct scene *x = calloc(1, sizeof *x);
    assert_non_null(x);
    x->b = broker_new();
    x->who = who;
    x->topics_n = topics_n;
    open_sender(x->b, &x->p, &sender);
    for (unsigned i = 0; i < topics_n; i++)
        publish(x, (uint8_t)(RETAIN | qos << 1), i, "a");
    open_sender(x->b, &x->s, who);
    broker_commit(x->b);
    client_subscribe(&x->s, 1, "t/#", 2);
    broker_commit(x->b);
    return x;
}

static void scene_free(struct scene *x)
{
    client_lose(&x->s);
    client_lose(&x->p);
    broker_free(x->b);
    free(x);
}

static void message_accept(struct scene *x, struct cursor body, uint8_t flags)
{
    struct bytes topic;
    char digits[6] = "";
    uint16_t id = 0;
    assert_true(cursor_lenbytes(&body, &topic) && (!(flags & (QOS1 | QOS2)) || cursor_u16(&body, &id)));
    skip_props(&x->s, &body);
    const unsigned long i = strtoul(memcpy(digits, topic.p + 2, 5), NULL, 10);
    if (!x->is_open[id]) {
        assert_true((char)*body.p >= x->last[i]); /* values only rise */
        x->last[i] = (char)*body.p;
        x->retained[i] += flags & RETAIN;
        x->retained_n += flags & RETAIN;
        x->live_n += !(flags & RETAIN);
        x->retained_before_live += !x->live_n;
    }
    x->is_open[id] = flags & QOS2;
    if (id)
        client_ack(&x->s, flags & QOS1 ? 0x40 : 0x50, id);
}

/* Reads and acknowledges until it has so many more retained messages, or nothing comes. */
static void receive(struct scene *x, unsigned more)
{
    for (const unsigned end = x->retained_n + more; x->retained_n < end;) {
        for (unsigned i = 0; i < 3 && !client_has_packet(&x->s); i++) {
            broker_commit(x->b);
            broker_wait(x->b, 1);
        }
        if (!client_has_packet(&x->s))
            return;
        uint8_t flags = 0;
        const uint8_t type = x->s.out[x->s.at] >> 4;
        const struct cursor body = expect_packet(&x->s, type, &flags);
        if (type == 3) {
            message_accept(x, body, flags);
        } else if (type == PUBREL) {
            x->is_open[be16_get(body.p)] = false;
            client_ack(&x->s, 0x70, be16_get(body.p));
        }
    }
}

static void resume(struct scene *x)
{
    client_open(x->b, &x->s, x->who);
    expect_connack(&x->s, SESSION_PRESENT);
}

static void crash(struct scene *x)
{
    struct store *committed = store_mem_clone(x->b->store);
    client_lose(&x->s);
    client_lose(&x->p);
    broker_power_cycle(x->b, committed);
    open_sender(x->b, &x->p, &sender);
}

static void expect_each(const struct scene *x, unsigned times_max)
{
    for (unsigned i = 0; i < x->topics_n; i++)
        assert_in_range(x->retained[i], 1, times_max);
}

/* ---- resuming ------------------------------------------------------------------------------------- */

static void the_suback_comes_first(void **state)
{
    (void)state;
    for (uint8_t qos = 0; qos <= 2; qos++) {
        struct scene *x = scene_new(&keeper, 1, qos);
        expect_suback(&x->s, 1, 2);
        receive(x, ALL);
        expect_each(x, 1);
        scene_free(x);
    }
}

static void a_link_that_keeps_breaking(void **state)
{
    (void)state;
    for (uint8_t qos = 1; qos <= 2; qos++) {
        struct scene *x = scene_new(&keeper, FEW, qos);
        for (unsigned i = 0; i < FEW / 10; i++) {
            receive(x, 10);
            client_lose(&x->s);
            resume(x);
        }
        receive(x, ALL);
        expect_each(x, 1);
        assert_null(x->s.conn.replay);
        scene_free(x);
    }
}

static void a_node_that_keeps_crashing(void **state)
{
    (void)state;
    for (uint8_t qos = 1; qos <= 2; qos++) {
        struct scene *x = scene_new(&keeper5, FEW, qos);
        for (unsigned i = 0; i < 20; i++) {
            receive(x, i);
            if (i % 2)
                broker_commit(x->b);
            crash(x);
            resume(x);
        }
        receive(x, ALL);
        expect_each(x, qos == 2 ? 1 : 2);
        crash(x);
        resume(x);
        broker_commit(x->b);
        expect_nothing(&x->s);
        scene_free(x);
    }
}

static void subscribing_with_each_connection_reaches_all(void **state)
{
    struct scene *x = scene_new(&keeper, FEW, 1);
    (void)state;
    for (unsigned i = 0; i < FEW / 50; i++) {
        receive(x, 50);
        broker_commit(x->b);
        crash(x);
        resume(x);
        client_subscribe(&x->s, 1, "t/#", 1);
    }
    expect_each(x, 1);
    memset(x->retained, 0, sizeof x->retained);
    receive(x, ALL);
    expect_each(x, 2); /* the last SUBSCRIBE brings all again [MQTT-3.8.4-4], behind those in flight */
    scene_free(x);
}

static void topics_change_while_it_is_offline(void **state)
{
    struct scene *x = scene_new(&keeper, FEW, 2);
    (void)state;
    receive(x, 10);
    client_lose(&x->s);
    publish(x, QOS1, 200, "b");
    publish(x, QOS1 | RETAIN, 201, "b");
    resume(x);
    crash(x);
    publish(x, QOS1, 202, "b");
    resume(x);
    receive(x, ALL);
    expect_each(x, 1);
    assert_memory_equal(x->last + 199, "abbba", 5);
    scene_free(x);
}

/* Many filters have a table of their own, which takes new ones also when few are left. */
static void filters_come_and_go(void **state)
{
    struct scene *x = scene_new(&keeper, FEW, 1);
    char filter[32];
    (void)state;
    x->b->settings.exclusive_available = true;
    for (unsigned i = 0; i < 100; i++) {
        snprintf(filter, sizeof filter, "%st/%05u", i % 2 ? "$exclusive/" : "", i / 2);
        client_subscribe(&x->s, 1, filter, 1);
    }
    receive(x, FEW + 60);
    client_subscribe(&x->s, 1, "t/00099", 1);
    receive(x, ALL);
    assert_int_equal(x->retained_n, FEW + 101);
    scene_free(x);
}

/* ---- live messages -------------------------------------------------------------------------------- */

static void live_messages_come_behind(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2 * 3 * 3; i++) {
        const uint8_t qos = i % 3, live = (uint8_t)(i / 3 % 3 << 1);
        struct scene *x = scene_new(i < 9 ? &cleaner : &keeper, qos ? FEW : 5000, qos);
        publish(x, RETAIN, x->topics_n - 1, "b");
        publish(x, live | RETAIN, x->topics_n - 1, "c");
        publish(x, RETAIN, x->topics_n - 1, "d");
        publish(x, live, x->topics_n - 2, "b");
        receive(x, ALL);
        expect_each(x, 1);
        assert_int_equal(x->retained_before_live, x->topics_n);
        assert_int_equal(x->live_n, 4);
        assert_null(x->s.conn.replay);
        scene_free(x);
    }
}

static void a_live_message_that_waits_outlives_a_crash(void **state)
{
    struct scene *x = scene_new(&keeper, FEW, 2);
    (void)state;
    publish(x, QOS2, FEW, "b");
    crash(x);
    resume(x);
    receive(x, ALL);
    assert_int_equal(x->retained_before_live, FEW);
    assert_int_equal(x->live_n, 1);
    scene_free(x);
}

static void live_messages_pass_rather_than_fill_the_queue(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        struct scene *x = scene_new(i ? &cleaner : &keeper, FEW, 1);
        x->b->settings.queue_len_max = FEW;
        for (unsigned n = 0; n < FEW - 10; n++)
            publish(x, QOS1, FEW, "b");
        receive(x, ALL);
        expect_each(x, 1);
        assert_int_equal(x->live_n, FEW - 10);
        assert_int_equal(broker_count(x->b, C_RETAINED_OVERTAKEN), 1);
        scene_free(x);
    }
}

static void too_many_retained_messages_stay_in_the_store(void **state)
{
    struct scene *x = scene_new(&keeper, 11000, 1);
    (void)state;
    x->b->settings.queue_len_max = 0;
    publish(x, QOS1, 10999, "b");
    receive(x, 100);
    assert_int_equal(x->live_n, 1);
    receive(x, ALL);
    expect_each(x, 1);
    scene_free(x);
}

/* The subscriber acknowledges nothing. Only the message whose topic has an older one in the queue stays. */
static void the_wait_has_a_deadline(void **state)
{
    struct scene *x = scene_new(&cleaner, FEW, 1);
    (void)state;
    const size_t before = x->s.n;
    publish(x, RETAIN, 200, "b");
    publish(x, 0, FEW, "b");
    broker_wait(x->b, 9900);
    client_pull(&x->s);
    assert_int_equal(x->s.n, before);
    broker_wait(x->b, 200);
    receive(x, ALL);
    expect_each(x, 1);
    assert_int_equal(x->retained_before_live, x->b->settings.inflight_max);
    assert_int_equal(x->live_n, 2);
    scene_free(x);
}

static void what_waits_has_a_bounded_size(void **state)
{
    enum { LIVE = 2000, OUT_BYTES = 64 << 10 };
    (void)state;
    for (unsigned topic = FEW - 1; topic <= FEW; topic++) {
        struct scene *x = scene_new(&cleaner, FEW, 1);
        x->b->settings.outbuf_bytes_max = OUT_BYTES;
        for (unsigned n = 1; n <= LIVE; n++) {
            publish(x, 0, topic, n < LIVE ? "b" : "c");
            assert_in_range(x->b->sh->replays.behind_bytes, 0, OUT_BYTES);
        }
        receive(x, ALL);
        expect_each(x, 1);
        assert_int_equal(x->last[topic], 'c');
        assert_int_equal(x->live_n + (topic < FEW ? broker_count(x->b, C_DROPPED_SLOW_READER) : 0), LIVE);
        scene_free(x);
    }
}

static void an_unsubscribe_ends_the_retained_messages(void **state)
{
    uint8_t packet[16];
    (void)state;
    for (unsigned i = 0; i < 2; i++) {
        struct scene *x = scene_new(&keeper, FEW, 1);
        client_send(&x->s, 0xa2, packet, put_text(be16_put(packet, 2), "t/#"));
        publish(x, QOS1, 0, "b");
        if (i) {
            crash(x);
            resume(x);
        }
        receive(x, ALL);
        assert_int_equal(x->retained_n, x->b->settings.inflight_max + 1);
        assert_int_equal(x->live_n, 0);
        scene_free(x);
    }
}

/* The second SUBACK stands behind the PUBACK of a message that waits for the retained ones. */
static void a_publish_between_two_subscribes(void **state)
{
    struct scene *x = scene_new(&keeper, 1, 1);
    (void)state;
    receive(x, ALL);
    client_subscribe(&x->s, 2, "t/+", 1);
    client_publish(&x->s, QOS1, 3, "t/00001", "b");
    client_subscribe(&x->s, 4, "+/+", 1);
    receive(x, ALL);
    assert_int_equal(x->retained_before_live, 3);
    assert_int_equal(x->live_n, 1);
    assert_int_equal(x->s.conn.ackq->n, 0);
    scene_free(x);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_suback_comes_first),
        cmocka_unit_test(a_link_that_keeps_breaking),
        cmocka_unit_test(a_node_that_keeps_crashing),
        cmocka_unit_test(subscribing_with_each_connection_reaches_all),
        cmocka_unit_test(topics_change_while_it_is_offline),
        cmocka_unit_test(filters_come_and_go),
        cmocka_unit_test(live_messages_come_behind),
        cmocka_unit_test(a_live_message_that_waits_outlives_a_crash),
        cmocka_unit_test(live_messages_pass_rather_than_fill_the_queue),
        cmocka_unit_test(too_many_retained_messages_stay_in_the_store),
        cmocka_unit_test(the_wait_has_a_deadline),
        cmocka_unit_test(what_waits_has_a_bounded_size),
        cmocka_unit_test(an_unsubscribe_ends_the_retained_messages),
        cmocka_unit_test(a_publish_between_two_subscribes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
