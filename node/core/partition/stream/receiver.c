/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/stream/receiver.h"

#include <stdlib.h>

#include "node/core/deliver.h"
#include "node/core/envelope.h"
#include "node/core/partition/broadcast.h"
#include "node/core/partition/stream/receipts.h"
#include "node/core/partition/stream/blob_receiver.h"
#include "node/core/publication.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"
#include "proto/rpc/publish_entry.h"
#include "storage/walk.h"

struct high_water_mark {
    uint64_t source;
    uint64_t incarnation; /* numbers of different incarnations have nothing to do with each other */
    uint64_t highest;
    uint64_t epoch; /* of the last stream; in memory only */
    struct stream_receiver *receiver;
    bool is_dirty;
};

struct stream_receiver {
    struct endpoint end;
    struct shard *shard;
    struct partition *partition; /* NULL: the local sessions of this node */
    struct high_water_mark *mark;
    struct list arrivals; /* that are not answered, oldest first */
    struct list due_link;
    struct blob_receiver blob;
    uint64_t fence; /* the batch that has to be committed before unstored messages are sent again */
};

struct arrival_wait {
    struct list link;
    struct stream_receiver *receiver; /* NULL: it has closed */
    uint64_t number;
    uint8_t code;
    bool is_done;
};

/* ---- receivers ---- */

static void receiver_free(struct shard *sh, struct stream_receiver *in)
{
    if (!in)
        return;
    list_each_safe (l, &in->arrivals) {
        struct arrival_wait *w = container_of(l, struct arrival_wait, link);
        w->receiver = NULL;
        if (w->is_done)
            free(w);
    }
    CHECK(in->mark->receiver == in); /* a source has one stream at a time */
    in->mark->receiver = NULL;
    blob_writer_close(&in->blob.writer, in->partition);
    list_del(&in->due_link);
    endpoint_close(&sh->partitions->receivers, &in->end);
    free(in);
}

void stream_receivers_on_break(struct shard *sh, uint32_t peer)
{
    list_each_safe (l, &sh->partitions->receivers.all) {
        struct stream_receiver *in = container_of(l, struct stream_receiver, end.link);
        if (in->end.peer == peer)
            receiver_free(sh, in);
    }
}

static void receiver_answer(struct stream_receiver *in)
{
    uint64_t number = 0;
    list_each_safe (l, &in->arrivals) {
        struct arrival_wait *w = container_of(l, struct arrival_wait, link);
        if (!w->is_done)
            break;
        if (w->number == in->blob.number)
            blob_writer_close(&in->blob.writer, in->partition);
        number = w->code ? 0 : w->number;
        if (w->code)
            SEND(in->shard, &in->end, answer, .number = w->number, .reason = w->code);
        list_del(&w->link);
        free(w);
    }
    if (number)
        SEND(in->shard, &in->end, answer, .number = number, .reason = RC_SUCCESS);
}

void stream_receivers_answer(struct shard *sh)
{
    struct list *l;
    while ((l = list_pop(&sh->partitions->receivers_due)))
        receiver_answer(container_of(l, struct stream_receiver, due_link));
}

static void arrival_drop(void *arg)
{
    struct arrival_wait *w = arg;
    if (w->receiver)
        list_del(&w->link);
    free(w);
}

static void on_safe(struct shard *sh, void *arg, enum reason code)
{
    struct arrival_wait *w = arg;
    if (!w->receiver) {
        free(w);
        return;
    }
    CHECK(!w->is_done);
    w->is_done = true;
    w->code = (uint8_t)code;
    if (list_is_empty(&w->receiver->due_link))
        list_push(&sh->partitions->receivers_due, &w->receiver->due_link);
}

/* ---- marks ---- */

static struct high_water_mark *mark_add(struct high_water_marks *all, uint64_t source)
{
    all->v = mem_room(all->v, all->n, &all->cap, sizeof(struct high_water_mark *));
    struct high_water_mark *mark = all->v[all->n++] = mem_zalloc(sizeof *mark);
    mark->source = source;
    return mark;
}

static struct high_water_mark *mark_get(struct high_water_marks *all, uint64_t source)
{
    for (uint32_t i = 0; i < all->n; i++)
        if (all->v[i]->source == source)
            return all->v[i];
    return mark_add(all, source);
}

