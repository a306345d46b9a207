/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_MISSING_ACCESS_H
#define COVEY_BACKUP_MISSING_ACCESS_H

/* The access control that a node has from its files or its environment, such as an ACL file. A backup lacks
 * it, and names its keys. A restore leaves these keys in a file of the data directory, and the node admits no
 * client until its configuration sets them (node/admin/nodes/access_wait.c). */

#include "node/admin/env.h"
#include "node/admin/kit/json.h"

#define RESTORED_ACCESS_FILE "restored_access_awaited"

/* Returns the keys for a new backup, with those that the node itself still awaits. */
json_t *missing_access_list(const struct admin_env *env);
/* Writes the file, or removes it if there are no keys. False: errno says why. */
bool missing_access_mark(const char *data_dir, const json_t *keys);
/* Returns the keys of the file that the configuration does not set; the array is empty if the file cannot be
 * read. NULL: the node awaits nothing, and the file is removed. */
json_t *missing_access_check(const struct admin_env *env);
bool missing_access_is_awaited(const struct admin_env *env);

#endif
