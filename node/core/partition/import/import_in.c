/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/import/import_in.h"

#include <stdlib.h>

#include "node/core/access/reserved_id.h"
#include "node/core/backlog/backlog.h"
#include "node/core/backlog/member.h"
#include "node/core/access/mount_attrs.h"
#include "node/core/access/owner.h"
#include "node/core/deliver.h"
#include "node/core/history/life.h"
#include "node/core/history/reader_subscribe.h"
#include "node/core/history/recording.h"
#include "node/core/partition/broadcast.h"
#include "node/core/partition/import/import_piece.h"
#include "node/core/partition/proto_bytes.h"
#include "node/core/partition/tunnel.pb-c.h"
#include "node/core/queue/long_queue.h"
#include "node/core/retain/retained.h"
#include "node/core/session/payloads.h"
#include "node/core/session/persist.h"
#include "node/core/session/queue_chunk.h"
#include "node/core/session/session_record.h"
#include "node/core/session/will.h"
#include "storage/walk.h"

enum { KEY_BYTES = 16, MARK_BYTES = 26 };

struct import_mark {
    uint64_t stamp;
    uint64_t session; /* 0: there is no mark */
    uint64_t end;
    bool is_whole, has_subscriptions;
};

/* A piece that is being taken. */
struct intake {
    struct partition *partition;
    const Covey__Tunnel__ImportPiece *piece;
    struct record_session record;
    uint8_t key[KEY_BYTES];
    struct import_mark mark;
    struct session *session;
};

/* ---- marks ---- */

static bool mark_read(struct intake *t)
{
    struct partition *p = t->partition;
    struct bytes v;
    p->failure = store_read_begin(p->reader);
    if (p->failure != OK)
        return false;
    enum err e = store_get(p->reader, STORE_PARCELS, bytes_of(t->key, KEY_BYTES), &v);
    if (e == OK && v.n == MARK_BYTES)
        t->mark =
            (struct import_mark){be64_get(v.p), be64_get(v.p + 8), be64_get(v.p + 16), v.p[24], v.p[25]};
    else if (e != ERR_NOTFOUND)
        p->failure = e == OK ? ERR_CORRUPT : e;
    store_read_end(p->reader);
    return p->failure == OK;
}

static void mark_write(const struct intake *t)
{
    struct partition *p = t->partition;
    uint8_t *at =
        store_batch_reserve(&p->persist.ops, STORE_PARCELS, bytes_of(t->key, KEY_BYTES), MARK_BYTES);
    at = be64_put(be64_put(be64_put(at, t->mark.stamp), t->mark.session), t->mark.end);
    at[0] = t->mark.is_whole;
    at[1] = t->mark.has_subscriptions;
    p->imports.batch = p->batches_sealed + 1;
}

/* ---- the session ---- */

static void received_ids_take(struct session *s, struct bytes ids, struct bytes tags)
{
    pidset_free(s->rx2);
    s->rx2 = pidset_read(ids, tags, (uint32_t)(s->shard->now_ms / 1000));
}

static void session_make(struct intake *t)
{
    struct shard *sh = t->partition->shard;
    struct session *s = t->session = session_new_in(sh, t->partition, t->record.client_id, 0);
    if (s->is_backlog)
        backlog_on_session(s);
    session_restore(s, &t->record);
    s->since_ms = t->record.offline_since_ms ? t->record.offline_since_ms : sh->wall_ms;
    s->q = sendq_new(t->piece->low);
    received_ids_take(s, bytes_from(t->piece->received_ids), bytes_from(t->piece->received_tags));
    COUNT(sh, SESSION_TAKEN_IN);
}

/* The client was told of a new session, and has begun anew with its packet ids. If it is connected to this
 * one now, or has connected to it since at an earlier leader, the ids here are the right ones. */
