/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/pidfile.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* Classic record locks, not flock(): only they tell who holds the lock. The process must not open the file a
 * second time, since closing any descriptor of it would drop the lock. */
static struct flock whole_file(void)
{
    return (struct flock){.l_type = F_WRLCK, .l_whence = SEEK_SET};
}

static enum err pid_write(int fd)
{
    char text[24];
    int n = snprintf(text, sizeof text, "%ld\n", (long)getpid());
    if (ftruncate(fd, 0) != 0 || pwrite(fd, text, (size_t)n, 0) != n)
        return ERR_IO;
    return OK;
}

/* The holder of before removes the file before it lets go: a lock on a file without a name guards nothing. */
static bool has_name(int fd, const char *path)
{
    struct stat a, b;
    return fstat(fd, &a) == 0 && stat(path, &b) == 0 && a.st_ino == b.st_ino && a.st_dev == b.st_dev;
}

static enum err lock_take(const char *path, int *out)
{
    for (;;) {
        struct flock lock = whole_file();
        int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0644);
        if (fd < 0)
            return ERR_IO;
        if (fcntl(fd, F_SETLK, &lock) != 0) {
            int e = errno;
            close(fd);
            errno = e;
            return e == EACCES || e == EAGAIN ? ERR_LOCKED : ERR_IO;
        }
        if (!has_name(fd, path)) {
            close(fd);
            continue;
        }
        *out = fd;
        return OK;
    }
}

static enum err pidfile_complete(struct pidfile *p)
{
    const enum err e = p->fd < 0 ? lock_take(p->path, &p->fd) : OK;
    return e == OK ? pid_write(p->fd) : e;
}

static void *pidfile_retry(void *arg)
{
    struct pidfile *p = arg;
    struct timespec until;
    do {
        clock_gettime(CLOCK_REALTIME, &until);
        until.tv_sec++;
    } while (sem_timedwait(&p->is_released, &until) != 0 && pidfile_complete(p) != OK);
    return NULL;
}

static void pidfile_retry_start(struct pidfile *p)
{
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    p->has_thread =
        sem_init(&p->is_released, 0, 0) == 0 && pthread_create(&p->thread, NULL, pidfile_retry, p) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

enum err pidfile_take(struct pidfile *p, const char *path)
{
    *p = (struct pidfile){.path = path, .fd = -1, .fallback_fd = -1};
    enum err e = pidfile_complete(p);
    if (e != ERR_IO)
        return e;
    if (!errno_is_disk_full(errno)) {
        const int error = errno;
        if (p->fd >= 0)
            close(p->fd);
        errno = error;
        return e;
    }
    e = p->fd >= 0 ? OK : fallback_make(p->fallback, path) ? lock_take(p->fallback, &p->fallback_fd) : e;
    if (e == OK)
        pidfile_retry_start(p);
    return e;
}

void pidfile_release(struct pidfile *p)
{
    if (p->has_thread) {
        sem_post(&p->is_released);
        pthread_join(p->thread, NULL);
        sem_destroy(&p->is_released);
    }
    if (p->fallback_fd >= 0) {
        fallback_remove(p->fallback);
        close(p->fallback_fd);
    }
    if (p->fd >= 0) {
        unlink(p->path);
        close(p->fd);
    }
}

static enum err lock_holder(const char *path, pid_t *pid)
{
    struct flock lock = whole_file();
    *pid = 0;
    int fd = open(path, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT || errno == ENOTDIR ? OK : ERR_IO;
    int rc = fcntl(fd, F_GETLK, &lock);
    int e = errno;
    close(fd);
    errno = e;
    if (rc != 0)
        return ERR_IO;
    if (lock.l_type != F_UNLCK)
        *pid = lock.l_pid;
    return OK;
}

enum err pidfile_holder(const char *path, pid_t *pid)
{
    char fallback[FALLBACK_PATH_MAX];
    const enum err e = lock_holder(path, pid);
    return e == OK && !*pid && fallback_find(fallback, path) ? lock_holder(fallback, pid) : e;
}
