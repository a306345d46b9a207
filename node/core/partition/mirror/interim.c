/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/mirror/interim.h"

#include <stdlib.h>

#include "node/core/partition/mirror/mirror.h"
#include "node/core/partition/message.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

/* A release has no answer, and is repeated. */
enum { RELEASE_EVERY_MS = 1000, RELEASE_TRIES = 2 * INTERIM_GRACE_MS / RELEASE_EVERY_MS };

struct interim {
    struct list link; /* in partitions.interims, from when the mirror has the row */
    struct leadership lead;
    uint64_t owner;            /* of the copy */
    struct pending *publisher; /* of a delayed message that is not in the node's store yet */
    struct piece_entry row;    /* views of data; a request has no value */
    uint64_t batch;            /* of its leadership, which deletes the copy */
    uint64_t release_ms;
    uint32_t releases;
    uint8_t data[];
};

static void interim_free(void *arg)
{
    struct interim *c = arg;
    pending_drop(c->publisher);
    list_del(&c->link);
    free(c);
}

static void copy_delete(struct partition *p, uint64_t owner, const struct piece_entry *row)
{
    struct copy_key key;
    store_batch_del(&p->persist.ops, row->table, copy_key(&key, owner, row->key));
}

static struct interim *interim_new(const struct leadership *lead, uint64_t owner,
                                   const struct piece_entry *row, struct bytes value)
{
    struct interim *c = mem_alloc(sizeof *c + row->key.n + value.n);
    *c = (struct interim){.lead = *lead,
                          .owner = owner,
                          .row = {PIECE_DELETE, row->table, bytes_of(c->data, row->key.n),
                                  bytes_of(c->data + row->key.n, value.n)}};
    list_init(&c->link);
    bytes_put(bytes_put(c->data, row->key), value);
    return c;
}

static void release_begin(struct shard *sh, struct interim *c)
{
    struct partition *p = partition_led(sh->partitions, &c->lead);
    if (p) {
        copy_delete(p, c->owner, &c->row);
        c->batch = p->batches_sealed + 1;
    }
    list_push(&sh->partitions->interims, &c->link);
}

void interim_release(struct shard *sh, const struct leadership *lead, uint64_t owner,
                     const struct piece_entry *row)
{
    release_begin(sh, interim_new(lead, owner, row, bytes_of(NULL, 0)));
}

static void row_store(struct shard *sh, void *arg, enum reason code);

/* A request that the node could not store is given up, and its publisher was told so. */
static void on_mirrored(struct shard *sh, void *arg, enum reason code)
{
    struct interim *c = arg;
    if (code >= RC_UNSPECIFIED_ERROR && c->row.table == STORE_DELAYED)
        row_store(sh, c, code);
    else
        release_begin(sh, c);
}

/* The partition has the message, so its publisher gets no error. */
static void on_stored(struct shard *sh, void *publisher, enum reason code)
{
    (void)code;
    pending_release(sh, publisher, RC_SUCCESS);
}

static void publisher_drop(void *publisher)
{
    pending_drop(publisher);
}

static void row_store(struct shard *sh, void *arg, enum reason code)
{
    struct interim *c = arg;
    (void)code;
    store_batch_put(&sh->persist.ops, c->row.table, c->row.key, c->row.value);
    persist_await(sh, pending_new_call(on_stored, publisher_drop, c->publisher));
    c->publisher = NULL;
    mirror_await(sh, pending_new_call(on_mirrored, interim_free, c));
}

void interim_put(struct partition *home, struct pending *publisher, const struct piece_entry *row)
{
    struct shard *sh = home->shard;
    const bool is_delayed = row->table == STORE_DELAYED;
    struct interim *c = interim_new(&home->lead, owner_of_leadership(&home->lead), row,
                                    is_delayed ? row->value : bytes_of(NULL, 0));
    copy_put(home, c->owner, row, home->time_offset);
    if (is_delayed) {
        c->publisher = publisher;
        persist_wait(&home->persist, pending_new_call(row_store, interim_free, c));
        return;
    }
    store_batch_put(&sh->persist.ops, row->table, row->key, row->value);
    persist_wait(&home->persist, publisher ? pending_ref(publisher) : NULL);
    persist_await(sh, publisher);
    mirror_await(sh, pending_new_call(on_mirrored, interim_free, c));
}

/* ---- after a change of leader ---- */

static void release_send(struct shard *sh, struct interim *c)
{
    const uint32_t partition = c->lead.partition, peer = leader_link(sh, partition);
    struct buffer entry = {0};
    if (peer == LINKS || sh->partitions->leaders[partition].lead.epoch == c->lead.epoch ||
        sh->now_ms < c->release_ms)
        return;
    c->release_ms = sh->now_ms + RELEASE_EVERY_MS;
    c->releases++;
    piece_entry_add(&entry,
                    &(struct piece_entry){.op = PIECE_DELETE, .table = c->row.table, .key = c->row.key});
    const struct endpoint to = {.id = 1, .peer = (uint8_t)peer, .to = (uint8_t)partition};
    SEND(sh, &to, release, .to = leadership_known(sh, partition), .owner = c->owner,
         .entry = buffer_bytes(&entry));
    buffer_fini(&entry);
}

void interims_tick(struct shard *sh)
{
    list_each_safe (l, &sh->partitions->interims) {
        struct interim *c = container_of(l, struct interim, link);
        const struct partition *p = partition_led(sh->partitions, &c->lead);
        if (!p)
            release_send(sh, c);
        if (p ? p->batches_stored >= c->batch : c->releases == RELEASE_TRIES)
            interim_free(c);
    }
}

void interims_fini(struct shard *sh)
{
    list_each_safe (l, &sh->partitions->interims)
        interim_free(container_of(l, struct interim, link));
}

void interim_on_release(struct shard *sh, const struct shard_message *m)
{
    struct partition *p = partition_led(sh->partitions, &m->release.to);
    struct cursor c = cursor_of(m->release.entry);
    struct piece_entry row;
    if (p && piece_entry_take(&c, &row))
        copy_delete(p, m->release.owner, &row);
}
