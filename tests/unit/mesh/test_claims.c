/* SPDX-License-Identifier: Apache-2.0 */
/* A CONNECT that waits for its session goes on when nobody is left who could bring it. */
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
static unsigned asked;             /* peers that were told to hand over, a bit each */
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

uint64_t peers_known(const struct mesh *m)
{
    (void)m;
    return 3;
}

uint64_t peers_reached(const struct mesh *m)
{
    return (uint64_t)peer_is_reachable(m->peers[0]) | (uint64_t)peer_is_reachable(m->peers[1]) << 1;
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

void moves_answer(struct mesh *m, const struct rpc_release *r, struct bytes client_id,
                  enum rpc_parcel_kind kind)
{
    (void)m, (void)r, (void)client_id, (void)kind;
}

void moves_release(struct mesh *m, const struct rpc_release *r)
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
    ids_claim(m, 0, TOKEN, bytes_str("c"), false);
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

/* Both were to hand over; one has done so, and the other one finds that it has nothing. */
static void nothing_after_all(void **state)
{
    struct mesh *m = *state;
    wait_ms(m, ASKED_MS);
    assert_int_equal(asked, 3);
    claim_on_moving(m, &peers[0], TOKEN);
    claim_on_moving(m, &peers[1], TOKEN);
    ids_on_ready(m, TOKEN, &peers[1].id);
    assert_int_equal(answer.token, 0);
    claim_on_none(m, &peers[0], TOKEN, 0, false);
    assert_int_equal(answer.token, TOKEN);
}

/* It was there, and is at a node that the arbiter does not reach. */
static void it_has_left(void **state)
{
    struct mesh *m = *state;
    claim_on_none(m, &peers[1], TOKEN, 0, true);
    assert_int_equal(asked, 3);
    assert_int_equal(answer.token, 0);
    claim_on_moving(m, &peers[0], TOKEN);
    ids_on_ready(m, TOKEN, &peers[0].id);
    assert_int_equal(answer.token, TOKEN);
    assert_int_equal(answer.elsewhere, 0);
}

/* The client has connected once more meanwhile, and the session comes for its first CONNECT. */
static void it_comes_for_the_next_one_too(void **state)
{
    struct mesh *m = *state;
    ids_claim(m, 0, TOKEN + 1, bytes_str("other"), false);
    ids_claim(m, 0, TOKEN + 2, bytes_str("c"), false);
    claim_on_moving(m, &peers[1], TOKEN + 2);
    claim_on_moving(m, &peers[1], TOKEN);
    ids_on_ready(m, TOKEN, &peers[1].id);
    assert_int_equal(answer.token, TOKEN + 2); /* the newest goes on last */
    assert_true(claim_is_for(m, TOKEN + 1, bytes_str("other")));
    assert_false(claim_is_for(m, TOKEN, bytes_str("c")));
}

/* The holder has begun, and its link breaks. The others are asked, and nobody waits for its return. */
static void its_link_breaks(void **state)
{
    struct mesh *m = *state;
    claim_on_moving(m, &peers[1], TOKEN);
    peers[1].wire = NULL;
    peers[1].unlinked_ms = m->now_ms;
    wait_ms(m, CLAIM_MS - 1);
    assert_int_equal(asked, 0);
    wait_ms(m, 1);
    assert_int_equal(asked, 1);
    assert_int_equal(answer.token, 0);
    claim_on_none(m, &peers[0], TOKEN, 0, false);
    assert_int_equal(answer.token, TOKEN);
}

/* Its conversation begins anew, and with it the move: it is told once more. */
static void it_has_forgotten(void **state)
{
    struct mesh *m = *state;
    claim_on_moving(m, &peers[1], TOKEN);
    claims_on_reset(m, &peers[1]);
    wait_ms(m, 1);
    assert_int_equal(asked, 3);
    assert_int_equal(answer.token, 0);
}

/* The holder has to wait for something itself. Meanwhile the others are asked; one of them has an older
 * session. */
static void a_promise_is_no_session(void **state)
{
    struct mesh *m = *state;
    claim_on_promise(m, &peers[1], TOKEN);
    wait_ms(m, ASKED_MS);
    assert_int_equal(asked, 3);
    wait_ms(m, CLAIM_MS);
    assert_int_equal(answer.token, 0);
    claim_on_moving(m, &peers[0], TOKEN);
    ids_on_ready(m, TOKEN, &peers[0].id);
    wait_ms(m, 2 * CLAIM_MS);
    assert_int_equal(answer.token, 0);
    claim_on_moving(m, &peers[1], TOKEN);
    ids_on_ready(m, TOKEN, &peers[1].id);
    assert_int_equal(answer.token, TOKEN);
}

static void a_promise_that_is_not_kept(void **state)
{
    struct mesh *m = *state;
    claim_on_promise(m, &peers[1], TOKEN);
    wait_ms(m, 2400);
    claim_on_promise(m, &peers[1], TOKEN);
    assert_int_equal(answer.token, 0);
    wait_ms(m, 200);
    assert_int_equal(answer.token, TOKEN);
    assert_true(answer.may_be_split);
}

/* It may be back by the time that the CONNECT goes on. */
static void a_member_that_was_away_may_have_a_session(void **state)
{
    struct mesh *m = *state;
    peers[1].wire = NULL;
    wait_ms(m, ASKED_MS);
    claim_on_none(m, &peers[0], TOKEN, 0, false);
    assert_int_equal(answer.token, TOKEN);
    assert_true(answer.may_be_split);
}

/* The arbiter was asked again, when its link had broken, and by then takes this node for the holder. */
static void a_second_answer_denies_nothing(void **state)
{
    struct mesh *m = *state;
    claim_on_grant(m, &peers[0], TOKEN, &(struct grant){.stamp = 9, .knows = 2});
    assert_int_equal(answer.token, 0);
    claim_on_moving(m, &peers[1], TOKEN);
    ids_on_ready(m, TOKEN, &peers[1].id);
    assert_int_equal(answer.token, TOKEN);
}

/* Tokens of different nodes, and of one before and after a start, are alike. */
static void a_token_is_one_clients(void **state)
{
    struct mesh *m = *state;
    assert_true(claim_is_for(m, TOKEN, bytes_str("c")));
    assert_false(claim_is_for(m, TOKEN, bytes_str("d")));
    assert_false(claim_is_for(m, 0, bytes_str("c")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(nothing_after_all, begin, end),
        cmocka_unit_test_setup_teardown(it_has_left, begin, end),
        cmocka_unit_test_setup_teardown(it_comes_for_the_next_one_too, begin, end),
        cmocka_unit_test_setup_teardown(its_link_breaks, begin, end),
        cmocka_unit_test_setup_teardown(it_has_forgotten, begin, end),
        cmocka_unit_test_setup_teardown(a_promise_is_no_session, begin, end),
        cmocka_unit_test_setup_teardown(a_promise_that_is_not_kept, begin, end),
        cmocka_unit_test_setup_teardown(a_member_that_was_away_may_have_a_session, begin, end),
        cmocka_unit_test_setup_teardown(a_second_answer_denies_nothing, begin, end),
        cmocka_unit_test_setup_teardown(a_token_is_one_clients, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
