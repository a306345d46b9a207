/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_ENV_H
#define COVEY_ADMIN_ENV_H

/* What everything on the admin thread works with: what it was started with, and its parts that others use. */

#include "node/admin/kit/alarms.h"
#include "node/admin/kit/cluster_view.h"
#include "node/admin/kit/figures.h"
#include "node/admin/kit/process.h"
#include "node/admin/login/sso_conf.h"
#include "node/admin/replica/conflicts.h"
#include "node/auth/user_export.h"
#include "node/io/io.h"
#include "proto/base/clock.h"

struct accounts;
struct acl_file;
struct admin_env;
struct admin_reload;
struct api;
struct authn;
struct authz;
struct backup_conf;
struct fleet_conf;
struct bridge_manager;
struct bridges_cluster;
struct certs;
struct change_plan;
struct config_change;
struct damage;
struct event_base;
struct herald;
struct json_t;
struct registry;
struct rule_registry;
struct scrub_conf;
struct setting_table;
struct store;
struct switch_table;
struct timeline;
struct traces;
struct supervisor;

/* One key of the configuration, as it was loaded. Only `text`, `compared` and `own` may hold a secret. */
struct admin_setting {
    const char *key, *value;
    const char *text; /* the value, also if it is a secret */
    const char *from; /* "default", "covey.yaml:12", "COVEY_NODE__NAME" */
    const char *def, *help, *allowed;
    const char *type, *keyword; /* "size" and "infinity"; the keyword may be NULL */
    const char *const *choices; /* ends with NULL; NULL: the key takes more than a few words */
    const char *read_only;      /* why it cannot be a cluster setting; NULL: it can */
    bool is_secret, takes_list;
    /* The value that all nodes have to agree on. NULL: they may differ, or the key has its default. */
    const char *compared;
    const char *const *files; /* whose contents are compared in place of that value */
    size_t files_n;
    bool is_compared_since_0_3, is_copied_at_join, names_files;
    const void *parsed;  /* what the module has made of its section; lives until the next reload */
    bool decides_access; /* of MQTT clients; all nodes have to agree on it */
    const char *own;     /* the value, if it is this node's own: no default, cluster setting or switch */
};

/* The `from` of what `covey cluster init` or `covey cluster join` has chosen. */
#define MEMBERSHIP_ORIGIN "covey cluster init or join"

/* What the hash of a device's password takes: memory, and how often it is passed over. */
struct password_cost {
    uint64_t memory, passes;
};

/* Where HTTP is answered. */
enum { ADMIN_HTTP, ADMIN_HTTPS, ADMIN_API_V4, ADMIN_LISTENERS };
struct admin_http {
    struct sockaddr_storage addr;
    socklen_t addr_n;         /* 0: nowhere */
    const char *text;         /* the address for people */
    const char *const *hosts; /* who may be asked for besides this machine, of ADMIN_HTTP; "all": anybody */
    size_t hosts_n;
    struct io_tls_conf tls; /* of ADMIN_HTTPS */
};

/* Which checks of /readyz fail while the node alone cannot reach a user source. */
enum source_readiness { SOURCES_FAIL_CHECKS_WITH_HOST, SOURCES_FAIL_ALL_CHECKS, SOURCES_FAIL_NO_CHECK };

