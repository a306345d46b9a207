/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_BACKUP_DIR_H
#define COVEY_BACKUP_BACKUP_DIR_H

/* The files in backup.dir. A node's backups are named
 *
 *     covey@n1-20260131T030000Z-scheduled.backup, or -manual.backup
 *
 * and it looks at no other files, so the nodes of a cluster may share a directory. The functions that take a
 * directory wait for its disk, and do not run on the admin thread. */

#include "node/admin/kit/json.h"
#include "node/admin/kit/text.h"

#include <limits.h>

enum backup_kind { BACKUP_SCHEDULED, BACKUP_MANUAL, BACKUP_KINDS };
#define BACKUP_KIND_NAMES "scheduled|manual"
enum { BACKUP_NAME_MAX = 200 };

struct backup_dir {
    char path[PATH_MAX - BACKUP_NAME_MAX];
    const char *node; /* this node's name */
};

void backup_name(char out[BACKUP_NAME_MAX], const char *node, uint64_t started_s, enum backup_kind kind);
/* Both return `out`. A backup has the second path while it is written. */
const char *backup_dir_path(char out[PATH_MAX], const struct backup_dir *d, const char *name);
const char *backup_dir_partial(char out[PATH_MAX], const struct backup_dir *d);

/* Returns {"node", "name", "kind", "created_at", "timestamp", "size", "missing_nodes", "other_files"}. NULL:
 * it is no regular file with the start and the end of the backup that its name stands for. */
json_t *backup_dir_row(const struct backup_dir *d, const char *name);
/* The rows of all backups of this node. */
json_t *backup_dir_list(const struct backup_dir *d);
/* Appends up to n bytes of a file. Returns 0, or an errno. */
int backup_dir_read(const struct backup_dir *d, const char *name, uint64_t offset, size_t n,
                    struct text *out);

#endif
