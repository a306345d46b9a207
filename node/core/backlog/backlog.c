/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/backlog.h"

#include <stdlib.h>

#include "node/core/backlog/affinity.h"
#include "node/core/backlog/consumer.h"
#include "node/core/backlog/dead_letter.h"
#include "node/core/backlog/job_end.h"
#include "node/core/backlog/keep.h"
#include "node/core/backlog/lease.h"
#include "node/core/backlog/ticket.h"
#include "node/core/deliver.h"
#include "node/core/partition/message.h"
#include "node/core/partition/stream/outbox.h"
#include "node/core/publish_out.h"
#include "node/core/session/payloads.h"
#include "node/core/session/persist.h"
#include "proto/base/mem.h"

enum {
    WINDOW_JOBS = 256,
    /* A backlog waits so long for its group's first member. A job may have overtaken the route, and members
     * may be on their way after a restart or a restore. */
    ROUTE_WAIT_MS = 60000,
    /* Jobs outlive the last subscription for so long, so that a worker can restart with Clean Start. */
    LAST_MEMBER_WAIT_MS = 10000,
};

struct group_backlog *backlog_find(const struct shard *sh, const struct partition *p, struct bytes id)
{
    if (!sh->groups)
        return NULL;
    struct ptrslots *slots = ptrtab_slots(&sh->groups->by_id);
    const uint32_t hash = session_id_hash(sh, id);
    struct group_backlog *b;
    for (uint32_t at = 0; (b = ptrslots_probe(slots, hash, &at));)
        if (b->partition == p && bytes_eq(backlog_id(b), id))
            return b;
    return NULL;
}

struct group_backlog *backlog_get(struct shard *sh, struct partition *p, struct bytes id)
{
    struct group_backlog *b = backlog_find(sh, p, id);
    if (b)
        return b;
    b = mem_alloc(sizeof *b + id.n);
    *b = (struct group_backlog){.shard = sh,
                                .partition = p,
                                .hash = session_id_hash(sh, id),
                                .since_ms = sh->now_ms,
                                .id_n = (uint16_t)id.n};
    bytes_put((uint8_t *)b->id, id);
    list_init(&b->due_link);
    list_init(&b->retries);
    list_init(&b->declined);
    list_init(&b->affinity.blocked);
    list_init(&b->affinity.away);
    list_init(&b->affinity.qos0);
    list_push(&groups_get(sh)->backlogs, &b->link);
    ptrtab_add(&sh->groups->by_id, b);
    return b;
}

static void session_set(struct group_backlog *b, struct session *s)
{
    __atomic_store_n(&b->shard->backlogs_n, b->shard->backlogs_n + (s != NULL) - (b->session != NULL),
                     __ATOMIC_RELAXED);
    b->session = s;
}

void backlog_free(struct group_backlog *b)
{
    session_set(b, NULL);
    consumers_free(b);
    affinity_fini(b);
    ptrtab_del(&b->shard->groups->by_id, b);
    list_del(&b->link);
    list_del(&b->due_link);
    free(b);
}

/* ---- its session ---- */

static struct group_backlog *backlog_of(struct session *s)
{
    return backlog_get(s->shard, session_partition(s), session_id(s));
}

static void session_take(struct group_backlog *b, struct session *s)
{
    s->inflight_max = WINDOW_JOBS;
    session_set(b, s);
    backlog_wake(b);
}

void backlog_on_session(struct session *s)
{
    struct group_backlog *b = backlog_of(s);
    session_take(b, s);
    b->is_counted = false;
    if (b->partition)
        affinity_regroup(b);
}

void backlog_on_pump(struct session *s)
{
    backlog_wake(backlog_of(s));
}

void backlog_on_unstored(struct session *s)
{
    jobs_count_end(backlog_of(s), JOB_END_DROPPED, 1);
}

void backlog_on_job_expired(struct session *s)
{
    jobs_count_end(backlog_of(s), JOB_END_EXPIRED, 1);
}

