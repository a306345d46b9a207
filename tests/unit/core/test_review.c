/* SPDX-License-Identifier: Apache-2.0 */
/* When a shard reviews its logins, and what it does with answers that come late or not at all. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "tests/unit/core/broker.h"

#include "node/core/access/review.h"
#include "node/core/access/review_walk.h"
#include "node/core/access/vet.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "node/rights/acl.h"
#include "proto/base/mem.h"

enum { DENIED = 0x87, NOBODY_HEARS = 0x10, MANY = 1000 };

/* A user source. The test answers its questions, in their order. */
static struct {
    struct vet_changes changes;
    struct list asked;
    const char *rows;
    unsigned local_reviews;
    bool has_local_users;
} source;

static struct acl *rows_read(void)
{
    struct acl_fault fault;
    return acl_parse_own(bytes_str(source.rows), false, &fault);
}

static enum vet_verdict on_ask(void *ctx, const struct vet_ask *q, struct vet_answer *out, uint32_t **is_gone)
{
    (void)ctx, (void)is_gone;
    out->username = mem_dup(q->client_id.p, q->client_id.n);
    out->credential.kind = source.has_local_users ? CREDENTIAL_BUILT_IN : CREDENTIAL_SOURCE;
    out->acl = source.has_local_users ? NULL : rows_read();
    out->has_source_rights = true;
    return VET_ACCEPT;
}

static struct vet_changes on_changes(void *ctx)
{
    (void)ctx;
    return source.changes;
}

static void on_review(void *ctx, struct review *r)
{
    (void)ctx, (void)r;
    source.local_reviews++;
}

static void on_review_later(void *ctx, struct review *r)
{
    (void)ctx;
    acl_unref(r->rights.acl);
    r->rights.acl = rows_read();
    list_push(&source.asked, &r->link);
}

static struct review *question_take(void)
{
    assert_false(list_is_empty(&source.asked));
    return container_of(list_pop(&source.asked), struct review, link);
}

static unsigned answer_all(struct broker *b)
{
    unsigned n = 0;
    for (; !list_is_empty(&source.asked); n++)
        reviews_on_answer(b->sh, question_take());
    return n;
}

static struct broker *reviewing_broker(void)
{
    static const struct vet_ops ops = {
        .ask = on_ask, .changes = on_changes, .review = on_review, .review_later = on_review_later};
    struct broker *b = broker_new();
    node_free(b->node);
    memset(&source, 0, sizeof source);
    source.changes.has_sources = true;
    source.rows = "source db\nallow all all old\n";
    list_init(&source.asked);
    b->conf.vet = &ops;
    b->settings.vet = (struct vet_chain){.n = 1, .step = {VET_SOURCES}};
    broker_boot(b);
    broker_wait(b, WHEEL_TICK_MS);
    return b;
}

static void refresh(struct broker *b)
{
    for (struct refresh r = {0}; !r.is_done;)
        reviews_refresh(b->sh, &r);
}

static bool has_rows(const struct client *c)
{
    return bytes_eq(acl_text(conn_extra(&c->conn)->acl), bytes_str(source.rows));
}

/* Returns false if the PUBLISH waits. */
static bool publish_try(struct client *c, const char *topic)
{
    uint8_t packet[PACKET_MAX] = {0x30 | QOS1};
    uint8_t *end = be16_put(put_text(packet + 2, topic), 1);
    *end++ = 0;
    packet[1] = (uint8_t)(end - packet - 2);
    const bool is_taken = conn_feed(&c->conn, packet, (size_t)(end - packet)) > 0;
    client_pull(c);
    return is_taken;
}

static struct client *many_open(struct broker *b)
{
    struct client *clients = calloc(MANY, sizeof *clients);
    assert_non_null(clients);
    for (unsigned i = 0; i < MANY; i++) {
        char id[16];
        snprintf(id, sizeof id, "c%u", i);
        client_open(b, &clients[i], &(struct connect_how){.id = id, .version = V5, .clean = true});
    }
    return clients;
}

static void many_free(struct broker *b, struct client *clients)
{
    for (unsigned i = 0; i < MANY; i++)
        client_lose(&clients[i]);
    free(clients);
    broker_free(b);
}

