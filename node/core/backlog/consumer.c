/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/consumer.h"

#include <stdlib.h>

#include "node/core/backlog/affinity.h"
#include "node/core/backlog/dead_letter.h"
#include "node/core/backlog/backlog.h"
#include "node/core/backlog/choose.h"
#include "node/core/backlog/keep.h"
#include "node/core/backlog/lease.h"
#include "node/core/mount.h"
#include "node/core/session/persist.h"
#include "node/kit/utf8_cut.h"
#include "proto/base/check.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/tenant_id.h"

/* A declined QoS 2 job comes back without a trace of who has declined it. The pause lets others have it. */
enum { DECLINED_QOS2_PAUSE_MS = 1000 };

/* ---- the backlog's user and mountpoint ---- */

static void owners_find(struct group_backlog *b)
{
    b->is_owner_connected = false;
    for (uint32_t i = 0; b->session && i < b->consumers_n; i++) {
        struct consumer *c = b->consumers[i];
        c->is_owner = bytes_eq(bytes_str(c->username), bytes_str(b->session->username));
        b->is_owner_connected |= c->is_owner;
    }
}

static void owner_set(const struct consumer *c)
{
    backlog_user_set(c->backlog, bytes_str(c->username));
    c->backlog->has_owner = true;
    owners_find(c->backlog);
}

static void names_store(const struct consumer *c)
{
    struct group_backlog *b = c->backlog;
    struct session *s = b->session;
    if (!b->has_owner && !s->username)
        owner_set(c);
    if (c->mount_n <= mount_prefix(s->mount).n)
        return;
    free(s->mount);
    s->mount = mount_of(bytes_of(backlog_name(b).filter.p, c->mount_n));
    persist_session(s);
}

void consumers_on_open(struct group_backlog *b)
{
    for (uint32_t i = 0; i < b->consumers_n; i++)
        names_store(b->consumers[i]);
}

/* ---- joining and leaving ---- */

static void consumer_add(struct group_backlog *b, struct consumer *c)
{
    uint32_t at = b->consumers_n;
    b->consumers = mem_room(b->consumers, b->consumers_n++, &b->consumers_cap, sizeof(struct consumer *));
    for (; at > 0 && b->consumers[at - 1]->rank > c->rank; at--)
        b->consumers[at] = b->consumers[at - 1];
    b->consumers[at] = c;
    c->backlog = b;
    c->number = ++b->consumer_number;
}

static void consumer_free(struct consumer *c)
{
    struct group_backlog *b = c->backlog;
    uint32_t at = --b->consumers_n;
    for (struct consumer *moved = b->consumers[at], *next; moved != c; moved = next) {
        next = b->consumers[--at];
        b->consumers[at] = moved;
    }
    leases_retry(b, &c->leases);
    leases_retry(b, &c->parked);
    moved_on_leave(c);
    CHECK(!c->held);
    endpoint_close(&b->shard->groups->consumers, &c->end);
    if (c->is_owner)
        owners_find(b);
    free(c->username);
    free(c->client_id);
    free(c);
}

/* The consumer's worker may still be connected, and its member join again. */
static void consumer_lose(struct consumer *c)
{
    if (c->backlog->partition)
        affinity_regroup(c->backlog);
    consumer_free(c);
}

/* Any job that the worker held may be the cause, so all are suspects. Its oldest one has failed, unless the
 * worker was hanging on another. */
static void consumer_crash(struct consumer *c)
{
    const struct group_settings *set = backlog_settings(c->backlog);
    struct lease *oldest = lease_first(&c->leases);
    list_each (l, &c->leases)
        container_of(l, struct lease, link)->is_suspect = set && set->attempts_max;
    if (oldest && (!c->hung_on || c->hung_on == oldest->seq))
        lease_fail(c, oldest, JOB_WORKER_LOST);
    consumer_free(c);
}

void consumers_free(struct group_backlog *b)
{
    leases_free(b);
    while (b->consumers_n)
        consumer_free(b->consumers[b->consumers_n - 1]);
    free(b->consumers);
    b->consumers = NULL;
    b->consumers_cap = 0;
}

void consumers_reset(struct group_backlog *b)
{
    for (uint32_t i = 0; i < b->consumers_n; i++)
        SEND(b->shard, &b->consumers[i]->end, backlog_reset, 0);
    consumers_free(b);
}

void consumers_on_break(struct shard *sh, uint32_t peer)
{
    list_each_safe (l, &sh->groups->consumers.all) {
        struct consumer *c = container_of(l, struct consumer, end.link);
        if (c->end.peer == peer)
            consumer_lose(c);
    }
}

/* Returns the user name that a backlog takes from this worker (session_tenant.h), from malloc(), or NULL. */
static char *worker_username_new(const struct message_join *join)
{
    const struct bytes tenant = client_id_tenant(join->client_id);
    struct bytes name = join->username;
    if (tenant.n && join->mountpoint.n && !join->lacks_tenant) {
        /* A property of a dead letter has to hold the result. */
        name = utf8_cut(name, UINT16_MAX - (uint32_t)client_id_full_size(tenant, bytes_str("")));
        return client_id_full_new(tenant, name);
    }
    if (client_id_has_tenant_prefix(name)) /* without its $, the name cannot claim a tenant */
        name = bytes_of(name.p + 1, name.n - 1);
    return name.n ? mem_dup(name.p, name.n) : NULL;
}

