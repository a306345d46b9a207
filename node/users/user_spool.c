/* SPDX-License-Identifier: Apache-2.0 */
#include "node/users/user_spool.h"

#include "node/file/file_replace.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

static const char magic[] = "COVEYUS1";

enum {
    MAGIC_N = sizeof magic - 1,
    FILE_HEAD_N = MAGIC_N + 8 + 4,
    USER_HEAD_N = 8,
    USER_BYTES_MAX = USER_HEAD_N + REGISTRY_NAME_MAX + REGISTRY_HASH_MAX,
    RUN_BYTES = 4 << 20,
    RUN_USERS = 1 << 16,
};

static int last_error(void)
{
    return errno ? errno : EIO;
}

static const char *path_of(char out[PATH_MAX], const char *dir, const char *suffix)
{
    snprintf(out, PATH_MAX, "%s/devices-import%s", dir, suffix);
    return out;
}

static FILE *file_create(const char *path)
{
    int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w+");
    if (!file && fd >= 0)
        close(fd);
    return file;
}

/* ---- one user ------------------------------------------------------------------------------------- */

static size_t user_encode(uint8_t *to, const struct spooled_user *u)
{
    uint8_t *p = be16_put(be32_put(to, u->line), u->name_n);
    *p++ = u->hash_n;
    *p++ = u->flags;
    p = bytes_put(bytes_put(p, bytes_of(u->name, u->name_n)), bytes_of(u->hash, u->hash_n));
    return (size_t)(p - to);
}

static struct bytes encoded_name(const uint8_t *user)
{
    return bytes_of(user + USER_HEAD_N, be16_get(user + 4));
}

static bool user_read(FILE *file, struct spooled_user *u)
{
    uint8_t head[USER_HEAD_N];
    if (fread(head, sizeof head, 1, file) != 1)
        return false;
    u->line = be32_get(head);
    u->name_n = be16_get(head + 4);
    u->hash_n = head[6];
    u->flags = head[7];
    return u->name_n <= sizeof u->name && fread(u->name, 1, u->name_n, file) == u->name_n &&
           fread(u->hash, 1, u->hash_n, file) == u->hash_n;
}

/* ---- sorting -------------------------------------------------------------------------------------- */

/* Sorted users in a file without a name. */
struct run {
    FILE *file;
    uint32_t left; /* with `next` */
    struct spooled_user next;
};

struct user_sort {
    const char *dir;
    struct run *runs;
    uint32_t runs_n, runs_cap;
    uint32_t users_n, bytes_n; /* the size of the run that is being gathered */
    const uint8_t *users[RUN_USERS];
    uint8_t bytes[RUN_BYTES];
};

struct user_sort *user_sort_new(const char *dir)
{
    struct user_sort *s = mem_zalloc(sizeof *s);
    s->dir = dir;
    return s;
}

void user_sort_free(struct user_sort *s)
{
    for (uint32_t i = 0; i < s->runs_n; i++)
        fclose(s->runs[i].file);
    free(s->runs);
    free(s);
}

static int encoded_cmp(const void *a, const void *b)
{
    return bytes_cmp(encoded_name(*(const uint8_t *const *)a), encoded_name(*(const uint8_t *const *)b));
}

static int run_write(struct user_sort *s)
{
    char path[PATH_MAX];
    FILE *file = file_create(path_of(path, s->dir, ".run"));
    if (!file)
        return last_error();
    unlink(path);
    s->runs = mem_room(s->runs, s->runs_n, &s->runs_cap, sizeof *s->runs);
    struct run *r = &s->runs[s->runs_n++];
    *r = (struct run){.file = file, .left = s->users_n};
    qsort(s->users, s->users_n, sizeof *s->users, encoded_cmp);
    for (uint32_t i = 0; i < s->users_n; i++)
        fwrite(s->users[i], USER_HEAD_N + encoded_name(s->users[i]).n + s->users[i][6], 1, file);
    s->users_n = s->bytes_n = 0;
    bool is_good =
        fflush(file) == 0 && !ferror(file) && fseek(file, 0, SEEK_SET) == 0 && user_read(file, &r->next);
    return is_good ? 0 : last_error();
}

