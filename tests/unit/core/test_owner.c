/* SPDX-License-Identifier: Apache-2.0 */
/* Whose a session is: who knows a client id has nothing of somebody else's. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "tests/unit/core/broker.h"

#include "node/core/session/session.h"
#include "node/core/shard_i.h"

#include "node/core/session/persist.h"
#include "node/rights/identity.h"
#include "node/core/access/owner.h"
#include "node/core/shard_i.h"
#include "node/core/session/session.h"
#include "node/core/access/vet.h"

/* Everybody who has a user name is known by it. */
static enum vet_verdict know(void *ctx, const struct vet_ask *a, struct vet_answer *out, uint32_t **is_gone)
{
    (void)ctx, (void)out, (void)is_gone;
    return a->username.p ? VET_ACCEPT : VET_NEXT;
}
static const struct vet_ops knows = {.ask = know};

struct who {
    const char *user; /* NULL: none */
    const char *cert; /* likewise, of its certificate */
    bool clean;
};

static struct broker *vetting_broker(void)
{
    struct broker *b = broker_new();
    node_free(b->node);
    b->conf.vet = &knows;
    b->settings.vet = (struct vet_chain){.n = 1, .step = {VET_PASSWORD_FILE}};
    broker_boot(b);
    return b;
}

/* A CONNECT with the client id "panel". */
static void come(struct broker *b, struct client *c, struct who who)
{
    struct conn_peer peer = {"127.0.0.1", 5};
    uint8_t buf[PACKET_MAX];
    *c = (struct client){.broker = b, .version = V5};
    conn_init(&c->conn, b->sh, b->listener ? b->listener : &b->settings, &peer);
    if (who.cert)
        conn_set_identity(&c->conn, identity_new(bytes_str(who.cert), bytes_of(NULL, 0), false));
    uint8_t *p = put_text(buf, "MQTT");
    *p++ = V5;
    *p++ = (uint8_t)((who.clean ? 2 : 0) | (who.user ? 0x80 : 0));
    p = be16_put(p, 0);
    *p++ = 5;
    *p++ = 0x11;
    p = put_text(be32_put(p, 100), "panel");
    if (who.user)
        p = put_text(p, who.user);
    client_send(c, 0x10, buf, p);
}

static void expect_refused(struct broker *b, struct who who)
{
    struct client c;
    come(b, &c, who);
    struct cursor body = expect_packet(&c, 2, NULL);
    uint8_t present = 9, code = 0;
    assert_true(cursor_u8(&body, &present) && cursor_u8(&body, &code));
    assert_int_equal(present, 0);
    assert_int_equal(code, 0x85);
    assert_int_equal(c.conn.end, CONN_END_REFUSED);
    client_lose(&c);
}

static void expect_let(struct broker *b, struct who who)
{
    struct client c;
    come(b, &c, who);
    expect_connack(&c, SESSION_PRESENT);
    client_lose(&c);
    broker_commit(b);
}

static void power_cycle(struct broker *b)
{
    broker_commit(b);
    broker_power_cycle(b, store_mem_clone(b->store));
}

/* A session of this client that is away; a message waits for it. */
static void leave_session(struct broker *b, struct who who)
{
    struct client c, s;
    come(b, &c, who);
    broker_commit(b);
    expect_connack(&c, SESSION_NEW);
    client_subscribe(&c, 1, "t", 1);
    broker_commit(b);
    expect_suback(&c, 1, 1);
    client_lose(&c);
    client_open(b, &s, &sender5);
    expect_connack(&s, SESSION_NEW);
    client_publish(&s, QOS1, 7, "t", "of the owner");
    broker_commit(b);
    expect_ack(&s, PUBACK, 7, 0);
    client_lose(&s);
}

