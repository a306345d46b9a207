/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/memory/spool.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "node/io/access/pool.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

enum {
    SPOOL_FILES_MAX = 16384,      /* a quarter of the default of vm.max_map_count */
    SPOOL_SHARED_BYTES = 1 << 20, /* a payload of this size is looked for among the newest copies */
    SPOOL_COMPARISONS_MAX = 8,
    SPOOL_LOAD_BYTES = 256 << 10,
};

/* The file of one job. Each copy begins at a page, so that it can be freed alone. */
struct spool_file {
    uint8_t *map;
    size_t size;
    uint32_t copies_n;
};

struct spool_copy {
    struct outfile out; /* first, because outfile_unref() frees the copy */
    struct list link;
    struct spool_file *file;
};

struct spool {
    struct spool_ops ops;
    struct pool *pool;
    struct list copies; /* the newest first; the list has a reference to each */
    uint32_t files_n;
    char folder[];
};

struct spool_task {
    struct pool_job queued;
    struct spool_job *job;
};

static size_t spool_page_round(size_t n)
{
    const size_t page = (size_t)sysconf(_SC_PAGESIZE);
    return (n + page - 1) / page * page;
}

/* A file system that cannot punch holes frees the space with the file's last copy. */
static void spool_copy_free(struct spool *s, struct spool_copy *c)
{
    struct spool_file *f = c->file;
    const size_t size = spool_page_round(c->out.bytes.n);
    if (--f->copies_n) {
        madvise(f->map + (c->out.bytes.p - f->map), size, MADV_REMOVE);
    } else {
        munmap(f->map, f->size);
        free(f);
        s->files_n--;
    }
    __atomic_sub_fetch(&s->ops.bytes, size, __ATOMIC_RELAXED);
    list_del(&c->link);
    outfile_unref(&c->out);
}

/* Maps the pages, which fails where an access would raise SIGBUS. Linux before 5.14 cannot tell. */
static bool spool_is_readable(const void *p, size_t n)
{
    enum { POPULATE_READ = 22 }; /* MADV_POPULATE_READ, which glibc has since 2.35 */
    const size_t before = (uintptr_t)p % (size_t)sysconf(_SC_PAGESIZE);
    return madvise((void *)((uintptr_t)p - before), before + n, POPULATE_READ) == 0 || errno != EFAULT;
}

bool spool_output_load(const struct outbuf *out, struct iovec *iov, int *n)
{
    bool has_file = false;
    size_t left = SPOOL_LOAD_BYTES;
    for (uint32_t i = 0; i < out->segs_n && i < (uint32_t)*n; i++)
        has_file |= out->segs[i].is_file;
    for (int i = 0; has_file && i < *n; i++) {
        if (iov[i].iov_len >= left) {
            iov[i].iov_len = left;
            *n = i + 1;
        }
        left -= iov[i].iov_len;
        if (!spool_is_readable(iov[i].iov_base, iov[i].iov_len))
            return false;
    }
    return true;
}

static struct outfile *spool_copy_find(struct spool *s, struct bytes payload)
{
    uint32_t comparisons = 0;
    if (payload.n < SPOOL_SHARED_BYTES)
        return NULL;
    list_each (l, &s->copies) {
        struct outfile *out = &container_of(l, struct spool_copy, link)->out;
        if (out->bytes.n == payload.n && spool_is_readable(out->bytes.p, payload.n) &&
            bytes_eq(out->bytes, payload))
            return outfile_ref(out);
        if (out->bytes.n == payload.n && ++comparisons == SPOOL_COMPARISONS_MAX)
            break;
    }
    return NULL;
}

/* Returns errno, or 0, as the next three functions do. */
static int spool_payload_write(int fd, struct bytes payload, size_t at)
{
    for (size_t done = 0; done < payload.n;) {
        const ssize_t n = pwrite(fd, payload.p + done, payload.n - done, (off_t)(at + done));
        if (n <= 0)
            return n ? errno : EIO;
        done += (size_t)n;
    }
    return 0;
}

static int spool_file_write(const struct spool_job *job, int fd)
{
    int error = 0;
    for (size_t i = 0, at = 0; i < job->n && !error; i++) {
        if (job->items[i].file)
            continue;
        error = spool_payload_write(fd, msg_payload(job->items[i].source), at);
        at += spool_page_round(job->items[i].source->payload_n);
    }
    return error;
}

