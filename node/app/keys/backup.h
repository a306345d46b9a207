/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_KEYS_BACKUP_H
#define COVEY_APP_KEYS_BACKUP_H

/* Rows of config_keys.c about the backups that nodes keep: backup. */

/* clang-format off */

#define BACKUP_KEYS                                                                                          \
    KEY("backup.interval", DURATION, RELOAD | SECONDS | DISABLED, backup.interval_ms, "disabled", MS_S,      \
        366 * MS_D, NULL,                                                                                    \
        "time between two scheduled backups; in a cluster the nodes take turns",                             \
        "Set it to have Covey make backups by itself. The first one is made at once.", "1d"),                \
    KEY("backup.offset", DURATION, RELOAD | SECONDS, backup.offset_ms, "0s", 0, 366 * MS_D, NULL,            \
        "moves the times of the schedule, which count from midnight UTC; with an interval of 1d, 3h is 03:00 UTC", \
        "Set it to back up when the load is low.", "3h"),                                                    \
    KEY("backup.keep", INT, RELOAD, backup.keep, "7", 1, 1000, NULL,                                         \
        "scheduled backups that the cluster keeps; other files are never deleted",                           \
        "Raise it to go further back. The disk needs room for one more.", "30"),                             \
    KEY("backup.max_age", DURATION, RELOAD | SECONDS | DISABLED | AUTO | PER_NODE, backup.max_age_ms, "auto", MS_S, \
        MS_MAX, NULL,                                                                                        \
        "age of the last backup at which the alarm backup_old begins; auto is twice backup.interval",        \
        "Lower it to hear of a missed backup sooner. Set it when another program starts the backups.", "26h"), \
    KEY("backup.dir", PATH, RELOAD | AUTO | PER_NODE, backup.dir, "auto", 0, 0, NULL,                        \
        "folder for the backups that this node makes; auto is backups in node.data_dir",                     \
        "Change it to keep backups on another disk, or on a network file system.", "/srv/covey-backups"),    \
    KEY("backup.min_free_space", SIZE, RELOAD | AUTO | PER_NODE, backup.min_free_bytes, "auto", MB, 1024 * TB, NULL, \
        "a backup fails before it leaves less free space on its disk; auto is 256MB, and on the disk of the stores at least their size", \
        "Raise it when the stores may grow quickly.", "10GB"),                                               \
    KEY("backup.with_history", BOOL, RELOAD | UNCOMPARED_IN_0_3, backup.with_history, "true", 0, 0, NULL,    \
        "whether the backups in backup.dir have the messages of histories",                                  \
        "Turn it off when large histories make the backups too large.", "false"),                            \
    KEY("backup.passphrase_file", PATH, RELOAD | PER_NODE, backup.passphrase_file, "", 0, 0, NULL,           \
        "file with the passphrase that encrypts passwords and private keys in these backups; without it they are left out", \
        "Set it on every node if you have connectors or secret cluster settings.", "/etc/covey/passphrase")

/* clang-format on */

#endif
