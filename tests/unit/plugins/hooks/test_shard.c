/* SPDX-License-Identifier: Apache-2.0 */
/* The calls that a shard makes to plugins, the packets that wait for them, and their cancellation. */
#include "node/plugins/hooks/plugins.h"
#include "proto/base/mem.h"
#include "tests/unit/core/input.h"

enum { CALLS_MAX = 256 };

/* A mock of the supervisor: records the calls, and completes one when the test says so. */
struct plugins {
    struct plugin_ops ops;
    struct plugin_call *calls[CALLS_MAX]; /* NULL: completed */
    uint32_t n, events_n;
};

static void on_call(void *ctx, struct plugin_call *call)
{
    struct plugins *p = ctx;
    assert_true(p->n < CALLS_MAX);
    p->calls[p->n++] = call;
}

static void on_emit(void *ctx, uint32_t shard, const struct plugin_request *q)
{
    struct plugins *p = ctx;
    p->events_n += shard == 0 && q->events != 0;
}

static void on_flush(void *ctx, uint32_t shard)
{
    (void)ctx;
    assert_int_equal(shard, 0);
}

static void events_register(struct broker *b, struct plugins *p, uint32_t events, uint32_t read_cache_ms)
{
    struct plugin_registration *w = mem_alloc(sizeof *w);
    *w = (struct plugin_registration){
        .ops = events ? &p->ops : NULL, .events = events, .read_cache_ms = read_cache_ms};
    plugins_set(b->sh, w);
}

static struct broker *broker_with_plugins(struct plugins *p, uint32_t events, uint32_t read_cache_ms)
{
    struct broker *b = broker_new();
    *p = (struct plugins){.ops = {.ctx = p, .call = on_call, .emit = on_emit, .flush = on_flush}};
    events_register(b, p, events, read_cache_ms);
    return b;
}

static void end(struct broker *b, const struct plugins *p)
{
    for (uint32_t i = 0; i < p->n; i++)
        if (p->calls[i])
            plugin_call_drop(p->calls[i]);
    broker_free(b);
}

static struct plugin_call *expect_call(const struct plugins *p, uint32_t i, uint8_t access, const char *topic)
{
    assert_true(i < p->n);
    struct plugin_call *call = p->calls[i];
    assert_non_null(call);
    assert_int_equal(call->q.access, access);
    assert_true(bytes_eq(call->q.m.topic, bytes_str(topic)));
    return call;
}

static void respond(struct broker *b, struct plugins *p, uint32_t i, enum plugin_verdict verdict)
{
    struct plugin_call *call = p->calls[i];
    assert_non_null(call);
    p->calls[i] = NULL;
    call->verdict = verdict;
    call->code = RC_NOT_AUTHORIZED;
    plugin_on_response(b->sh, call);
}

static void open_plain(struct broker *b, struct client *c, const char *id)
{
    open_client(b, c, &(struct connect_how){.id = id, .version = V5, .clean = true});
}

/* Allows all calls from index `from` on. Returns the number of calls so far. */
static uint32_t respond_from(struct broker *b, struct plugins *p, uint32_t from)
{
    uint32_t n = p->n;
    for (uint32_t i = from; i < n; i++)
        respond(b, p, i, PLUGIN_ALLOW);
    return n;
}

static const uint32_t messages = PLUGIN_BIT(PLUGIN_EVT_MESSAGE),
                      rights = PLUGIN_BIT(PLUGIN_EVT_ACL) | PLUGIN_BIT(PLUGIN_EVT_READ);

