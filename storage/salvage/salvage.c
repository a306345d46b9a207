/* SPDX-License-Identifier: Apache-2.0 */
/* The files of a salvage. Until salvage_swap() the folder has its old store, so an interruption costs
 * nothing.
 */
#include "storage/salvage/salvage_i.h"

#include "storage/aside.h"
#include "storage/journal_file.h"
#include "storage/lmdb_checkpoint.h"
#include "storage/lmdb_store.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define SALVAGING "salvaging" /* the folder of the new store, in that of the old one */

enum { SALVAGE_COMMIT_BYTES = 4 << 20, SALVAGE_SPARE_BYTES = 8 << 20 };

static enum err salvage_fail(struct salvage *s, enum err e, const char *why)
{
    s->why = why;
    return e;
}

static enum err errno_fail(struct salvage *s)
{
    return salvage_fail(s, lmdb_err(errno), strerror(errno));
}

const char *salvage_why(const struct salvage *s)
{
    return s->why;
}

const char *salvage_table_name(enum store_table t)
{
    return lmdb_table_names[t];
}

/* ---- the old store ---- */

static enum err old_store_read(struct salvage *s, const char *path)
{
    struct lmdb_checkpoint checkpoint;
    const uint64_t outages = disk_outages();
    s->fd = open(path, O_RDONLY | O_CLOEXEC);
    if (s->fd < 0 && errno == ENOENT && lmdb_folder_has(s->dir, JOURNAL_FILE_NAME))
        s->fd = memfd_create("store", MFD_CLOEXEC); /* a deleted store has lost as much as an empty file */
    if (s->fd < 0)
        return errno == ENOENT ? salvage_fail(s, ERR_NOTFOUND, "it has no store") : errno_fail(s);
    char *checkpoint_path = lmdb_path_in(s->dir, "checkpoint");
    const bool has_checkpoint = lmdb_checkpoint_is_due(checkpoint_path, &checkpoint);
    free(checkpoint_path);
    salvage_pages_read(s, has_checkpoint ? &checkpoint.page.meta : NULL);
    salvage_journal_apply(s);
    if (salvage_format(s) > STORE_FORMAT_NEWEST)
        return salvage_fail(s, ERR_VERSION, "its store was written by a newer version");
    salvage_key_delete(s->records, STORE_META, bytes_str(STORE_FORMAT_KEY)); /* the new store has its own */
    s->losses.is_damaged = s->losses.is_damaged || lmdb_has_damaged_pages(s->dir);
    if (s->has_read_failed || disk_outages() != outages)
        return salvage_fail(s, ERR_IO, "its files cannot be read now; check the disk, and try again");
    return OK;
}

static enum err salvage_begin(struct salvage **out, const char *dir, bool is_exact)
{
    struct salvage *s = *out = mem_zalloc(sizeof *s);
    s->is_exact = is_exact;
    s->dir = mem_text(dir);
    s->fd = s->lock_fd = -1;
    s->records = memtable_new();
    s->suspects = memtable_new();
    if (!lmdb_folder_lock(dir, &s->lock_fd))
        return errno == EWOULDBLOCK
                   ? salvage_fail(s, ERR_LOCKED, "another process uses it; stop the node first")
                   : errno_fail(s);
    char *path = lmdb_path_in(dir, "store");
    const enum err e = old_store_read(s, path);
    free(path);
    return e;
}

enum err salvage_open(struct salvage **out, const char *dir)
{
    return salvage_begin(out, dir, false);
}

enum err salvage_open_exact(struct salvage **out, const char *dir)
{
    const enum err e = salvage_begin(out, dir, true);
    const struct salvage_losses *losses = &(*out)->losses;
    return e == OK && (losses->commits || losses->has_unknown_commits) ? ERR_CORRUPT : e;
}

static void scratch_remove(const struct salvage *s)
{
    char *scratch = lmdb_path_in(s->dir, SALVAGING);
    store_lmdb_remove(scratch);
    free(scratch);
}

void salvage_close(struct salvage *s)
{
    if (!s)
        return;
    if (s->fd >= 0) {
        scratch_remove(s);
        close(s->fd);
    }
    if (s->lock_fd >= 0)
        close(s->lock_fd);
    for (int t = 0; t < STORE_TABLES; t++)
        free(s->losses.tables[t].gaps);
    memtable_unref(s->records);
    memtable_unref(s->suspects);
    buffer_fini(&s->value);
    free(s->dir);
    free(s);
}

/* ---- the new store ---- */

