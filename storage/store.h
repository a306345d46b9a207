/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_STORE_H
#define COVEY_STORAGE_STORE_H

/* The durable store: ordered tables, one writer, many readers.
 *
 * Contract. store_commit() applies whole batches in one transaction: after OK everything in them survives the
 * death of the process and of the machine (as far as the sync mode promises); after an error nothing of them
 * is in the store, what was stored before is untouched, and a later commit may succeed (space was freed).
 * Readers see the last committed state as of store_read_begin() and are never blocked by the writer.
 * store_commit() is called by one thread at a time; a reader belongs to one thread. STORE_META has a record
 * "format" of the store's own, which callers leave alone.
 *
 * Every value carries a checksum: a damaged value is reported as ERR_CORRUPT and never served. So is a bad
 * block, and an outage of the disk is ERR_IO. The LMDB store answers SIGBUS and SIGSEGV in its map by
 * handlers that it installs when it is opened, and unblocks these two signals in the threads that read. */

#include "proto/base/err.h"
#include "proto/base/log.h"
#include "storage/batch.h"

#include <stdatomic.h>

struct store;        /* an open store */
struct store_reader; /* a reader's snapshot */

/* What a power cut takes; the death of the process takes nothing in any mode. */
enum store_sync {
    STORE_SYNC_ALWAYS,   /* nothing that store_commit() answered OK for */
    STORE_SYNC_INTERVAL, /* what was committed after the last sync */
    STORE_SYNC_OFF, /* perhaps everything since the last store_sync_now() or store_close(), or the store */
};

struct store_conf {
    const char *dir;        /* made if missing (0700); one process at a time holds it */
    enum store_sync sync;   /* default STORE_SYNC_ALWAYS */
    uint32_t interval_ms;   /* of STORE_SYNC_INTERVAL */
    uint64_t map_bytes_max; /* address space reserved and upper bound of the file; 0: default */
    struct log_sink *log;   /* may be NULL */
};

/* LMDB in conf->dir. Errors: ERR_LOCKED (another process has it), ERR_VERSION (a newer format),
 * ERR_CORRUPT (not a store, cut, or a damaged page of STORE_META), ERR_NOSPC, ERR_IO (also a directory that
 * cannot be made or written), each logged with its reason. Verifies the pages of each table of up to 1 GiB,
 * and logs damage. On OK *out is the caller's, ended by store_close(). */
MUST_USE enum err store_open_lmdb(struct store **out, const struct store_conf *conf);
void store_close(struct store *s); /* NULL is fine; all readers are gone before */
/* Whether the folder has an LMDB store, or a checkpoint that would be applied to a new one. */
bool store_lmdb_exists(const char *dir);
/* Deletes a closed LMDB store and its folder, as far as they are there. */
void store_lmdb_remove(const char *dir);
/* Moves a closed LMDB store into a folder that has none, at once and durably. False: errno says why. */
MUST_USE bool store_lmdb_move(const char *from_dir, const char *to_dir);

/* Applies n batches in order, all or nothing. ERR_NOSPC: disk or map full; ERR_IO: write or fdatasync failed.
 */
MUST_USE enum err store_commit(struct store *s, const struct store_batch *const *batches, unsigned n);

/* ---- the journal (journal.h) ---- */

enum store_way {
    STORE_TO_TABLES,  /* as store_commit(): the journal is flushed first */
    STORE_AT_REST,    /* into the journal if that is in use */
    STORE_UNDER_LOAD, /* into the journal if that saves writes */
    /* Readers see the commit, but it may become durable only with the next one that is not lazy. */
    STORE_LAZILY,
};

MUST_USE enum err store_commit_by(struct store *s, const struct store_batch *const *batches, unsigned n,
                                  enum store_way way);
/* Gives a store its journal, with what a crash has left in it; store_open_lmdb() does so itself. Another call
 * drops the journal's memory first, as a crash does. No snapshot may be open. */
MUST_USE enum err store_journal_open(struct store *s);
/* cost: the stage_cost() of the changes that gather before they are flushed; with 0, as at first, the journal
 * takes no more. format_max: the newest format that the store may get (store_ops.h); 0: any. Any thread. */
