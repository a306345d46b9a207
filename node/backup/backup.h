/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_BACKUP_H
#define COVEY_BACKUP_BACKUP_H

/* Gathers a backup from the pieces of all nodes and partitions (piece.h). The file is written by the command
 * line for `covey ctl backup` (node/app/cli/cli_backup.c), and by the node for its own directory (job.h).
 *
 * Nothing stands still meanwhile, so the data is read in the direction in which messages move:
 *
 *     1. the mirrors of the members that are down, and then the delayed messages of each node
 *     2. nothing, until the messages that are in each outbox have reached their queues
 *     3. the waiting requests of rules
 *     4. the sessions of each node and of each partition
 *     5. what every node has, from this one (shared.h)
 *
 * So a message that was acknowledged before the start is met at least once, unless it is delivered first.
 *
 * The output is a sequence of entries as in a dump, without its head and end. Among them are those of enum
 * backup_notice. */

#include "node/admin/kit/text.h"

struct admin_env;
struct backup;
struct file_fault;
struct secret;

/* The command line sends the words "backup" BACKUP_STREAM_WORD [passphrase file] [options], and the
 * output is the text of the answer. */
#define BACKUP_STREAM_WORD     "--stream"
#define BACKUP_SKIP_WORD       "--skip-down-nodes"
#define BACKUP_NO_HISTORY_WORD "--no-history"
#define BACKUP_OPTIONS         "[" BACKUP_SKIP_WORD "] [" BACKUP_NO_HISTORY_WORD "]"

/* Each but the first has a text for the operator. */
enum backup_notice {
    BACKUP_HAS_BLOBS = 0xfc, /* before the first entry of the dump: it needs version 3 */
    BACKUP_PROGRESS,         /* what is being copied or waited for; at least once a second */
    BACKUP_FAILED,           /* the last entry: the reason */
    BACKUP_WHOLE,            /* the last entry: warnings, or nothing */
};

struct backup_options {
    const char *passphrase_file;     /* NULL or "": secrets are left out */
    const struct secret *passphrase; /* in place of the file; may be NULL */
    uint64_t started_ms;             /* wall clock; not later than the first backup_produce() */
    bool skips_down_nodes;           /* else a member that is down makes the backup fail */
    bool skips_history;              /* histories are copied without their messages */
};

enum backup_state { BACKUP_IS_RUNNING, BACKUP_HAS_FAILED, BACKUP_IS_WHOLE };

/* NULL: the passphrase file cannot be used, and `fault` says why. */
struct backup *backup_new(struct admin_env *env, const struct backup_options *o, struct file_fault *fault);
/* Appends the entries that have come. While the backup runs, call it again after *wait_ms. */
enum backup_state backup_produce(struct backup *b, struct text *out, uint32_t *wait_ms);
void backup_free(struct backup *b); /* NULL is fine */

#endif
