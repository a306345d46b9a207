/* SPDX-License-Identifier: Apache-2.0 */
/* The moment at which a node may take the bans of peers that it has not met before. */
#include "node/core/access/bans_change.h"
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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(bans_wait_for_each_peer_that_has_been_linked)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
