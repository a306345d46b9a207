/* SPDX-License-Identifier: Apache-2.0 */
#include "node/backup/piece.h"

#include "node/core/partition/broadcast.h"
#include "node/damage/damage.h"
#include "node/admin/env.h"
#include "node/admin/kit/ask.h"
#include "node/core/clock/own_time.h"
#include "node/core/partition/status.h"
#include "node/core/partition/stream/sender.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "node/io/devices/registry.h"
#include "node/mesh/mesh.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

#include <stdlib.h>

struct serving {
    struct admin_env *env;
    struct piece_request request; /* its cursor moves */
    struct text body;
    enum piece_result result; /* of a call on a shard */
    uint64_t time_offset;     /* of the partition */
};

static enum piece_result say(struct serving *s, enum piece_result result, const char *text)
{
    s->body.n = 0;
    text_add(&s->body, text);
    return result;
}

uint64_t piece_ahead_ms(const struct node *n, uint64_t time_offset)
{
    const int64_t ms = (int64_t)time_offset - own_time_ahead(n);
    return ms > -1000 && ms < 1000 ? 0 : (uint64_t)ms;
}

/* ---- readiness ---- */

/* NULL: the node is ready. */
static const char *cluster_obstacle(const struct admin_env *env, const struct replication_status *status)
{
    struct mesh_info info = {0};
    uint64_t owed = 0;
    const bool is_running = cluster_view_info(env->conf.cluster, &info);
    for (uint32_t i = 0; i < info.peers_n; i++)
        owed += info.peers[i].owed;
    free(info.peers);
    if (!is_running || !status->nodes_n)
        return "it is starting or stopping";
    if (!status->partitions_n && (status->expect > 1 || info.peers_n))
        return "the partitions are not founded yet";
    if (owed || (status->partitions_n && peers_get(&node_peers(env->conf.node)->shards_importing)))
        return "its sessions are still being imported into the partitions";
    if (!info.retained_caught_up)
        return "it is still comparing retained messages with the other nodes";
    if (registry_state(env->conf.registry) != REGISTRY_CURRENT)
        return "it is still fetching the users of the cluster";
    return NULL;
}

static bool partitions_have_blobs(const struct replication_ops *ops, uint32_t partitions_n)
{
    struct store *file = ops->file_begin(ops->ctx);
    bool has = false;
    for (uint32_t i = 0; file && !has && i < partitions_n; i++) {
        struct store_walk w = {.table = STORE_BLOBS};
        const enum err e = ops->rows_begin(&w.reader, file, i);
        has = e == OK ? store_walk_next(&w) : e == ERR_AGAIN; /* a large batch is likely to bring one */
        if (e == OK)
            ops->rows_end(w.reader);
    }
    ops->file_end(ops->ctx);
    return has;
}

static enum piece_result ready(struct serving *s)
{
    const struct replication_ops *ops = s->env->conf.replication;
    const char *obstacle = NULL;
    bool has_blobs = store_count(s->env->conf.store, STORE_BLOBS) != 0;
    if (ops) {
        struct replication_status *status = mem_alloc(sizeof *status);
        ops->status(ops->ctx, status);
        obstacle = cluster_obstacle(s->env, status);
        has_blobs = has_blobs || (!obstacle && partitions_have_blobs(ops, status->partitions_n));
        free(status);
    }
    s->request.cursor.bound = has_blobs ? READY_WITH_BLOBS : READY_WITHOUT_BLOBS;
    return obstacle ? say(s, PIECE_WAIT, obstacle) : say(s, PIECE_DONE, PIECE_HAS_TABLES);
}

/* ---- outboxes ---- */

static bool has_older(const struct source *source, uint64_t time_ms)
{
    for (uint32_t i = 0; i < PARTITIONS_MAX; i++)
        if (source_has_older(source, i, time_ms))
            return true;
    return false;
}

/* On each shard. */
static void local_source_look(struct shard *sh, void *arg)
{
    struct serving *s = arg;
    if (sh->partitions && has_older(&sh->partitions->local, s->request.cursor.bound))
        s->result = PIECE_WAIT;
}

/* Whether a handoff with a number below `bound` may be stored. A damaged one is never delivered, and does not
 * count. */
static bool has_handoffs(struct store *store, uint64_t bound)
{
    struct store_walk w = {.table = STORE_HANDOFF};
    if (store_look_begin(&w.reader, store) != OK)
        return true;
    bool has = false;
    while (!has && store_walk_next(&w) && (w.key.n < 8 || be64_get(w.key.p) < bound))
        has = w.result == OK;
    store_look_end(w.reader);
    return has;
}

static enum piece_result drain_answer(struct serving *s, bool is_waiting)
{
    return is_waiting
               ? say(s, PIECE_WAIT,
                     "its messages do not reach their queues: a store is full, or the nodes are overloaded")
               : PIECE_DONE;
}

/* Handoffs are the outbox of the local sessions. */
static enum piece_result node_drain(struct serving *s)
{
    const struct admin_conf *conf = &s->env->conf;
    struct piece_cursor *c = &s->request.cursor;
    if (!c->bound) {
        c->bound = mono_ms();
        c->batch = __atomic_load_n(&conf->node->handoff_next, __ATOMIC_RELAXED);
    }
    s->result = PIECE_DONE;
    for (uint32_t i = 0; i < io_workers(conf->io); i++)
        shard_ask(conf->io, i, local_source_look, s);
    return drain_answer(s, s->result != PIECE_DONE || has_handoffs(conf->store, c->batch));
}

/* ---- scans ---- */

