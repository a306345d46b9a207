/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/stream/unmatched.h"

#include <stdlib.h>

#include "node/core/backlog/backlog.h"
#include "node/core/backlog/job.h"
#include "node/core/deliver.h"
#include "node/core/partition/slices.h"
#include "node/core/partition/stream/send_queue.h"
#include "node/core/partition/stream/sender.h"
#include "node/core/publication.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

#define UNMATCHED_PREFIX OUTBOX_LOCAL_PREFIX "\xff"

enum {
    UNMATCHED_PREFIX_N = sizeof UNMATCHED_PREFIX - 1,
    UNMATCHED_KEY_N = UNMATCHED_PREFIX_N + 1 + 8,
    UNMATCHED_WORK_BYTES = 1024, /* of a row count as much as a row in a slice */
};

struct unmatched {
    uint64_t unknown;     /* the partitions without routes, as of unmatched_update() */
    uint64_t rows, bytes; /* the source counts these bytes too */
    uint64_t last;        /* the number of the newest row */
    bool is_scanning;
    uint64_t scanned;    /* the number of the last row that the scan has had */
    uint64_t stored;     /* rows up to this number are committed when the next slice runs */
    struct buffer newer; /* the values of the others: be32 length, value */
};

struct unmatched_row {
    struct msg *msg;
    uint64_t delayed_id;
    uint32_t client_hash;
    uint8_t has_waiting_job;
    struct buffer groups;
};

/* ---- rows ---- */

static struct bytes unmatched_key(uint8_t key[UNMATCHED_KEY_N], const struct source *s, uint64_t number)
{
    uint8_t *at = bytes_put(key, bytes_str(UNMATCHED_PREFIX));
    *at = (uint8_t)s->shard->number;
    be64_put(at + 1, number);
    return bytes_of(key, UNMATCHED_KEY_N);
}

static void unmatched_count_in(struct source *s, uint32_t bytes)
{
    s->unmatched->rows++;
    s->unmatched->bytes += bytes;
    s->bytes += bytes;
}

/* A row that was damaged since it was counted is empty, and its bytes stay until the end. */
static void unmatched_count_out(struct source *s, uint32_t bytes)
{
    CHECK(s->unmatched->rows && s->unmatched->bytes >= bytes);
    s->unmatched->rows--;
    s->unmatched->bytes -= bytes;
    s->bytes -= bytes;
}

/* Also appends the value to `copies`, which may be NULL. */
static void unmatched_put(struct source *s, uint64_t number, const struct unmatched_row *row,
                          struct buffer *copies)
{
    uint8_t key[UNMATCHED_KEY_N];
    const uint32_t n = (uint32_t)(msg_record_size(row->msg) + 8 + 4 + 1 + row->groups.n);
    uint8_t *value = mem_alloc(n);
    uint8_t *at = be32_put(be64_put(msg_record_put(value, row->msg), row->delayed_id), row->client_hash);
    *at = row->has_waiting_job;
    bytes_put(at + 1, buffer_bytes(&row->groups));
    persist_put(s->shard, STORE_META, unmatched_key(key, s, number), bytes_of(value, n));
    unmatched_count_in(s, n);
    if (copies)
        bytes_put(be32_put(buffer_add(copies, 4 + (size_t)n), n), bytes_of(value, n));
    free(value);
}

static bool unmatched_read(struct unmatched_row *row, struct bytes value)
{
    struct cursor c = cursor_of(value);
    row->msg = msg_record_take(&c);
    if (!row->msg || !cursor_u64(&c, &row->delayed_id) || !cursor_u32(&c, &row->client_hash) ||
        !cursor_u8(&c, &row->has_waiting_job))
        return false;
    buffer_put(&row->groups, bytes_of(c.p, cursor_left(&c)));
    return true;
}

static bool unmatched_has_group(const struct unmatched_row *row, const struct route *r)
{
    struct bytes filter, group;
    for (struct cursor c = cursor_of(buffer_bytes(&row->groups));
         cursor_lenbytes(&c, &filter) && cursor_lenbytes(&c, &group);)
        if (bytes_eq(filter, route_filter(r)) && bytes_eq(group, route_group(r)))
            return true;
    return false;
}

static void unmatched_add_group(struct unmatched_row *row, const struct route *r)
{
    const struct bytes filter = route_filter(r), group = route_group(r);
    uint8_t *at = buffer_add(&row->groups, 2 + (size_t)filter.n + 2 + group.n);
    bytes_put(be16_put(bytes_put(be16_put(at, (uint16_t)filter.n), filter), (uint16_t)group.n), group);
}

/* ---- scans ---- */

