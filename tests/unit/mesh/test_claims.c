/* SPDX-License-Identifier: Apache-2.0 */
/* A CONNECT that waits for its client id goes on when nobody is left who could hold it. */
#include "node/mesh/claims.h"

#include "proto/base/mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <cmocka.h>

enum { TOKEN = 77, CLAIM_MS = 500, ASKED_MS = 100 };

/* ---- instead of the other files of the folder, which are not linked ---------------------------------- */

static struct peer peers[2];
static struct wire *const some_wire = (struct wire *)peers; /* never looked into */
static unsigned asked;             /* peers that were told to release the id, a bit each */
static struct claim_answer answer; /* token 0: the CONNECT waits */

struct peer *peer_find(struct mesh *m, const struct node_id *id)
{
    for (uint32_t i = 0; i < 2; i++)
        if (node_id_eq(&m->peers[i]->id, id))
            return m->peers[i];
    return NULL;
}

void peer_send(struct mesh *m, struct peer *p, enum rpc_op op, struct bytes body)
{
    (void)m, (void)body;
    asked |= (unsigned)(op == RPC_RELEASE) << p->number;
}

void mesh_call(struct mesh *m, uint32_t shard, void (*fn)(struct shard *sh, void *arg),
               void (*drop)(void *arg), void *arg)
{
    (void)m, (void)shard;
    if (fn == claim_on_answer)
        answer = *(struct claim_answer *)arg;
    drop(arg);
}

uint64_t mesh_stamp(struct mesh *m)
{
    return ++m->random;
}

void mesh_stamp_see(struct mesh *m, uint64_t stamp)
{
    (void)m, (void)stamp;
}

const struct node_id *ids_arbiter(const struct mesh *m, struct bytes client_id)
{
    (void)client_id;
    return &m->peers[0]->id;
}

struct grant ids_decide_here(struct mesh *m, const struct rpc_claim *c)
{
    (void)m, (void)c;
    return (struct grant){0};
}

void ids_send(struct mesh *m, struct peer *p)
{
    (void)m, (void)p;
}

void released_send(struct mesh *m, const struct node_id *to, const struct rpc_released *r)
{
    (void)m, (void)to, (void)r;
}

void releases_ask(struct mesh *m, const struct rpc_release *r)
{
    (void)m, (void)r;
}

/* ---- the claim -------------------------------------------------------------------------------------- */

/* Two other nodes are linked; the first one looks after the id, and says that the second one has it. */
static int begin(void **state)
{
    struct mesh *m = *state = mem_zalloc(sizeof *m);
    m->conf.claim_ms = CLAIM_MS;
    m->now_ms = 10000;
    m->shards_n = 1;
    list_init(&m->claims);
    for (uint32_t i = 0; i < 2; i++) {
        peers[i] = (struct peer){.number = i, .id = {{(uint8_t)(i + 1)}}, .wire = some_wire};
        m->peers[i] = &peers[i];
        m->peers_end = i + 1;
    }
    asked = 0;
    answer = (struct claim_answer){0};
    struct claim_order *o = mem_zalloc(sizeof *o + 1);
    o->token = TOKEN;
    o->client_id[o->client_id_n++] = 'c';
    ids_on_order(m, o);
    claim_on_grant(m, &peers[0], TOKEN,
                   &(struct grant){.stamp = 9, .has_holder = true, .holder = peers[1].id});
    return 0;
}

static int end(void **state)
{
    struct mesh *m = *state;
    claims_drop(m);
    rpc_buf_fini(&m->scratch);
    free(m);
    return 0;
}

static void wait_ms(struct mesh *m, uint64_t ms)
{
    m->now_ms += ms;
    claims_step(m);
}

static void reply(struct mesh *m, uint32_t peer, struct rpc_released r)
{
    r.token = TOKEN;
    r.client_id = r.client_id.n ? r.client_id : bytes_str("c");
    claim_on_released(m, &peers[peer], &r);
}

