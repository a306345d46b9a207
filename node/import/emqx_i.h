/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IMPORT_EMQX_I_H
#define COVEY_IMPORT_EMQX_I_H

/* Shared by the files of the importer for EMQX. */

#include "node/import/hocon.h"
#include "node/import/terms.h"

/* How the built-in database keeps passwords. */
struct emqx_hash {
    const char *name;     /* "sha256" */
    const char *position; /* the salt's place: prefix, suffix, disable */
    const char *mac;      /* the hash function of PBKDF2 */
    const char *iterations;
};

enum emqx_kind { EMQX_SETTINGS, EMQX_VARIABLES, EMQX_COMPOSE, EMQX_ACL, EMQX_USERS, EMQX_TABLE, EMQX_LOADED };

/* A file of the command line, or one that is mounted or in a given folder. */
struct emqx_file {
    const char *name;
    struct bytes text;
    enum emqx_kind kind;
    const char *role; /* the name by which EMQX knows the file */
};

#define EMQX_HOME "/opt/emqx/" /* in the image */

/* The plugins or the modules that version 4 loads at its start. */
struct emqx_loaded {
    const char *names; /* with blanks between them; NULL: no file and no variable has them */
    struct import_place at;
    bool is_whole; /* from the file, which also has what the dashboard has loaded */
};

struct emqx {
    struct import *i;
    struct hocon conf;
    struct emqx_file *files; /* has room for IMPORT_FILES_MAX */
    size_t files_n;
    const struct emqx_file *acl_table; /* of the built-in database; NULL: not given */
    const char *acl_export;            /* the same of version 4, as JSON; NULL: not given */
    struct import_place acl_export_at;
    struct emqx_loaded plugins, modules;
    const char *exported_settings; /* the cluster.hocon of an export's folder; NULL: none */

    bool has_part;            /* a folder of an installation is given, or a file in its place there */
    bool has_references;      /* a variable of EMQX refers to another one */
    bool is_chart;            /* the container is a pod */
    bool predates_base_hocon; /* the image is older than 5.8.4 */
    bool has_version_tag;     /* the image's tag is a number, and not "latest" or a variable */
    unsigned folder_version;  /* 4 or 5, as the given folder etc shows; 0: it does not, or there is none */
    bool has_default_application; /* an export has it, with the well-known secret */

    bool has_applications;  /* an export has the API keys of version 4 */
    bool has_unseen;        /* the container may have settings that were not read */
    const char *main;       /* the main file with settings or variables; NULL: none was given */
    bool has_settings_file; /* not only variables and the files of plugins */
    bool has_cluster_hocon; /* what the dashboard of version 5 has saved is known */
    bool has_old_access;    /* a setting about access has a name of version 4 */
    bool is_4;
    bool is_5;          /* surely: neither is set if the files fit both */
    bool has_other_ids; /* EMQX gave clients their ids in a way that Covey lacks, so here they choose them */
    bool has_exhook;    /* a server of hooks is enabled */
    struct import_place
        other_logins;               /* version 4: a plugin that is left out checked clients; file NULL: no */
    const char *plugin_logins;      /* version 4: ", " and the method that a plugin has become; NULL: none */
    struct import_place server_acl; /* the HTTP plugin checked topics; file NULL: no */
    struct import_place plugin_acl; /* and one with an ACL; file NULL: no */
    struct import_place other_acl;  /* a plugin that is left out checked topics */
    struct import_place missing_settings; /* a mount with settings that cannot be read; file NULL: none */

    const char *attrs;    /* EMQX's names of the converted attributes, with blanks between them; NULL: none */
    bool has_domain_attr; /* one of them is the domain of the user name */
};

/* ---- reading -------------------------------------------------------------------------------------- */

/* A variable of the process: EMQX_MQTT__MAX_INFLIGHT is mqtt.max_inflight. */
struct emqx_variable {
    const char *name, *value;
    struct import_place at;
    bool is_unsure; /* the value refers to another variable */
    bool is_inline; /* from the environment of a Compose file */
    size_t number;
};
struct emqx_variables {
    struct emqx_variable *v; /* from malloc() */
    size_t n;
};
/* Is a text a file of variables, as for Docker or systemd? */
bool emqx_env_is(struct bytes text);
void emqx_env_read(struct emqx *e, struct emqx_variables *to, const char *file, struct bytes text);
/* Adds a variable if it is one of EMQX, and names it otherwise. */
void emqx_env_add(struct emqx *e, struct emqx_variables *to, struct emqx_variable variable);
/* Puts the variables into e->conf in the order in which EMQX applies them, and frees the list. */
void emqx_env_apply(struct emqx *e, struct emqx_variables *all);
/* Adds the variables and the volumes of the service that runs EMQX. A later file changes the service of the
 * first. */
