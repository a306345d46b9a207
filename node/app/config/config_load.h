/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CONFIG_LOAD_H
#define COVEY_APP_CONFIG_LOAD_H

/* Makes a configuration from the defaults, the cluster settings, a file and the environment, in this order.
 */

#include "node/app/config/config.h"
#include "node/app/config/config_keys.h"
#include "node/app/config/config_report.h"

/* Whether files that the configuration names (certificates) are looked at: a node that starts needs them, a
 * command that only wants to know the control socket may lack the right to read them. Who looks for a node
 * that runs goes on in spite of errors, which may have come into the file since it was started. */
enum config_files { CONFIG_FILES_CHECKED, CONFIG_FILES_IGNORED, CONFIG_ERRORS_IGNORED };

/* A value that counts over file and environment. */
struct config_pin {
    const char *path; /* of a key; its listener is made when it is not there */
    const char *text;
};

struct config_source {
    const char *file; /* read unless text is given; NULL: no file */
    const char *text; /* the content to use under the name of file; NULL: read the file */
    size_t text_n;
    const char *const *env; /* as environ; NULL: none. Also where HOME and XDG_DATA_HOME are looked up */
    bool is_root;           /* of the user who runs the node */
    enum config_files files;
    bool is_default_file; /* nobody has named it: see node_places_follow() */
    bool reads_files;     /* with CONFIG_FILES_CHECKED: what is in them counts too, see config_files.h */
    const struct config_pin *pins;
    size_t pins_n;
    /* The cluster settings, see config_stored.h. NULL: those of the file in the data directory. */
    const struct json_t *stored;
    struct json_t *tried;   /* {KEY: anything} of those that count over file and environment, to be checked */
    bool is_all_or_nothing; /* one that cannot be used is an error */
    bool may_be_new_member; /* with clustering on, a node without a store has yet to get them */
    bool is_restore;        /* they will come from a backup */
    const struct json_t *switches; /* {NAME: is on} of those that differ from their file; may be NULL */
    const struct config *running;  /* of a reload: only its incomplete listeners may be incomplete */
};

enum { CONFIG_FILE_BYTES_MAX = 1 << 20 };

/* The whole file, from malloc(), a NUL behind it; NULL, reported, when it cannot be read or is too large. */
char *config_file_read(const char *file, size_t *n, struct config_report *report);

/* The configuration, the caller's, ended by config_free(); NULL when the report has errors that are not to be
 * ignored. With warnings only, the configuration is good. Touches nothing but the files that it reads. */
struct config *config_load(const struct config_source *source, struct config_report *report);
void config_free(struct config *conf); /* NULL is fine */

/* Returns a YAML map as JSON, or NULL if the text is not one valid map. */
struct json_t *config_yaml_map(const char *text);

/* Where a value came from. */
enum config_origin {
    CONFIG_FROM_DEFAULT,
    CONFIG_FROM_FILE,
    CONFIG_FROM_ENV,
    CONFIG_FROM_CLUSTER,
    CONFIG_FROM_SWITCH,
    CONFIG_FROM_MEMBERSHIP, /* covey cluster init or join has chosen the value */
    CONFIG_FROM_COPY,       /* the node has copied the value from a member when it joined */
    CONFIG_FROM_PIN,
};

/* The line of a key or list element inside a value of maps and lists. */
struct config_line {
    const struct config_line *next;
    const char *path; /* "rule_engine.rules.hot.actions[1].function" */
    size_t line;
};

/* One effective value. Keys of listeners have one for each listener. */
struct config_item {
    const struct config_key *key;
    const char *path;  /* "listeners.tcp.default.bind" */
    const char *given; /* as written, or the key's default; NULL: the key has none here and none was given */
    const char *text;  /* what is in force */
    enum config_origin origin;
    const char *where;               /* "default", "/etc/covey/covey.yaml:12", "COVEY_NODE__NAME" */
    bool is_auto;                    /* text was worked out */
    bool is_dynamic;                 /* its listener is_stored */
    size_t listener;                 /* place in conf->listeners, or SIZE_MAX */
    const struct config_line *lines; /* of a CONFIG_F_TREE value in the file */
};

/* Whether the value is neither a default nor a cluster setting. */
static inline bool config_item_is_local(const struct config_item *item)
{
    return item && item->origin != CONFIG_FROM_DEFAULT && item->origin != CONFIG_FROM_CLUSTER;
}

/* NULL when there is no such key. Items stand in the order of the key table, listeners
 * one by one behind the rest. */
const struct config_item *config_item_find(const struct config *conf, const char *path);
/* As config_item_find(), for the path of an item of `other`. Most items have the same place in both. */
const struct config_item *config_item_match(const struct config *conf, const struct config *other,
                                            const struct config_item *item);
/* Returns the listener with an id such as "tcp:default", or NULL. */
const struct config_listener *config_listener_find(const struct config *conf, const char *id);

/* Whether the item is a default limit that a healthy client may exceed. Setting it makes it strict, even at
 * the same value. */
bool config_item_is_soft(const struct config_item *item);

/* Whether a reload applies such a change of an item. One of the two may be NULL, for "not there". */
bool config_change_is_live(const struct config_item *before, const struct config_item *after);

/* Calls fn for each item that differs between two configurations; either may be NULL for "not there". */
void config_diff(const struct config *before, const struct config *after,
                 void (*fn)(void *ctx, const struct config_item *before, const struct config_item *after),
                 void *ctx);

#endif
