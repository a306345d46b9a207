/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/broadcast.h"

#include "node/core/deliver.h"
#include "node/core/partition/message.h"
#include "node/core/partition/slices.h"
#include "node/core/partition/stream/outbox.h"
#include "node/core/partition/tunnel/tunnel_out.h"
#include "node/core/session/persist.h"
#include "node/core/session/session_load.h"
#include "node/route/subs_walk.h"
#include "storage/walk.h"

enum {
    MESSAGE_KEY_N = sizeof BROADCAST_PREFIX - 1 + 8,
    LIST_KEY_N = MESSAGE_KEY_N + 8,
    /* Looking at so many subscriptions, or copying so many bytes, costs about as much as a delivery. */
    SUBS_A_DELIVERY = 16,
    BYTES_A_DELIVERY = 1024,
    SLICES_AT_ONCE_MAX = 8,
};

struct broadcast {
    struct list link;
    struct publication p;
    struct subs_walk walk;
    struct buffer served; /* the numbers of sessions that are in no row yet */
    uint64_t number;      /* sessions with higher numbers began after it */
    uint64_t since_ms;
    uint32_t ordinal; /* session.wave has that of the last broadcast that the session has got */
    bool is_stored;
};

static struct broadcast *broadcast_of(struct list *link)
{
    return container_of(link, struct broadcast, link);
}

/* list 0: the key of the message. */
static struct bytes broadcast_key(uint8_t key[LIST_KEY_N], uint64_t number, uint64_t list)
{
    be64_put(be64_put(bytes_put(key, bytes_str(BROADCAST_PREFIX)), number), list);
    return bytes_of(key, list ? LIST_KEY_N : MESSAGE_KEY_N);
}

static struct broadcast *broadcast_add(struct partition *p, struct msg *m, uint64_t number, uint8_t look)
{
    struct broadcasts *all = &p->broadcasts;
    struct broadcast *b = mem_alloc(sizeof *b);
    *b = (struct broadcast){.p = publication_of_msg(m, p->shard->wall_ms),
                            .number = number,
                            .since_ms = p->shard->now_ms,
                            .ordinal = ++all->ordinal};
    b->p.id_age = m->id_age;
    b->p.look = look;
    list_push(&all->all, &b->link);
    all->n++;
    return b;
}

static void broadcast_set_stored(struct partition *p, struct broadcast *b)
{
    b->is_stored = true;
    b->p.hold = 1; /* a client gets it only once it is listed as served */
    p->broadcasts.stored_n++;
}

static void broadcast_free(struct partition *p, struct broadcast *b)
{
    p->broadcasts.n--;
    p->broadcasts.stored_n -= b->is_stored;
    list_del(&b->link);
    publication_fini(p->shard, &b->p);
    subs_walk_fini(&b->walk);
    buffer_fini(&b->served);
    free(b);
}

void broadcasts_drop(struct partition *p)
{
    list_each_safe (l, &p->broadcasts.all)
        broadcast_free(p, broadcast_of(l));
}

/* ---- delivering ---- */

/* Returns the work that it took. A queue, and a tunnel that shares payloads, only refer to a large payload.
 */
static uint32_t broadcast_give(struct broadcast *b, struct session *s)
{
    const uint32_t blob_bytes = s->shard->node->conf.blob_bytes, bytes = b->p.msg->payload_n;
    const bool is_copied =
        (s->conn && !tunnel_shares(tunnel_of(s->conn), bytes)) || !blob_bytes || bytes < blob_bytes;
    b->p.m = msg_view(b->p.msg, s->shard->wall_ms);
    publication_encode_anew(&b->p);
    return 1 + deliver_merged(s->shard, &b->p, s) / SUBS_A_DELIVERY +
           (is_copied ? bytes / BYTES_A_DELIVERY : 0);
}

/* Returns the work that it took. */
static int64_t session_catch_up(struct partition *p, struct session *s)
{
    struct broadcast *last = NULL, *last_stored = NULL;
    int64_t work = 0;
    if (s->wave == p->broadcasts.ordinal)
        return 0;
    list_each (l, &p->broadcasts.all) {
        struct broadcast *b = broadcast_of(l);
        if (b->ordinal <= s->wave || b->number < s->number)
            continue;
        work += broadcast_give(b, s);
        last = b;
        last_stored = b->is_stored ? b : last_stored;
    }
    if (last_stored)
        be64_put(buffer_add(&last_stored->served, 8), s->number);
    if (last != last_stored) /* for broadcasts_spill() */
        be64_put(buffer_add(&last->served, 8), s->number);
    s->wave = p->broadcasts.ordinal;
    return work;
}

void broadcasts_catch_up(struct session *s)
{
    if (s->partition)
        session_catch_up(session_partition(s), s);
}

