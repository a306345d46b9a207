/* SPDX-License-Identifier: Apache-2.0 */
/* What a node tells the arbiters of client ids. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "tests/unit/core/cluster_member.h"

#include "node/core/roam/claim.h"
#include "node/core/roam/claim_tell.h"

/* Stamps that are told of the client, oldest first; how many. */
static unsigned stamps_take(struct broker *b, uint64_t *stamps, bool *held, unsigned max)
{
    unsigned n = 0;
    struct mailbag *bag = shard_outbox_take(b->sh, MAIL_TO_CLUSTER);
    for (uint32_t i = 0; bag && i < bag->n; i++) {
        const struct mail *m = &bag->items[i];
        if (m->kind != MAIL_HELD && m->kind != MAIL_UNHELD)
            continue;
        assert_true(n < max);
        held[n] = m->kind == MAIL_HELD;
        stamps[n++] = ((const struct held *)m->arg)->stamp;
    }
    if (bag)
        mailbag_free(bag);
    return n;
}

/* The end of the old session has the stamp of another node's clock, or of one that was set back since. The
 * new one's has to be newer: an arbiter may hear of both at once. */
static void a_clean_start_is_newer_than_what_it_ends(void **state)
{
    (void)state;
    struct broker *b = member_new(1);
    struct client a;
    struct connect_how how = keeper5;
    uint64_t stamps[4];
    bool held[4];
    open_subscribed(b, &a, &keeper5);
    node_peers(b->node)->live = node_peers(b->node)->count = 1;
    stamps_take(b, stamps, held, 4);
    client_lose(&a);
    b->wall_ms -= 3600000;
    broker_clock_set(b);
    how.clean = true;
    client_open(b, &a, &how);
    assert_int_equal(stamps_take(b, stamps, held, 4), 2);
    assert_true(!held[0] && held[1]);
    assert_true(stamps[1] > stamps[0]);
    client_lose(&a);
    broker_free(b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_clean_start_is_newer_than_what_it_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
