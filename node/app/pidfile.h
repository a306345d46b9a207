/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_PIDFILE_H
#define COVEY_APP_PIDFILE_H

/* The pid file. Its number is for people; what counts is the lock on it, which the kernel takes away with
 * the process: so a stale file never points at a stranger. */

#include "node/file/fallback.h"
#include "proto/base/err.h"

#include <pthread.h>
#include <semaphore.h>
#include <sys/types.h>

/* On a full disk the file stays empty, or its fallback is locked. A thread then makes it when there is room.
 */
struct pidfile {
    const char *path;
    int fd, fallback_fd; /* -1: not held */
    char fallback[FALLBACK_PATH_MAX];
    bool has_thread;
    pthread_t thread;
    sem_t is_released;
};

/* Makes the file, locks it for the life of the process and writes the process id. The descriptor stays open
 * and is not inherited by programs that are executed. ERR_LOCKED: another process holds it. ERR_IO, with
 * errno: it cannot be made or written. A lock is not inherited over fork(): take it after. */
MUST_USE enum err pidfile_take(struct pidfile *p, const char *path);
/* Removes the file and gives the lock back. */
void pidfile_release(struct pidfile *p);

/* The process that holds the lock; 0: none. ERR_IO, with errno: that cannot be told. */
MUST_USE enum err pidfile_holder(const char *path, pid_t *pid);

#endif
