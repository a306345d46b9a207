/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/stream/outbox.h"

#include <stdlib.h>

#include "node/core/partition/stream/blob_size.h"
#include "node/core/session/blob_format.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"
#include "proto/mqtt/msg.h"
#include "storage/pieces.h"
#include "storage/walk.h"

enum {
    NUMBERS_BYTES = 16,
    LOCAL_HEAD_BYTES = sizeof OUTBOX_LOCAL_PREFIX - 1 + 1 + 8,
    KEY_BYTES_MAX = LOCAL_HEAD_BYTES + NUMBERS_BYTES,
    BYTES_A_RECORD = 1024, /* copying so many costs about as much as loading a record */
    TRAILER_BYTES_MAX = 8 + 1,
    BYTES_A_NUMBER = 8, /* a source gives out less than one number while it stores so many bytes of a draft */
};

size_t pick_size(const struct pick *pick)
{
    return 4 + 2 + (size_t)pick->filter.n + 2 + pick->group.n;
}

uint8_t *pick_put(uint8_t *at, const struct pick *pick)
{
    at = bytes_put(be16_put(be32_put(at, pick_word(pick)), (uint16_t)pick->filter.n), pick->filter);
    return bytes_put(be16_put(at, (uint16_t)pick->group.n), pick->group);
}

bool pick_take(struct cursor *c, struct pick *out)
{
    struct bytes filter, group;
    uint32_t word;
    if (!cursor_u32(c, &word) || !cursor_lenbytes(c, &filter) || !cursor_lenbytes(c, &group))
        return false;
    *out = pick_of(filter, group, word);
    return true;
}

struct stream_message *stream_message_new(uint64_t number, struct msg *msg, const struct pick *pick)
{
    struct stream_message *m = mem_alloc(sizeof *m + pick->filter.n + pick->group.n);
    uint8_t *at = m->text;
    *m = (struct stream_message){.refs = 1, .number = number, .msg = msg_ref(msg), .pick = *pick};
    m->pick.filter = bytes_keep(&at, pick->filter);
    m->pick.group = bytes_keep(&at, pick->group);
    return m;
}

void stream_message_unref(struct stream_message *m)
{
    if (--m->refs)
        return;
    msg_unref(m->msg);
    free(m);
}

static struct bytes key_of(uint8_t key[KEY_BYTES_MAX], const struct source *s, const struct outbox_record *r)
{
    uint8_t *at = key;
    if (!s->partition) {
        at = bytes_put(at, bytes_str(OUTBOX_LOCAL_PREFIX));
        *at++ = (uint8_t)s->shard->number;
        at = be64_put(at, s->incarnation);
    }
    return bytes_of(key, (size_t)(be64_put(be64_put(at, r->number), r->own) - key));
}

static struct outbox_record *record_new(struct source *s, uint64_t number, uint64_t own, uint64_t batch)
{
    s->records++;
    return mem_dup(&(struct outbox_record){1, number, own, batch}, sizeof(struct outbox_record));
}

static uint32_t record_members(const struct destinations *to)
{
    return (uint32_t)__builtin_popcountll(to->peers) + to->is_here;
}

/* The header of a record is all that comes before the payload. */
static size_t outbox_header_size(const struct stream_message *m, const struct destinations *to)
{
    return 8 + 1 + 8 * record_members(to) + pick_size(&m->pick) + msg_record_size(m->msg) - m->msg->payload_n;
}

static uint8_t *outbox_header_put(uint8_t *at, const struct source *s, const struct stream_message *m,
                                  const struct destinations *to)
{
    const struct peer_link *links = s->shard->partitions->links;
    at = be64_put(at, to->partitions);
    *at++ = (uint8_t)record_members(to);
    for (uint64_t left = to->peers; left; left &= left - 1)
        at = be64_put(at, links[__builtin_ctzll(left)].member);
    if (to->is_here)
        at = be64_put(at, links[LINK_SELF].member);
    return msg_record_head_put(pick_put(at, &m->pick), m->msg, s->partition ? s->partition->time_offset : 0);
}