enum err salvage_room_check(struct salvage *s, struct salvage_room *out)
{
    enum { PAGE = 4096, RECORD_HEAD = 16 };
    struct statvfs disk;
    *out = (struct salvage_room){.needed_bytes = SALVAGE_SPARE_BYTES};
    for (enum store_table t = 0; t < STORE_JOURNAL; t++) {
        for (struct salvage_walk w = {.salvage = s, .table = t}; salvage_next(&w); out->records++) {
            const uint64_t n = (uint64_t)RECORD_HEAD + w.key.n + salvage_place_of(w.node).n;
            out->needed_bytes += n + (n < PAGE ? n : PAGE); /* pages are half full at least */
        }
    }
    scratch_remove(s); /* of a salvage that was interrupted */
    if (statvfs(s->dir, &disk) != 0)
        return errno_fail(s);
    out->free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    return out->free_bytes < out->needed_bytes
               ? salvage_fail(s, ERR_NOSPC, "the disk has too little free space for the new store")
               : OK;
}

enum err salvage_copy(struct salvage *s, struct store *to)
{
    struct store_batch b = {0};
    const struct store_batch *list = &b;
    struct bytes value;
    enum err e = OK;
    for (enum store_table t = 0; t < STORE_JOURNAL; t++) {
        for (struct salvage_walk w = {.salvage = s, .table = t}; e == OK && salvage_next(&w);) {
            if (salvage_get(s, t, w.key, &value))
                store_batch_put(&b, t, w.key, value);
            if (b.n < SALVAGE_COMMIT_BYTES)
                continue;
            e = store_commit(to, &list, 1);
            store_batch_reset(&b);
        }
    }
    e = e == OK && b.ops ? store_commit(to, &list, 1) : e;
    store_batch_fini(&b);
    if (e == OK && s->has_read_failed)
        return ERR_IO;
    return e == OK ? store_sync_now(to) : e;
}

static enum err new_store_build(struct salvage *s, uint64_t map_bytes_max)
{
    struct store *to;
    char *scratch = lmdb_path_in(s->dir, SALVAGING);
    store_lmdb_remove(scratch);
    enum err e = store_open_lmdb(
        &to, &(struct store_conf){.dir = scratch, .sync = STORE_SYNC_OFF, .map_bytes_max = map_bytes_max});
    if (e == OK) {
        e = salvage_copy(s, to);
        store_close(to);
    }
    free(scratch);
    if (s->has_read_failed)
        return salvage_fail(s, ERR_IO, "the disk has not returned a record that it returned before");
    return salvage_fail(s, e,
                        e == ERR_NOSPC ? "the disk is full, or storage.map_size is too small" : err_name(e));
}

/* Returns 0 or an errno. EEXIST: the folder has another file of that name. */
static int aside_link(const struct salvage *s, const char *name)
{
    struct stat a, b;
    char *from = lmdb_path_in(s->dir, name), *to = lmdb_path_in(s->aside, name);
    int error = link(from, to) == 0 ? 0 : errno;
    if (error == ENOENT ||
        (error == EEXIST && stat(from, &a) == 0 && stat(to, &b) == 0 && a.st_ino == b.st_ino))
        error = 0;
    free(from);
    free(to);
    return error;
}

/* The folder is named after the last change of the file, so a repeated salvage finds it again. */
static enum err aside_fill(struct salvage *s)
{
    enum { TRIES = 1000 };
    struct stat st;
    if (fstat(s->fd, &st) != 0)
        return errno_fail(s);
    const uint64_t changed_ms = (uint64_t)st.st_mtim.tv_sec * 1000 + (uint64_t)st.st_mtim.tv_nsec / 1000000;
    int error = EEXIST;
    for (uint64_t i = 0; i < TRIES && error == EEXIST; i++) {
        snprintf(s->aside, sizeof s->aside, "%s/store" ASIDE_INFIX "%" PRIu64, s->dir, changed_ms + i);
        error = mkdir(s->aside, 0700) == 0 || errno == EEXIST ? aside_link(s, "store") : errno;
    }
    error = error ? error : aside_link(s, JOURNAL_FILE_NAME);
    errno = error ? error : aside_link(s, "checkpoint");
    return !errno && lmdb_folder_sync(s->aside) && lmdb_folder_sync(s->dir) ? OK : errno_fail(s);
}

enum err salvage_write(struct salvage *s, uint64_t map_bytes_max, const char **aside)
{
    const enum err e = new_store_build(s, map_bytes_max);
    *aside = s->aside;
    return e == OK ? aside_fill(s) : e;
}

/* The checkpoint goes first, because a start would apply it to the new file. */
enum err salvage_swap(struct salvage *s)
{
    char *checkpoint = lmdb_path_in(s->dir, "checkpoint");
    char *from = lmdb_path_in(s->dir, SALVAGING "/store"), *to = lmdb_path_in(s->dir, "store");
    const bool is_swapped = (unlink(checkpoint) == 0 || errno == ENOENT) && lmdb_folder_sync(s->dir) &&
                            rename(from, to) == 0 && lmdb_folder_sync(s->dir);
    const enum err e = is_swapped ? OK : errno_fail(s);
    free(checkpoint);
    free(from);
    free(to);
    return e;
}
