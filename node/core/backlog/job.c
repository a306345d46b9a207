/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/job.h"

#include <stdlib.h>

#include "node/core/backlog/backlog.h"
#include "node/core/backlog/member.h"
#include "node/core/backlog/ticket.h"
#include "node/core/partition/alone.h"
#include "node/core/partition/stream/sender.h"
#include "node/core/publication.h"
#include "node/core/roam/handoff.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

static uint32_t backlog_place(const struct shard *sh, struct group_name name)
{
    uint8_t small[256],
        *id = backlog_id_size(name) <= sizeof small ? small : mem_alloc(backlog_id_size(name));
    const uint32_t place = queue_place(sh, backlog_id_put(id, name));
    if (id != small)
        free(id);
    return place;
}

bool route_takes_backlog(const struct route *r)
{
    return route_is_shared(r) && !topic_group_is_exclusive(route_group(r)) &&
           backlog_id_size(route_name(r)) <= UINT16_MAX;
}

bool backlog_is_reachable(struct shard *sh, struct group_name name)
{
    if (node_is_alone(sh))
        return true;
    /* The node may know a partition's routes a moment before this shard has heard of its leader. */
    const uint64_t unknown = peers_get(&sh->node->peers.partitions_unknown);
    return !((unknown | sh->partitions->outage.is_local) >> backlog_place(sh, name) & 1);
}

bool backlog_is_wanted(struct shard *sh, const struct route *r)
{
    const bool is_persistent = node_is_alone(sh)
                                   ? __atomic_load_n(&route_share(r)->kept, __ATOMIC_RELAXED) != 0
                                   : route_partitions(r) != 0;
    return (is_persistent || group_settings_find(sh->settings, route_group(r))) && route_takes_backlog(r);
}

bool job_needs_backlog(struct shard *sh, const struct publication *p, const struct route *r)
{
    return p->hold && p->m.qos == 2 && !node_is_alone(sh) && publication_session(p) &&
           !publication_partition(p) && route_takes_backlog(r) &&
           !(sh->partitions->outage.is_local >> backlog_place(sh, route_name(r)) & 1);
}

bool job_link_has(const struct shard *sh, uint32_t peer, uint64_t feature)
{
    return peer == LINK_SELF || sh->partitions->links[peer].features & feature;
}

uint32_t job_node(const struct shard *sh)
{
    return (uint32_t)sh->node->tag & PICK_NUMBER_MAX;
}

/* ---- between the shards of a node ---- */

struct job_mail {
    struct msg *msg;
    struct pending *origin; /* of shard `from`; NULL: nobody waits */
    uint64_t handoff;       /* 0: none */
    uint32_t from, to;
    bool blocks_imports; /* the job belongs to a local backlog of a cluster's node */
    struct pick pick;    /* views of text */
    uint8_t text[];
};

static struct job_mail *mail_new(struct shard *sh, struct msg *msg, const struct pick *pick, uint32_t to)
{
    struct job_mail *m = mem_alloc(sizeof *m + pick->filter.n + pick->group.n);
    uint8_t *at = m->text;
    *m = (struct job_mail){.msg = msg_ref(msg), .from = sh->number, .to = to, .pick = *pick};
    m->pick.filter = bytes_keep(&at, pick->filter);
    m->pick.group = bytes_keep(&at, pick->group);
    m->blocks_imports = sh->partitions && (node_is_alone(sh) || pick->kind != PICK_CONSUMER);
    if (m->blocks_imports)
        imports_block(sh);
    return m;
}

static void mail_drop(void *arg)
{
    struct job_mail *m = arg;
    msg_unref(m->msg);
    pending_drop(m->origin);
    free(m);
}

static struct pick requeue_pick(const struct publication *p, struct group_name name)
{
    const uint32_t key = origin_is_ticket(p->origin) ? ticket_key(p->origin) : (uint32_t)p->client_hash;
    return (struct pick){name.filter, name.group, key & PICK_NUMBER_MAX, PICK_REQUEUED};
}

static void to_shard(struct shard *sh, struct publication *p, const struct pick *pick, uint32_t to);

/* A job that its member does not take returns to the local backlog, even if the node is no longer alone. */
static void local_job_arrive(struct shard *sh, struct publication *p, const struct job_mail *m)
{
    const struct group_name name = {m->pick.group, m->pick.filter};
    if (member_take_over(sh, NULL, p, m->pick.member, name))
        return;
    const struct pick back = requeue_pick(p, name);
    to_shard(sh, p, &back, m->from);
}