/* Nothing writes to the mapping, but MADV_REMOVE needs the right to. */
static int spool_file_map(struct spool *s, struct spool_job *job, int fd, size_t size)
{
    uint8_t *at = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (at == MAP_FAILED)
        return errno;
    struct spool_file *f = mem_alloc(sizeof *f);
    *f = (struct spool_file){.map = at, .size = size};
    for (struct spool_item *item = job->items; item < job->items + job->n; item++) {
        if (item->file)
            continue;
        struct spool_copy *c = mem_alloc(sizeof *c);
        *c = (struct spool_copy){.out = {1, bytes_of(at, item->source->payload_n)}, .file = f};
        list_push_front(&s->copies, &c->link);
        item->file = outfile_ref(&c->out);
        at += spool_page_round(c->out.bytes.n);
        f->copies_n++;
    }
    s->files_n++;
    __atomic_add_fetch(&s->ops.bytes, size, __ATOMIC_RELAXED);
    return 0;
}

static int spool_file_make(struct spool *s, struct spool_job *job, size_t size)
{
    char path[PATH_MAX];
    struct statvfs disk;
    if (statvfs(s->folder, &disk) != 0)
        return errno;
    if (3 * (s->ops.bytes + size) > (uint64_t)disk.f_bavail * disk.f_frsize + s->ops.bytes)
        return ENOSPC;
    if (s->files_n == SPOOL_FILES_MAX)
        return EMFILE;
    if (snprintf(path, sizeof path, "%s/spool.XXXXXX", s->folder) >= (int)sizeof path)
        return ENAMETOOLONG;
    const int fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0)
        return errno;
    int error = unlink(path) == 0 ? spool_file_write(job, fd) : errno;
    error = error ? error : spool_file_map(s, job, fd, size);
    close(fd);
    return error;
}

static void spool_task_free(void *spool, struct pool_job *queued)
{
    (void)spool;
    free(container_of(queued, struct spool_task, queued));
}

static void spool_task_run(void *spool, struct pool_job *queued)
{
    struct spool *s = spool;
    struct spool_job *job = container_of(queued, struct spool_task, queued)->job;
    size_t size = 0;
    list_each_safe (l, &s->copies) {
        struct spool_copy *c = container_of(l, struct spool_copy, link);
        if (__atomic_load_n(&c->out.refs, __ATOMIC_ACQUIRE) == 1)
            spool_copy_free(s, c);
    }
    for (uint32_t i = 0; i < job->n; i++) {
        job->items[i].file = spool_copy_find(s, msg_payload(job->items[i].source));
        size += job->items[i].file ? 0 : spool_page_round(job->items[i].source->payload_n);
    }
    if (size)
        __atomic_store_n(&s->ops.error, spool_file_make(s, job, size), __ATOMIC_RELAXED);
    __atomic_store_n(&job->is_running, false, __ATOMIC_RELEASE);
    spool_task_free(s, queued);
}

static void spool_submit(struct spool_ops *ops, struct spool_job *job)
{
    struct pool *pool = container_of(ops, struct spool, ops)->pool;
    struct spool_task *task = mem_zalloc(sizeof *task);
    task->job = job;
    if (pool_start(pool) == OK && pool_push(pool, &task->queued))
        return;
    free(task);
    __atomic_store_n(&ops->error, EAGAIN, __ATOMIC_RELAXED);
    job->is_running = false;
}

struct spool *spool_new(const char *folder)
{
    struct spool *s = mem_zalloc(sizeof *s + strlen(folder) + 1);
    memcpy(s->folder, folder, strlen(folder) + 1);
    s->ops.submit = spool_submit;
    list_init(&s->copies);
    s->pool = pool_new(&(struct pool_conf){
        .threads = 1, .queue_max = UINT8_MAX, .ctx = s, .run = spool_task_run, .drop = spool_task_free});
    return s;
}

struct spool_ops *spool_ops_of(struct spool *s)
{
    return &s->ops;
}

void spool_stop(struct spool *s)
{
    if (s)
        pool_stop(s->pool);
}

void spool_free(struct spool *s)
{
    if (!s)
        return;
    pool_free(s->pool);
    list_each_safe (l, &s->copies)
        spool_copy_free(s, container_of(l, struct spool_copy, link));
    free(s);
}