struct admin_conf {
    struct io *io; /* running; it and the others outlive the admin */
    struct node *node;
    struct writer *writer;
    struct store *store;
    const struct scrub_conf *scrub;            /* NULL: the store has no scrub */
    const struct replication_ops *replication; /* NULL: sessions are not replicated */
    const struct cluster_view_ops *cluster;    /* NULL: the node is alone; else it outlives the admin */
    const char *cluster_name;
    bool had_members;        /* the store knew other nodes at the start */
    bool awaits_contact;     /* the node accepts no client before its first contact (node/tables/startup.c) */
    bool may_lack_switches;  /* the node has never met another one, and so waits longer for that contact */
    const char *secret_file; /* of the cluster; NULL or "": none */
    uint32_t cpus;           /* that the process may use */
    uint64_t memory_bytes;   /* that it may use */
    uint32_t drain_delay_ms;
    uint32_t drain_rate; /* clients a second where the command names none */
    const char *ctl_socket;
    struct authn *authn;
    struct authz *authz;
    struct acl_file *acl_file;
    struct traces *traces;
    struct rule_registry *rule_registry;
    struct bridge_manager *bridges;
    struct supervisor *supervisor; /* of plugins */
    struct registry *registry;
    struct admin_http http[ADMIN_LISTENERS];
    const char *data_dir;
    const char *log_file; /* NULL: the log goes elsewhere */
    const struct admin_setting *settings;
    size_t settings_n;
    const struct json_t *incomplete_listeners; /* {ID: what it lacks}; NULL: there are none */
    const struct json_t *setting_faults;       /* {KEY: why the cluster setting is left out}; may be NULL */
    const struct json_t
        *setting_overrides; /* {KEY: {a key that overrides it or a part: where}}; may be NULL */
    uint64_t token_idle_ms; /* a login that is not used for so long ends */
    const char *default_username, *default_password; /* see accounts/first_user.h; NULL or "": none */
    const char *api_key_file;                        /* see accounts/key_file.h; NULL or "": none */
    const char *initial_database;                    /* see users/initial_database.h; NULL or "": none */
    /* See reload.h. `stored` has the cluster settings (settings/setting_file.h); NULL: those of their file.
     */
    const struct admin_reload *(*reload)(const struct admin_env *env, const struct json_t *stored);
    /* Applies all rules to a change of the cluster settings (node/app/change/plan.h). Changes nothing. */
    struct change_plan (*change_plan)(const struct admin_env *env, const struct config_change *change);
    /* Tries the server of the login method or user source that `key` belongs to. Returns why it fails, from
     * malloc(), or NULL. Blocks. Any thread. */
    char *(*settings_try)(void *ctx, const struct json_t *stored, const char *key);
    /* Returns what would end on this node with these settings: see settings/cost_count.h. Changes nothing. */
    struct json_t *(*settings_losses)(const struct admin_env *env, const struct json_t *stored);
    /* Tries a change (settings/setting_cost.h) on this node's clients: see cost/census.h. `stored` has the
     * settings after it, or is NULL if it has neither settings nor switches. */
    struct json_t *(*clients_try)(const struct admin_env *env, const struct json_t *stored,
                                  const struct json_t *change);
    /* Reads a map as the configuration file would have it. NULL: the text is none. */
    struct json_t *(*yaml_map)(const char *text);
    /* Stores these values and this secret (node/app/config/config_membership.h), and has the node restart
     * with them. Returns NULL, or lines that say why not, from malloc(). */
    char *(*membership_set)(void *ctx, const struct json_t *values, struct bytes secret);
    void *reload_ctx;
    bool (*key_is_secret)(const char *path);      /* of a key in a section, see secrets/setting_section.h */
    bool (*key_controls_access)(const char *key); /* takes the key of a cluster setting */
    bool is_conf_stale;        /* the parts have restarted, with the configuration of the last reload */
    uint64_t started_ms;       /* monotonic */
    uint32_t sys_interval_ms;  /* of $SYS; 0: not published */
    uint32_t sys_heartbeat_ms; /* of its uptime and datetime; 0: not published */
    struct password_cost password_cost;
    const struct backup_conf *backup; /* lives until the next reload */
    const struct fleet_conf *fleet;   /* likewise */
    struct sso_conf sso;
    bool strict_health;
    uint32_t login_methods; /* of the enabled listeners: a bit for each enum vet_step, and LOGIN_ANONYMOUS */
    enum source_readiness source_readiness;
    user_export_read_fn *read_user_export;
    struct log_sink *log;
};

enum { CLOSES_CLIENTS = 1, CLOSES_API = 2 };
enum { MODULES_MAX = 128 };

/* One for the admin thread. */
struct admin_env {
    struct admin_conf conf;
    struct event_base *base; /* its loop */
    struct figures figures;
    struct cpu_meter cpu;
    uint64_t probed_ms; /* when /readyz was last asked, monotonic; 0: never */
    struct alarms alarms;
    struct conflicts conflicts;
    bool awaits_access;        /* it has joined by a token, and lacks the members' access control so far */
    bool awaits_intact_peer;   /* see GATE_PEER_DAMAGE */
    bool awaits_alarm_check;   /* no tick has run since the start */
    struct damage *damage;     /* NULL while the node stops */
    unsigned closes;           /* what the node refuses because of damage: CLOSES_CLIENTS, CLOSES_API */
    uint64_t started_ms;       /* monotonic, of the node's start */
    struct certs *https_certs; /* NULL: there is no HTTPS */
    /* These four are there with and without HTTP. The last three are NULL while the node stops. */
    struct accounts *accounts;
    struct api *api;
    struct switch_table *switches;
    struct setting_table *stored_settings;
    struct bridges_cluster *bridges_cluster; /* NULL before its first tick */
    char settings_fault[ALARM_MESSAGE_MAX];  /* why the last change of them is not in force; "": it is */
    struct timeline *timeline;
    struct herald *herald;             /* NULL: $SYS is not published */
    const struct admin_reload *reload; /* the last one; NULL: there was none */
    /* Reads the configuration together with the cluster settings. NULL: conf.reload does it alone. */
    const struct admin_reload *(*conf_load)(struct admin_env *env);
    void *module_states[MODULES_MAX]; /* see module_state() */
};

/* Returns a key of the configuration in force, or NULL. */
const struct admin_setting *admin_setting_find(const struct admin_env *env, const char *key);

static inline bool admin_has_http(const struct admin_conf *conf)
{
    return conf->http[ADMIN_HTTP].addr_n || conf->http[ADMIN_HTTPS].addr_n;
}

static inline uint64_t admin_uptime_ms(const struct admin_env *env)
{
    return mono_ms() - env->started_ms;
}

#endif