void store_journal_set(struct store *s, uint64_t cost, uint32_t format_max);
bool store_journal_is_empty(struct store *s);
/* Flushes a slice of the journal. In the thread that commits; store_close() flushes all. */
MUST_USE enum err store_journal_flush(struct store *s);
/* The stage_cost() of all slices of the journal so far. A commit waits for the slice that is being flushed,
 * and may flush more itself. Any thread. */
struct store_flushes {
    uint64_t begun, ended;
};
struct store_flushes store_journal_flushes(struct store *s);

/* Makes everything committed durable now, whatever the sync mode; also what an interval timer calls. */
MUST_USE enum err store_sync_now(struct store *s);
/* How far the store has durably come: the number of the last transaction, above the blocks of the journal's
 * file. No crash, power cut or compaction lowers it, but a salvage does. Any thread. */
uint64_t store_position(struct store *s);
enum { STORE_POSITION_SHIFT = 20 };
/* The number of records in a table, from the last committed state: O(1). */
uint64_t store_count(struct store *s, enum store_table t);
/* From now on, store_commit() calls fn with each batch that it has committed; NULL ends that. No commit may
 * be under way. */
void store_watch(struct store *s, void (*fn)(void *ctx, const struct store_batch *b), void *ctx);
/* Bytes used by the data, and the most there may be. */
void store_usage(struct store *s, uint64_t *used, uint64_t *max);
/* Where the pages in use end in its file. Only behind that a large value is sure to find adjacent pages. */
uint64_t store_end_bytes(struct store *s);
/* Bytes of the disk that its file takes; 0 for a store without one. */
uint64_t store_file_bytes(struct store *s);

/* Other threads may watch and cancel a compaction. Begins as zeros. */
struct store_compaction {
    _Atomic uint64_t copied_bytes;
    atomic_bool is_cancelled;
};
/* Gives the unused room of the file back to the disk, by a copy of the records. Any thread that has no
 * snapshot open. Commits wait until it is done, and readers for a moment at its end. The records stay as they
 * are, also after an error: ERR_NOSPC (no room for the copy), ERR_CORRUPT, ERR_CLOSED (cancelled), ERR_AGAIN
 * (a snapshot stayed open), ERR_IO. */
MUST_USE enum err store_compact(struct store *s, struct store_compaction *c);

MUST_USE enum err store_reader_new(struct store_reader **out, struct store *s);
void store_reader_free(struct store_reader *r); /* NULL is fine */
/* Opens a fresh snapshot. Views got from it are valid until store_read_end(). Cheap (no allocation): take one
 * for each piece of work and do not keep it over a wait, since pages are not reused meanwhile. */
MUST_USE enum err store_read_begin(struct store_reader *r);
void store_read_end(struct store_reader *r);
/* ERR_NOTFOUND, ERR_CORRUPT, ERR_IO. A key of no possible length is not found. */
MUST_USE enum err store_get(struct store_reader *r, enum store_table t, struct bytes key,
                            struct bytes *value);
/* As store_get(), but quicker for a key that is absent: it does not verify that no damaged page hides it. For
 * a caller that only saves work by what it finds. */
MUST_USE enum err store_peek(struct store_reader *r, enum store_table t, struct bytes key,
                             struct bytes *value);

/* At the first record with key >= from in table t, within the open snapshot; ERR_NOTFOUND when there is none.
 * *key and *value are views until store_read_end(). One position a reader: a further seek replaces it.
 * ERR_CORRUPT leaves *key valid, so that the caller can go on with store_next(); where the table itself is
 * damaged, *key is empty and store_next() answers ERR_NOTFOUND; another seek or get can still find what is
 * whole, in a newer snapshot: views from before are not valid then. */
MUST_USE enum err store_seek(struct store_reader *r, enum store_table t, struct bytes from, struct bytes *key,
                             struct bytes *value);
MUST_USE enum err store_next(struct store_reader *r, struct bytes *key, struct bytes *value);
/* Whether a read of the open snapshot has ended with an error other than ERR_NOTFOUND. */
bool store_read_has_failed(const struct store_reader *r);

#endif
