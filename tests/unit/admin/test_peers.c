/* SPDX-License-Identifier: Apache-2.0 */
/* Tests what becomes of the requests to another node when its link is replaced. */
#include "node/admin/peers.h"
#include "node/mesh/mesh.h"
#include "proto/rpc/messages.h"

#include <event2/event.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <cmocka.h>

/* ---- a mesh that keeps the last call; node/mesh is not linked --------------------------------------- */

static struct fixture {
    struct admin_env env;
    struct offload *offload;
    struct peers *peers;
    void (*hook)(void *ctx, const char *from, const struct rpc_admin *a);
    void *hook_ctx;
    uint32_t calls, answers;
    uint64_t id;
    char request[16], answer[16];
} f;

void mesh_admin_hook(struct mesh *m, void (*fn)(void *ctx, const char *from, const struct rpc_admin *a),
                     void *ctx)
{
    (void)m;
    f.hook = fn;
    f.hook_ctx = ctx;
}

bool mesh_admin_send(struct mesh *m, const char *node, const struct rpc_admin *a)
{
    (void)m;
    assert_string_equal(node, "n2");
    if (a->kind != RPC_ADMIN_CALL)
        return true;
    f.calls++;
    f.id = a->id;
    snprintf(f.request, sizeof f.request, "%.*s", (int)a->data.n, (const char *)a->data.p);
    return true;
}

static enum err mesh_call(void *ctx, void (*fn)(struct mesh *m, void *arg), void *arg)
{
    (void)ctx;
    fn(NULL, arg);
    return OK;
}

static void on_linked(void *ctx)
{
    (void)ctx;
}

static void on_answer(void *arg, enum err e, struct bytes answer)
{
    (void)arg;
    f.answers += e == OK;
    snprintf(f.answer, sizeof f.answer, "%.*s", (int)answer.n, answer.n ? (const char *)answer.p : "");
}

/* A frame arrives; NULL stands for a new link. */
static void arrive(const char *from, const struct rpc_admin *a)
{
    f.hook(f.hook_ctx, from, a);
    assert_true(event_base_loop(f.env.base, EVLOOP_NONBLOCK) >= 0);
}

static void piece_arrive(uint64_t id, uint64_t total, uint64_t offset, const char *text)
{
    arrive("n2",
           &(struct rpc_admin){
               .kind = RPC_ADMIN_PIECE, .id = id, .total = total, .offset = offset, .data = bytes_str(text)});
}

static int begin(void **state)
{
    static const struct cluster_view_ops view = {.ask = mesh_call};
    (void)state;
    f = (struct fixture){.env = {.base = event_base_new(), .conf.cluster = &view}};
    f.offload = offload_new(f.env.base);
    f.peers = peers_new(&(struct peers_conf){.env = &f.env, .offload = f.offload, .linked = on_linked});
    return 0;
}

static int end(void **state)
{
    (void)state;
    peers_stop(f.peers);
    offload_free(f.offload);
    peers_free(f.peers);
    event_base_free(f.env.base);
    return 0;
}

/* ---- tests ------------------------------------------------------------------------------------------ */

static void repeatable_request_is_sent_over_the_new_link(void **state)
{
    (void)state;
    peers_ask(f.peers, "n2", bytes_str("look"), PEERS_REPEATABLE, on_answer, NULL);
    const uint64_t first_id = f.id;
    piece_arrive(first_id, 6, 0, "old");
    arrive("n3", NULL);
    assert_int_equal(f.calls, 1);
    *f.request = 0;
    arrive("n2", NULL);
    assert_int_equal(f.calls, 2);
    assert_string_equal(f.request, "look");
    piece_arrive(first_id, 5, 0, "stale");
    piece_arrive(f.id, 3, 0, "new");
    assert_int_equal(f.answers, 1);
    assert_string_equal(f.answer, "new");
    arrive("n2", NULL);
    assert_int_equal(f.calls, 2);
}

static void other_request_is_sent_once_and_still_takes_its_answer(void **state)
{
    (void)state;
    peers_ask(f.peers, "n2", bytes_str("kick"), PEERS_AT_MOST_ONCE, on_answer, NULL);
    arrive("n2", NULL);
    assert_int_equal(f.calls, 1);
    piece_arrive(f.id, 4, 0, "done");
    assert_string_equal(f.answer, "done");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(repeatable_request_is_sent_over_the_new_link, begin, end),
        cmocka_unit_test_setup_teardown(other_request_is_sent_once_and_still_takes_its_answer, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
