/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_ARCHIVE_H
#define COVEY_BACKUP_ARCHIVE_H

/* The backups that this node keeps, and the one that it is making. A thread of its own touches the directory,
 * which may be on a network file system that hangs; the admin thread works with the last listing. */

#include "node/backup/backup_dir.h"

struct admin_env;
struct archive;
struct secret;

/* The last backup that this node has begun. */
struct archive_attempt {
    char name[BACKUP_NAME_MAX]; /* "": there was none */
    enum backup_kind kind;
    uint64_t started_s;
    bool is_running;
    uint64_t bytes;  /* so far */
    char error[512]; /* "": it has not failed */
};

struct archive *archive_new(struct admin_env *env);
/* Abandons a running backup, and calls the done functions that are owed. Call it after peers_stop(). */
void archive_free(struct archive *a);
/* Once a second. Lists the directory again now and then. */
void archive_tick(struct archive *a);

/* Rows of backup_dir_row(), borrowed. */
const json_t *archive_rows(const struct archive *a);
const json_t *archive_find(const struct archive *a, const char *name); /* NULL: there is none */
/* False: the directory is not listed yet, or has not answered for a minute. */
bool archive_is_responsive(const struct archive *a);
const struct archive_attempt *archive_attempt(struct archive *a);
uint64_t archive_failures(const struct archive *a); /* of attempts, since the start */

/* Without a passphrase, backup.passphrase_file counts. False: a backup is running already. */
bool archive_begin(struct archive *a, enum backup_kind kind, const struct secret *passphrase);

/* error: 0, or an errno. */
typedef void archive_done_fn(void *arg, int error, struct bytes data);
/* These two take only a name that archive_find() knows. `done` is called in a later turn of the loop. False:
 * the name is unknown, or too many calls wait. */
bool archive_read(struct archive *a, const char *name, uint64_t offset, archive_done_fn *done, void *arg);
bool archive_delete(struct archive *a, const char *name, archive_done_fn *done, void *arg);

#endif