static void a_changed_message_replaces_the_original(void **state)
{
    struct plugins p;
    struct client c, other;
    struct input in = {.n = 0};
    struct broker *b = broker_with_plugins(&p, messages, 0);
    (void)state;
    open_plain(b, &other, "other");
    client_subscribe(&other, 1, "#", 0);
    expect_suback(&other, 1, 0);
    open_plain(b, &c, "c");
    put_publish(&in, QOS1, 7, "a", "first");
    put_publish(&in, QOS1, 8, "b", "second");
    feed(&c, &in);
    assert_true(c.conn.read_paused);
    expect_nothing(&other);
    struct plugin_call *call = expect_call(&p, 0, PLUGIN_WRITE, "a");
    plugin_call_apply_changes(
        call, &(struct plugin_response){.changed = PLUGIN_CHANGED_TOPIC | PLUGIN_CHANGED_PAYLOAD,
                                        .m = {.topic = bytes_str("else"), .payload = bytes_str("new")}});
    expect_call(&p, 1, PLUGIN_WRITE, "b"); /* sent without waiting for the first */
    respond(b, &p, 0, PLUGIN_ALLOW);
    feed(&c, &in);
    expect_publish(&other, 0, "else", "new");
    expect_ack(&c, PUBACK, 7, 0);
    assert_true(c.conn.read_paused);
    respond(b, &p, 1, PLUGIN_DENY);
    feed(&c, &in);
    expect_ack(&c, PUBACK, 8, 0x87);
    expect_nothing(&other);
    client_lose(&c);
    client_lose(&other);
    end(b, &p);
}

/* Only consecutive PUBLISH packets are pipelined, and each is sent to the plugins once. */
static void consecutive_publishes_are_pipelined(void **state)
{
    struct plugins p;
    struct client c, other;
    struct input in = {.n = 0};
    struct broker *b = broker_with_plugins(&p, messages, 0);
    (void)state;
    open_plain(b, &other, "other");
    client_subscribe(&other, 1, "#", 0);
    expect_suback(&other, 1, 0);
    open_plain(b, &c, "c");
    for (unsigned i = 0; i < 20; i++) {
        char text[2] = {(char)('a' + i)};
        put_publish(&in, i % 2 ? QOS1 : 0, (uint16_t)(100 + i), "t", text);
    }
    in.p[in.n++] = 0xc0; /* PINGREQ */
    in.p[in.n++] = 0;
    put_publish(&in, 0, 0, "t", "z");
    feed(&c, &in);
    assert_int_equal(p.n, 20);
    for (unsigned i = 0; i < 20; i++)
        respond(b, &p, i, i == 4 ? PLUGIN_DENY : PLUGIN_ALLOW);
    feed(&c, &in);
    for (unsigned i = 0; i < 20; i++) {
        char text[2] = {(char)('a' + i)};
        if (i != 4)
            expect_publish(&other, 0, "t", text);
        if (i % 2)
            expect_ack(&c, PUBACK, (uint16_t)(100 + i), 0);
    }
    expect_packet(&c, 13, NULL);
    assert_int_equal(p.n, 21);
    respond(b, &p, 20, PLUGIN_ALLOW);
    feed(&c, &in);
    expect_publish(&other, 0, "t", "z");
    assert_int_equal(broker_count(b, C_MESSAGES_RECEIVED), 21);
    put_publish(&in, 0, 0, "t", "1");
    put_publish(&in, 0, 0, "t", "2");
    feed(&c, &in);
    respond(b, &p, 21, PLUGIN_ALLOW);
    client_lose(&c); /* with one completed call and one pending call */
    respond(b, &p, 22, PLUGIN_ALLOW);
    client_lose(&other);
    end(b, &p);
}

/* The window doubles after a round of fast responses, and is reset by slow ones. */
static void the_window_follows_the_latency(void **state)
{
    struct plugins p;
    struct client c;
    struct input in = {.n = 0};
    struct broker *b = broker_with_plugins(&p, messages, 0);
    (void)state;
    open_plain(b, &c, "c");
    for (unsigned i = 0; i < 200; i++)
        put_publish(&in, 0, 0, "t", "x");
    feed(&c, &in);
    assert_int_equal(p.n, 32);
    uint32_t n = respond_from(b, &p, 0);
    feed(&c, &in);
    assert_int_equal(p.n - n, 64);
    broker_wait(b, 300); /* a slow plugin */
    n = respond_from(b, &p, n);
    feed(&c, &in);
    assert_int_equal(p.n - n, 32);
    respond_from(b, &p, n);
    client_lose(&c);
    end(b, &p);
}