static const struct rpc_released done = {.kind = RPC_RELEASED_DONE};

static void the_holder_releases_it(void **state)
{
    struct mesh *m = *state;
    assert_int_equal(answer.token, 0);
    reply(m, 1, done);
    assert_int_equal(answer.token, TOKEN);
    assert_int_equal(asked, 0);
}

static void all_are_asked_when_the_holder_is_silent(void **state)
{
    struct mesh *m = *state;
    wait_ms(m, ASKED_MS);
    assert_int_equal(asked, 3);
    reply(m, 1, done);
    assert_int_equal(answer.token, 0);
    reply(m, 0, done);
    assert_int_equal(answer.token, TOKEN);
}

/* The client was at the holder, and is at a node that the arbiter does not reach. */
static void the_client_has_left_the_holder(void **state)
{
    struct mesh *m = *state;
    reply(m, 1, (struct rpc_released){.has_left = true});
    assert_int_equal(asked, 3);
    assert_int_equal(answer.token, 0);
    reply(m, 0, done);
    assert_int_equal(answer.token, TOKEN);
}

static void a_broken_link_is_waited_for_until_the_timeout(void **state)
{
    struct mesh *m = *state;
    peers[1].wire = NULL;
    peers[1].unlinked_ms = m->now_ms;
    wait_ms(m, ASKED_MS);
    assert_int_equal(asked, 1);
    reply(m, 0, done);
    wait_ms(m, CLAIM_MS - ASKED_MS - 1);
    assert_int_equal(answer.token, 0);
    wait_ms(m, 1);
    assert_int_equal(answer.token, TOKEN);
}

static void a_peer_whose_link_is_reset_is_told_again(void **state)
{
    struct mesh *m = *state;
    wait_ms(m, ASKED_MS);
    asked = 0;
    claims_on_reset(m, &peers[1]);
    wait_ms(m, 1);
    assert_int_equal(asked, 2);
    assert_int_equal(answer.token, 0);
}

static void a_holder_gets_more_time_once(void **state)
{
    struct mesh *m = *state;
    reply(m, 1, (struct rpc_released){.kind = RPC_RELEASED_WAIT});
    wait_ms(m, 2400);
    reply(m, 1, (struct rpc_released){.kind = RPC_RELEASED_WAIT});
    assert_int_equal(answer.token, 0);
    wait_ms(m, 200);
    assert_int_equal(answer.token, TOKEN);
}

/* The arbiter was asked again, when its link had broken, and by then takes this node for the holder. */
static void a_second_grant_ends_no_wait(void **state)
{
    struct mesh *m = *state;
    claim_on_grant(m, &peers[0], TOKEN, &(struct grant){.stamp = 9, .knows = 2});
    assert_int_equal(answer.token, 0);
    reply(m, 1, done);
    assert_int_equal(answer.token, TOKEN);
}

/* Tokens of different nodes, and of one before and after a start, are alike. */
static void an_answer_about_another_client_is_ignored(void **state)
{
    struct mesh *m = *state;
    reply(m, 1, (struct rpc_released){.client_id = bytes_str("d")});
    assert_int_equal(answer.token, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_holder_releases_it, begin, end),
        cmocka_unit_test_setup_teardown(all_are_asked_when_the_holder_is_silent, begin, end),
        cmocka_unit_test_setup_teardown(the_client_has_left_the_holder, begin, end),
        cmocka_unit_test_setup_teardown(a_broken_link_is_waited_for_until_the_timeout, begin, end),
        cmocka_unit_test_setup_teardown(a_peer_whose_link_is_reset_is_told_again, begin, end),
        cmocka_unit_test_setup_teardown(a_holder_gets_more_time_once, begin, end),
        cmocka_unit_test_setup_teardown(a_second_grant_ends_no_wait, begin, end),
        cmocka_unit_test_setup_teardown(an_answer_about_another_client_is_ignored, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
