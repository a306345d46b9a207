/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_BACKUP_BACKUP_H
#define COVEY_ADMIN_BACKUP_BACKUP_H

/* The node's side of `covey ctl backup`: it gathers the pieces of all nodes and partitions (piece.h), and
 * passes them on over the control socket. The command line writes the file (node/app/cli/cli_backup.c).
 *
 * Nothing stands still meanwhile, so the data is read in the direction in which messages move:
 *
 *     1. the delayed messages of each node
 *     2. nothing, until the messages that are in each outbox have reached their queues
 *     3. the waiting requests of rules
 *     4. the sessions of each node and of each partition
 *     5. what every node has, from this one (shared.h)
 *
 * So a message that was acknowledged before the start is met at least once, unless it is delivered first.
 *
 * The command line sends the words "backup" BACKUP_STREAM_WORD [passphrase file]. The text of the answer is a
 * sequence of entries as in a dump, without its head and end. Among them are those of enum backup_notice. */

#include <stdbool.h>

struct backup;
struct call;

#define BACKUP_STREAM_WORD "--stream"

/* Each has a text for the operator. */
enum backup_notice {
    BACKUP_PROGRESS = 0xfd, /* what is being copied or waited for; at least once a second */
    BACKUP_FAILED,          /* the last entry: the reason */
    BACKUP_WHOLE,           /* the last entry: warnings, or nothing */
};

void backup_start(struct call *c);
void backup_free(struct backup *b); /* NULL is fine */

#endif
