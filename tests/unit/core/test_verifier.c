/* SPDX-License-Identifier: Apache-2.0 */
/* A CONNECT waits while its password is checked against the session of a user who was created again. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "tests/unit/core/broker.h"

#include "node/core/access/vet.h"
#include "proto/base/mem.h"

/* The built-in database. The test answers its checks. */
static struct {
    bool is_recreated;
    unsigned checks;
    uint64_t token;
    uint32_t is_gone;
} database;

static enum vet_verdict on_ask(void *ctx, const struct vet_ask *q, struct vet_answer *out, uint32_t **is_gone)
{
    (void)ctx, (void)q, (void)is_gone;
    out->credential = (struct credential){
        .kind = CREDENTIAL_BUILT_IN, .password = 1u + database.is_recreated, .origin = database.is_recreated};
    out->verifier = mem_text(database.is_recreated ? "new" : "old");
    return VET_ACCEPT;
}

static void on_verify(void *ctx, const struct vet_ask *q, struct bytes verifier, uint32_t **is_gone)
{
    (void)ctx;
    assert_true(bytes_eq(verifier, bytes_str("old")) && bytes_eq(q->password, bytes_str("secret")));
    database.checks++;
    database.token = q->token;
    *is_gone = &database.is_gone;
}

static void login_send(struct broker *b, struct client *c)
{
    uint8_t buf[PACKET_MAX];
    *c = (struct client){.broker = b, .version = V5};
    conn_init(&c->conn, b->sh, &b->settings, &(struct conn_peer){"127.0.0.1", 5});
    uint8_t *p = put_text(buf, "MQTT");
    *p++ = V5;
    *p++ = 0xc0; /* a user name and a password */
    p = be16_put(p, 0);
    *p++ = 5;
    *p++ = 0x11; /* Session Expiry Interval */
    client_send(c, 0x10, buf, put_text(put_text(put_text(be32_put(p, 100), "box"), "anna"), "secret"));
    broker_commit(b);
}

static void check_answer(struct broker *b, uint64_t token, enum vet_verdict verdict)
{
    vet_on_answer(b->sh, &(struct vet_answer){.token = token, .verdict = verdict, .code = RC_SERVER_BUSY});
    broker_commit(b);
}

static struct broker *broker_with_old_session(void)
{
    static const struct vet_ops ops = {.ask = on_ask, .verify = on_verify};
    struct broker *b = broker_new();
    struct client c;
    node_free(b->node);
    memset(&database, 0, sizeof database);
    b->conf.vet = &ops;
    b->settings.vet = (struct vet_chain){.n = 1, .step = {VET_DATABASE}};
    broker_boot(b);
    login_send(b, &c);
    expect_connack(&c, SESSION_NEW);
    client_lose(&c);
    broker_commit(b);
    broker_power_cycle(b, store_mem_clone(b->store));
    database.is_recreated = true;
    return b;
}

static void only_the_first_login_is_checked(void **state)
{
    (void)state;
    for (int fits = 0; fits < 2; fits++) {
        struct broker *b = broker_with_old_session();
        struct client c;
        login_send(b, &c);
        assert_int_equal(c.conn.state, CONN_NEW);
        check_answer(b, database.token, fits ? VET_ACCEPT : VET_NEXT);
        expect_connack(&c, fits ? SESSION_PRESENT : SESSION_NEW);
        assert_null(c.conn.extra);
        client_lose(&c);
        login_send(b, &c);
        expect_connack(&c, SESSION_PRESENT);
        assert_int_equal(database.checks, 1);
        client_lose(&c);
        broker_free(b);
    }
}

static void the_session_outlasts_checks_that_decide_nothing(void **state)
{
    struct broker *b = broker_with_old_session();
    struct client busy, gone, overtaken, last;
    (void)state;
    login_send(b, &busy);
    check_answer(b, database.token, VET_REFUSE);
    assert_int_equal(busy.conn.end, CONN_END_REFUSED);
    client_lose(&busy);
    login_send(b, &gone);
    client_lose(&gone);
    assert_int_equal(database.is_gone, 1);
    check_answer(b, database.token, VET_NEXT);
    login_send(b, &overtaken);
    const uint64_t late = database.token;
    login_send(b, &last);
    check_answer(b, database.token, VET_ACCEPT);
    expect_connack(&last, SESSION_PRESENT);
    check_answer(b, late, VET_ACCEPT);
    assert_int_equal(overtaken.conn.end, CONN_END_REFUSED);
    assert_int_equal(last.conn.state, CONN_OPEN);
    client_lose(&overtaken);
    client_lose(&last);
    broker_free(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_first_login_is_checked),
        cmocka_unit_test(the_session_outlasts_checks_that_decide_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