static struct bytes outbox_trailer(uint8_t room[TRAILER_BYTES_MAX], const struct stream_message *m,
                                   bool was_sent)
{
    uint8_t *at = m->delayed_id ? be64_put(room, m->delayed_id) : room;
    *at = 1;
    return bytes_of(room, (size_t)(at - room) + (!was_sent && !m->is_repeat));
}

/* ---- drafts ---- */

static struct bytes draft_key(uint8_t key[KEY_BYTES_MAX], const struct source *s)
{
    return key_of(key, s, &(struct outbox_record){.number = s->draft->number, .own = s->draft->number});
}

static void draft_piece_put(struct source *s, uint32_t number, struct bytes piece)
{
    uint8_t key[KEY_BYTES_MAX];
    pieces_put_one(&s->partition->persist.ops, STORE_HANDOFF, draft_key(key, s), number, piece);
}

static void draft_header_put(struct source *s, const struct stream_message *m, const struct destinations *to)
{
    struct buffer header = {0};
    outbox_header_put(buffer_add(&header, outbox_header_size(m, to)), s, m, to);
    draft_piece_put(s, 0, buffer_bytes(&header));
    buffer_fini(&header);
}

/* Puts the piece behind the bytes that are written. */
static void draft_next_put(struct source *s, struct bytes piece)
{
    draft_piece_put(s, 1 + (s->draft->written + BLOB_PIECE_BYTES - 1) / BLOB_PIECE_BYTES, piece);
}

bool outbox_draft_open(struct source *s, struct outbox_draft *d, struct bytes payload)
{
    uint8_t key[KEY_BYTES_MAX];
    if (s->draft || s->shard->node->conf.partitions.piece_bytes < BLOB_PIECE_BYTES)
        return false;
    struct msg *empty = msg_new(&(struct message_in){.topic = bytes_str("draft")}, s->shard->wall_ms, 0);
    if (!empty)
        return false;
    *d = (struct outbox_draft){.number = s->number + 1 + payload.n / BYTES_A_NUMBER, .payload = payload};
    s->draft = d;
    store_batch_put(&s->partition->persist.ops, STORE_HANDOFF, draft_key(key, s), bytes_of(NULL, 0));
    draft_header_put(s, &(struct stream_message){.msg = empty}, &(struct destinations){0});
    msg_unref(empty);
    return true;
}

void outbox_draft_append(struct source *s, struct outbox_draft *d, struct bytes part)
{
    if (s->draft != d)
        return;
    for (uint32_t at = 0; at < part.n; at += BLOB_PIECE_BYTES) {
        draft_next_put(s, blob_piece_of(part, at));
        d->written += blob_piece_of(part, at).n;
    }
    /* The deletion of a record finds only pieces of earlier batches, so the trailer gets its piece now. */
    if (d->written == d->payload.n)
        draft_next_put(s, bytes_str("\1"));
}

void outbox_draft_delete(struct source *s, struct outbox_draft *d)
{
    uint8_t key[KEY_BYTES_MAX];
    if (s->draft != d)
        return;
    if (s->partition->failure == OK)
        store_batch_del(&s->partition->persist.ops, STORE_HANDOFF, draft_key(key, s));
    s->number = d->number > s->number ? d->number : s->number; /* so that no later draft has its key */
    s->draft = NULL;
}

uint64_t outbox_number_take(struct source *s, const struct msg *msg, const struct pick *pick)
{
    struct outbox_draft *d = s->draft;
    if (likely(!d) || !d->is_stored || d->number <= s->number ||
        pick_size(pick) + msg->topic_n + msg->props_n > BLOB_PIECE_BYTES ||
        !bytes_eq(msg_payload(msg), d->payload))
        return ++s->number;
    d->is_claimed = true;
    return s->number = d->number;
}

/* ---- records ---- */

