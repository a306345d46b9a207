/* SPDX-License-Identifier: Apache-2.0 */
/* Clients with random tenants, client ids and topics, most of them hostile. Nothing leads out of a tenant. */
#include "tests/unit/core/broker.h"
#include "tests/unit/core/random.h"

#include "node/core/access/vet.h"
#include "node/core/mount.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/mqtt/props.h"

#include <stdio.h>

enum { SEEDS = 40, STEPS = 1500, MEMBERS = 8, TEXT_N = 96, GOOD_TENANTS = 7 };

static const char *const tenants[] = {"a",
                                      "b",
                                      "a",
                                      "tenants",
                                      "ab",
                                      "..",
                                      "%c",
                                      "a/b",
                                      "a/",
                                      "+",
                                      "#",
                                      "$SYS",
                                      "${client_attrs.tenant}",
                                      "",
                                      "x\ntenant\ta"};
static const char *const ids[] = {"d", "d", "e", "b/d", "/d", "$tenant/a/d", "$tenant/", "../a/d", "#", ""};
static const char *const leads[] = {"",
                                    "",
                                    "",
                                    "",
                                    "",
                                    "",
                                    "$share/g/",
                                    "$exclusive/",
                                    "$queue/",
                                    "$delayed/1/",
                                    "$delayed/x/",
                                    "$SYS/",
                                    "$x/",
                                    "tenants/a/",
                                    "../a/",
                                    "/"};
static const char *const tails[] = {"t", "t", "a", "b/t", "", "$SYS", "#", "#", "+", "+/+/#"};
enum { TAILS_OF_TOPICS = 6 };
#define PICK(w, words) (words)[random_below(&(w)->random, array_len(words))]

struct member {
    struct client client;
    const char *tenant; /* NULL: it is not connected */
};

struct world {
    struct random random;
    struct broker *broker;
    struct member members[MEMBERS];
    struct client backend;
    const char *logging_in; /* the tenant of the CONNECT */
    uint32_t deliveries, responses, takeovers;
};

static enum vet_verdict on_login(void *world, const struct vet_ask *q, struct vet_answer *out,
                                 uint32_t **is_gone)
{
    char name[TEXT_N];
    (void)q, (void)is_gone;
    snprintf(name, sizeof name, "u@a@%s", ((struct world *)world)->logging_in);
    out->username = mem_text(name);
    return VET_ACCEPT;
}

static const char *topic_draw(struct world *w, char out[TEXT_N], uint32_t tails_n)
{
    const char *first = PICK(w, leads), *second = PICK(w, leads);
    snprintf(out, TEXT_N, "%s%s%s", first, second, tails[random_below(&w->random, tails_n)]);
    return out;
}

static void member_connect(struct world *w, struct member *m)
{
    char topic[TEXT_N];
    const uint32_t tenant = random_below(&w->random, array_len(tenants));
    struct connect_how how = {.id = PICK(w, ids), .version = V5};
    how.expiry_s = random_below(&w->random, 2) * 100;
    how.will_topic = random_below(&w->random, 2) ? topic_draw(w, topic, TAILS_OF_TOPICS) : NULL;
    m->tenant = w->logging_in = tenants[tenant];
    client_open(w->broker, &m->client, &how);
    if (tenant >= GOOD_TENANTS || how.id[0] == '$')
        assert_int_equal(m->client.conn.end, CONN_END_REFUSED);
    else if (!how.will_topic)
        assert_int_equal(m->client.conn.state, CONN_OPEN);
}

/* The payload is the true tenant, and the property a forged one. */
static void member_publish(struct world *w, struct member *m)
{
    char topic[TEXT_N];
    uint8_t body[PACKET_MAX], *props = put_text(body, topic_draw(w, topic, TAILS_OF_TOPICS));
    uint8_t *end = props + 1;
    *end++ = PROP_RESPONSE_TOPIC;
    end = put_text(end, topic_draw(w, topic, TAILS_OF_TOPICS));
    *end++ = PROP_USER;
    end = put_text(put_text(end, "tenant"), "a");
    *props = (uint8_t)(end - props - 1);
    client_send(&m->client, random_below(&w->random, 2) ? 0x30 : 0x30 | RETAIN, body,
                bytes_put(end, bytes_str(m->tenant)));
}