enum err stream_marks_load(struct high_water_marks *all, struct store_reader *reader)
{
    struct store_walk w = {.reader = reader, .table = STORE_SEEN};
    while (store_walk_next(&w)) {
        if (w.result != OK || w.key.n != 8 || w.value.n != 16)
            return ERR_CORRUPT;
        struct high_water_mark *mark = mark_add(all, be64_get(w.key.p));
        mark->incarnation = be64_get(w.value.p);
        mark->highest = be64_get(w.value.p + 8);
    }
    return w.result == ERR_NOTFOUND ? OK : w.result;
}

void stream_marks_seal(struct high_water_marks *all, struct store_batch *b)
{
    uint8_t key[8];
    for (uint32_t i = 0; all->is_dirty && i < all->n; i++) {
        struct high_water_mark *mark = all->v[i];
        if (!mark->is_dirty)
            continue;
        be64_put(key, mark->source);
        uint8_t *value = store_batch_reserve(b, STORE_SEEN, bytes_of(key, sizeof key), 16);
        be64_put(be64_put(value, mark->incarnation), mark->highest);
        mark->is_dirty = false;
    }
    all->is_dirty = all->is_raised = false;
}

void stream_marks_forget(struct partition *p, uint64_t member)
{
    struct high_water_marks *all = &p->marks;
    uint8_t key[8];
    for (uint32_t i = all->n; i-- > 0;) {
        struct high_water_mark *mark = all->v[i];
        if (mark->source != source_of_shard(member, mark->source & UINT8_MAX))
            continue;
        be64_put(key, mark->source);
        store_batch_del(&p->persist.ops, STORE_SEEN, bytes_of(key, sizeof key));
        receiver_free(p->shard, mark->receiver);
        free(mark);
        all->v[i] = all->v[--all->n];
    }
}

void stream_marks_fini(struct shard *sh, struct high_water_marks *all)
{
    for (uint32_t i = 0; i < all->n; i++) {
        receiver_free(sh, all->v[i]->receiver);
        free(all->v[i]);
    }
    free(all->v);
}

/* ---- messages ---- */

void stream_on_open(struct shard *sh, const struct shard_message *m)
{
    struct partitions *all = sh->partitions;
    const struct message_stream_open *open = &m->stream_open;
    struct partition *p = open->is_for_node ? NULL : partition_led(all, &open->to);
    if ((!p && !open->is_for_node) || endpoint_find(&all->receivers, m))
        return; /* its first message is answered by a reset */
    struct high_water_mark *mark = mark_get(p ? &p->marks : &all->marks, open->source);
    if (mark->incarnation != open->incarnation) {
        mark->incarnation = open->incarnation;
        mark->highest = mark->epoch = 0;
    }
    if (open->source_epoch < mark->epoch) /* a deposed leader */
        return;
    mark->epoch = open->source_epoch;
    receiver_free(sh, mark->receiver);
    struct stream_receiver *in = mark->receiver = mem_alloc(sizeof *in);
    *in = (struct stream_receiver){.shard = sh, .partition = p, .mark = mark};
    list_init(&in->arrivals);
    list_init(&in->due_link);
    endpoint_accept(&all->receivers, &in->end, m);
}

static void deliver_to_local(struct shard *sh, struct publication *p, const struct pick *pick)
{
    enum topic_verdict verdict;
    const struct match *match = subs_match(&sh->subs, p->m.topic, &verdict);
    if (pick->group.n)
        share_arrive(sh, NULL, p, match, pick);
    else if (match)
        deliver_on_node(sh, p, match);
}

static void deliver(struct stream_receiver *in, struct publication *p, const struct pick *pick)
{
    if (in->partition)
        deliver_to_partition(in->partition, p, pick);
    else
        deliver_to_local(in->shard, p, pick);
}

/* The message is sent and answered after the next commit, which has the mark. */
static void mark_commit(struct stream_receiver *in, struct publication *p)
{
    in->mark->is_dirty = in->partition->marks.is_dirty = true;
    p->hold = 1;
    persist_wait(&in->partition->persist, publication_wait(p));
}

static void fence_apply(struct stream_receiver *in, struct publication *p, bool is_fence)
{
    if (is_fence) {
        in->fence = in->partition->batches_sealed + 1;
        mark_commit(in, p);
    }
    p->hold |= in->partition->batches_stored < in->fence;
}