static void a_change_of_users_is_walked_in_slices(void **state)
{
    (void)state;
    struct broker *b = reviewing_broker();
    source.has_local_users = true;
    struct client *clients = many_open(b);
    source.changes.users++;
    reviews_tick(b->sh);
    assert_in_range(source.local_reviews, 1, MANY / 2);
    broker_wait(b, 1000);
    assert_int_equal(source.local_reviews, MANY);
    assert_true(list_is_empty(&source.asked));
    many_free(b, clients);
}

static void a_change_during_a_walk_reaches_those_that_it_has_passed(void **state)
{
    (void)state;
    struct broker *b = reviewing_broker();
    struct client *clients = many_open(b);
    refresh(b);
    for (unsigned i = 0; i < MANY / 2; i++)
        reviews_on_answer(b->sh, question_take());
    source.rows = "source db\nallow all all new\n";
    refresh(b);
    assert_in_range(answer_all(b), MANY, MANY + 20);
    for (unsigned i = 0; i < MANY; i++)
        assert_true(has_rows(&clients[i]));
    many_free(b, clients);
}

static void a_stall_of_the_source_delays_no_later_reading(void **state)
{
    (void)state;
    struct broker *b = reviewing_broker();
    for (char id[] = "a"; id[0] <= 'z'; id[0]++) {
        struct client away;
        client_open(b, &away, &(struct connect_how){.id = id, .version = V311});
        client_lose(&away);
    }
    source.changes.interval_ms = 2000;
    broker_wait(b, 10000);
    assert_true(answer_all(b) >= 26);
    broker_wait(b, 2000 + WHEEL_TICK_MS);
    assert_true(answer_all(b) >= 26);
    broker_free(b);
}

static void an_answer_never_reaches_a_later_login(void **state)
{
    (void)state;
    struct broker *b = reviewing_broker();
    struct client first, second;
    client_open(b, &first, &keeper5);
    refresh(b);
    struct review *late = question_take();
    late->refusal = "of the first password";
    client_open(b, &second, &keeper5);
    reviews_on_answer(b->sh, late);
    assert_int_equal(second.conn.state, CONN_OPEN);
    client_lose(&first);
    client_lose(&second);
    broker_free(b);
}

static void a_failed_review_is_repeated_after_a_pause(void **state)
{
    (void)state;
    struct broker *b = reviewing_broker();
    struct client c;
    client_open(b, &c, &sender5);
    refresh(b);
    struct review *failed = question_take();
    failed->is_incomplete = true;
    reviews_on_answer(b->sh, failed);
    source.rows = "source db\nallow all all new\n";
    broker_wait(b, 1000);
    assert_int_equal(answer_all(b), 0);
    broker_wait(b, 3000);
    assert_int_equal(answer_all(b), 1);
    assert_true(has_rows(&c));
    client_lose(&c);
    broker_free(b);
}

static void a_denied_packet_waits_for_a_reading_that_begins_after_it(void **state)
{
    (void)state;
    struct broker *b = reviewing_broker();
    struct client c;
    client_open(b, &c, &sender5);
    expect_connack(&c, SESSION_NEW);
    refresh(b);
    source.rows = "source db\nallow all all new\n";
    assert_false(publish_try(&c, "new"));
    reviews_on_answer(b->sh, question_take());
    assert_true(c.conn.read_paused);
    assert_int_equal(answer_all(b), 1);
    assert_true(publish_try(&c, "new"));
    expect_ack(&c, PUBACK, 1, NOBODY_HEARS);
    client_lose(&c);
    broker_free(b);
}

static void a_client_that_is_always_denied_seldom_waits_and_never_for_long(void **state)
{
    (void)state;
    struct broker *b = reviewing_broker();
    struct client c;
    unsigned waits = 0;
    client_open(b, &c, &sender5);
    expect_connack(&c, SESSION_NEW);
    for (unsigned i = 0; i < 100; i++) {
        if (!publish_try(&c, "closed")) {
            waits += answer_all(b);
            assert_true(publish_try(&c, "closed"));
        }
        expect_ack(&c, PUBACK, 1, DENIED);
    }
    assert_int_equal(waits, 5);
    broker_wait(b, 10000);
    assert_false(publish_try(&c, "closed"));
    broker_wait(b, 2000);
    assert_true(publish_try(&c, "closed"));
    expect_ack(&c, PUBACK, 1, DENIED);
    client_lose(&c);
    assert_int_equal(answer_all(b), 1);
    broker_free(b);
}