int user_sort_add(struct user_sort *s, const struct spooled_user *u)
{
    s->users[s->users_n++] = s->bytes + s->bytes_n;
    s->bytes_n += (uint32_t)user_encode(s->bytes + s->bytes_n, u);
    return s->users_n == RUN_USERS || s->bytes_n > RUN_BYTES - USER_BYTES_MAX ? run_write(s) : 0;
}

/* NULL: all runs have ended. */
static struct run *run_first(const struct user_sort *s)
{
    struct run *first = NULL;
    for (uint32_t i = 0; i < s->runs_n; i++) {
        struct run *r = &s->runs[i];
        if (r->left && (!first || bytes_cmp(bytes_of(r->next.name, r->next.name_n),
                                            bytes_of(first->next.name, first->next.name_n)) < 0))
            first = r;
    }
    return first;
}

int user_sort_each(struct user_sort *s, int (*fn)(void *arg, const struct spooled_user *u), void *arg)
{
    int error = s->users_n ? run_write(s) : 0;
    for (struct run *r; !error && (r = run_first(s));) {
        error = fn(arg, &r->next);
        if (!error && --r->left && !user_read(r->file, &r->next))
            error = EIO;
    }
    return error;
}

/* ---- the file ------------------------------------------------------------------------------------- */

int user_spool_create(struct user_spool *s, const char *dir)
{
    char path[PATH_MAX];
    uint8_t head[FILE_HEAD_N];
    be32_put(be64_put(bytes_put(head, bytes_str(magic)), s->stamp), s->users);
    s->file = file_create(path_of(path, dir, ".new"));
    return s->file && fwrite(head, sizeof head, 1, s->file) == 1 ? 0 : last_error();
}

int user_spool_put(struct user_spool *s, const struct spooled_user *u)
{
    uint8_t encoded[USER_BYTES_MAX];
    return fwrite(encoded, user_encode(encoded, u), 1, s->file) == 1 ? 0 : last_error();
}

int user_spool_rewind(struct user_spool *s)
{
    return fflush(s->file) == 0 && fseek(s->file, FILE_HEAD_N, SEEK_SET) == 0 ? 0 : last_error();
}

int user_spool_commit(struct user_spool *s, const char *dir)
{
    char from[PATH_MAX], to[PATH_MAX];
    if (user_spool_rewind(s) != 0 || fsync(fileno(s->file)) != 0 ||
        rename(path_of(from, dir, ".new"), path_of(to, dir, "")) != 0)
        return last_error();
    if (file_folder_sync(to))
        return 0;
    int error = last_error();
    unlink(to);
    return error;
}

int user_spool_open(struct user_spool *s, const char *dir)
{
    char path[PATH_MAX];
    uint8_t head[FILE_HEAD_N];
    s->file = fopen(path_of(path, dir, ""), "re");
    if (!s->file)
        return last_error();
    if (fread(head, sizeof head, 1, s->file) != 1 || memcmp(head, magic, MAGIC_N) != 0)
        return EBADMSG;
    s->stamp = be64_get(head + MAGIC_N);
    s->users = be32_get(head + MAGIC_N + 8);
    return 0;
}

bool user_spool_next(struct user_spool *s, struct spooled_user *out)
{
    return user_read(s->file, out);
}

void user_spool_close(struct user_spool *s, const char *dir)
{
    char path[PATH_MAX];
    if (s->file)
        fclose(s->file);
    s->file = NULL;
    unlink(path_of(path, dir, ".new"));
}

void user_spool_delete(const char *dir)
{
    char path[PATH_MAX];
    unlink(path_of(path, dir, ""));
}