uint32_t backlog_on_session_end(struct session *s)
{
    struct group_backlog *b = backlog_of(s);
    const uint32_t jobs = (uint32_t)jobs_count(b);
    consumers_reset(b);
    session_set(b, NULL);
    b->retry_end = b->attended_ms = 0;
    b->losses = (struct letter_losses){0};
    b->had_route = b->has_owner = false;
    b->since_ms = s->shard->now_ms;
    return jobs;
}

void backlog_open(struct group_backlog *b)
{
    if (b->session)
        return;
    struct session *s = session_new_in(b->shard, b->partition, backlog_id(b), 0);
    session_take(b, s);
    b->is_counted = true;
    s->expiry_s = SECONDS_FOREVER;
    s->version = MQTT_V5;
    persist_session(s);
    if (!b->partition && b->shard->partitions)
        b->shard->partitions->has_local_sessions = true;
    consumers_on_open(b);
}

void backlog_user_set(struct group_backlog *b, struct bytes username)
{
    struct session *s = b->session;
    if (bytes_eq(bytes_str(s->username), username))
        return;
    TELL(b->shard, session_suspended, .session = s); /* the session counts for its former user no more */
    free(s->username);
    s->username = username.n ? mem_dup(username.p, username.n) : NULL;
    persist_session(s);
}

/* ---- jobs ---- */

static uint64_t waiting_bytes(const struct group_backlog *b)
{
    return (b->session->q ? b->session->q->queued_bytes : 0) + b->unheld_bytes;
}

uint64_t backlog_session_bytes(const struct session *s)
{
    const struct group_backlog *b = backlog_find(s->shard, session_partition(s), session_id(s));
    return b && b->session == s ? waiting_bytes(b) : 0;
}

void backlog_limits(const struct group_backlog *b, uint32_t *len_max, uint64_t *bytes_max)
{
    const struct settings *set = b->shard->settings;
    const struct group_settings *own = backlog_settings(b);
    const uint32_t own_len_max = !own ? 0 : backlog_is_dead_letters(b) ? own->dead_letters_max : own->len_max;
    *len_max = own_len_max ? own_len_max : set->backlogs.len_max;
    *bytes_max = own && own->bytes_max ? own->bytes_max : set->backlogs.bytes_max;
}

static enum letter_fate backlog_limit_reached(const struct group_backlog *b, size_t bytes)
{
    uint32_t len_max;
    uint64_t bytes_max;
    backlog_limits(b, &len_max, &bytes_max);
    if (len_max && b->session->q->queued + b->unheld >= len_max)
        return LETTER_OVER_LEN;
    return bytes_max && waiting_bytes(b) + bytes > bytes_max ? LETTER_OVER_BYTES : LETTER_KEPT;
}

/* Returns the limit that has no room for the message, or LETTER_KEPT. The refusal is counted and logged. */
static enum letter_fate backlog_refusal(struct group_backlog *b, struct publication *p)
{
    struct session *s = b->session;
    const size_t bytes = deliver_queued_size(p);
    enum letter_fate fate = backlog_limit_reached(b, bytes);
    if (fate != LETTER_KEPT && queue_make_room(s))
        fate = backlog_limit_reached(b, bytes);
    if (fate != LETTER_KEPT) {
        deliver_refuse_full(p, s);
        return fate;
    }
    return POINT_IS_ON(b->shard, enqueue) && deliver_features_refuse(p, s, bytes) ? LETTER_OVER_USER_BYTES
                                                                                  : LETTER_KEPT;
}

/* The job's key is kept in the place of a Subscription Identifier. False: there is no memory. */
static bool queue_append(struct group_backlog *b, struct publication *p, uint32_t key)
{
    const uint64_t next = b->session->q->next;
    deliver_kept(b->shard, p, b->session,
                 &(struct publish_how){.ids = &key, .ids_n = 1, .qos = p->m.qos, .retain = p->m.retain});
    backlog_wake(b);
    return b->session->q->next > next;
}

static void letter_put(struct group_backlog *b, struct publication *p, uint32_t key)
{
    backlog_user_set(b, dead_letter_read(p->m.props).username);
    enum letter_fate fate = backlog_refusal(b, p);
    if (fate == LETTER_KEPT && !queue_append(b, p, key))
        fate = LETTER_NO_MEMORY;
    if (fate == LETTER_KEPT)
        jobs_count_in(b);
    dead_letter_report(b, &p->m, fate);
}

