/* SPDX-License-Identifier: Apache-2.0 */
/* The moment at which a node may take the bans of peers that it has not met before, and has all of them. */
#include "node/core/access/bans_change.h"
#include "node/core/shard_i.h"
#include "node/mesh/mesh_i.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <cmocka.h>

/* Takes the mail for shard 0, and says whether that releases the bans. */
static bool are_released(struct mesh *m)
{
    struct mailbag *bag = mesh_outbox_take(m, 0);
    bool has_call = false;
    for (uint32_t i = 0; bag && i < bag->n; i++)
        has_call |= bag->items[i].u.fn == bans_let_go;
    if (bag)
        mailbag_free(bag);
    return has_call;
}

/* The link to "restored" breaks before that node has answered, so only the mesh knows of it. */
static void bans_wait_for_each_peer_that_has_been_linked(void **state)
{
    static struct mesh m;
    static struct peer peers[] = {{.name = "empty", .features = RPC_FEATURE_BANS},
                                  {.name = "restored", .features = RPC_FEATURE_BANS},
                                  {.name = "never linked", .features = RPC_FEATURE_BANS}};
    (void)state;
    for (; m.peers_end < 3; m.peers_end++)
        m.peers[m.peers_end] = &peers[m.peers_end];
    bans_on_reset(&m, &peers[0]);
    bans_on_reset(&m, &peers[1]);
    mesh_peer_met(&m, "empty");
    assert_false(are_released(&m));
    bans_on_reset(&m, &peers[0]);
    mesh_peer_met(&m, "restored");
    assert_true(are_released(&m));
}

static void a_single_change_is_not_the_list_of_a_peer(void **state)
{
    static struct shard shard;
    static struct node node = {.shards = {&shard}};
    static struct mesh m = {.node = &node};
    static struct peer peer;
    struct rpc_ban ban = {.as = BAN_CLIENT_ID, .who = bytes_str("thief")};
    struct rpc_buf change = {0}, list = {0};
    (void)state;
    m.arena = rpc_arena_new();
    rpc_bans_put(&change, &(struct rpc_bans){.items = &ban, .n = 1, .is_change = true});
    rpc_bans_put(&list, &(struct rpc_bans){.items = &ban, .n = 1});
    assert_true(bans_on_frame(&m, &peer, rpc_buf_bytes(&change)));
    assert_false(peer.has_sent_bans);
    assert_true(bans_on_frame(&m, &peer, rpc_buf_bytes(&list)));
    assert_true(peer.has_sent_bans);
    mailbag_free(mesh_outbox_take(&m, 0));
    rpc_buf_fini(&change);
    rpc_buf_fini(&list);
    rpc_arena_free(m.arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(bans_wait_for_each_peer_that_has_been_linked),
                                       cmocka_unit_test(a_single_change_is_not_the_list_of_a_peer)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