static void session_merge(struct intake *t)
{
    struct session *s = t->session;
    if (s->is_history)
        history_on_merge(s, &t->record);
    mount_attrs_merge(s, &t->record.identity);
    COUNT(s->shard, SESSION_MERGED);
    __atomic_fetch_add(&s->shard->node->peers.sessions_merged, 1, __ATOMIC_RELAXED);
    if (s->conn || (s->awaits_edge && s->since_ms > t->record.offline_since_ms))
        return;
    received_ids_take(s, bytes_of(NULL, 0), bytes_of(NULL, 0));
    s->expiry_s = t->record.expiry_s > s->expiry_s ? t->record.expiry_s : s->expiry_s;
    s->since_ms = t->record.offline_since_ms > s->since_ms ? t->record.offline_since_ms : s->since_ms;
}

/* Of two sessions whose mountpoints have different attributes, the one that was used last stays. Returns
 * false if that is the replicated one. */
static bool attrs_conflict_resolve(struct intake *t)
{
    struct session *s = t->session;
    if (!mount_attrs_conflict(s, &t->record.identity))
        return true;
    if (s->conn || (t->record.offline_since_ms && s->since_ms > t->record.offline_since_ms))
        return false;
    COUNT(s->shard, SESSION_DISCARDED);
    will_drop(s);
    session_end(s);
    t->session = NULL;
    return true;
}

/* For the first piece, and the first after the client has used its local session again. False: refused. */
static bool session_begin(struct intake *t)
{
    const struct owner who = owner_of_record(&t->record);
    if (t->session && !t->session->is_backlog && owner_displaces(t->session, &who)) {
        session_displace(t->session);
        t->session = NULL;
    }
    /* A backlog's user and mountpoint are those of any of its workers, and may differ between the copies. */
    if (t->session && !t->session->is_backlog &&
        (!owner_lets(t->session, &who) || !attrs_conflict_resolve(t)))
        return false;
    const bool is_new = !t->session;
    if (is_new)
        session_make(t);
    else
        session_merge(t);
    t->mark = (struct import_mark){t->piece->stamp, t->session->number, t->mark.end, is_new, false};
    persist_session(t->session);
    if (!t->session->awaits_edge)
        session_timer_start(t->session);
    return true;
}

static void subscriptions_take(struct intake *t)
{
    struct record_sub r;
    const bool keeps_own = t->session->is_history && t->session->subs_n;
    for (size_t i = 0; !keeps_own && i < t->piece->n_subscriptions; i++) {
        if (!record_sub_read(&r, bytes_from(t->piece->subscriptions[i])))
            continue;
        const struct topic_filter f = {.group = r.group, .filter = r.filter};
        struct subscription *sub = session_sub_of(t->session, &f);
        if (r.reader.history.n) {
            history_reader_import(t->session, &r);
        } else if (!sub || sub->qos < r.qos) {
            sub = sub ? sub : session_sub_add(t->session, &f);
            if (sub && t->session->conn && f.group.n)
                member_begin(sub);
            subscription_restore(sub, &r);
            replay_restore(sub, &r.replay);
            persist_sub(sub);
        }
        record_sub_fini(&r);
    }
    t->mark.has_subscriptions = true;
}

/* ---- the queue ---- */

static enum slot_state state_of(const Covey__Tunnel__ImportPiece *m, uint64_t seq)
{
    const uint8_t state = seq - m->low < m->states.len ? m->states.data[seq - m->low] : SLOT_READY;
    return state == SLOT_SENT ? SLOT_RESEND : state < SLOT_DONE ? state : SLOT_DONE;
}

/* Whether a message that was in flight keeps its number, and so its packet id. */
static bool keeps_number(const struct intake *t, uint64_t seq)
{
    const struct session *s = t->session;
    return t->mark.is_whole && !s->connection && seq - t->piece->low < t->piece->states.len &&
           s->q->next <= seq && s->q->next >= t->piece->low && s->q->next == s->q->win.end;
}

/* Passes over the numbers before seq, which have no message. The client may know those that the importing
 * node had reserved before it crashed. It would take a new QoS 2 message with such a packet id for a
 * duplicate. */
