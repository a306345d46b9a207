/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SETTINGS_SETTING_FILE_H
#define COVEY_ADMIN_SETTINGS_SETTING_FILE_H

/* The configuration is read before the store is open, and also by commands that never open it. So the file
 * `cluster_settings` of the data directory has the values of the table (setting_table.h) that the node has
 * last brought into force: {KEY: value}. A value is a string, the object of a section, or null for a
 * secret that a restore has lost.
 *
 * SETTING_BOUND is no setting. Its value is {KEY: true} of the settings whose addresses must not get a secret
 * of the node's own configuration. Those that release 0.3.0 has stored are not among them, and keep working.
 * Nor is SETTING_DEFAULTS, whose value is {KEY: value} of the defaults that an upgrade has kept.
 */

#include "node/admin/kit/json.h"

/* Where `covey config show` says that such a value comes from. */
#define SETTING_ORIGIN   "cluster"
#define SETTING_FILE     "cluster_settings"
#define SETTING_BOUND    "(bound)"
#define SETTING_DEFAULTS "(defaults)"

static inline bool setting_key_is_reserved(const char *key)
{
    return strcmp(key, SETTING_BOUND) == 0 || strcmp(key, SETTING_DEFAULTS) == 0;
}

/* Returns a new object with the same members, which are also under their keys of setting_guard.h. */
json_t *setting_guards_added(const json_t *by_key);
/* Returns a new object, which is empty if there is no file. NULL: the file is unreadable or damaged. */
json_t *setting_file_read(const char *data_dir);
/* False: errno says why. */
bool setting_file_write(const char *data_dir, const json_t *values);

/* This file marks a new or restored node, whose listeners may depend on settings and switches that it does
 * not have yet. It is removed when all listeners are complete. */
#define SETTING_AWAITED_FILE "cluster_settings_awaited"
bool settings_are_awaited(const char *data_dir);
/* False: errno says why. */
bool settings_await_begin(const char *data_dir);
void settings_await_end(const char *data_dir);

#endif