/* Returns false for a duplicate. Its answer waits for the commit too: the original may not be stored yet. */
static bool mark_raise(struct stream_receiver *in, struct publication *p, uint64_t number)
{
    bool is_new = number > in->mark->highest;
    if (is_new) {
        in->mark->highest = number;
    } else {
        COUNT(in->shard, STREAM_DUPLICATES);
        LOG(in->shard->node->conf.log, LOG_DEBUG, "partition duplicate dropped source=%llx number=%llu",
            (unsigned long long)in->mark->source, (unsigned long long)number);
    }
    if (in->partition) {
        in->partition->marks.is_raised |= is_new;
        mark_commit(in, p);
    }
    return is_new;
}

static struct stream_receiver *receiver_find(const struct shard *sh, const struct shard_message *m)
{
    struct endpoint *end = endpoint_find(&sh->partitions->receivers, m);
    return end ? container_of(end, struct stream_receiver, end) : NULL;
}

void stream_refuse(struct shard *sh, const struct shard_message *m)
{
    receiver_free(sh, receiver_find(sh, m));
    REPLY(sh, m, stream_reset, 0);
}

static void publish_take(struct shard *sh, struct stream_receiver *in, const struct shard_message *message)
{
    const struct message_publish *m = &message->publish;
    const struct publish_entry *e = &m->envelope;
    if (!in || (in->partition && !in->partition->has_room && (e->qos || e->once) && !m->has_blob)) {
        stream_refuse(sh, message);
        return;
    }
    const uint64_t delayed_id = in->partition ? m->delayed_id : 0;
    struct publication p = publication_of_envelope(e);
    p.origin = m->origin;
    p.look = m->is_repeat ? DELIVER_REPEAT : 0;
    /* A node's own marks end with its process, so it may have had a message from before its start. */
    if (m->has_age && !e->group.n && m->age_ms > sh->now_ms - sh->partitions->started_ms)
        p.look |= DELIVER_BEFORE_START;
    if (m->has_blob && !blob_receiver_attach(&in->blob, in->partition, m->number, &p)) {
        stream_refuse(sh, message);
        return;
    }
    struct arrival_wait *w = mem_alloc(sizeof *w);
    *w = (struct arrival_wait){.receiver = in, .number = m->number};
    list_push(&in->arrivals, &w->link);
    p.pending = pending_new_call(on_safe, arrival_drop, w);
    if (in->partition)
        fence_apply(in, &p, m->is_fence);
    const struct pick chosen = pick_of(e->filter, e->group, m->pick);
    if ((!e->once || mark_raise(in, &p, m->number)) &&
        (!delayed_id || receipt_add(in->partition, delayed_id, &chosen))) {
        deliver(in, &p, &chosen);
        publication_answer(sh, &p);
        return;
    }
    publication_fini(sh, &p);
}

static void receiver_take(struct shard *sh, struct stream_receiver *in, const struct shard_message *m)
{
    if (m->kind == MESSAGE_PUBLISH)
        publish_take(sh, in, m);
    else if (in && in->partition)
        blob_receiver_take(&in->blob, in->partition, m);
    else
        stream_refuse(sh, m);
}

/* A message that waits, see partition_holds_messages(). The windows of the sources bound their number. */
struct held_message {
    struct list link;
    struct shard_message m;
    uint8_t body[];
};

void stream_on_publish(struct shard *sh, const struct shard_message *m)
{
    struct stream_receiver *in = receiver_find(sh, m);
    struct partition *p = in ? in->partition : NULL;
    plain_counter_add(&sh->partitions->traffic[m->peer].received, m->kind == MESSAGE_PUBLISH);
    if (!p || (!partition_holds_messages(p) && list_is_empty(&p->held))) {
        receiver_take(sh, in, m);
        return;
    }
    struct held_message *h = mem_alloc(sizeof *h + m->encoded.n);
    uint8_t *at = h->body;
    h->m = *m;
    h->m.encoded = bytes_keep(&at, m->encoded);
    CHECK(message_decode(&h->m)); /* the same bytes were decoded before */
    list_push(&p->held, &h->link);
}

void streams_resume(struct partition *p)
{
    struct list *l;
    while (!partition_holds_messages(p) && (l = list_pop(&p->held))) {
        struct held_message *h = container_of(l, struct held_message, link);
        receiver_take(p->shard, receiver_find(p->shard, &h->m), &h->m);
        free(h);
    }
}

void streams_drop_held(struct partition *p)
{
    list_each_safe (l, &p->held)
        free(container_of(l, struct held_message, link));
}