struct outbox_record *outbox_put(struct source *s, const struct stream_message *m,
                                 const struct destinations *to, bool was_sent)
{
    struct partition *p = s->partition;
    uint8_t key[KEY_BYTES_MAX], room[TRAILER_BYTES_MAX];
    const struct bytes trailer = outbox_trailer(room, m, was_sent);
    const bool has_draft = s->draft && s->draft->is_claimed;
    struct outbox_record *r =
        record_new(s, m->number, has_draft ? m->number : ++s->number, p ? p->batches_sealed + 1 : 1);
    if (unlikely(has_draft)) {
        CHECK(m->number == s->draft->number);
        draft_header_put(s, m, to);
        draft_next_put(s, trailer);
        s->draft = NULL;
        return r;
    }
    const size_t n = outbox_header_size(m, to) + m->msg->payload_n + trailer.n;
    uint8_t *value = p ? store_batch_reserve(&p->persist.ops, STORE_HANDOFF, key_of(key, s, r), (uint32_t)n)
                       : mem_alloc(n);
    bytes_put(bytes_put(outbox_header_put(value, s, m, to), msg_payload(m->msg)), trailer);
    if (!p) {
        persist_put(s->shard, STORE_META, key_of(key, s, r), bytes_of(value, n));
        free(value);
    }
    return r;
}

bool outbox_forget(struct source *s, struct outbox_record *r)
{
    if (!r)
        return false;
    CHECK(r->refs && s->records);
    if (--r->refs)
        return false;
    s->records--;
    free(r);
    return true;
}

void outbox_unref(struct source *s, struct outbox_record *r)
{
    uint8_t buf[KEY_BYTES_MAX];
    const struct bytes key = r && r->refs == 1 ? key_of(buf, s, r) : bytes_of(NULL, 0);
    if (!outbox_forget(s, r))
        return;
    if (s->partition)
        store_batch_del(&s->partition->persist.ops, STORE_HANDOFF, key);
    else
        persist_del(s->shard, STORE_META, key);
}

static void member_add(const struct partitions *all, struct destinations *to, uint64_t member)
{
    to->is_here |= all->links[LINK_SELF].member == member;
    for (uint32_t peer = 0; peer < PEERS_MAX; peer++)
        if (all->links[peer].member == member && all->links[peer].state != PEER_LINK_DEAD)
            to->peers |= 1ull << peer;
}

/* The message of a record, without its number; NULL: it is malformed. */
static struct stream_message *record_read(const struct source *s, struct bytes value, struct destinations *to)
{
    struct cursor c = cursor_of(value);
    struct pick pick;
    struct bytes members;
    uint8_t count;
    *to = (struct destinations){0};
    if (!cursor_u64(&c, &to->partitions) || !cursor_u8(&c, &count) ||
        !cursor_bytes(&c, 8u * count, &members) || !pick_take(&c, &pick))
        return NULL;
    struct msg *msg = msg_record_take(&c);
    if (!msg)
        return NULL;
    if (s->partition)
        msg_shift(msg, s->partition->time_offset);
    for (uint32_t at = 0; s->partition && at < members.n; at += 8)
        member_add(s->shard->partitions, to, be64_get(members.p + at));
    struct stream_message *m = stream_message_new(0, msg, &pick);
    msg_unref(msg);
    m->delayed_id = cursor_left(&c) >= 8 ? be64_get(c.p) : 0;
    m->is_repeat = cursor_left(&c) % 8 != 1;
    m->is_loaded = true;
    m->is_large = blob_is_large(s->shard, m->msg->payload_n, to->partitions);
    return m;
}