/* Takes the next PUBLISH of the client, and returns the tenant of its publisher. n is 0 if there is none. */
static struct bytes message_next(struct client *c, struct publish *p)
{
    struct fault fault;
    struct props it;
    struct prop prop;
    struct frame f;
    do {
        if (!client_has_packet(c))
            return bytes_of(NULL, 0);
        assert_int_equal(frame_peek(c->out + c->at, c->n - c->at, &f), FRAME_OK);
        c->at += f.header_n + f.body_n;
    } while (f.first >> 4 != PACKET_PUBLISH);
    assert_true(
        decode_publish(f.first, c->out + c->at - f.body_n, f.body_n, MQTT_V5, TOPIC_LATER, p, &fault));
    props_init(&it, p->m.props, PROPS_OF_MESSAGE);
    do
        assert_true(props_more(&it) && props_next(&it, &prop, &fault)); /* a message of $SYS fails here */
    while (prop.id != PROP_USER);
    assert_true(bytes_eq(p->m.payload, prop.value) || bytes_eq(p->m.payload, bytes_str("bye")));
    return prop.value;
}

static bool is_below(struct bytes topic, const char *lead, struct bytes tenant)
{
    char root[TEXT_N];
    snprintf(root, sizeof root, "%stenants/%.*s/", lead, (int)tenant.n, (const char *)tenant.p);
    return bytes_starts(topic, bytes_str(root));
}

static void world_check(struct world *w)
{
    struct bytes from, response;
    struct publish p;
    while ((from = message_next(&w->backend, &p)).n) {
        assert_true(is_below(p.m.topic, "", from));
        if (!message_response_topic(p.m.props, &response))
            continue;
        assert_true(is_below(response, "", from) || is_below(response, "$delayed/1/", from));
        w->responses++;
    }
    for (struct member *m = w->members; m < w->members + MEMBERS; m++) {
        for (; m->tenant && (from = message_next(&m->client, &p)).n; w->deliveries++)
            assert_true(bytes_eq(from, bytes_str(m->tenant)));
        if (!m->tenant || m->client.conn.state != CONN_CLOSING)
            continue;
        if (m->client.conn.end == CONN_END_TAKEN_OVER) {
            assert_string_equal(m->tenant, w->logging_in);
            w->takeovers++;
        }
        client_lose(&m->client);
        m->tenant = NULL;
    }
    assert_int_equal(w->backend.conn.state, CONN_OPEN);
}

static void world_step(struct world *w)
{
    char filter[TEXT_N];
    struct member *m = &PICK(w, w->members);
    const uint32_t kind = random_below(&w->random, 20);
    if (!m->tenant)
        member_connect(w, m);
    else if (kind == 0)
        conn_on_lost(&m->client.conn, CONN_END_LOST);
    else if (kind == 1)
        broker_wait(w->broker, 500);
    else if (kind < 10)
        client_subscribe(&m->client, 1, topic_draw(w, filter, array_len(tails)), 0);
    else
        member_publish(w, m);
    broker_commit(w->broker);
    world_check(w);
}

static void world_run(uint64_t seed)
{
    struct world w = {.random = {seed}, .broker = broker_new()};
    const struct vet_ops ops = {.ctx = &w, .ask = on_login};
    struct broker *b = w.broker;
    b->settings.exclusive_available = b->settings.delayed_available = true;
    b->settings.events = ~0u;
    b->conf.vet = &ops;
    broker_power_cycle(b, store_new_mem());
    open_sender(b, &w.backend, &(struct connect_how){.id = "d", .version = V5});
    client_subscribe(&w.backend, 1, "#", 0);
    client_subscribe(&w.backend, 2, "$x/#", 0);
    struct settings listener = b->settings;
    listener.vet = (struct vet_chain){.n = 1, .step = {VET_HTTP}};
    listener.client_attrs = "tenant\t${username_domain}\n";
    listener.publisher_properties = "tenant\t${client_attrs.tenant}\n";
    listener.has_tenants = true;
    listener.mountpoint = MOUNT_OF_TENANTS;
    b->listener = &listener;
    for (uint32_t i = 0; i < STEPS; i++)
        world_step(&w);
    assert_true(w.deliveries && w.responses && w.takeovers);
    for (struct member *m = w.members; m < w.members + MEMBERS; m++)
        if (m->tenant)
            client_lose(&m->client);
    client_lose(&w.backend);
    broker_free(b);
}

static void nothing_leads_out_of_a_tenant(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++)
        world_run(seed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(nothing_leads_out_of_a_tenant)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