static struct consumer *consumer_new(const struct message_join *join)
{
    struct consumer *c = mem_alloc(sizeof *c);
    const bool is_mounted = bytes_starts(backlog_id_read(join->backlog_id).filter, join->mountpoint);
    *c = (struct consumer){.username = worker_username_new(join),
                           .client_id = mem_dup(join->client_id.p, join->client_id.n),
                           .allowed = join->allowed,
                           .rank = (uint32_t)hash_bytes(join->client_id.p, join->client_id.n, 0),
                           .node = join->node,
                           .mount_n = is_mounted ? (uint16_t)join->mountpoint.n : 0,
                           .qos = join->qos,
                           .reports_finished = join->reports_finished,
                           .has_old_jobs = join->has_old_jobs,
                           .partition = join->partition};
    list_init(&c->leases);
    list_init(&c->parked);
    list_init(&c->moved);
    return c;
}

/* False: the request is malformed, or this shard does not have the backlog. */
static bool on_join(struct shard *sh, const struct shard_message *m)
{
    const struct message_join *join = &m->join;
    const struct bytes id = join->backlog_id;
    const bool is_local = !sh->partitions || (m->peer == LINK_SELF && !join->to.epoch);
    struct partition *p = is_local ? NULL : partition_led(sh->partitions, &join->to);
    if ((!is_local && !p) || !client_id_is_backlog(id) || (p && !partition_has_id(p, id)) ||
        join->partition > sh->node->conf.partitions.count)
        return false;
    struct group_backlog *b = backlog_get(sh, p, id);
    struct consumer *c = consumer_new(join);
    endpoint_accept(&groups_get(sh)->consumers, &c->end, m);
    consumer_add(b, c);
    const struct limit_settings *limits = sh->settings->limits;
    /* Jobs may come when this member is away, or gone. */
    if (backlog_settings(b) ||
        (join->is_persistent && (limits[LIMIT_USER].is_on || limits[LIMIT_TENANT].is_on)))
        backlog_open(b);
    if (b->session) {
        names_store(c);
        backlog_keep_update(b);
    }
    owners_find(b);
    leases_undecline(b);
    backlog_wake(b);
    return true;
}

/* ---- answers ---- */

/* The worker has answered for a job, which is NULL if the worker holds it no more. A worker that takes one
 * job after the other has passed the older ones, and begins the next. */
static void leases_begin(struct consumer *c, const struct lease *answered)
{
    const uint64_t now_ms = c->backlog->shard->now_ms;
    c->answered_ms = now_ms;
    c->hung_until_ms = c->hung_on = 0;
    if (!answered) {
        if (c->held)
            lease_first(&c->leases)->begun_ms = now_ms;
        return;
    }
    list_each (at, &c->leases) {
        struct lease *l = container_of(at, struct lease, link);
        l->begun_ms = l->begun_ms ? l->begun_ms : now_ms;
        if (at->prev == &answered->link)
            return;
    }
}

/* A job that was taken back from its worker ends all the same when that one acknowledges it. */
static void on_acknowledged(struct consumer *c, struct lease *held, const struct message_job_done *m)
{
    struct group_backlog *b = c->backlog;
    struct lease *l = held ? held : lease_find(b, m->job);
    leases_begin(c, held);
    if (!l)
        return;
    if (m->result == JOB_REJECTED) { /* no other member gets it [MQTT-4.8.2-6] */
        l->attempts++;
        lease_give_up(c, l, JOB_WAS_REJECTED);
        return;
    }
    lease_end(b, l, JOB_END_ACKNOWLEDGED);
    if (unlikely(!b->is_owner_connected))
        owner_set(c);
}

static void on_done(struct consumer *c, const struct message_job_done *m)
{
    struct group_backlog *b = c->backlog;
    struct lease *l = m->job ? lease_find_in(&c->leases, m->job) : NULL;
    c->allowed = m->allowed;
    b->shard->counters.v[C_JOBS_DECLINED] += m->result == JOB_DECLINED;
    if (m->result == JOB_FINISHED)
        moved_on_finished(c, m->job);
    else if (m->job && (m->result == JOB_DONE || m->result == JOB_REJECTED))
        on_acknowledged(c, l, m);
    else if (l && m->result == JOB_DECLINED)
        lease_decline(b, l);
    else if (l)
        lease_retry(b, l);
    else if (!m->job && m->result == JOB_DECLINED && !consumer_gets_tickets(c))
        c->paused_until_ms = b->shard->now_ms + DECLINED_QOS2_PAUSE_MS;
    backlog_wake(b);
}

/* Counts an orderly leave for the consumer's oldest job. Returns false if that job has had too many. */
static bool leave_is_excused(struct consumer *c)
{
    struct lease *oldest = lease_first(&c->leases);
    if (oldest && oldest->orderly_leaves >= c->backlog->shard->settings->backlogs.orderly_leaves_max)
        return false;
    if (oldest)
        oldest->orderly_leaves++;
    return true;
}

static void on_leave(struct consumer *c, const struct message_leave *m)
{
    if (m->finishes_jobs) {
        c->is_retired = true;
        leases_retry(c->backlog, &c->parked);
    } else if (m->is_by_broker) {
        consumer_lose(c);
    } else if (m->is_orderly ? leave_is_excused(c) : m->is_idle) {
        consumer_free(c);
    } else {
        consumer_crash(c);
    }
}

void consumer_on_message(struct shard *sh, const struct shard_message *m)
{
    struct endpoint *end = endpoint_find(&groups_get(sh)->consumers, m);
    struct consumer *c = end ? container_of(end, struct consumer, end) : NULL;
    if (!c) {
        if (m->kind != MESSAGE_LEAVE && (m->kind != MESSAGE_JOIN || !on_join(sh, m)))
            REPLY(sh, m, backlog_reset, 0);
    } else if (m->kind == MESSAGE_JOB_DONE) {
        on_done(c, &m->job_done);
    } else if (m->kind == MESSAGE_LEAVE) {
        on_leave(c, &m->leave);
    }
}
