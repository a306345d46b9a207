/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_JOB_H
#define COVEY_BACKUP_JOB_H

/* One backup on its way into this node's directory. The admin thread gathers a piece, another thread writes
 * it, and only then the next piece is gathered. */

#include "node/backup/backup_dir.h"

struct admin_env;
struct backup_job;
struct offload;
struct secret;

struct backup_job_conf {
    struct admin_env *env;
    struct offload *disk; /* has room for one more job */
    struct backup_dir dir;
    char name[BACKUP_NAME_MAX];
    uint64_t started_s;              /* the time in the name; the job waits for it */
    const struct secret *passphrase; /* read by backup_job_new() only; NULL: backup.passphrase_file */
    /* Called once, in a later turn of the loop, and may free the job. It takes `row`, which is that of the
     * synced file. NULL: no file is left, and `error` says why. */
    void (*done)(void *arg, json_t *row, const char *error);
    void *arg;
};

struct backup_job *backup_job_new(const struct backup_job_conf *conf);
/* Those that it has gathered. */
uint64_t backup_job_bytes(const struct backup_job *j);
/* Deletes an unfinished file. Call it from done(), or after offload_free(). NULL is fine. */
void backup_job_free(struct backup_job *j);

#endif