static void unmatched_job_move(struct source *s, const struct unmatched_row *row, const struct route *r)
{
    struct publication p = publication_of_msg(row->msg, s->shard->wall_ms);
    const uint64_t partitions = route_partitions(r);
    p.delayed_id = row->delayed_id;
    p.client_hash = row->client_hash;
    if (route_takes_backlog(r))
        job_submit_kept(s->shard, &p, route_name(r));
    else /* an exclusive subscription */
        stream_move(s, &p, &(struct destinations){.partitions = partitions & -partitions},
                    &(struct pick){route_filter(r), route_group(r), 0, PICK_MEMBER});
    publication_fini(s->shard, &p);
}

/* A job that waits is for a group that may have only clean members by now. True: the row has changed. */
static bool unmatched_match(struct source *s, struct unmatched_row *row)
{
    enum topic_verdict verdict;
    const struct match *match = subs_match(&s->shard->subs, msg_view(row->msg, 0).topic, &verdict);
    bool has_changed = row->has_waiting_job;
    for (uint32_t i = 0; match && i < match->shared_n; i++) {
        const struct route *r = match->shared[i];
        if (unmatched_has_group(row, r) ||
            !(route_partitions(r) & ~s->unmatched->unknown || row->has_waiting_job))
            continue;
        unmatched_job_move(s, row, r);
        unmatched_add_group(row, r);
        has_changed = true;
    }
    row->has_waiting_job = false;
    return has_changed;
}

static void unmatched_scan_row(struct source *s, uint64_t number, struct bytes value)
{
    uint8_t key[UNMATCHED_KEY_N];
    struct unmatched_row row = {0};
    const bool is_whole = unmatched_read(&row, value), has_changed = is_whole && unmatched_match(s, &row);
    s->unmatched->scanned = number;
    s->shard->counters.v[C_DROPPED_DAMAGED] += !is_whole;
    if (!is_whole || !s->unmatched->unknown) {
        unmatched_count_out(s, value.n);
        persist_del(s->shard, STORE_META, unmatched_key(key, s, number));
    } else if (has_changed) {
        unmatched_count_out(s, value.n);
        unmatched_put(s, number, &row, NULL);
    }
    msg_unref(row.msg);
    buffer_fini(&row.groups);
}

static int64_t unmatched_work(uint32_t bytes)
{
    return 1 + bytes / UNMATCHED_WORK_BYTES;
}

static bool unmatched_value_take(struct cursor *c, struct bytes *value)
{
    uint32_t n;
    return cursor_u32(c, &n) && cursor_bytes(c, n, value);
}

/* A slice grows by the rows that have come since the last one, so that a scan ends. True: it has had all
 * committed rows that can be read. */
static bool unmatched_scan_stored(struct source *s)
{
    const struct unmatched *u = s->unmatched;
    uint8_t key[UNMATCHED_KEY_N];
    const struct bytes last_scanned = unmatched_key(key, s, u->scanned);
    struct store_walk w = {.table = STORE_META,
                           .prefix = bytes_of(last_scanned.p, UNMATCHED_PREFIX_N + 1),
                           .behind = last_scanned,
                           .skips_damaged_pages = true};
    int64_t work = slice_size(s->shard);
    struct bytes value;
    for (struct cursor c = cursor_of(buffer_bytes(&u->newer)); unmatched_value_take(&c, &value);)
        work += unmatched_work(value.n);
    if (store_look_begin(&w.reader, s->shard->node->conf.store) != OK)
        return false;
    while (work > 0 && store_walk_next(&w) && w.key.n == UNMATCHED_KEY_N) {
        const uint64_t number = be64_get(w.key.p + w.prefix.n);
        if (number > u->stored)
            break;
        unmatched_scan_row(s, number, w.value);
        work -= unmatched_work(w.value.n);
    }
    store_look_end(w.reader);
    return work > 0;
}

static void unmatched_on_stored(struct shard *sh, void *unused);

/* The commit lets the next slice read what this one has written. */
static void unmatched_slice_await(struct source *s)
{
    s->unmatched->stored = s->unmatched->last;
    buffer_fini(&s->unmatched->newer);
    persist_call(s->shard, unmatched_on_stored, NULL, NULL);
}

static void unmatched_on_stored(struct shard *sh, void *unused)
{
    struct source *s = &sh->partitions->local;
    struct unmatched *u = s->unmatched;
    struct bytes value;
    (void)unused;
    CHECK(u && u->is_scanning);
    unmatched_update(s);
    if (!unmatched_scan_stored(s)) {
        unmatched_slice_await(s);
        return;
    }
    uint64_t number = u->stored;
    for (struct cursor c = cursor_of(buffer_bytes(&u->newer)); unmatched_value_take(&c, &value);)
        unmatched_scan_row(s, ++number, value);
    buffer_fini(&u->newer);
    u->is_scanning = false;
    persist_hurry(sh);
    if (u->unknown)
        return;
    if (u->rows)
        LOG(sh->node->conf.log, LOG_ERROR, "store damaged messages of the outbox lost=%llu",
            (unsigned long long)u->rows);
    sh->counters.v[C_DROPPED_DAMAGED] += u->rows;
    unmatched_fini(s);
}

