/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TESTS_STORE_RAFT_RIG_H
#define COVEY_TESTS_STORE_RAFT_RIG_H

/* One node of the replicated store on a store in memory, with one group that exists already. Its Raft id and
 * its member key are 1; further voters have the numbers from 2 on, and what is sent to them is dropped. */

#include "cluster/raft/state.h"
#include "proto/base/check.h"
#include "tests/store/mem.h"

enum { RIG_GROUP_ID = 7, RIG_BASE = 2 };

struct raft_rig {
    struct multiraft_conf conf;
    struct multiraft *node;
    struct store_batch *batch; /* the commit under way */
    uint64_t now_ms;
};

static inline void rig_send(void *ctx, uint64_t member, struct bytes head, struct bytes body)
{
    (void)ctx;
    CHECK(member > 1 && head.n + body.n <= MULTIRAFT_FRAME_BYTES_MAX);
}

static inline size_t rig_backlog(void *ctx, uint64_t member)
{
    (void)ctx;
    (void)member;
    return 0;
}

static inline void rig_commit(void *ctx, struct store_batch *batch, bool is_lazy)
{
    (void)is_lazy;
    ((struct raft_rig *)ctx)->batch = batch;
}

static inline void rig_store(struct raft_rig *r, const struct store_batch *batch)
{
    CHECK(store_commit(r->conf.store, &batch, 1) == OK);
}

/* Makes the store; the node is not started. */
static inline void rig_init(struct raft_rig *r, uint32_t voters)
{
    static const struct multiraft_host host = {rig_send, rig_backlog, rig_commit, NULL};
    *r = (struct raft_rig){.now_ms = 1000};
    multiraft_conf_default(&r->conf);
    r->conf.host = &host;
    r->conf.ctx = r;
    r->conf.store = store_new_mem();
    r->conf.member = r->conf.groups = 1;
    struct group_record group = {.identity.id = RIG_GROUP_ID, .term = 1, .copy = 1, .base_term = 1};
    group.base = group.last_index = group.applied = group.config_index = RIG_BASE;
    for (uint64_t id = 1; id <= voters; id++)
        group.config.servers[group.config.n++] = (struct server){id, id, 0, true};
    struct store_batch batch = {0};
    node_record_put(&batch, &(struct node_record){.id = 1, .groups = 1, .last_copy = 1, .is_founded = true});
    group_record_put(&batch, 0, &group);
    rig_store(r, &batch);
    store_batch_fini(&batch);
}

/* One turn of the node, and the commit that it begins. False: there was none. */
static inline bool rig_turn(struct raft_rig *r)
{
    multiraft_flush(r->node, r->now_ms);
    if (!r->batch)
        return false;
    rig_store(r, r->batch);
    r->batch = NULL;
    multiraft_on_commit(r->node, OK, r->now_ms);
    return true;
}

static inline enum err rig_start(struct raft_rig *r, uint32_t members)
{
    static const uint64_t all[] = {1, 2, 3};
    enum err e = multiraft_new(&r->node, &r->conf, r->now_ms);
    if (e != OK)
        return e;
    multiraft_set_members(r->node, all, members, r->now_ms);
    for (uint32_t i = 1; i < members; i++)
        multiraft_on_link(r->node, all[i], true, r->now_ms);
    while (rig_turn(r))
        ;
    return OK;
}

static inline void rig_fini(struct raft_rig *r)
{
    multiraft_free(r->node);
    store_close(r->conf.store);
}

#endif