static void slots_pad(const struct intake *t, uint64_t seq)
{
    struct sendq *q = t->session->q;
    while (q->next < seq && keeps_number(t, q->next)) {
        const bool is_released = state_of(t->piece, q->next) == SLOT_RELEASED;
        struct slot *slot = sendq_push(q, UINT32_MAX);
        slot->state = is_released ? SLOT_RELEASED : SLOT_DONE;
        slot->qos = is_released ? 2 : 0;
    }
    const uint64_t known_end = sendq_low(q) + UINT16_MAX;
    if (t->mark.is_whole && !t->session->connection)
        sendq_skip(q, seq < known_end ? seq : known_end);
}

/* The bounds of a queue do not apply: the message has been acknowledged. */
static void entry_take(const struct intake *t, const struct chunk_entry *e)
{
    struct session *s = t->session;
    const enum slot_state state = state_of(t->piece, e->seq);
    if (e->seq < t->mark.end || e->seq < t->piece->low || state >= SLOT_RELEASED || !e->qos || e->qos > 2)
        return;
    if (s->is_history) {
        history_import(s, e);
        return;
    }
    slots_pad(t, e->seq);
    const bool is_in_place = keeps_number(t, e->seq);
    struct slot *slot = sendq_push(s->q, is_in_place ? UINT32_MAX : session_window_max(s));
    e->msg->origin = 0; /* the number of a session on another node */
    chunk_entry_fill(slot, e);
    slot->msg = payload_share(s->shard, slot->msg);
    slot->hold = 1;
    slot->state = is_in_place ? (uint8_t)state : SLOT_READY;
    if (slot->state == SLOT_READY)
        sendq_count_in(s->q, e->msg);
}

/* A message that only later releases can store waits for the upgrade of the last node. */
static bool chunks_fit(const struct shard *sh, const Covey__Tunnel__ImportPiece *piece)
{
    for (size_t i = 0; i < piece->n_chunks; i++)
        if (piece->chunks[i].len > partitions_message_bytes_max(&sh->node->peers) + (128 << 10))
            return false;
    return true;
}

static void messages_take(struct intake *t)
{
    struct chunk_entry e;
    struct cursor c;
    if (!t->session->q)
        t->session->q = sendq_new(1);
    for (size_t i = 0; i < t->piece->n_chunks; i++) {
        for (bool is_open = chunk_open(&c, bytes_from(t->piece->chunks[i]));
             is_open && chunk_entry_take(&c, t->piece->now_ms - t->partition->shard->wall_ms, &e);
             msg_unref(e.msg))
            entry_take(t, &e);
    }
    if (!t->session->is_history)
        slots_pad(t, t->piece->end);
    if (t->session->is_backlog)
        backlog_on_session(t->session);
    long_queue_on_loaded(t->session);
    t->mark.end = t->piece->end > t->mark.end ? t->piece->end : t->mark.end;
    persist_touch(t->session);
}

/* ---- pieces ---- */

static enum import_result piece_take(struct intake *t)
{
    struct partition *p = t->partition;
    if (!mark_read(t))
        return IMPORT_AGAIN;
    t->session = session_find_in(p->shard, p, t->record.client_id);
    if (t->session && session_is_over(t->session)) {
        session_end(t->session);
        t->session = NULL;
    }
    const bool is_begun = t->mark.session && t->mark.stamp == t->piece->stamp;
    if (is_begun ? !t->session || t->session->number != t->mark.session : !session_begin(t))
        return IMPORT_REFUSED;
    broadcasts_catch_up(t->session);
    messages_take(t);
    if (t->piece->has_subscriptions && !t->mark.has_subscriptions)
        subscriptions_take(t);
    mark_write(t);
    return p->imports.is_first ? IMPORT_STORED_FIRST : IMPORT_STORED;
}

/* An answer that waits for its commit. */
struct import_answer {
    struct endpoint asked;
    uint64_t generation;
    const struct partition *partition;
    enum import_result result;
};

