/* SPDX-License-Identifier: Apache-2.0 */
/* Linked into covey-edge, the broker of the tests that send every client through a tunnel. It replicates
 * clean sessions too. With EDGE_LEADS=never the node leads no partition, and with 0 or 1 only in even or odd
 * seconds. The linker puts these functions in the place of the real ones (--wrap). */
#include "cluster/raft/io/host.h"
#include "node/replication/io/replication.h"
#include "proto/base/clock.h"

#include <stdlib.h>
#include <string.h>

typeof(replication_new) real_replication_new __asm__("__real_replication_new");
typeof(replication_new) test_replication_new __asm__("__wrap_replication_new");
typeof(host_set_mode) real_host_set_mode __asm__("__real_host_set_mode");
typeof(host_set_mode) test_host_set_mode __asm__("__wrap_host_set_mode");

enum err test_replication_new(struct replication **out, struct partition_conf *partitions,
                              const struct replication_conf *conf)
{
    const enum err e = real_replication_new(out, partitions, conf);
    partitions->takes_clean = !getenv("EDGE_LEAVES_CLEAN");
    return e;
}

static bool has_all_voters(struct multiraft *node)
{
    struct multiraft_health health = {0};
    for (uint32_t group = 0; node && group < 16; group++) {
        multiraft_health(node, group, &health);
        if (health.voters_n < 3)
            return false;
    }
    return node != NULL;
}

/* A node that stops hands over its leads, and gets no new copies. */
void test_host_set_mode(struct host *h, enum multiraft_mode mode)
{
    const char *leads = getenv("EDGE_LEADS");
    const bool may_lead =
        !leads || (strcmp(leads, "never") != 0 && mono_ms() / 1000 % 2 == (uint64_t)(leads[0] - '0'));
    const bool steps_aside = mode == MULTIRAFT_SERVING && !may_lead && has_all_voters(host_node(h));
    real_host_set_mode(h, steps_aside ? MULTIRAFT_STOPPING : mode);
}
