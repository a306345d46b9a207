/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SWITCHES_SWITCH_FILE_H
#define COVEY_ADMIN_SWITCHES_SWITCH_FILE_H

/* The switches of the dashboard that turn on the users and the ACL of devices. They are kept in the file
 * `device_switches` of the data directory. A switch that is on stands for `built_in_database: true` in its
 * section of the configuration, where that key is `auto`. */

#include <stdbool.h>
#include <stdint.h>

enum device_switch { SWITCH_AUTHENTICATION, SWITCH_AUTHORIZATION, SWITCHES };
#define SWITCH_NAMES "authentication|authorization"
/* Where `covey config show` says that such a value comes from. */
#define SWITCH_ORIGIN "the dashboard's switch"

struct switch_state {
    bool is_on;
    int64_t changed_ms; /* wall clock; the latest change of all nodes counts. 0: never */
};

const char *switch_name(enum device_switch s); /* "authentication" */
const char *switch_key(enum device_switch s);  /* "authentication.built_in_database" */
/* Returns SWITCHES for any other name. */
enum device_switch switch_find(const char *name);

/* Without a file both are off. A file that cannot be read or is damaged turns both on, which denies. */
void switch_file_read(const char *data_dir, struct switch_state out[SWITCHES]);
/* False: errno says why. */
bool switch_file_write(const char *data_dir, const struct switch_state states[SWITCHES]);

#endif