static void on_stored(struct shard *sh, void *arg, enum reason code)
{
    struct import_answer *a = arg;
    (void)code;
    if (sh->partitions->links[a->asked.peer].generation == a->generation)
        SEND(sh, &a->asked, imported, .result = (uint8_t)a->result,
             .announcement = a->partition->announcer.sealed);
    free(a);
}

/* A refusal waits too: the importer deletes its session, and a deposed leader must not decide that. */
static void answer_when_stored(struct partition *p, const struct shard_message *m, enum import_result result)
{
    const struct import_answer a = {SENDER_OF(m), p->shard->partitions->links[m->peer].generation, p, result};
    persist_wait(&p->persist, pending_new_call(on_stored, free, mem_dup(&a, sizeof a)));
    p->must_commit = true;
}

void imports_on_piece(struct shard *sh, const struct shard_message *m)
{
    const struct bytes body = m->import.piece;
    struct intake t = {.partition = partition_led(sh->partitions, &m->import.to)};
    struct partition *p = t.partition;
    enum import_result result = IMPORT_AGAIN;
    const bool is_ready = p && p->failure == OK && p->has_room && p->batches_stored >= p->imports.fence;
    Covey__Tunnel__ImportPiece *piece =
        is_ready ? covey__tunnel__import_piece__unpack(NULL, body.n, body.p) : NULL;
    if (piece && record_session_read(&t.record, bytes_from(piece->record))) {
        t.piece = piece;
        record_session_shift(&t.record, piece->now_ms - sh->wall_ms);
        be64_put(be64_put(t.key, sh->partitions->links[m->peer].member), piece->session);
        if (piece->low && piece->low < UINT64_MAX / 2 && piece->states.len <= UINT16_MAX &&
            t.record.expiry_s && t.record.client_id.n && partition_has_id(p, t.record.client_id) &&
            chunks_fit(sh, piece))
            result = piece_take(&t);
        record_session_fini(&t.record);
    }
    if (piece)
        covey__tunnel__import_piece__free_unpacked(piece, NULL);
    if (result == IMPORT_AGAIN)
        REPLY(sh, m, imported, .result = IMPORT_AGAIN);
    else
        answer_when_stored(p, m, result);
}

/* ---- the end of a node's imports ---- */

static struct bytes imported_key(void)
{
    return bytes_str("imported");
}

enum err imports_load(struct partition *p, struct store_reader *reader)
{
    struct bytes value;
    enum err e = store_get(reader, STORE_META, imported_key(), &value);
    p->imports.is_first = e == ERR_NOTFOUND;
    return e == ERR_NOTFOUND ? OK : e;
}

void imports_tick_first(struct partition *p)
{
    if (!p->imports.is_first ||
        !links_have_all(p->shard, p->imports.done, p->opened_ms + PARTITIONS_RESTART_MS))
        return;
    p->imports.is_first = false;
    store_batch_put(&p->persist.ops, STORE_META, imported_key(), bytes_str(""));
}

void imports_forget(struct partition *p, uint64_t member)
{
    uint8_t prefix[8];
    if (p->failure != OK || (p->failure = store_read_begin(p->reader)) != OK)
        return;
    be64_put(prefix, member);
    struct store_walk w = {.reader = p->reader, .table = STORE_PARCELS, .prefix = bytes_of(prefix, 8)};
    if (store_walk_next(&w) || p->imports.batch > p->batches_stored)
        store_batch_del_prefix(&p->persist.ops, STORE_PARCELS, w.prefix);
    store_read_end(p->reader);
}

void imports_on_done(struct shard *sh, const struct shard_message *m)
{
    struct partition *p = partition_led(sh->partitions, &m->imports_done.to);
    if (!p)
        return;
    imports_forget(p, sh->partitions->links[m->peer].member);
    p->imports.done[m->peer] = true;
    imports_tick_first(p);
}

/* Marks are read from the committed rows, and a piece may come again now. */
void imports_on_break(struct partition *p)
{
    p->imports.fence = p->imports.batch;
}
