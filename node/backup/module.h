/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_MODULE_H
#define COVEY_BACKUP_MODULE_H

/* The state of the module of backups. */

struct admin_env;

struct backups {
    struct archive *archive;
    struct schedule *schedule;
};

struct backups *backups_of(const struct admin_env *env);

#endif