bool outbox_cursor_next(struct outbox_cursor *c)
{
    uint8_t from[KEY_BYTES_MAX];
    struct store_walk *w = &c->walk;
    struct destinations to;
    w->table = c->source->partition ? STORE_HANDOFF : STORE_META;
    w->behind = key_of(from, c->source, &(struct outbox_record){.number = c->next});
    w->prefix = bytes_of(from, w->behind.n - NUMBERS_BYTES);
    while (store_walk_next(w) && w->key.n == w->behind.n && be64_get(w->key.p + w->prefix.n) <= c->last) {
        const uint8_t *numbers = w->key.p + w->prefix.n;
        if (w->value.n < 8 || !(be64_get(w->value.p) >> c->partition & 1) ||
            !(c->message = record_read(c->source, w->value, &to)))
            continue;
        c->message->number = be64_get(numbers);
        c->record = mem_dup(&(struct outbox_record){1, be64_get(numbers), be64_get(numbers + 8), 0},
                            sizeof *c->record);
        c->next = c->message->number + 1;
        return true;
    }
    return false;
}

/* numbers NULL: the record was of another source, and is put again with a new number. */
static bool record_load(struct source *s, const uint8_t *numbers, struct bytes value, outbox_fn *fn)
{
    struct destinations to;
    struct stream_message *m = record_read(s, value, &to);
    if (!m)
        return false;
    m->number = numbers ? be64_get(numbers) : ++s->number;
    m->is_repeat |= !numbers;
    struct outbox_record *r =
        numbers ? record_new(s, m->number, be64_get(numbers + 8), 0) : outbox_put(s, m, &to, false);
    s->number = r->own > s->number ? r->own : s->number;
    fn(s, m, &to, r);
    outbox_unref(s, r);
    stream_message_unref(m);
    return true;
}

enum err outbox_load_slice(struct source *s, struct outbox_place *at, int32_t *work, outbox_fn *fn)
{
    uint8_t key[KEY_BYTES_MAX];
    const struct outbox_record last = {.number = at->number, .own = at->own};
    struct store_walk w = {.table = STORE_HANDOFF, .behind = key_of(key, s, &last)};
    enum err e = store_look_begin(&w.reader, s->partition->rows);
    if (e != OK)
        return e;
    while (e == OK && *work > 0 && !at->is_done) {
        at->is_done = !store_walk_next(&w);
        if (at->is_done) {
            e = w.result == ERR_NOTFOUND ? OK : w.result;
        } else if (w.result == OK && w.key.n == NUMBERS_BYTES && record_load(s, w.key.p, w.value, fn)) {
            at->number = be64_get(w.key.p);
            at->own = be64_get(w.key.p + 8);
            *work -= 1 + (int32_t)(w.value.n / BYTES_A_RECORD);
        } else if (!partition_may_skip(s->partition, w.reader)) {
            e = ERR_CORRUPT;
        }
    }
    store_look_end(w.reader);
    return e;
}

/* A source with records goes on with their incarnation, so that destinations know which they have had. After
 * a change of the number of workers it also takes the records of shards that are gone. */
enum err outbox_load(struct source *s, struct store_reader *reader, outbox_fn *fn)
{
    struct store_walk w = {.reader = reader, .table = STORE_META, .prefix = bytes_str(OUTBOX_LOCAL_PREFIX)};
    struct shard *sh = s->shard;
    for (bool is_first = true; store_walk_next(&w);) {
        const uint8_t *head = w.key.p + w.prefix.n;
        if (w.key.n != KEY_BYTES_MAX || head[0] % sh->node->conf.shards != sh->number)
            continue;
        if (is_first && head[0] == sh->number)
            s->incarnation = be64_get(head + 1);
        is_first = false;
        const bool is_own = head[0] == sh->number && be64_get(head + 1) == s->incarnation;
        const bool is_whole = record_load(s, is_own ? w.key.p + LOCAL_HEAD_BYTES : NULL, w.value, fn);
        if (!is_whole)
            LOG(sh->node->conf.log, LOG_ERROR, "store damaged message of the outbox skipped");
        if (!is_whole || !is_own)
            persist_del(sh, STORE_META, w.key);
    }
    return w.result == ERR_NOTFOUND ? OK : w.result;
}
