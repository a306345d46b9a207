/* SPDX-License-Identifier: Apache-2.0 */
/* The answer that all has come which was sent before: what if some of that is taken out of the ring? */
#include "node/mesh/mesh_i.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <cmocka.h>

enum { SHARDS = 2, TOKEN = 77 };

/* ---- instead of peer.c and mesh.c, which are not linked --------------------------------------------- */

static struct peer peer;
static uint32_t asked, answered;

struct peer *peer_find(struct mesh *m, const struct node_id *id)
{
    (void)m, (void)id;
    return &peer;
}

uint64_t peers_known(const struct mesh *m)
{
    (void)m;
    return 1;
}

uint64_t peers_reached(const struct mesh *m)
{
    (void)m;
    return peer.wire != NULL;
}

void peer_send(struct mesh *m, struct peer *p, enum rpc_op op, struct bytes body)
{
    (void)m, (void)p, (void)body;
    answered += op == RPC_MARK_REPLY;
}

void mesh_call(struct mesh *m, uint32_t shard, void (*fn)(struct shard *sh, void *arg),
               void (*drop)(void *arg), void *arg)
{
    (void)m, (void)shard, (void)fn;
    asked++;
    drop(arg);
}

uint64_t mesh_stamp(struct mesh *m)
{
    return ++m->random;
}

uint32_t mesh_home(const struct mesh *m, struct bytes client_id)
{
    (void)m, (void)client_id;
    return 0;
}

struct parcel_order *moves_order_dup(const struct parcel_order *o)
{
    (void)o;
    return NULL;
}

/* ---- the ring --------------------------------------------------------------------------------------- */

static void push(enum rpc_op op, struct bytes body)
{
    struct frame_buf *f = frame_buf_new(body.n);
    bytes_put(frame_buf_body(f), body);
    frame_buf_seal(f, op, body.n);
    link_push(&peer.link, f);
}

static uint32_t answers_in_ring(void)
{
    uint32_t n = 0;
    for (uint64_t i = 1; i < peer.link.tx_next; i++)
        n += link_frame_at(&peer.link, i).p[RPC_FRAME_HEADER_N - 1] == RPC_MARK_REPLY;
    return n;
}

static void it_is_given_again_behind_what_is_owed(void **state)
{
    static struct wire wire;
    struct mesh m = {.arena = rpc_arena_new(), .shards_n = SHARDS};
    const struct rpc_mark mark = {.token = TOKEN};
    (void)state;
    list_init(&m.moves.marks);
    link_init(&peer.link, 1 << 20);
    rpc_mark_put(&m.scratch, &mark);
    push(RPC_MARK_REPLY, rpc_buf_bytes(&m.scratch)); /* nothing before it is taken out */
    push(RPC_PUBLISHES, bytes_str("owed from now on"));
    push(RPC_MARK_REPLY, rpc_buf_bytes(&m.scratch));

    marks_take_back(&m, &peer, 2);
    assert_int_equal(answers_in_ring(), 1);
    marks_step(&m, 1, 0);
    assert_int_equal(asked, 0);

    peer.wire = &wire; /* linked, but one of our shards does not know it yet */
    peer.open = 1;
    marks_step(&m, 1, 1);
    assert_int_equal(asked, 0);
    peer.open = 3;
    marks_step(&m, 1, 1);
    assert_int_equal(asked, SHARDS);
    assert_int_equal(answered, 0); /* not before they have sent what they had */

    marks_fini(&m);
    link_fini(&peer.link);
    rpc_buf_fini(&m.scratch);
    rpc_arena_free(m.arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(it_is_given_again_behind_what_is_owed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
