/* SPDX-License-Identifier: Apache-2.0 */
/* Two CONNECTs with one client id on one shard, whose logins end in either order. */
#include "tests/unit/core/cluster_member.h"

#include "node/core/access/vet.h"
#include "node/core/roam/claim.h"
#include "proto/base/mem.h"

static uint64_t tokens[2];
static uint32_t gone[2], asked_n;

static enum vet_verdict on_ask(void *ctx, const struct vet_ask *q, struct vet_answer *out, uint32_t **is_gone)
{
    (void)ctx, (void)out;
    tokens[asked_n] = q->token;
    *is_gone = &gone[asked_n++];
    return VET_WAIT;
}

static const struct vet_ops ops = {.ask = on_ask};
static const struct connect_how how = {.id = "same", .version = V5, .clean = true};

/* Both CONNECTs arrive in one millisecond, and wait. */
static struct broker *both_waiting(struct client c[2], uint32_t peers)
{
    struct broker *b = broker_new();
    b->settings.vet = (struct vet_chain){.n = 1, .step = {VET_HTTP}};
    b->conf.vet = &ops;
    join(b, 1);
    node_peers(b->node)->live = node_peers(b->node)->count = peers;
    asked_n = gone[0] = gone[1] = 0;
    client_open(b, &c[0], &how);
    client_open(b, &c[1], &how);
    return b;
}

static void login_end(struct broker *b, unsigned n, enum vet_verdict verdict)
{
    vet_on_answer(b->sh,
                  &(struct vet_answer){.token = tokens[n], .verdict = verdict, .code = RC_NOT_AUTHORIZED});
}

/* The token of the one claim that the shard has made since the last call; 0: it has made none. */
static uint64_t claim_take(struct broker *b)
{
    struct mailbag *bag = shard_outbox_take(b->sh, MAIL_TO_CLUSTER);
    uint64_t token = 0;
    for (uint32_t i = 0; bag && i < bag->n; i++) {
        if (bag->items[i].kind != MAIL_CLAIM)
            continue;
        assert_int_equal(token, 0);
        token = ((const struct claim_order *)bag->items[i].arg)->token;
    }
    if (bag)
        mailbag_free(bag);
    return token;
}

static void claim_end(struct broker *b, struct claim_answer a)
{
    claim_on_answer(b->sh, mem_dup(&a, sizeof a));
}

static void both_check(struct broker *b, struct client c[2], enum conn_end earlier, enum conn_end later)
{
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(c[i].conn.end, i ? later : earlier);
        assert_int_not_equal(c[i].conn.state, CONN_NEW);
    }
    client_lose(&c[0]);
    client_lose(&c[1]);
    assert_int_equal(b->sh->login_order.n, 0);
    broker_free(b);
}

static void the_later_one_ends_the_earlier_login(void **state)
{
    struct client c[2];
    struct broker *b = both_waiting(c, 0);
    (void)state;
    login_end(b, 1, VET_ACCEPT);
    assert_true(gone[0]);
    login_end(b, 0, VET_ACCEPT);
    both_check(b, c, CONN_END_REFUSED, CONN_END_NONE);
}

static void only_logins_of_one_tenant_compete(void **state)
{
    (void)state;
    for (unsigned is_same = 0; is_same < 2; is_same++) {
        struct client c[2];
        struct broker *b = both_waiting(c, 0);
        b->settings.client_attrs = "tenant\t${username}\n";
        b->settings.mountpoint = "${client_attrs.tenant}/";
        b->settings.has_tenants = true;
        client_lose(&c[1]); /* it comes again later, since logins without a tenant are ordered by time */
        broker_wait(b, 1);
        asked_n = 1;
        client_open(b, &c[1], &how);
        vet_on_answer(b->sh, &(struct vet_answer){.token = tokens[1], .username = mem_text("acme")});
        vet_on_answer(
            b->sh, &(struct vet_answer){.token = tokens[0], .username = mem_text(is_same ? "acme" : "beta")});
        both_check(b, c, is_same ? CONN_END_REFUSED : CONN_END_NONE, CONN_END_NONE);
    }
}

static void the_earlier_one_does_not_wait_for_the_later_login(void **state)
{
    struct client c[2];
    struct broker *b = both_waiting(c, 0);
    (void)state;
    login_end(b, 0, VET_ACCEPT);
    assert_int_equal(c[0].conn.state, CONN_OPEN);
    login_end(b, 1, VET_ACCEPT);
    both_check(b, c, CONN_END_TAKEN_OVER, CONN_END_NONE);
}

static void the_earlier_one_waits_for_the_claim_of_the_later_one(void **state)
{
    (void)state;
    for (unsigned is_denied = 0; is_denied < 2; is_denied++) {
        struct client c[2];
        struct broker *b = both_waiting(c, 1);
        login_end(b, 1, VET_ACCEPT);
        const uint64_t token = claim_take(b);
        login_end(b, 0, VET_ACCEPT);
        broker_wait(b, 2 * WHEEL_TICK_MS);
        assert_int_equal(claim_take(b), 0);
        claim_end(b, (struct claim_answer){.token = token, .is_denied = is_denied});
        broker_wait(b, WHEEL_TICK_MS);
        claim_end(b, (struct claim_answer){.token = claim_take(b)});
        both_check(b, c, is_denied ? CONN_END_NONE : CONN_END_REFUSED,
                   is_denied ? CONN_END_REFUSED : CONN_END_NONE);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_later_one_ends_the_earlier_login),
        cmocka_unit_test(only_logins_of_one_tenant_compete),
        cmocka_unit_test(the_earlier_one_does_not_wait_for_the_later_login),
        cmocka_unit_test(the_earlier_one_waits_for_the_claim_of_the_later_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
