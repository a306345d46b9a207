/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USERS_SWITCH_FILE_H
#define COVEY_USERS_SWITCH_FILE_H

/* The switches that turn on the users and the ACL of devices. A switch that is on stands for
 * `built_in_database: true` in its section of the configuration, where that key is `auto`.
 *
 * The configuration is read before the store is open, and also by commands that never open it. So the file
 * `device_switches` of the data directory has a copy of what the table (switch_table.h) says. */

#include "proto/base/bytes.h"

enum device_switch { SWITCH_AUTHENTICATION, SWITCH_AUTHORIZATION, SWITCHES };
#define SWITCH_NAMES "authentication|authorization"
/* Where `covey config show` says that such a value comes from. */
#define SWITCH_ORIGIN "the dashboard's switch"

const char *switch_name(enum device_switch s); /* "authentication" */
const char *switch_key(enum device_switch s);  /* "authentication.built_in_database" */
/* Returns SWITCHES for any other name. */
enum device_switch switch_find(struct bytes name);

/* Without a file both are off. A file that cannot be read or is damaged turns both on, which denies. */
void switch_file_read(const char *data_dir, bool is_on[SWITCHES]);
/* False: errno says why. This process then reads the new state all the same, so a full disk opens no access.
 */
bool switch_file_write(const char *data_dir, const bool is_on[SWITCHES]);
/* Repeats a write that has failed. */
void switch_file_retry(const char *data_dir);

#endif
