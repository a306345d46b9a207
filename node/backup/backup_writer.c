/* SPDX-License-Identifier: Apache-2.0 */
#include "node/backup/backup_writer.h"

#include "node/backup/backup.h"
#include "node/file/file_replace.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

enum { FLUSH_BYTES = 1 << 20 };

/* Pages that pile up until the last sync would delay the commits of a node on the same disk. */
static void pages_flush(struct backup_writer *w)
{
    if (w->bytes - w->flushed < FLUSH_BYTES || fflush(w->out.file) != 0)
        return;
    /* The kernel reports a failed write once, so the last sync would not repeat it. */
    if (sync_file_range(fileno(w->out.file), 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE) !=
            0 &&
        (errno == EIO || errno == ENOSPC)) {
        w->out.failed = ERR_IO;
        return;
    }
    posix_fadvise(fileno(w->out.file), 0, (off_t)w->flushed, POSIX_FADV_DONTNEED);
    w->flushed = w->bytes;
}

enum err backup_writer_put(struct backup_writer *w, uint8_t type, struct bytes entry)
{
    if (!w->version) {
        w->version = type == BACKUP_HAS_BLOBS ? DUMP_BACKUP_WITH_BLOBS : DUMP_BACKUP;
        dump_begin(&w->out, w->out.file, w->version);
        if (type == BACKUP_HAS_BLOBS)
            return OK;
    }
    if (type >= DUMP_TYPES || dump_version_of((enum dump_type)type) > w->version ||
        !transfer_check((enum dump_type)type, entry, &w->counts) ||
        (type == DUMP_BLOB_CHUNK && !backup_blobs_find(&w->blobs, entry.p)))
        return ERR_CORRUPT;
    if (type == DUMP_BLOB && !backup_blobs_add(&w->blobs, entry.p))
        return OK;
    dump_put(&w->out, (enum dump_type)type, entry, bytes_of(NULL, 0));
    w->bytes += DUMP_ENTRY_HEAD_N + entry.n;
    pages_flush(w);
    return w->out.failed == OK && !ferror(w->out.file) ? OK : ERR_IO;
}

bool backup_writer_finish(struct backup_writer *w, const char *partial, const char *path)
{
    if (ferror(w->out.file) || dump_finish(&w->out) != OK)
        return false;
    if (!*partial)
        return true;
    int rc = renameat2(AT_FDCWD, partial, AT_FDCWD, path, RENAME_NOREPLACE);
    if (rc != 0 && errno == EINVAL) /* the file system lacks the flag */
        rc = rename(partial, path);
    if (rc != 0 || file_folder_sync(path))
        return rc == 0;
    const int error = errno;
    unlink(path);
    errno = error;
    return false;
}

void backup_writer_fini(struct backup_writer *w)
{
    dump_abandon(&w->out);
    backup_blobs_fini(&w->blobs);
}
