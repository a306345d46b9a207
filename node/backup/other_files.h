/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_OTHER_FILES_H
#define COVEY_BACKUP_OTHER_FILES_H

/* The files that plugins and operators keep in the data directory, such as dynsec.json. A backup lacks them,
 * and names them. */

#include "node/admin/kit/json.h"

/* Returns their names, from the data directory on; "..." stands for those beyond the first 20. The
 * directory of backups is not among them. */
json_t *other_files_list(const char *data_dir, const char *backup_dir);

#endif