static void on_handoff_deleted(struct shard *sh, void *unused)
{
    (void)unused;
    imports_unblock(sh);
}

static void on_mail(struct shard *sh, void *arg)
{
    struct job_mail *m = arg;
    struct publication p = publication_of_msg(m->msg, sh->wall_ms);
    p.pending = m->origin ? pending_new_proxy(m->from, m->origin) : NULL;
    p.hold = p.handoff = m->handoff != 0;
    if (m->blocks_imports && m->pick.kind == PICK_CONSUMER)
        local_job_arrive(sh, &p, m);
    else
        job_arrive(sh, NULL, &p, &m->pick);
    if (m->handoff) {
        handoff_forget(sh, m->handoff);
        persist_hurry(sh);
    }
    if (m->blocks_imports && m->handoff) /* until this commit, a restart returns the job to its backlog */
        persist_call(sh, on_handoff_deleted, NULL, NULL);
    else if (m->blocks_imports)
        imports_unblock(sh);
    publication_answer(sh, &p);
    m->origin = NULL;
    mail_drop(m);
}

static void mail_send(struct shard *sh, struct job_mail *m)
{
    mail_push(sh, m->to, &(struct mail){.kind = MAIL_CALL, .u.fn = on_mail, .drop = mail_drop, .arg = m});
}

/* A new job is refused with its batch. Any other is in the next batch again. */
static void on_handoff_stored(struct shard *sh, void *arg, enum reason code)
{
    struct job_mail *m = arg;
    if (code < RC_UNSPECIFIED_ERROR) {
        mail_send(sh, m);
    } else if (m->pick.kind == PICK_BACKLOG) {
        if (m->blocks_imports)
            imports_unblock(sh);
        pending_release(sh, m->origin, code);
        m->origin = NULL;
        mail_drop(m);
    } else {
        persist_await(sh, pending_new_call(on_handoff_stored, mail_drop, m));
    }
}

static uint64_t handoff_write(struct shard *sh, const struct pick *pick, const struct msg *msg,
                              enum handoff_how how)
{
    const size_t n = 4 + pick_size(pick) + msg_record_size(msg);
    uint8_t *value = mem_alloc(n);
    msg_record_put(pick_put(be32_put(value, HANDOFF_TO_BACKLOG), pick), msg);
    const uint64_t number = handoff_put(sh, bytes_of(value, n), how);
    free(value);
    return number;
}

static void handoff_send(struct shard *sh, struct job_mail *m)
{
    m->handoff =
        handoff_write(sh, &m->pick, m->msg, m->pick.kind == PICK_BACKLOG ? HANDOFF_ONCE : HANDOFF_KEPT);
    persist_await(sh, pending_new_call(on_handoff_stored, mail_drop, m));
    persist_hurry(sh);
}

static void to_shard(struct shard *sh, struct publication *p, const struct pick *pick, uint32_t to)
{
    struct msg *msg = publication_msg(sh, p);
    if (!msg)
        return;
    struct job_mail *m = mail_new(sh, msg, pick, to);
    p->receivers++;
    if (p->hold) {
        m->origin = pick->kind == PICK_BACKLOG ? publication_wait_for_result(p) : NULL;
        handoff_send(sh, m);
        return;
    }
    m->origin = publication_wait(p);
    mail_send(sh, m);
}

void job_keep(struct shard *sh, struct publication *p, struct slot *slot, struct group_name name)
{
    const struct pick pick = {.filter = name.filter, .group = name.group, .kind = PICK_MEMBER};
    slot->pending = handoff_pending(handoff_write(sh, &pick, slot->msg, HANDOFF_KEPT));
    persist_await(sh, publication_wait(p));
    persist_hurry(sh);
}

static bool job_load(struct node *n, struct cursor value)
{
    struct pick pick;
    struct msg *msg = pick_take(&value, &pick) && pick.group.n ? msg_record_take(&value) : NULL;
    if (!msg)
        return false;
    const struct group_name name = {pick.group, pick.filter};
    uint8_t *id = mem_alloc(backlog_id_size(name));
    struct shard *sh = n->shards[node_home(n, backlog_id_put(id, name))];
    struct publication p = publication_of_msg(msg, sh->wall_ms);
    p.hold = p.handoff = 1;
    const bool was_kept = pick.kind == PICK_MEMBER && sh->partitions;
    pick.kind = PICK_REQUEUED;
    pick.member = origin_is_ticket(p.origin) ? ticket_key(p.origin) : pick.member;
    if (was_kept)
        job_requeue(sh, NULL, &p, name);
    else
        backlog_put(sh, NULL, &p, &pick);
    publication_fini(sh, &p);
    msg_unref(msg);
    free(id);
    return true;
}