/* A node that turns out to have no cluster has known all groups. */
static void unmatched_discard(struct source *s)
{
    uint8_t key[UNMATCHED_KEY_N];
    const struct bytes prefix = bytes_of(unmatched_key(key, s, 0).p, UNMATCHED_PREFIX_N + 1);
    store_batch_del_prefix(&s->shard->persist.ops, STORE_META, prefix);
    store_batch_del_prefix(&s->shard->persist.keep, STORE_META, prefix);
    s->bytes -= s->unmatched->bytes;
    s->unmatched->rows = s->unmatched->bytes = 0;
}

/* A scan that is under way begins again, so that a further group gets the oldest message first. */
void unmatched_update(struct source *s)
{
    struct unmatched *u = s->unmatched;
    const uint64_t unknown = u ? peers_get(&s->shard->node->peers.partitions_unknown) : 0;
    if (u && u->rows && !u->is_scanning && s->shard->partitions->outage.is_alone)
        unmatched_discard(s);
    if (!u || unknown == u->unknown)
        return;
    u->unknown = unknown;
    u->scanned = 0;
    if (u->is_scanning)
        return;
    u->is_scanning = u->rows > 0;
    if (u->is_scanning)
        unmatched_slice_await(s);
    else if (!unknown)
        unmatched_fini(s);
}

/* ---- publishing ---- */

/* The jobs of a replicated session do not wait in a row, which has one disk. */
void unmatched_publish(struct source *s, struct publication *p, const struct match *match)
{
    struct shard *sh = s->shard;
    struct unmatched *u = s->unmatched;
    const uint64_t unknown = peers_get(&sh->node->peers.partitions_unknown);
    const bool may_wait = !publication_partition(p) && u->rows && (u->is_scanning || unknown != u->unknown);
    struct unmatched_row row = {.delayed_id = p->delayed_id, .client_hash = (uint32_t)p->client_hash};
    for (uint32_t i = 0; i < match->shared_n; i++) {
        struct route *r = match->shared[i];
        const uint32_t before = p->receivers + p->refused;
        if (may_wait && route_partitions(r) & ~unknown) {
            row.has_waiting_job = true;
            continue;
        }
        share_deliver(sh, p, r);
        if (p->receivers + p->refused != before || !route_takes_backlog(r))
            unmatched_add_group(&row, r);
    }
    const bool is_needed = (u->unknown || row.has_waiting_job) && !(p->failed && p->conn);
    row.msg = is_needed ? publication_msg(sh, p) : NULL;
    if (row.msg) {
        unmatched_put(s, ++u->last, &row, u->is_scanning ? &u->newer : NULL);
        outbox_await(s, publication_wait(p));
        p->receivers += row.has_waiting_job;
    }
    buffer_fini(&row.groups);
}

/* ---- start and end ---- */

void unmatched_init(struct source *s)
{
    const struct unmatched none = {.unknown = peers_get(&s->shard->node->peers.partitions_unknown)};
    s->unmatched = mem_dup(&none, sizeof none);
}

/* A shard also takes the rows of shards that are gone. Their keys follow its own. */
enum err unmatched_load(struct source *s, struct store_reader *reader)
{
    uint8_t key[UNMATCHED_KEY_N];
    struct shard *sh = s->shard;
    struct store_walk w = {.reader = reader, .table = STORE_META, .prefix = bytes_str(UNMATCHED_PREFIX)};
    while (store_walk_next(&w)) {
        const uint8_t *rest = w.key.p + w.prefix.n;
        if (w.key.n != UNMATCHED_KEY_N || rest[0] % sh->node->conf.shards != sh->number)
            continue;
        unmatched_count_in(s, w.value.n);
        if (rest[0] == sh->number) {
            s->unmatched->last = be64_get(rest + 1);
            continue;
        }
        persist_put(sh, STORE_META, unmatched_key(key, s, ++s->unmatched->last), w.value);
        persist_del(sh, STORE_META, w.key);
    }
    return w.result == ERR_NOTFOUND ? OK : w.result;
}

void unmatched_fini(struct source *s)
{
    if (!s->unmatched)
        return;
    s->bytes -= s->unmatched->bytes;
    buffer_fini(&s->unmatched->newer);
    free(s->unmatched);
    s->unmatched = NULL;
}