void backlog_put(struct shard *sh, struct partition *at, struct publication *p, const struct pick *pick)
{
    const struct group_name name = {pick->group, pick->filter};
    if (backlog_id_size(name) > UINT16_MAX)
        return;
    uint8_t *id = mem_alloc(backlog_id_size(name));
    struct group_backlog *b = backlog_get(sh, at, backlog_id_put(id, name));
    free(id);
    if (!p->m.qos) {
        affinity_put_qos0(b, p, pick->member);
        return;
    }
    backlog_open(b);
    /* Operators name jobs by their numbers, so a later session of this id starts with higher ones. */
    if (!b->session->q)
        b->session->q = sendq_new(sh->wall_ms + 1);
    const bool is_dead_letter = group_is_dead_letters(name.group);
    /* A stream brings a job once for each of its groups, and each group makes a dead letter of its own. */
    if (is_dead_letter || (pick->kind == PICK_BACKLOG && p->uid && p->uid == sh->payloads.last_job_uid))
        publication_share_payload(sh, p);
    sh->payloads.last_job_uid = p->uid;
    if (is_dead_letter)
        letter_put(b, p, pick->member);
    else if (pick->kind == PICK_BACKLOG && backlog_refusal(b, p) != LETTER_KEPT)
        p->refused++;
    else if ((origin_is_ticket(p->origin) && moved_come_back(b, p)) || queue_append(b, p, pick->member))
        jobs_count_in(b);
}

void backlog_move_back(struct group_backlog *b, uint64_t seq)
{
    const struct slot *job = ring_at(&b->session->q->win, seq);
    struct publication p = publication_of_msg(job->msg, b->shard->wall_ms);
    p.hold = p.handoff = 1; /* a commit that fails does not drop it */
    CHECK(queue_append(b, &p, job_key(job)));
    publication_fini(b->shard, &p);
    session_acked(b->session, seq);
}

/* ---- its end ---- */

bool backlog_knows_all_routes(const struct group_backlog *b)
{
    const struct shard *sh = b->shard;
    for (uint32_t i = 0; b->partition && i < sh->node->conf.partitions.count; i++)
        if (leader_link(sh, i) == LINKS)
            return false;
    return true;
}

int64_t backlog_members_online(const struct group_backlog *b)
{
    const struct group_name name = backlog_name(b);
    struct routes *routes = b->shard->node->routes;
    routes_lock(routes);
    const struct route *r = name.filter.n ? routes_find(routes, name.filter, name.group) : NULL;
    const int64_t online = r ? (int64_t)share_online(b->shard, r) : -1;
    routes_unlock(routes);
    return online;
}

/* Of a backlog with a session. */
static bool backlog_is_needed(struct group_backlog *b)
{
    const uint64_t now_ms = b->shard->now_ms;
    if (backlog_is_dead_letters(b))
        return jobs_count(b) > 0 || now_ms < b->losses.until_ms;
    /* In a cluster, the route of the backlog's own subscription comes only after its commit. */
    if (b->session->subs_n || backlog_members_online(b) >= 0) {
        b->had_route = true;
        b->since_ms = now_ms;
        return true;
    }
    if (b->session->is_orphaned || !backlog_knows_all_routes(b))
        return true;
    /* In a cluster, the first job may be there before the route. */
    if (b->partition && !b->had_route)
        return now_ms < b->since_ms + ROUTE_WAIT_MS;
    return jobs_count(b) && now_ms < b->since_ms + LAST_MEMBER_WAIT_MS;
}

void backlog_look(struct group_backlog *b)
{
    if (!b->since_ms) /* it was loaded before the shard knew the time */
        b->since_ms = b->shard->now_ms;
    if (b->partition && b->partition->imports.is_first)
        return;
    if (b->session) {
        backlog_keep_update(b);
        jobs_measure(b);
    }
    if ((b->session && backlog_is_needed(b)) || b->consumers_n || !list_is_empty(&b->affinity.qos0))
        return;
    if (b->session)
        jobs_end_all(b, JOB_END_ABANDONED);
    backlog_free(b);
}
