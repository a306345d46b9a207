/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/groups.h"

#include <stdlib.h>

#include "node/core/backlog/affinity.h"
#include "node/core/backlog/backlog.h"
#include "node/core/backlog/consumer.h"
#include "node/core/backlog/dead_letter_retry.h"
#include "node/core/backlog/invariants.h"
#include "node/core/backlog/lease_dispatch.h"
#include "node/core/backlog/member.h"
#include "node/core/partition/alone.h"
#include "node/core/partition/state.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

enum { LOOK_MS = 1000 };

struct groups *groups_get(struct shard *sh)
{
    if (sh->groups)
        return sh->groups;
    struct groups *all = sh->groups = mem_zalloc(sizeof *all);
    all->member_number = 1;
    ptrtab_init(&all->by_id, offsetof(struct group_backlog, hash), NULL);
    list_init(&all->backlogs);
    list_init(&all->backlogs_due);
    list_init(&all->members);
    list_init(&all->members_due);
    endpoints_init(&all->consumers);
    endpoints_init(&all->joined);
    return all;
}

void groups_fini(struct shard *sh)
{
    struct groups *all = sh->groups;
    list_each_safe (l, &all->backlogs)
        backlog_free(container_of(l, struct group_backlog, link));
    ptrtab_fini(&all->by_id);
    endpoints_fini(&all->consumers);
    endpoints_fini(&all->joined);
    free(all);
    sh->groups = NULL;
}

void groups_on_loaded(struct partition *p)
{
    list_each (l, &p->shard->groups->backlogs) {
        struct group_backlog *b = container_of(l, struct group_backlog, link);
        if (b->partition != p)
            continue;
        affinity_regroup(b);
        backlog_wake(b);
    }
}

void groups_drop(struct partition *p)
{
    list_each_safe (l, &p->shard->groups->backlogs) {
        struct group_backlog *b = container_of(l, struct group_backlog, link);
        if (b->partition == p)
            backlog_free(b);
    }
}

void groups_on_break(struct shard *sh, uint32_t peer)
{
    consumers_on_break(sh, peer);
    members_on_break(sh, peer);
}

/* A local backlog that waits for its import gives out no job, but still takes its members' answers. */
static bool is_running(const struct group_backlog *b)
{
    return b->partition ? b->partition->failure == OK && partition_is_serving(b->partition)
                        : node_is_alone(b->shard);
}

void groups_tick(struct shard *sh)
{
    struct groups *all = sh->groups;
    const bool is_look_due = sh->now_ms >= all->look_ms;
    list_each_safe (l, &all->backlogs) {
        struct group_backlog *b = container_of(l, struct group_backlog, link);
        if (!is_running(b)) {
            if (!b->partition && !b->session && !b->consumers_n)
                backlog_free(b);
            continue;
        }
        leases_tick(b);
        affinity_tick(b);
        dead_letters_tick(b);
        if (!is_look_due)
            continue;
        CHECK_ALL(backlog_check(b));
        leases_look(b);
        backlog_look(b);
    }
    if (!is_look_due)
        return;
    all->look_ms = sh->now_ms + LOOK_MS;
    members_look(sh);
}

void groups_end_turn(struct shard *sh)
{
    for (struct list *l; (l = list_pop(&sh->groups->members_due));)
        member_update(container_of(l, struct group_member, due_link));
    for (struct list *l; (l = list_pop(&sh->groups->backlogs_due));) {
        struct group_backlog *b = container_of(l, struct group_backlog, due_link);
        if ((b->partition && !is_running(b)) || affinity_awaits_members(b))
            continue;
        affinity_send_qos0(b);
        if (b->session && is_running(b))
            leases_dispatch(b);
    }
}
