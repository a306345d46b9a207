/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_GROUP_LOG_H
#define COVEY_CLUSTER_RAFT_GROUP_LOG_H

/* The Raft log of one copy. Memory has the term and size of every entry, and the data of the entries at the
 * end that are not applied yet; the rest is read from the store. Each change adds its writes to a batch. */

#include "cluster/raft/records.h"

/* These numbers are stored and sent. */
enum entry_kind {
    ENTRY_BATCH = 0,   /* operations, as in ops.h */
    ENTRY_BARRIER = 1, /* no data; a leader commits one before it serves */
    ENTRY_CONFIG = 2,  /* a configuration, as in config.h */
    ENTRY_END = 3,     /* no data; every copy of the group is deleted */
};

struct log_entry {
    uint64_t term;
    enum entry_kind kind;
    uint32_t size;
    uint8_t *data; /* NULL: only in the store. A configuration always has its data. */
    uint64_t end;  /* a running total of bytes, for group_log_bytes() */
};

enum { LOG_KEY_BYTES = COPY_PREFIX_BYTES + 8 };

/* A view of an entry in a snapshot. */
struct stored_entry {
    uint64_t term;
    enum entry_kind kind;
    struct bytes data;
};

/* A zeroed struct is the log of a node that has no copy. */
struct group_log {
    uint32_t copy;
    uint64_t base, base_term; /* the last entry that was cut */
    uint64_t base_end;
    uint64_t released; /* the data up to this index is only in the store */
    struct log_entry *entries;
    uint32_t first, n, cap; /* entries[first] has the index base + 1 */
};

/* Is this an entry that the log can hold and a copy can apply? */
bool entry_is_valid(uint32_t kind, struct bytes data);

/* Begins an empty log behind base. */
void group_log_init(struct group_log *log, uint32_t copy, uint64_t base, uint64_t base_term);
void group_log_fini(struct group_log *log);
/* Raises record->base until at most bytes_max of applied entries are left, so that loading the log is quick.
 * The entries up to the new base are garbage. An entry that cannot be read leaves the record as it is. */
void group_log_shorten(struct group_record *record, struct store_reader *reader, uint64_t bytes_max);
/* Reads the log that a record describes. If an applied entry is damaged or missing, the log begins behind
 * record->applied. At any other such entry it ends, before record->last_index. ERR_CORRUPT: the term at
 * record->applied is not known. */
MUST_USE enum err group_log_load(struct group_log *log, struct store_reader *reader,
                                 const struct group_record *record);
/* Reads further entries of that log, up to its end or to the next damaged one. */
MUST_USE enum err group_log_load_more(struct group_log *log, struct store_reader *reader,
                                      const struct group_record *record);
/* Sets record->terms. */
void group_log_terms_note(const struct group_log *log, struct group_record *record);

static inline uint64_t group_log_last(const struct group_log *log)
{
    return log->base + log->n;
}

/* index is in base + 1 .. last. */
const struct log_entry *group_log_get(const struct group_log *log, uint64_t index);
/* 0 unless index is in base .. last. */
uint64_t group_log_term(const struct group_log *log, uint64_t index);
struct log_position group_log_end(const struct group_log *log);
/* The room that the entries behind `after`, in base .. last, take on disk and in memory. */
uint64_t group_log_bytes(const struct group_log *log, uint64_t after);
/* Reads the data of an entry from the store. The view lives as long as the snapshot. */
MUST_USE enum err group_log_read(const struct group_log *log, struct store_reader *reader, uint64_t index,
                                 struct bytes *data);
/* Reads an entry of a copy that need not be loaded. ERR_CORRUPT: it is damaged or missing. */
MUST_USE enum err group_log_stored_get(struct store_reader *reader, uint32_t copy, uint64_t index,
                                       struct stored_entry *out);
/* The key of an entry in LOG_TABLE. Returns a view of out. */
struct bytes group_log_key(uint8_t out[LOG_KEY_BYTES], uint32_t copy, uint64_t index);

/* Stores again an entry behind `released`. */
void group_log_store(const struct group_log *log, struct store_batch *b, uint64_t index);
/* Deletes the stored entries behind `after`, up to `last`. They are not part of the loaded log. */
void group_log_stored_delete(const struct group_log *log, struct store_batch *b, uint64_t after,
                             uint64_t last);
/* Adds an entry at the end, with a copy of data. */
void group_log_append(struct group_log *log, struct store_batch *b, uint64_t term, enum entry_kind kind,
                      struct bytes data);
/* Deletes the entries from index on. */
void group_log_truncate(struct group_log *log, struct store_batch *b, uint64_t index);
/* Deletes the entries up to index. */
void group_log_cut(struct group_log *log, struct store_batch *b, uint64_t index);
/* Frees the data of the entries up to index, which the store has. */
void group_log_release(struct group_log *log, uint64_t index);

#endif