static void a_deferred_packet_may_be_cancelled(void **state)
{
    struct plugins p;
    struct client gone, stays, other;
    struct input first = {.n = 0}, second = {.n = 0};
    struct broker *b = broker_with_plugins(&p, messages, 0);
    (void)state;
    open_plain(b, &other, "other");
    client_subscribe(&other, 1, "#", 0);
    expect_suback(&other, 1, 0);
    open_plain(b, &gone, "gone");
    open_plain(b, &stays, "stays");
    put_publish(&first, QOS1, 7, "a", "lost");
    put_publish(&second, QOS1, 7, "a", "kept");
    feed(&gone, &first);
    feed(&stays, &second);
    client_lose(&gone);
    assert_int_equal(p.calls[0]->is_cancelled, 1);
    events_register(b, &p, 0, 0);
    assert_false(stays.conn.read_paused);
    feed(&stays, &second);
    expect_publish(&other, 0, "a", "kept");
    expect_ack(&stays, PUBACK, 7, 0);
    respond(b, &p, 0, PLUGIN_ALLOW);
    respond(b, &p, 1, PLUGIN_ALLOW);
    expect_nothing(&other);
    client_lose(&stays);
    client_lose(&other);
    end(b, &p);
}

/* Publishes a message, and allows the publisher's call. */
static void publish_allowed(struct broker *b, struct plugins *p, struct client *c, const char *topic,
                            const char *payload)
{
    struct input in = {.n = 0};
    put_publish(&in, 0, 0, topic, payload);
    feed(c, &in);
    expect_call(p, p->n - 1, PLUGIN_WRITE, topic);
    respond(b, p, p->n - 1, PLUGIN_ALLOW);
    feed(c, &in);
    assert_int_equal(in.n, 0);
}

static void messages_wait_for_the_read_check(void **state)
{
    struct plugins p;
    struct client c, sub;
    struct broker *b = broker_with_plugins(&p, 0, 0);
    (void)state;
    open_plain(b, &sub, "sub");
    client_subscribe(&sub, 1, "#", 0);
    expect_suback(&sub, 1, 0);
    open_plain(b, &c, "c");
    events_register(b, &p, rights, 60000);
    publish_allowed(b, &p, &c, "a", "1"); /* call 1 is the read check */
    expect_call(&p, 1, PLUGIN_READ, "a");
    publish_allowed(b, &p, &c, "b", "2");
    publish_allowed(b, &p, &c, "a", "3");
    expect_nothing(&sub);
    assert_int_equal(p.n, 4); /* one at a time, in order */
    respond(b, &p, 1, PLUGIN_ALLOW);
    client_pull(&sub);
    expect_publish(&sub, 0, "a", "1");
    expect_nothing(&sub);
    expect_call(&p, 4, PLUGIN_READ, "b");
    respond(b, &p, 4, PLUGIN_DENY);
    client_pull(&sub);
    expect_publish(&sub, 0, "a", "3");
    publish_allowed(b, &p, &c, "a", "4"); /* both results are cached */
    publish_allowed(b, &p, &c, "b", "5");
    client_pull(&sub);
    expect_publish(&sub, 0, "a", "4");
    expect_nothing(&sub);
    assert_int_equal(broker_count(b, C_ACL_DENIED_DELIVERY), 2);
    plugins_cache_clear(b->sh, NULL);
    publish_allowed(b, &p, &c, "a", "6");
    expect_nothing(&sub);
    client_lose(&sub);
    client_lose(&c);
    end(b, &p);
}

static void turn_end(struct broker *b)
{
    while (shard_dirty_take(b->sh))
        ;
}