/* Without room, stored broadcasts wait as new messages do, unless they hold up QoS 0. A leader that drains
 * leaves them to the next. */
bool broadcasts_are_due(const struct partition *p)
{
    const struct broadcasts *all = &p->broadcasts;
    if (!all->n || all->awaits_seal || p->failure != OK || p->handover.stage == HANDOVER_OPENING)
        return false;
    return partition_has_many_broadcasts(p) || !broadcasts_are_stored(p) ||
           (p->has_room && p->handover.stage != HANDOVER_DRAINING);
}

void broadcasts_step(struct partition *p)
{
    const uint32_t changes = p->persist.changes;
    uint8_t key[LIST_KEY_N];
    for (int64_t work = slice_size(p->shard); work > 0 && p->broadcasts.n;) {
        struct broadcast *b = broadcast_of(p->broadcasts.all.next);
        struct sublist *l = subs_walk_list(&b->walk, &p->subs, msg_topic(b->p.msg));
        for (struct subscription *sub; l && work > 0 && (sub = subs_walk_next(l));) {
            work -= l->online % SUBS_A_DELIVERY == 0;
            if (sub->session->wave < b->ordinal) /* else the later ones gather, and share a commit */
                work -= session_catch_up(p, sub->session);
        }
        if (l)
            continue;
        if (b->is_stored)
            store_batch_del_prefix(&p->persist.ops, STORE_META, broadcast_key(key, b->number, 0));
        broadcast_free(p, b);
    }
    /* One slice for each batch keeps the sealing and the commit short too. */
    p->broadcasts.awaits_seal = p->persist.changes != changes;
    p->persist.urgent |= p->broadcasts.awaits_seal;
}

void broadcasts_seal(struct partition *p)
{
    const size_t row_bytes = 8 * (size_t)slice_size(p->shard);
    uint8_t key[LIST_KEY_N];
    p->broadcasts.awaits_seal = false;
    list_each (l, &p->broadcasts.all) {
        struct broadcast *b = broadcast_of(l);
        for (size_t n; b->is_stored && (n = b->served.n < row_bytes ? b->served.n : row_bytes);
             b->served.n -= n)
            store_batch_put(&p->persist.ops, STORE_META, broadcast_key(key, b->number, ++p->source.number),
                            bytes_of(b->served.p + b->served.n - n, n));
    }
}

bool broadcasts_are_stored(const struct partition *p)
{
    return p->broadcasts.stored_n == p->broadcasts.n;
}

bool broadcasts_have_older(const struct partition *p, uint64_t time_ms)
{
    return p->broadcasts.n && broadcast_of(p->broadcasts.all.next)->since_ms <= time_ms;
}

/* ---- a new message ---- */

/* Lets the subscribers catch up, so that p can be delivered at once. False: both together would take more
 * than `work`. */
static bool subscribers_catch_up(struct partition *to, struct publication *p, const struct match *match,
                                 int64_t work)
{
    for (uint32_t k = 0; k < match->local_n; k++)
        work -= match->local[k]->n;
    for (uint32_t k = 0; to->broadcasts.n && k < match->local_n; k++) {
        publication_encode_anew(p);
        for (uint32_t i = 0; work >= 0 && i < match->local[k]->n; i++) {
            const int64_t took = session_catch_up(to, sublist_items(match->local[k])[i]->session);
            to->queued_bytes += to->broadcasts.stored_n ? (uint64_t)took * BYTES_A_DELIVERY : 0;
            work -= took;
        }
    }
    return work >= 0;
}

/* A leader of an earlier release would not go on with a stored broadcast. */
static bool members_read_broadcasts(const struct shard *sh)
{
    return peers_store_format(&sh->node->peers) >= 3;
}

static void broadcast_store(struct partition *p, struct broadcast *b)
{
    uint8_t key[LIST_KEY_N];
    uint8_t *value = store_batch_reserve(&p->persist.ops, STORE_META, broadcast_key(key, b->number, 0),
                                         (uint32_t)(1 + msg_record_size(b->p.msg)));
    *value = (b->p.look & DELIVER_REPEAT) != 0;
    msg_record_put_ahead(value + 1, b->p.msg, p->time_offset);
    /* As with a mark, the batch has to store all earlier messages. They would come again behind this one. */
    p->marks.is_raised = true;
    broadcast_set_stored(p, b);
}

void broadcasts_spill(struct partition *p)
{
    if (broadcasts_are_stored(p) || !p->has_room || !members_read_broadcasts(p->shard))
        return;
    list_each (l, &p->broadcasts.all)
        if (!broadcast_of(l)->is_stored)
            broadcast_store(p, broadcast_of(l));
}

/* The row of a broadcast has the whole payload. For a large one, that holds the partition up for longer than
 * a few slices in one turn. */