static enum piece_result scan_run(struct serving *s, struct store_reader *reader, enum scan_subject subject)
{
    struct scan scan = {.reader = reader,
                        .at = &s->request.cursor.at,
                        .blobs = &s->request.cursor.blobs,
                        .out = &s->body,
                        .ahead_ms = piece_ahead_ms(s->env->conf.node, s->time_offset),
                        .stamp = s->request.cursor.bound,
                        .lane = s->request.lane,
                        .skips_history = s->request.skips_history,
                        .is_partition = s->request.partition != PIECE_OF_NODE};
    const bool has_more = scan_piece(&scan, subject);
    if (!s->env->conf.cluster && !scan.is_cut) /* a single node has no other copy */
        s->request.cursor.batch += scan.damaged;
    else if (scan.damaged)
        return say(s, PIECE_FAILED, DAMAGE_BACKUP_FAILURE);
    return has_more ? PIECE_MORE : PIECE_DONE;
}

static enum piece_result node_scan(struct serving *s, enum scan_subject subject)
{
    struct store_reader *reader;
    if (store_look_begin(&reader, s->env->conf.store) != OK)
        return say(s, PIECE_WAIT, "its store cannot be read");
    const enum piece_result result = scan_run(s, reader, subject);
    store_look_end(reader);
    return result;
}

static enum piece_result node_serve(struct serving *s)
{
    uint64_t *bound = &s->request.cursor.bound;
    switch ((enum piece_step)s->request.step) {
    case PIECE_DELAYED:
        return node_scan(s, SCAN_DELAYED);
    case PIECE_DRAIN:
        return node_drain(s);
    case PIECE_REQUESTS:
        *bound = *bound ? *bound : node_stamp(s->env->conf.node, own_now_ms());
        return node_scan(s, SCAN_REQUESTS);
    case PIECE_SESSIONS:
        return node_scan(s, SCAN_SESSIONS);
    case PIECE_READY:
    case PIECE_MIRROR:
    case PIECE_STEPS:
        break;
    }
    return ready(s);
}

/* ---- partitions ---- */

static void on_committed(struct shard *sh, void *arg, enum reason code)
{
    (void)sh, (void)arg, (void)code;
}

/* A leader that has been deposed unawares lacks what its successor has acknowledged, and can commit nothing.
 * So each leadership commits once before it is read, and after its broadcasts have reached their queues. */
static enum piece_result lead_confirm(struct serving *s, struct partition *p)
{
    struct piece_cursor *c = &s->request.cursor;
    if (!p)
        return say(s, PIECE_WAIT, "it has no leader");
    if (c->group_id && c->group_id != p->lead.group_id)
        return say(s, PIECE_FAILED, "it was recovered by force meanwhile");
    if (c->epoch != p->lead.epoch)
        *c = (struct piece_cursor){p->lead.group_id, p->lead.epoch, 0, p->shard->now_ms, c->at, c->blobs};
    if (!c->batch) {
        if (broadcasts_have_older(p, c->bound))
            return drain_answer(s, true);
        c->batch = p->batches_sealed + 1;
        persist_wait(&p->persist, pending_new_call(on_committed, NULL, NULL));
        p->must_commit = true;
    }
    return p->batches_stored < c->batch ? say(s, PIECE_WAIT, "its leader does not commit") : PIECE_DONE;
}

/* On the partition's shard. */
static void partition_look(struct shard *sh, void *arg)
{
    struct serving *s = arg;
    struct partition *p = sh->partitions->led[s->request.partition];
    s->result = lead_confirm(s, p);
    if (s->result != PIECE_DONE)
        return;
    s->time_offset = p->time_offset;
    if (s->request.step == PIECE_DRAIN)
        s->result = drain_answer(s, has_older(&p->source, s->request.cursor.bound));
}

static enum piece_result partition_serve(struct serving *s)
{
    const struct admin_conf *conf = &s->env->conf;
    const struct replication_ops *ops = conf->replication;
    struct store_reader *rows;
    if (!ops)
        return say(s, PIECE_FAILED, "its node has no partitions");
    shard_ask(conf->io, s->request.partition % io_workers(conf->io), partition_look, s);
    if (s->result != PIECE_DONE || s->request.step == PIECE_DRAIN)
        return s->result;
    struct store *file = ops->file_begin(ops->ctx);
    if (file && ops->rows_begin(&rows, file, s->request.partition) == OK) {
        const struct piece_cursor before = s->request.cursor;
        s->result = scan_run(s, rows, s->request.step == PIECE_MIRROR ? SCAN_MIRROR : SCAN_SESSIONS);
        if (store_read_has_failed(rows)) { /* another copy may have the row, so the piece is read again */
            ops->repair(ops->ctx, s->request.partition);
            s->request.cursor = before;
            s->result = say(s, PIECE_WAIT, "its damaged rows are not repaired yet");
        }
        ops->rows_end(rows);
    } else {
        s->result = say(s, PIECE_WAIT, "its rows cannot be read");
    }
    ops->file_end(ops->ctx);
    return s->result;
}

bool piece_serve(struct admin_env *env, struct bytes request, void (*done)(void *arg, struct bytes answer),
                 void *arg)
{
    struct serving s = {.env = env};
    struct text out = {0};
    if (!piece_request_read(&s.request, request))
        return false;
    const enum piece_result result =
        s.request.partition == PIECE_OF_NODE ? node_serve(&s) : partition_serve(&s);
    piece_answer_put(&out, &(struct piece_answer){result, s.request.cursor, bytes_of(s.body.p, s.body.n)});
    text_fini(&s.body);
    done(arg, bytes_of(out.p, out.n));
    text_fini(&out);
    return true;
}
