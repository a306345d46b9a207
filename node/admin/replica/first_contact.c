/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/replica/first_contact.h"

#include "node/admin/replica/newcomer.h"
#include "node/admin/replica/replica.h"
#include "proto/base/check.h"

enum {
    OTHER_SEEDS_MS = 3000, /* the wait for the seeds without a link, once a node has answered */
    NO_TABLES_ANSWERS = 2, /* one such answer may come from a node that is starting */
};

void first_contact_poll(const struct list *others, struct admin_env *env)
{
    uint32_t linked = 0, answered = 0;
    if (!env->conf.may_lack_switches || !io_defers_accept(env->conf.io))
        return;
    list_each (l, others) {
        const struct other *o = container_of(l, struct other, link);
        linked += o->is_linked;
        answered += o->is_linked && (o->is_met || (o->failures >= NO_TABLES_ANSWERS && !o->is_silent));
    }
    const uint64_t limit_ms = answered && answered == linked ? OTHER_SEEDS_MS : REPLICA_HEAR_MS;
    if (answered >= newcomer_nodes_expected(env->conf.cluster) || admin_uptime_ms(env) >= limit_ms)
        io_accept_begin(env->conf.io);
}