/* Answers in order, and returns how many questions come before the next one about this client. */
static unsigned answer_up_to(struct broker *b, const struct client *c)
{
    for (unsigned n = 0;; n++) {
        struct review *r = question_take();
        const bool is_found = r->session == c->conn.session;
        reviews_on_answer(b->sh, r);
        if (is_found)
            return n;
    }
}

static void a_request_for_a_user_does_not_queue_behind_denied_clients(void **state)
{
    (void)state;
    struct broker *b = reviewing_broker();
    struct client *clients = many_open(b), named;
    client_open(b, &named, &(struct connect_how){.id = "anna", .version = V5, .clean = true});
    for (unsigned i = 0; i < MANY; i++)
        publish_try(&clients[i], "closed");
    for (unsigned i = 0; i < 2; i++) { /* the second request finds the first one under way */
        reviews_refresh(b->sh, &(struct refresh){.username = bytes_str("anna")});
        source.rows = "source db\nallow all all new\n";
    }
    assert_in_range(answer_up_to(b, &named), 0, MANY / 10);
    assert_false(has_rows(&named));
    assert_in_range(answer_up_to(b, &named), 0, MANY / 10);
    assert_true(has_rows(&named));
    answer_all(b);
    assert_true(has_rows(&clients[MANY - 1]));
    client_lose(&named);
    many_free(b, clients);
}

static void a_new_user_is_told_from_a_restored_one(void **state)
{
    (void)state;
    const struct credential row = {.kind = CREDENTIAL_SOURCE, .origin = 1, .password = 1};
    const struct credential other_row = {.kind = CREDENTIAL_SOURCE, .origin = 1, .password = 2};
    const struct credential moved = {.kind = CREDENTIAL_SOURCE, .origin = 2, .password = 2};
    const struct credential first = {.kind = CREDENTIAL_BUILT_IN, .password = 1};
    const struct credential second = {.kind = CREDENTIAL_BUILT_IN, .origin = 7, .password = 2};
    assert_true(credential_may_be_of_new_user(row, true, other_row));
    assert_false(credential_may_be_of_new_user(row, false, other_row));
    assert_false(credential_may_be_of_new_user(row, true, row));
    assert_false(credential_may_be_of_new_user(row, true, moved));
    assert_false(credential_may_be_of_new_user(row, true, second));
    assert_true(credential_may_be_of_new_user(first, false, second));
    assert_false(
        credential_may_be_of_new_user(second, false, first)); /* from a backup, without its lineage */
}

static void a_credential_keeps_its_stored_form(void **state)
{
    (void)state;
    const uint64_t stored = 0x89abcdef12345634;
    const struct credential c = credential_unpack(stored);
    assert_true(c.password == 0x89abcdef && c.origin == 0x123456 && c.kind == CREDENTIAL_SOURCE);
    assert_true(c.has_assigned_id && c.has_token_acl);
    assert_int_equal(credential_pack(c), stored);
    assert_int_equal(credential_pack(credential_unpack(stored | 15)), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_change_of_users_is_walked_in_slices),
        cmocka_unit_test(a_change_during_a_walk_reaches_those_that_it_has_passed),
        cmocka_unit_test(a_stall_of_the_source_delays_no_later_reading),
        cmocka_unit_test(an_answer_never_reaches_a_later_login),
        cmocka_unit_test(a_failed_review_is_repeated_after_a_pause),
        cmocka_unit_test(a_denied_packet_waits_for_a_reading_that_begins_after_it),
        cmocka_unit_test(a_client_that_is_always_denied_seldom_waits_and_never_for_long),
        cmocka_unit_test(a_request_for_a_user_does_not_queue_behind_denied_clients),
        cmocka_unit_test(a_new_user_is_told_from_a_restored_one),
        cmocka_unit_test(a_credential_keeps_its_stored_form),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