void emqx_compose_read(struct emqx *e, struct emqx_variables *to, const char *file, struct bytes text);
/* Reads the values of a Helm chart. Returns false if the document has none. */
struct compose;
bool emqx_chart_take(struct emqx *e, struct emqx_variables *to, struct compose *c);
bool emqx_is_image(const char *image);

/* The evidence of the version: the given folder etc; an image such as "emqx/emqx:4.4.19"; keys that only the
 * chart of version 4 has; emqx.conf, which may be NULL; the names of all settings. */
void emqx_version_by_folder(struct emqx *e);
void emqx_version_by_image(struct emqx *e, const char *image);
void emqx_version_by_old_chart(struct emqx *e);
void emqx_version_by_conf(struct emqx *e, const struct emqx_file *f);
void emqx_version_by_settings(struct emqx *e);

void emqx_file_put(struct emqx *e, struct emqx_file file);
/* Reads a file of the command line, and adds it to e->files. */
void emqx_given_add(struct emqx *e, const char *name);
/* Takes etc, data, the folder above them, an export, or, unless has_compose, the folder of a Compose file. */
void emqx_folder_take(struct emqx *e, const char *folder, bool has_compose);
/* Sets i->remedy. */
void emqx_remedy_write(struct emqx *e);

/* Fills e->plugins and e->modules from their files and variables. */
void emqx_loaded_read(struct emqx *e, const struct emqx_variables *variables);
/* Does version 4 run the plugin whose settings are below a path? Without a list, it does if it has any. */
bool emqx_is_loaded(const struct emqx *e, const char *plugin, const char *under);
/* Might a plugin of version 4 check logins or topics? */
bool emqx_plugin_checks_clients(const char *plugin);
/* The first file of a kind; NULL: there is none. */
const struct emqx_file *emqx_file_find(const struct emqx *e, enum emqx_kind kind);
/* Has a file, and not only a variable, a setting below a path? */
bool emqx_is_in_a_file(const struct emqx *e, const char *under);

/* The file on this machine behind a name such as "etc/acl.conf" in the container; NULL: there is none. */
const char *emqx_mounted(struct emqx *e, const char *name);
/* The mount that hides the image's file of such a name, or the given folder; NULL: there is none. */
const struct import_mount *emqx_mount_find(struct emqx *e, const char *name);
/* Returns true, with a note, if that file is mounted, or its directory, and the source is not on this
 * machine. */
bool emqx_mount_report_missing(struct emqx *e, const char *name);
/* Is the folder of such a file on this machine, so that an absent file is known to be absent? */
bool emqx_is_folder_seen(struct emqx *e, const char *name);
/* Has EMQX's container published a port? */
bool emqx_is_published(const struct emqx *e, const char *port);
/* Might the container have its own file of such a name, from a volume or from its build? */
bool emqx_may_have_own(struct emqx *e, const char *name);
/* Returns the advice for such a file that the importer has not got. */
const char *emqx_ask_for(struct emqx *e, const char *name);
/* Does a setting's value name one of `files`, such as "etc/acl.conf"? */
bool emqx_names_one_of(struct emqx *e, const char *value, const char *files);
/* Does a setting's value name one of `files`, and is that file as the image has it? */
bool emqx_is_shipped(struct emqx *e, const char *value, const char *files);
/* The file that a setting names: in a mount, or else as it counts from emqx.conf. */
const char *emqx_file_of(struct emqx *e, const struct hocon_item *item);
/* Is enable, or enabled, false below a path? Then the caller names the line; else it is taken. */
bool emqx_is_off(struct emqx *e, const char *under);
/* "true" or "on"; item may be NULL. */
bool emqx_is_on(const struct hocon_item *item);

/* ---- the steps of an import, in their order ------------------------------------------------------- */

/* Gives the settings of version 4 the names of version 5. */
void emqx_names_update(struct emqx *e);
/* Warns if the version is a guess on which access depends. */
void emqx_version_guess_name(struct emqx *e);
/* Adds what the files of version 4's image set, where the input has only variables. */
void emqx_shipped_settings(struct emqx *e);
void emqx_exhook(struct emqx *e);
void emqx_attrs(struct emqx *e);
void emqx_listeners(struct emqx *e);
void emqx_plugins(struct emqx *e);
void emqx_authn(struct emqx *e);
void emqx_authz(struct emqx *e);
/* Turns the web hook of version 4 into the records that emqx_rules() converts. */
void emqx_web_hook(struct emqx *e);
void emqx_rules(struct emqx *e);
void emqx_api(struct emqx *e);
/* Carries over the settings that Covey has under the same name, and names all that are left. */
void emqx_rest(struct emqx *e);

/* ---- used by the steps ---------------------------------------------------------------------------- */

