/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_SALVAGE_H
#define COVEY_STORAGE_SALVAGE_H

/* Reads what can be read of a closed, damaged LMDB store, and puts a new store with those records in its
 * place. The original file is never written to.
 *
 *     salvage_open() -> salvage_next(), salvage_get(), salvage_apply() -> salvage_write() -> salvage_swap()
 *
 * Each record has passed its checksum. It is the newest version of its key, unless the losses name the key or
 * its range, or have unknown commits. Keys are kept in memory, and values stay in the file. */

#include "storage/store.h"

struct memtable_node;
struct salvage;

/* The records between these two keys may be missing, or be those of the commit before the last. */
struct salvage_gap {
    struct bytes after, before; /* empty: the table's start, and its end */
    bool has_known_keys;        /* it has only damaged records whose keys fit there, and these are suspects */
};

struct salvage_table {
    struct salvage_gap *gaps; /* in the order of their keys */
    uint32_t gaps_n, gaps_cap;
    uint64_t unread; /* records that could not be read, as far as the table's count tells */
    uint64_t older;  /* records that were taken from the commit before the last */
};

struct salvage_losses {
    bool is_damaged;          /* also true if the damage has cost nothing */
    uint64_t commits;         /* lost records of the journal */
    bool has_unknown_commits; /* commits may be lost of which no key is known */
    struct salvage_table tables[STORE_TABLES];
};

/* Locks the folder and reads the store. *out is the caller's also after an error, which salvage_why()
 * explains. ERR_NOTFOUND: there is no store. ERR_IO: a read error that may pass. ERR_LOCKED, ERR_VERSION. */
MUST_USE enum err salvage_open(struct salvage **out, const char *dir);
/* As salvage_open(), but takes only the records that the trees of the last commit lead to. So a record may be
 * missing, but none is outdated. ERR_CORRUPT: a commit may be lost. */
MUST_USE enum err salvage_open_exact(struct salvage **out, const char *dir);
void salvage_close(struct salvage *s); /* NULL is fine */
const char *salvage_why(const struct salvage *s);

const struct salvage_losses *salvage_losses(const struct salvage *s);
const char *salvage_table_name(enum store_table t);
/* The first gap that ends behind the key; NULL: none. */
const struct salvage_gap *salvage_gap_find(const struct salvage *s, enum store_table t, struct bytes key);
/* Whether a gap may have keys that begin with the prefix. */
bool salvage_has_gap(const struct salvage *s, enum store_table t, struct bytes prefix);
/* Whether a suspect key begins with the prefix. */
bool salvage_has_suspect(struct salvage *s, enum store_table t, struct bytes prefix);
/* Whether a change of such a key may be lost, for any reason. */
bool salvage_may_lack(struct salvage *s, enum store_table t, struct bytes prefix);
/* Whether the records that were read so far are exactly those of the last commit. */
bool salvage_is_whole(struct salvage *s);

struct salvage_walk {
    struct salvage *salvage;
    enum store_table table;
    struct bytes prefix;
    /* The walk is over the suspect keys: those of damaged records, and those that a damaged record of the
     * journal has changed last. The damage may be in such a key, or in its table. */
    bool is_of_suspects;
    const struct memtable_node *node;
    struct bytes key; /* a view until salvage_close() */
};
/* Returns false if there are no more keys. salvage_apply() may be called during a walk. */
bool salvage_next(struct salvage_walk *w);
bool salvage_has(const struct salvage *s, enum store_table t, struct bytes key);
/* Returns false if there is no such record. *value is a view until the next call. */
bool salvage_get(struct salvage *s, enum store_table t, struct bytes key, struct bytes *value);
/* Changes what the new store will have. The batch has no conditions. */
void salvage_apply(struct salvage *s, const struct store_batch *batch);

/* What the new store needs, and what the disk has. ERR_NOSPC: that is too little. */
struct salvage_room {
    uint64_t records, needed_bytes, free_bytes;
};
MUST_USE enum err salvage_room_check(struct salvage *s, struct salvage_room *out);
/* Commits all records to an empty store, and syncs it. Errors as store_commit(). */
MUST_USE enum err salvage_copy(struct salvage *s, struct store *to);
/* Builds the new store beside the old one, and links the old files into the folder store.aside-TIME, whose
 * path is *aside until salvage_close(). A salvage that is repeated after an interruption uses that folder. */
MUST_USE enum err salvage_write(struct salvage *s, uint64_t map_bytes_max, const char **aside);
/* Puts the new store in the place of the old one, at once and durably. */
MUST_USE enum err salvage_swap(struct salvage *s);

#endif
