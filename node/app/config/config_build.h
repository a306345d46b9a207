/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CONFIG_BUILD_H
#define COVEY_APP_CONFIG_BUILD_H

/* A configuration in the making: the steps of config_load(), one module each. */

#include "node/app/config/config_load.h"
#include "node/app/config/config_value.h"

#include <jansson.h>

enum { CONFIG_LISTENERS_MAX = 64 };

struct config_build {
    struct config *conf;
    const struct config_source *source;
    struct config_report *report;
    const char *file_dir; /* absolute folder that relative paths of the file are taken from */
    const char *work_dir; /* the same for those of the environment */
    json_t *stored;       /* the cluster settings; NULL: not read */
    bool is_stored_damaged;
    uint32_t items_cap; /* the capacity of conf->items */
};

/* Step 1: every key has its default, the four default listeners are there. */
void config_build_init(struct config_build *b, const struct config_source *source,
                       struct config_report *report);

/* Sets a key that exists. A value that is not allowed, or one given twice in the file, is reported. */
void config_build_set(struct config_build *b, enum config_origin origin, const char *where, const char *path,
                      const char *text);
/* Makes the listener of a path at or under "listeners.<kind>.<name>" if it is not there; other paths are
 * left alone. False, reported, when there are too many. */
bool config_build_listener(struct config_build *b, const char *where, const char *path);
/* Reports a path that is neither a key nor a section. */
void config_build_unknown(struct config_build *b, enum config_origin origin, const char *where,
                          const char *path);

/* Whether the cluster setting of this key is being checked: see config_source.tried. */
bool config_build_tries(const struct config_build *b, const char *path);

/* Step 2 and 3: the YAML file and the environment. */
void config_yaml_read(struct config_build *b, const char *text, size_t n);
void config_env_read(struct config_build *b);
/* Step 4: what is "auto" is worked out, and every item gets its text. */
void config_resolve(struct config_build *b);
/* Step 5: what no single value shows: files that are missing, listeners in each other's way. */
void config_check(struct config_build *b);

/* The part of step 5 for the listener conf->listeners[at]. */
void config_listener_check(struct config_build *b, size_t at);
/* Reports that `by` has the address of a listener, if that is a cluster setting: the node's own ports were
 * there first. Else returns false. */
bool config_listener_blame(struct config_build *b, size_t at, const char *by, const char *by_address);

/* The part of step 5 for rules, connectors, actions, sources and plugins. */
void config_records_check(struct config_build *b);

/* The part of steps 4 and 5 for the HTTP servers of authentication and authorization. */
void config_hooks_resolve(struct config_build *b);
void config_hooks_check(struct config_build *b);

/* The last step (config_tenants.c): sets tenant_roots, tenant_record, and each listener's bypassed_listener.
 * `stored` has all cluster settings, also those that are left out. */
void config_tenants_resolve(struct config *conf, const struct json_t *stored);
bool config_tenants_differ(const struct config *before, const struct config *after);
/* The part of steps 4 and 5 for client_attrs and publisher_properties, and the mountpoints that use them. */
void config_attrs_resolve(struct config_build *b);
void config_attrs_check(struct config_build *b);

/* The part of step 5 for single sign-on. */
void config_sso_check(struct config_build *b);

/* The cluster's part of steps 4 and 5. */
void config_cluster_resolve(struct config_build *b);
void config_cluster_check(struct config_build *b);

/* Reports what is wrong with the value of an item, where it was given. */
void config_build_note(struct config_build *b, enum config_severity severity, const struct config_item *item,
                       const char *message);
/* Reports a file that is named and cannot be read; "" is fine. */
void config_build_file_check(struct config_build *b, const struct config_item *item);
/* Reports a path that is too long for a Unix socket. */
void config_socket_path_check(struct config_build *b, const struct config_item *item);

struct config_item *config_build_item(struct config_build *b, const char *path); /* NULL: none */
/* The item of the listener's key that ends with suffix: "bind", "ssl_options.certfile". It must exist. */
struct config_item *config_build_listener_item(struct config_build *b, size_t listener, const char *suffix);
/* What the offset of the item's key counts from. */
void *config_build_base(struct config_build *b, const struct config_item *item);

#endif
