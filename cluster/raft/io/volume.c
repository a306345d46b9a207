/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/io/volume.h"

#include "proto/base/check.h"
#include "storage/headroom.h"
#include "storage/walk.h"
#include "storage/pieces.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "storage/writer.h"

#include <errno.h>
#include <event2/event.h>
#include <inttypes.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

struct volume {
    struct volume_conf conf;
    struct store *store;
    struct writer *writer;
    int done_fd; /* an eventfd, written by the storage thread */
    struct event *done;
    atomic_int result;
};

static void on_written(void *ctx, struct store_batch *batch, enum err result)
{
    struct volume *v = ctx;
    (void)batch;
    atomic_store(&v->result, (int)result);
    CHECK(eventfd_write(v->done_fd, 1) == 0);
}

static void on_done(evutil_socket_t fd, short what, void *arg)
{
    struct volume *v = arg;
    eventfd_t count;
    (void)what;
    if (eventfd_read(fd, &count) == 0)
        v->conf.on_commit(v->conf.ctx, (enum err)atomic_load(&v->result));
}

enum err volume_open(struct volume **out, const struct volume_conf *conf)
{
    struct store_conf store = {conf->dir, STORE_SYNC_ALWAYS, 0, conf->map_bytes_max, conf->log};
    struct volume *v = mem_zalloc(sizeof *v);
    v->conf = *conf;
    v->done_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    enum err e = v->done_fd < 0 ? ERR_LIMIT : store_open_lmdb(&v->store, &store);
    if (e == OK) {
        store_lmdb_keep_headroom(v->store);
        e = writer_new(&v->writer, v->store, &store);
    }
    if (e != OK) {
        volume_close(v);
        return e;
    }
    v->done = event_new(conf->base, v->done_fd, EV_READ | EV_PERSIST, on_done, v);
    CHECK(v->done);
    event_add(v->done, NULL);
    *out = v;
    return OK;
}

void volume_quiesce(struct volume *v)
{
    if (!v)
        return;
    writer_free(v->writer);
    v->writer = NULL;
}

void volume_close(struct volume *v)
{
    if (!v)
        return;
    volume_quiesce(v);
    store_close(v->store);
    if (v->done)
        event_free(v->done);
    if (v->done_fd >= 0)
        close(v->done_fd);
    free(v);
}

enum err volume_set_aside(const struct volume_conf *conf, enum aside_reason reason, char aside[PATH_MAX])
{
    char text[LOG_ESCAPED_MAX];
    int n = snprintf(aside, PATH_MAX, "%s" ASIDE_INFIX "%" PRIu64, conf->dir, wall_ms());
    if (n < 0 || n >= PATH_MAX || rename(conf->dir, aside) != 0) {
        LOG(conf->log, LOG_ERROR, "raft set_aside_failed error=\"%s\"", strerror(errno));
        return ERR_IO;
    }
    aside_mark(aside, reason);
    LOG(conf->log, LOG_ERROR, "raft store_set_aside dir=\"%s\"", log_escape(text, bytes_str(aside)));
    return OK;
}

struct store *volume_store(const struct volume *v)
{
    return v->store;
}

static enum err values_split(struct volume *v, struct store_batch *batch, bool is_cramped)
{
    enum { PAGE_VALUE_BYTES = 4000 };
    const struct pieces_conf conf = {is_cramped ? PAGE_VALUE_BYTES : STORE_VALUE_MAX, PAGE_VALUE_BYTES,
                                     STORE_KEY_MAX};
    struct store_reader *reader;
    enum err e = store_look_begin(&reader, v->store);
    if (e != OK)
        return e;
    e = pieces_split(batch, reader, &conf);
    store_look_end(reader);
    return e;
}

void volume_commit(struct volume *v, struct store_batch *batch, bool is_lazy, bool is_cramped)
{
    const enum err e =
        is_cramped || store_count(v->store, STORE_PIECES) ? values_split(v, batch, is_cramped) : OK;
    if (e != OK)
        on_written(v, batch, e);
    else if (is_lazy)
        writer_submit_lazy(v->writer, batch, on_written, v);
    else
        writer_submit(v->writer, batch, on_written, v);
}

uint64_t volume_capacity(const struct volume *v)
{
    uint64_t used, max;
    char path[PATH_MAX];
    struct stat file;
    struct statvfs disk;
    store_usage(v->store, &used, &max);
    snprintf(path, sizeof path, "%s/store", v->conf.dir);
    if (stat(path, &file) != 0 || statvfs(path, &disk) != 0)
        return max;
    uint64_t reach = (uint64_t)file.st_blocks * 512 + (uint64_t)disk.f_bavail * disk.f_frsize;
    return reach < max ? reach : max;
}

uint64_t volume_used(const struct volume *v)
{
    uint64_t used, max;
    store_usage(v->store, &used, &max);
    return used;
}

void volume_commits(const struct volume *v, struct writer_stats *out)
{
    writer_stats(v->writer, out);
}