static void another_user_is_refused(void **state)
{
    (void)state;
    struct broker *b = vetting_broker();
    struct client c;
    leave_session(b, (struct who){.user = "anna"});
    for (int start = 0; start < 2; start++) {
        expect_refused(b, (struct who){.user = "eve"});
        expect_refused(b, (struct who){.user = "eve", .clean = true});
        expect_refused(b, (struct who){.user = NULL});
        power_cycle(b); /* the store knows it too */
    }
    come(b, &c, (struct who){.user = "anna"});
    expect_connack(&c, SESSION_PRESENT);
    expect_refused(b, (struct who){.user = "eve"}); /* nor does the owner lose the connection */
    assert_int_equal(c.conn.state, CONN_OPEN);
    client_ack(&c, 0x40, expect_publish(&c, QOS1, "t", "of the owner"));
    client_lose(&c);
    broker_free(b);
}

static void an_ended_session_is_nobodys(void **state)
{
    (void)state;
    struct broker *b = vetting_broker();
    struct client c;
    leave_session(b, (struct who){.user = "anna"});
    b->wall_ms += 101000; /* its timer has not been looked at */
    b->mono_ms += 101000;
    broker_clock_set(b);
    come(b, &c, (struct who){.user = "eve"});
    broker_commit(b);
    expect_connack(&c, SESSION_NEW);
    expect_nothing(&c);
    client_lose(&c);
    broker_free(b);
}

/* A certificate counts where no user name does; a user may have several, or none at another listener. */
static void a_certificate_names_the_owner(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    leave_session(b, (struct who){.cert = "dev-1"});
    expect_refused(b, (struct who){.cert = "dev-2"});
    expect_refused(b, (struct who){.user = "anna"});
    power_cycle(b);
    expect_refused(b, (struct who){.cert = "dev-2"});
    expect_let(b, (struct who){.cert = "dev-1"});
    broker_free(b);
    b = vetting_broker();
    leave_session(b, (struct who){.user = "anna", .cert = "dev-1"});
    expect_let(b, (struct who){.user = "anna"});
    expect_let(b, (struct who){.user = "anna", .cert = "dev-2"});
    expect_refused(b, (struct who){.user = "eve", .cert = "dev-1"});
    broker_free(b);
}

/* Of a record that does not say what was authenticated. */
static void a_user_name_counts_where_no_more_is_known(void **state)
{
    (void)state;
    struct broker *b = vetting_broker();
    leave_session(b, (struct who){.user = "anna"});
    struct session *s = session_find(b->sh, bytes_str("panel"));
    s->owner_proof = OWNER_UNKNOWN;
    expect_refused(b, (struct who){.user = "eve"});
    expect_let(b, (struct who){.user = "anna"});
    free(s->username); /* a token says nothing of who it was */
    s->username = strdup("eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhbm5hIn0.c2lnbmF0dXJl");
    s->owner_proof = OWNER_UNKNOWN;
    expect_let(b, (struct who){.user = "anna"});
    expect_refused(b, (struct who){.user = "eve"});
    broker_free(b);
}

static void nobody_is_asked_without_authentication(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    leave_session(b, (struct who){.user = "anna"});
    expect_let(b, (struct who){.user = NULL});
    expect_let(b, (struct who){.user = "bob"});
    broker_free(b);
}

/* Tenants by what clients call themselves: the mountpoint parts them. */
static void a_mountpoint_of_another_user_is_refused(void **state)
{
    (void)state;
    struct broker *b = broker_new();
    struct settings other = b->settings;
    b->settings.mountpoint = "tenants/${username}/";
    struct client c;
    come(b, &c, (struct who){.user = "anna"});
    broker_commit(b);
    expect_connack(&c, SESSION_NEW);
    client_lose(&c);
    expect_refused(b, (struct who){.user = "eve"});
    expect_let(b, (struct who){.user = "anna"});
    b->listener = &other; /* she comes at another listener */
    expect_let(b, (struct who){.user = "anna"});
    broker_free(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(another_user_is_refused),
        cmocka_unit_test(an_ended_session_is_nobodys),
        cmocka_unit_test(a_certificate_names_the_owner),
        cmocka_unit_test(a_user_name_counts_where_no_more_is_known),
        cmocka_unit_test(nobody_is_asked_without_authentication),
        cmocka_unit_test(a_mountpoint_of_another_user_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
