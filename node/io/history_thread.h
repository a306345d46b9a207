/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_HISTORY_THREAD_H
#define COVEY_IO_HISTORY_THREAD_H

/* The thread that reads the pages of histories, so that no worker waits for the disk. */

#include "proto/base/err.h"

#include <stdint.h>

struct history_ops;
struct history_thread;
struct mailbag;
struct replication_ops;
struct store;

struct history_thread_conf {
    struct store *store;
    const struct replication_ops *replication; /* NULL: a single node */
    void (*post)(void *ctx, uint32_t shard, struct mailbag *bag);
    void *ctx;
};

/* The objects in conf outlive the thread. */
struct history_thread *history_thread_new(const struct history_thread_conf *conf);
const struct history_ops *history_thread_ops(const struct history_thread *t);
/* ERR_LIMIT: there is no thread to be had. */
MUST_USE enum err history_thread_start(struct history_thread *t);
/* After the workers have stopped, and before their mailboxes are freed. NULL is fine. */
void history_thread_stop(struct history_thread *t);
/* After the mailboxes are freed, because their last mail may queue further scans. NULL is fine. */
void history_thread_free(struct history_thread *t);

#endif
