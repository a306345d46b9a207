/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_DUMP_H
#define COVEY_ADMIN_DUMP_H

/* The file that `covey ctl export` and `covey ctl backup` write, and `covey ctl import` and `covey restore`
 * read.
 *
 *     "COVEYDMP" | be32 version | entries | entry of type DUMP_END | BLAKE2b-256 of all before it
 *     entry: u8 type | be32 n | n bytes
 *
 *     RETAINED  a message record (proto/mqtt/msg.h)
 *     DELAYED   its key in STORE_DELAYED | a message record
 *     BANS      a BANS message (proto/rpc/messages.h)
 *     USER, KEY, RULE, CONNECTOR, ACTION, SOURCE: name | 0 | JSON (node/admin/accounts/account_table.h)
 *     DEVICE    what stands behind registry_prefix() in its key | 0 | its value (node/io/devices/registry.h)
 *     SWITCH    the name of a switch that is on (node/users/switch_file.h)
 *     SETTING   a key | 0 | JSON (node/admin/settings/setting_table.h), with a secret sealed
 *     END       be64 number of entries before it
 *
 * An export has version 1. A backup has version 2, times of the machine's clock, and these types too:
 *
 *     ORIGIN        be64 time of its start | be32 number of nodes | name of the cluster or only node |
 *                   what it lacks, if anything (node/backup/origin.h)
 *     SESSION       the record in STORE_SESSIONS; its rows follow, in the order of the next three types
 *     SUBSCRIPTION  the rest of its key in STORE_SUBS | the record
 *     QUEUE_STATE   the record in STORE_STATE (node/core/session/queue_disk.h)
 *     QUEUE_CHUNK   be64 first sequence number | the chunk
 *     REQUEST       its key in STORE_REQUESTS | the request (node/rules/engine/action.h)
 *
 * A backup of stores that have blobs has version 3, and these types too (node/backup/backup_blobs.h):
 *
 *     BLOB          a name | a large payload
 *     BLOB_CHUNK    the name of an earlier BLOB | a QUEUE_CHUNK whose last message has an empty payload in
 *                   place of that one
 *
 * A reader refuses another version, a type that it does not know, and what does not end as it should. */

#include "node/admin/kit/text.h"
#include "proto/base/err.h"

#include <sodium.h>
#include <stdio.h>

enum dump_type {
    DUMP_END,
    DUMP_RETAINED,
    DUMP_DELAYED,
    DUMP_BANS,
    DUMP_USER, /* from here on in the order of enum account_kind */
    DUMP_KEY,
    DUMP_RULE,
    DUMP_CONNECTOR, /* with its passwords sealed, as those of actions: secrets/export_secrets.h */
    DUMP_ACTION,
    DUMP_SOURCE,
    DUMP_DEVICE,
    DUMP_SWITCH,
    DUMP_ORIGIN, /* from here to DUMP_REQUEST only in a backup */
    DUMP_SESSION,
    DUMP_SUBSCRIPTION,
    DUMP_QUEUE_STATE,
    DUMP_QUEUE_CHUNK,
    DUMP_REQUEST,
    DUMP_SETTING,
    DUMP_BLOB,
    DUMP_BLOB_CHUNK,
    DUMP_TYPES
};
enum dump_version { DUMP_EXPORT = 1, DUMP_BACKUP, DUMP_BACKUP_WITH_BLOBS };
enum { DUMP_SUBSCRIPTION_KEY_N = 16, DUMP_ENTRY_HEAD_N = 5, DUMP_ENTRY_MAX = 1 << 30 };

static inline bool dump_is_backup_only(enum dump_type type)
{
    return type >= DUMP_ORIGIN && type != DUMP_SETTING;
}

/* The lowest version that has the type. */
static inline enum dump_version dump_version_of(enum dump_type type)
{
    return type >= DUMP_BLOB ? DUMP_BACKUP_WITH_BLOBS : dump_is_backup_only(type) ? DUMP_BACKUP : DUMP_EXPORT;
}

/* Whether the entry belongs to the last SESSION. */
static inline bool dump_is_of_session(enum dump_type type)
{
    return (type > DUMP_SESSION && type <= DUMP_QUEUE_CHUNK) || type == DUMP_BLOB || type == DUMP_BLOB_CHUNK;
}

/* Entries in memory: appends one of two pieces; takes the next one, or returns false if no whole one is left.
 */
void dump_entry_add(struct text *out, uint8_t type, struct bytes a, struct bytes b);
bool dump_entry_take(struct cursor *c, uint8_t *type, struct bytes *entry);

struct dump_writer {
    FILE *file;
    crypto_generichash_state hash;
    uint64_t entries;
    enum err failed; /* the first one */
};

/* Makes the file, 0600. ERR_EXISTS: there is one; ERR_IO, with errno. */
MUST_USE enum err dump_create(struct dump_writer *w, const char *path);
/* Begins a dump in a file or pipe, which the writer closes. */
void dump_begin(struct dump_writer *w, FILE *file, enum dump_version version);
/* An entry of two pieces, one behind the other. What fails is told by dump_finish(). */
void dump_put(struct dump_writer *w, enum dump_type type, struct bytes a, struct bytes b);
/* Ends the file and returns when it is on the disk. ERR_IO, with errno: the file is not to be used. */
MUST_USE enum err dump_finish(struct dump_writer *w);
/* Closes what was not finished. */
void dump_abandon(struct dump_writer *w);

struct dump_reader {
    FILE *file;
    crypto_generichash_state hash;
    uint64_t entries;
    uint64_t left;   /* bytes of the file */
    uint64_t offset; /* of the entry that was read last, or that could not be */
    uint64_t taken;  /* bytes */
    enum dump_version version;
    bool is_cut; /* the file has ended too early */
    uint8_t *entry;
    size_t entry_size;
};

/* Takes a file of so many bytes, UINT64_MAX for a pipe, which the reader closes. ERR_INVALID: not such a
 * file; ERR_VERSION: of another version; ERR_IO. After an error too, end with dump_close(). */
MUST_USE enum err dump_open(struct dump_reader *r, FILE *file, uint64_t bytes);
/* The next entry, a view until the next call. ERR_NOTFOUND: that was all, and it is whole. ERR_CORRUPT:
 * damaged; ERR_NOMEM. */
MUST_USE enum err dump_next(struct dump_reader *r, enum dump_type *type, struct bytes *out);
/* Whether a file of so many bytes ends as a finished dump does. Reads only that end. */
bool dump_has_end(int fd, uint64_t bytes);
void dump_close(struct dump_reader *r);

#endif
