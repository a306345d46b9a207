/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PLUGINS_SUPERVISOR_CONF_H
#define COVEY_PLUGINS_SUPERVISOR_CONF_H

/* The configuration of plugins: a JSON map {"NAME": {"file": .., "options": [..], ..}} whose order is the
 * order of the chain. Each name stands for a library written for Mosquitto, or for an ExHook server written
 * for EMQX (node/plugins/exhook). */

#include "node/schema/schema_check.h"

#include <stddef.h>
#include <stdint.h>

enum plugin_kind { PLUGIN_MOSQUITTO, PLUGIN_EXHOOK };

struct plugin_option {
    char *key, *value;
};
struct plugin_conf {
    enum plugin_kind kind;
    char *text; /* the plugin's JSON, to detect a change on reload */
    char *name;
    char *file; /* absolute path of the library, or URL of the ExHook server */
    struct plugin_option *options;
    size_t options_n;
    bool is_enabled;
    bool is_fail_open;         /* without a response: skip the plugin (true), or deny (false) */
    bool allows_special_chars; /* in the client ids and usernames that a version 4 plugin authorizes */
    bool wants_certificates;
    uint32_t timeout_ms;
    uint32_t start_timeout_ms;
    uint32_t cache_ms;       /* how long the results of read checks are cached */
    uint32_t backoff_ms_max; /* longest delay before a restart; 0: never restart */
};
struct plugin_confs {
    struct plugin_conf *v;
    size_t n;
};

/* Returns the table of keys of a kind of plugin (keys.c). */
struct schema plugin_schema(enum plugin_kind kind);

/* Appends the valid plugins in json to out, and reports the problems of the others below report->prefix.
 * Relative file names are resolved against dir. Returns false if there was a problem. */
bool plugin_confs_add(struct plugin_confs *out, enum plugin_kind kind, const char *json, const char *dir,
                      struct schema_report *report);
/* Adds an option for the plugin process. Takes ownership of key and value, which come from malloc(). */
void plugin_conf_add(struct plugin_conf *c, char *key, char *value);
void plugin_confs_free(struct plugin_confs *c);
void plugin_conf_fini(struct plugin_conf *c);

/* Checks that a library is safe to load: the file and its folder belong to root or to the node's user, and
 * only the owner may write to them. */
bool plugin_file_validate(const char *file, char *error, size_t error_n);

#endif