static void message_out_runs_before_delivery(void **state)
{
    struct plugins p;
    struct client c, sub;
    struct input in = {.n = 0};
    struct broker *b = broker_with_plugins(&p, PLUGIN_BIT(PLUGIN_EVT_MESSAGE_OUT), 0);
    (void)state;
    open_plain(b, &sub, "sub");
    client_subscribe(&sub, 1, "#", 1);
    expect_suback(&sub, 1, 1);
    open_plain(b, &c, "c");
    for (unsigned i = 0; i < 4; i++) {
        char text[2] = {(char)('a' + i)};
        put_publish(&in, 0, 0, "t", text);
    }
    feed(&c, &in);
    turn_end(b);
    assert_int_equal(p.n, 4); /* the calls of a turn are sent together */
    respond(b, &p, 1, PLUGIN_ALLOW);
    client_pull(&sub);
    expect_nothing(&sub);
    struct plugin_response change = {.changed = PLUGIN_CHANGED_PAYLOAD, .m = {.payload = bytes_str("other")}};
    plugin_call_apply_changes(p.calls[0], &change);
    respond(b, &p, 0, PLUGIN_ALLOW);
    client_pull(&sub);
    expect_publish(&sub, 0, "t", "other");
    expect_publish(&sub, 0, "t", "b");
    respond(b, &p, 2, PLUGIN_DENY);
    client_pull(&sub);
    expect_nothing(&sub);
    client_lose(&sub); /* with one pending call */
    respond(b, &p, 3, PLUGIN_ALLOW);
    client_lose(&c);
    end(b, &p);
}

static void properties_round_trip(void **state)
{
    static const struct {
        const char *props;
        size_t n;
        bool is_good;
    } rows[] = {{"\x01\x01", 2, true},          {"\x02\0\0\0\x05\x01\x01", 7, true},
                {"\x01\x01\x01\x01", 4, false}, {"\x26\0\1a\0\1b\x26\0\1a\0\1b", 14, true},
                {"\x26\0\1a\0\2b", 7, false},   {"\x03\0\1\xff", 4, false},
                {"\x23\0\1", 3, false},         {"\x02\0\0", 3, false},
                {"\x08\0\3a/b", 6, true},       {"\x08\0\3a/#", 6, false}};
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        uint8_t out[64], again[64];
        struct message_in m = {0};
        assert_int_equal(plugin_props_split(bytes_of(rows[i].props, rows[i].n), out, &m), rows[i].is_good);
        if (!rows[i].is_good)
            continue;
        assert_int_equal(plugin_props_join(again, &m), rows[i].n);
        assert_memory_equal(again, rows[i].props, rows[i].n);
    }
}

static void frames_round_trip(void **state)
{
    struct plugin_request in = {
        .id = 1ull << 40,
        .events = messages | rights,
        .access = PLUGIN_WRITE,
        .client = {.id = bytes_str("me"), .address = bytes_str("::1"), .port = 65535, .version = 5},
        .password = bytes_of("\0p", 2),
        .m = {.topic = bytes_str("t"), .payload = bytes_str("p"), .qos = 2, .retain = true}};
    struct plugin_request out = {0};
    struct buffer buf = {0};
    enum plugin_frame kind;
    struct bytes body;
    (void)state;
    plugin_put_request(&buf, PLUGIN_FRAME_REQUEST, &in);
    for (size_t n = 0; n < buf.n; n++)
        assert_int_equal(plugin_frame_peek(bytes_of(buf.p, n), &kind, &body), 0);
    assert_int_equal(plugin_frame_peek(bytes_of(buf.p, buf.n), &kind, &body), buf.n);
    for (uint32_t n = 0; n < body.n; n++) {
        struct cursor cut = cursor_of(bytes_of(body.p, n));
        assert_false(plugin_get_request(&cut, &out));
    }
    struct cursor c = cursor_of(body);
    assert_true(plugin_get_request(&c, &out));
    assert_true(out.id == in.id && out.events == in.events && out.client.port == 65535 && out.m.retain &&
                out.m.qos == 2);
    assert_null(out.client.username.p);
    assert_true(bytes_eq(out.password, in.password) && bytes_eq(out.client.id, in.client.id));
    assert_int_equal(plugin_frame_peek(bytes_of("\xff\xff\xff\xff\x01", 5), &kind, &body), SIZE_MAX);
    buffer_fini(&buf);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_changed_message_replaces_the_original),
        cmocka_unit_test(consecutive_publishes_are_pipelined),
        cmocka_unit_test(the_window_follows_the_latency),
        cmocka_unit_test(a_deferred_packet_may_be_cancelled),
        cmocka_unit_test(messages_wait_for_the_read_check),
        cmocka_unit_test(message_out_runs_before_delivery),
        cmocka_unit_test(properties_round_trip),
        cmocka_unit_test(frames_round_trip),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
