/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_STORE_OPS_H
#define COVEY_STORAGE_STORE_OPS_H

/* What a kind of store implements: LMDB's, and that of the tests in memory (tests/store). store.c checks the
 * caller's side of the contract (a snapshot is open, tables and keys are in bounds) once for all kinds and
 * then calls these. Each kind embeds struct store and struct store_reader as the first member of its own. */

#include "storage/overlay.h"
#include "storage/store.h"

#include <stdatomic.h>

struct store_ops {
    void (*close)(struct store *s);
    enum err (*commit)(struct store *s, const struct store_batch *const *batches, unsigned n);
    enum err (*sync_now)(struct store *s);
    void (*usage)(struct store *s, uint64_t *used, uint64_t *max);
    enum err (*reader_new)(struct store_reader **out, struct store *s);
    void (*reader_free)(struct store_reader *r);
    enum err (*read_begin)(struct store_reader *r);
    void (*read_end)(struct store_reader *r);
    enum err (*get)(struct store_reader *r, enum store_table t, struct bytes key, struct bytes *value);
    enum err (*seek)(struct store_reader *r, enum store_table t, struct bytes from, struct bytes *key,
                     struct bytes *value);
    enum err (*next)(struct store_reader *r, struct bytes *key, struct bytes *value);
    /* Keeps room for so many more bytes, in place of what it has kept. False: room is scarce, and nothing has
     * changed. NULL for a store that takes no commits. */
    bool (*reserve)(struct store *s, uint64_t bytes);
    /* Both are NULL for a store without a file of its own. */
    uint64_t (*file_bytes)(struct store *s);
    enum err (*compact)(struct store *s, struct store_compaction *c);
    /* Both are NULL for a store without pages. page_end() replaces the key by the lowest one that the next
     * page can have, and returns false if there is no next page. release() unmaps the pages that were read.
     */
    bool (*page_end)(struct store_reader *r, enum store_table t, uint8_t key[STORE_KEY_MAX], uint32_t *key_n);
    void (*release)(struct store_reader *r);
};

struct store {
    const struct store_ops *ops;
    _Atomic uint64_t counts[STORE_TABLES]; /* records in the last committed state, set by each commit */
    void (*watcher)(void *ctx, const struct store_batch *b);
    void *watcher_ctx;
    _Atomic uint64_t end_bytes;
    _Atomic uint64_t position; /* see store_position() */
    struct journal *journal;   /* NULL: it has none */
    struct journal_file *journal_file;
    atomic_bool is_journal_file_allowed, is_journal_scrub_due;
    _Atomic uint64_t journal_limit;
    _Atomic uint64_t flush_cost_begun, flush_cost_ended; /* see struct store_flushes */
    struct damage_notes *damage_notes;                   /* NULL: the store notes no damage */
    atomic_bool
        is_journal_damaged; /* the next commit flushes the journal, whose changes are whole in memory */
    atomic_uint readers;    /* all are gone before the store is closed */
};

/* The transaction with this number is durable. */
static inline void store_position_set(struct store *s, uint64_t transaction)
{
    atomic_store(&s->position, transaction << STORE_POSITION_SHIFT);
}

/* The reader's position: none, at a record, or behind the last. */
enum store_position { STORE_POSITION_NONE, STORE_POSITION_AT, STORE_POSITION_END };

struct store_reader {
    struct store *store;
    bool is_open, has_failed;
    bool is_raw;          /* it sees the tables as they are stored: no memtables, and pieces one by one */
    bool verifies_pages;  /* the order of their keys too, as at the opening of the store */
    bool is_peeking;      /* see store_peek() */
    bool shows_damaged;   /* see store_damaged_get() */
    bool is_page_damaged; /* the last read of a table did not come as far as a record */
    enum store_position position;
    enum store_table table; /* of the position */
    struct overlay overlay; /* in use if it has a first memtable */
    uint8_t **joined;       /* the values of this snapshot that were put together from pieces */
    uint32_t joined_n, joined_cap;
};

/* The key in STORE_META and the value of the record that says how this store is written. Every store has it
 * from its creation on. Format 1 is what Covey 0.1.0 writes; tests/e2e/store_format_1.tar.xz is one of its
 * stores, which every later program opens whole. Records may get new fields that older ones lack; what older
 * programs could not read right needs another number. A store has format 2 for as long as one of the tables
 * from STORE_BLOBS on has a record, and format 3 from the first use of the journal's file until the journal
 * is empty. */
#define STORE_FORMAT_KEY "format"
enum { STORE_FORMAT = 1, STORE_FORMAT_BLOBS = 2, STORE_FORMAT_JOURNAL_FILE = 3, STORE_FORMAT_NEWEST = 3 };

/* Does value go over what is stored? See store_batch_if_newer(). stored.p NULL: nothing is. */
static inline bool store_is_newer(struct bytes stored, struct bytes value)
{
    return !stored.p || stored.n < STORE_RANK_N || memcmp(stored.p, value.p, STORE_RANK_N) < 0;
}

/* The least key that is greater than every key which begins with prefix; false when there is none. out has
 * room for STORE_KEY_MAX bytes. */
bool store_prefix_end(struct bytes prefix, uint8_t *out, struct bytes *end);

#endif
