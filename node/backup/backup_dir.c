/* SPDX-License-Identifier: Apache-2.0 */
#include "node/backup/backup_dir.h"

#include "node/admin/command/dump.h"
#include "node/backup/origin.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { NAME_PREFIX_MAX = 129 };

static const char *const backup_kinds[BACKUP_KINDS] = {"scheduled", "manual"};

/* The node's name in characters that need no escaping in a URL, a header or the file systems of browsers. */
static const char *name_prefix(char out[NAME_PREFIX_MAX], const char *node)
{
    snprintf(out, NAME_PREFIX_MAX, "%s", node);
    for (char *p = out; *p; p++)
        if (!isalnum((unsigned char)*p) && !strchr("@._-", *p))
            *p = '_';
    return out;
}

void backup_name(char out[BACKUP_NAME_MAX], const char *node, uint64_t started_s, enum backup_kind kind)
{
    char prefix[NAME_PREFIX_MAX], when[TEXT_TIME_N] = "";
    const time_t t = (time_t)started_s;
    struct tm tm;
    if (gmtime_r(&t, &tm))
        strftime(when, sizeof when, "%Y%m%dT%H%M%SZ", &tm);
    snprintf(out, BACKUP_NAME_MAX, "%s-%s-%.9s.backup", name_prefix(prefix, node), when, backup_kinds[kind]);
}

const char *backup_dir_path(char out[PATH_MAX], const struct backup_dir *d, const char *name)
{
    snprintf(out, PATH_MAX, "%s/%.*s", d->path, BACKUP_NAME_MAX - 1, name);
    return out;
}

const char *backup_dir_partial(char out[PATH_MAX], const struct backup_dir *d)
{
    char prefix[NAME_PREFIX_MAX];
    snprintf(out, PATH_MAX, "%s/.%s.partial", d->path, name_prefix(prefix, d->node));
    return out;
}

/* Follows no link, and does not wait for the writer of a pipe. Returns -1 with errno. */
static int regular_open(const struct backup_dir *d, const char *name, struct stat *st)
{
    char path[PATH_MAX];
    const int fd = open(backup_dir_path(path, d, name), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || (fstat(fd, st) == 0 && S_ISREG(st->st_mode)))
        return fd;
    close(fd);
    errno = EINVAL;
    return -1;
}

static json_t *row_of_origin(const char *node, const char *name, const struct backup_origin *o, uint64_t size)
{
    const uint64_t started_s = o->started_ms / 1000;
    for (enum backup_kind kind = 0; kind < BACKUP_KINDS; kind++) {
        char expected[BACKUP_NAME_MAX];
        backup_name(expected, node, started_s, kind);
        if (strcmp(name, expected) != 0)
            continue;
        json_t *row = json_pack("{so ss ss so so so}", "node", json_of_str(node), "name", name, "kind",
                                backup_kinds[kind], "created_at", json_of_time(o->started_ms), "timestamp",
                                json_of_u64(started_s), "size", json_of_u64(size));
        json_object_update(row, o->lacks);
        return row;
    }
    return NULL;
}

json_t *backup_dir_row(const struct backup_dir *d, const char *name)
{
    struct stat st;
    const int fd = regular_open(d, name, &st);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "r");
    if (!file) {
        if (fd >= 0)
            close(fd);
        return NULL;
    }
    struct dump_reader in;
    struct backup_origin o = {0};
    enum dump_type type;
    struct bytes entry;
    const uint64_t size = (uint64_t)st.st_size;
    const bool is_backup = dump_open(&in, file, size) == OK && dump_has_end(fd, size) &&
                           dump_next(&in, &type, &entry) == OK && type == DUMP_ORIGIN &&
                           backup_origin_read(&o, entry);
    json_t *row = is_backup ? row_of_origin(d->node, name, &o, size) : NULL;
    json_decref(o.lacks);
    json_decref(o.defaults);
    dump_close(&in);
    return row;
}

json_t *backup_dir_list(const struct backup_dir *d)
{
    char prefix[NAME_PREFIX_MAX];
    json_t *rows = json_array();
    DIR *dir = opendir(d->path);
    name_prefix(prefix, d->node);
    for (const struct dirent *e; dir && (e = readdir(dir));) {
        const bool is_own = bytes_starts(bytes_str(e->d_name), bytes_str(prefix));
        json_t *row = is_own ? backup_dir_row(d, e->d_name) : NULL;
        if (row)
            json_push(rows, row);
    }
    if (dir)
        closedir(dir);
    return rows;
}

int backup_dir_read(const struct backup_dir *d, const char *name, uint64_t offset, size_t n, struct text *out)
{
    struct stat st;
    const int fd = regular_open(d, name, &st);
    if (fd < 0)
        return errno;
    const ssize_t got = pread(fd, text_room(out, n), n, (off_t)offset);
    const int error = got < 0 ? errno : 0;
    out->n += got > 0 ? (size_t)got : 0;
    close(fd);
    return error;
}