/* A setting below mqtt as it applies at a listener, whose zone may have its own; NULL: not set. */
const struct hocon_item *emqx_zone_take(struct emqx *e, const struct import_listener *l, const char *name);
/* Disables a listener with EMQX's trial certificate, unless its port is published. True: it has done so. */
bool emqx_trial_listener_close(struct emqx *e, struct import_listener *l, const char *port);
/* Does a listener of version 4 check no topics? */
bool emqx_skips_acl(struct emqx *e, const struct import_listener *l);
/* Sets a key of Covey to the value of an item. False: Covey has no such key (*why NULL), or refuses the
 * value. */
bool emqx_value_set(struct emqx *e, const struct hocon_item *item, const char *key, const char **why);

/* Carries an HTTP authenticator or source of authorization over. NULL, or why it is left to the caller to
 * name. */
enum emqx_http { EMQX_HTTP_AUTHN, EMQX_HTTP_AUTHZ };
const char *emqx_http_take(struct emqx *e, enum emqx_http use, const char *under);
/* The same for the JWT authenticator. */
const char *emqx_jwt_take(struct emqx *e, const char *under);
/* The same for a database, by its backend or type in version 5, which emqx_is_database() has accepted. */
enum emqx_source { EMQX_SOURCE_USERS, EMQX_SOURCE_ACL, EMQX_SOURCE_ACL_AFTER_FILE, EMQX_SOURCE_OWN_ACL };
bool emqx_is_database(const char *name);
const char *emqx_source_take(struct emqx *e, enum emqx_source use, const char *database, const char *under);
/* The same for the plugin of version 4 whose settings are below auth.TYPE. If one setting is at fault, *at
 * becomes its place. */
const char *emqx_plugin_source_take(struct emqx *e, const char *type, enum emqx_source acl,
                                    struct import_place *at);
/* The same for the HTTP plugin of version 4. */
const char *emqx_plugin_http_take(struct emqx *e);

/* If the text begins with the placeholder of a converted attribute, returns Covey's placeholder, and sets *n
 * to the length of EMQX's. Otherwise returns NULL. */
const char *emqx_attr_fit(const struct emqx *e, struct bytes text, uint32_t *n);
/* Returns true if each attribute in the text has been converted under its own name. */
bool emqx_attrs_are_known(const struct emqx *e, const char *text);
/* Leaves out the users whose attributes would differ from those in EMQX. */
void emqx_attrs_users_check(struct emqx *e);

/* Gives bridges, connectors, actions and rules the form and the names that Covey has. */
void emqx_records_update(struct emqx *e);
/* The id of an action, such as "webhook:a", after emqx_records_update(). */
const char *emqx_action_id(struct import *i, const char *id);
/* Adds exported users, CSV or JSON, and what else an export of version 4 has. */
void emqx_users(struct emqx *e, const char *file, struct bytes text, const struct emqx_hash *hash);
/* Adds the bans in the tables of version 5, and the users of a chain such as "mqtt:global", which may be
 * NULL. Returns true if the table with that chain's users was given. */
bool emqx_tables_users(struct emqx *e, const char *chain, const struct emqx_hash *hash);
/* Adds the entries of e->acl_table. */
void emqx_table_acl(struct emqx *e);
/* Adds a list of that table's entries. who: "user" or "client", with a name; NULL: everybody. */
void emqx_acl_stored(struct emqx *e, const char *who, const struct term *name, const struct term *list);
/* Adds the entries of the acl.conf that EMQX is shipped with. */
void emqx_shipped_acl(struct emqx *e);
/* Converts automatic subscriptions, and adds the ACL entries that let their messages through. */
void emqx_auto_subscribe(struct emqx *e);
void emqx_api_key_add(struct emqx *e, struct import_place at, const char *key, const char *secret,
                      const char *role);
/* Adds the entries of acl.conf. */
void emqx_acl(struct emqx *e, const char *file, struct bytes text);
/* Adds an ACL entry of the built-in database of version 4. who: as for emqx_acl_stored(). */
struct emqx_acl_row {
    const char *who, *action;
    struct bytes name, topic;
    bool allows;
};
void emqx_acl_stored_4(struct emqx *e, struct import_place at, const struct emqx_acl_row *row);
/* Adds the entries of e->acl_export in the order in which EMQX asks them. */
void emqx_data_export_acl(struct emqx *e);
/* Adds the ban of a user name, client id or address. The last three may be NULL. */
struct emqx_ban {
    const char *kind, *who, *by, *reason, *until;
};
void emqx_ban_take(struct emqx *e, struct import_place at, const struct emqx_ban *b);
/* Does a filter have a placeholder that this version of EMQX took for text? */
bool emqx_has_text_for_placeholder(const struct emqx *e, struct bytes filter);
/* A text with %c and %u as Covey writes them; NULL: it has a placeholder that Covey cannot fill as EMQX did.
 */
const char *emqx_placeholders_fit(struct emqx *e, struct bytes text);

#endif