static int64_t work_at_once(const struct shard *sh, const struct publication *p)
{
    const uint32_t window = sh->node->conf.partitions.blob_window_bytes;
    const int64_t slices = p->m.payload.n > window && window && p->m.qos ? 1 + p->m.payload.n / window : 1;
    return (slices < SLICES_AT_ONCE_MAX ? slices : SLICES_AT_ONCE_MAX) * slice_size(sh);
}

/* True: the message has become a broadcast, and counts as received. False: its subscribers have caught up. */
static bool broadcast_takes(struct partition *to, struct publication *p, const struct match *match)
{
    struct shard *sh = to->shard;
    if (likely(subscribers_catch_up(to, p, match, work_at_once(sh, p))))
        return false;
    if ((p->m.qos && !members_read_broadcasts(sh)) || !publication_msg(sh, p)) {
        subscribers_catch_up(to, p, match, INT64_MAX);
        return false;
    }
    struct broadcast *b = broadcast_add(to, p->msg, ++to->source.number, p->look);
    b->p.hold = p->hold;
    p->receivers++;
    if (p->m.qos) {
        broadcast_store(to, b);
        persist_wait(&to->persist, publication_wait(p));
    }
    return true;
}

void deliver_to_partition(struct partition *to, struct publication *p, const struct pick *pick)
{
    enum topic_verdict verdict;
    const struct match *match = subs_match(&to->subs, p->m.topic, &verdict);
    const uint32_t before = p->receivers;
    /* An expired session gets no message, but it may live on at a new leader until its end is committed. */
    if (unlikely(to->batches_stored < to->expiry_batch) && p->m.qos)
        persist_wait(&to->persist, publication_wait(p));
    if (pick->group.n)
        share_arrive(to->shard, to, p, match, pick);
    else if (match && !broadcast_takes(to, p, match))
        deliver_plain(to->shard, p, match);
    to->queued_bytes += p->m.qos ? (p->receivers - before) * (sizeof(struct msg) + p->m.payload.n) : 0;
}

/* ---- loading ---- */

static bool message_row_load(struct partition *p, uint64_t number, struct bytes value)
{
    struct cursor c = cursor_of(value);
    uint8_t is_repeat;
    struct msg *m = cursor_u8(&c, &is_repeat) ? msg_record_take(&c) : NULL;
    if (!m)
        return false;
    msg_shift(m, p->time_offset);
    broadcast_set_stored(p, broadcast_add(p, m, number, is_repeat ? DELIVER_REPEAT : 0));
    msg_unref(m);
    return true;
}

static bool list_row_load(struct partition *p, uint64_t number, struct bytes value,
                          const struct sessions_load *sessions)
{
    if (!p->broadcasts.n || broadcast_of(p->broadcasts.all.prev)->number != number || value.n % 8)
        return false;
    for (uint32_t at = 0; at < value.n; at += 8) {
        struct session *s = sessions_load_find(p, sessions, be64_get(value.p + at));
        if (s)
            s->wave = p->broadcasts.ordinal;
    }
    return true;
}

static bool broadcast_row_load(struct partition *p, struct broadcasts_load *load, const struct store_walk *w,
                               const struct sessions_load *sessions)
{
    if (w->result != OK || (w->key.n != MESSAGE_KEY_N && w->key.n != LIST_KEY_N))
        return false;
    load->number = be64_get(w->key.p + w->prefix.n);
    load->list = w->key.n == LIST_KEY_N ? be64_get(w->key.p + MESSAGE_KEY_N) : 0;
    return w->key.n == LIST_KEY_N ? load->list && list_row_load(p, load->number, w->value, sessions)
                                  : message_row_load(p, load->number, w->value);
}

enum err broadcasts_load_slice(struct partition *p, struct broadcasts_load *load,
                               const struct sessions_load *sessions, int32_t *work)
{
    uint8_t key[LIST_KEY_N];
    struct store_walk w = {.reader = p->reader,
                           .table = STORE_META,
                           .prefix = bytes_str(BROADCAST_PREFIX),
                           .behind = broadcast_key(key, load->number, load->list)};
    enum err e = store_read_begin(p->reader);
    if (e != OK)
        return e;
    while (e == OK && *work > 0 && !load->is_done) {
        load->is_done = !store_walk_next(&w);
        if (load->is_done)
            e = w.result == ERR_NOTFOUND ? OK : w.result;
        else if (broadcast_row_load(p, load, &w, sessions))
            *work -= (int32_t)(w.value.n / 8);
        else if (partition_may_skip(p, p->reader))
            store_batch_del(&p->persist.ops, STORE_META, w.key);
        else
            e = ERR_CORRUPT;
    }
    store_read_end(p->reader);
    return e;
}