enum err jobs_load(struct node *n)
{
    struct store_reader *reader;
    const enum err e = store_look_begin(&reader, n->conf.store);
    if (e != OK)
        return e;
    struct store_walk w = {.reader = reader, .table = STORE_HANDOFF};
    for (uint32_t to; store_walk_next(&w);) {
        struct cursor c = cursor_of(w.value);
        if (!cursor_u32(&c, &to) || to != HANDOFF_TO_BACKLOG)
            continue;
        if (job_load(n, c))
            persist_del(n->shards[0], STORE_HANDOFF, w.key);
        else
            LOG(n->conf.log, LOG_ERROR, "store damaged job skipped");
    }
    store_look_end(reader);
    return OK;
}

/* ---- sending ---- */

static struct pick submit_pick(const struct shard *sh, const struct publication *p, struct group_name name)
{
    const bool is_local = sh->settings->share_strategy == SHARE_LOCAL;
    return (struct pick){name.filter, name.group,
                         is_local ? job_node(sh) : (uint32_t)p->client_hash & PICK_NUMBER_MAX, PICK_BACKLOG};
}

void job_submit_kept(struct shard *sh, struct publication *p, struct group_name name)
{
    const struct pick pick = submit_pick(sh, p, name);
    stream_move(&sh->partitions->local, p,
                &(struct destinations){.partitions = 1ull << backlog_place(sh, name)}, &pick);
}

void job_submit(struct shard *sh, struct publication *p, struct group_name name)
{
    const uint32_t place = backlog_place(sh, name);
    struct pick pick = submit_pick(sh, p, name);
    if (!node_is_alone(sh)) {
        stream_publish(sh, p, &(struct destinations){.partitions = 1ull << place}, &pick);
        return;
    }
    const uint8_t hold = p->hold;
    if (publication_is_will(p)) { /* nobody would send it again */
        pick.kind = PICK_REQUEUED;
        p->hold = 1;
    }
    if (place == sh->number)
        backlog_put(sh, NULL, p, &pick);
    else
        to_shard(sh, p, &pick, place);
    p->hold = hold;
}

void job_requeue(struct shard *sh, struct partition *from, struct publication *p, struct group_name name)
{
    const struct pick pick = requeue_pick(p, name);
    const uint32_t place = backlog_place(sh, name);
    p->hold = 1;
    if (!node_is_alone(sh))
        stream_move(from ? &from->source : &sh->partitions->local, p,
                    &(struct destinations){.partitions = 1ull << place}, &pick);
    else
        to_shard(sh, p, &pick, place);
}

void job_mark_declined(struct shard *sh, struct publication *p)
{
    if (!origin_is_ticket(p->origin))
        return;
    p->origin |= TICKET_DECLINED;
    msg_pool_unref(&sh->msg_pool, p->msg);
    p->msg = NULL;
}

void job_hand_over(const struct consumer *to, struct publication *p)
{
    const struct group_backlog *b = to->backlog;
    const struct group_name name = backlog_name(b);
    const struct pick pick = {.filter = name.filter,
                              .group = name.group,
                              .member = member_address(&to->end),
                              .kind = PICK_CONSUMER};
    const bool is_here = to->end.peer == LINK_SELF;
    struct destinations where = {.is_here = is_here, .peers = is_here ? 0 : 1ull << to->end.peer};
    if (to->partition)
        where = (struct destinations){.partitions = 1ull << (to->partition - 1)};
    p->hold = 1;
    if (b->partition)
        stream_move(&b->partition->source, p, &where, &pick);
    else
        to_shard(b->shard, p, &pick, to->end.to);
}

void job_arrive(struct shard *sh, struct partition *at, struct publication *p, const struct pick *pick)
{
    const struct group_name name = {pick->group, pick->filter};
    const uint32_t shard = member_address_shard(pick->member) % sh->node->conf.shards;
    if (pick->kind != PICK_CONSUMER)
        backlog_put(sh, at, p, pick);
    else if (!at && shard != sh->number)
        to_shard(sh, p, pick, shard);
    else if (!member_take_over(sh, at, p, pick->member, name))
        job_requeue(sh, at, p, name);
}
