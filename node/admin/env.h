/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_ENV_H
#define COVEY_ADMIN_ENV_H

/* What everything on the admin thread works with: what it was started with, and its parts that others use. */

#include "node/admin/kit/alarms.h"
#include "node/admin/kit/cluster_view.h"
#include "node/admin/kit/figures.h"
#include "node/admin/replica/conflicts.h"
#include "node/admin/sso/sso_conf.h"
#include "node/auth/user_export.h"
#include "node/io/io.h"
#include "proto/base/clock.h"

struct accounts;
struct acl_file;
struct admin_reload;
struct api;
struct authn;
struct authz;
struct bridge_manager;
struct certs;
struct event_base;
struct herald;
struct registry;
struct rule_registry;
struct store;
struct switch_table;
struct timeline;
struct topic_tree;
struct traces;
struct supervisor;

/* One key of the configuration, as it was loaded; none of the values is a secret. */
struct admin_setting {
    const char *key, *value;
    const char *from; /* "default", "covey.yaml:12", "COVEY_NODE__NAME" */
};

/* What the hash of a device's password takes: memory, and how often it is passed over. */
struct password_cost {
    uint64_t memory, passes;
};

/* Where HTTP is answered. */
enum { ADMIN_HTTP, ADMIN_HTTPS };
struct admin_http {
    struct sockaddr_storage addr;
    socklen_t addr_n;         /* 0: nowhere */
    const char *text;         /* the address for people */
    const char *const *hosts; /* who may be asked for besides this machine, of ADMIN_HTTP; "all": anybody */
    size_t hosts_n;
    struct io_tls_conf tls; /* of ADMIN_HTTPS */
};

struct admin_conf {
    struct io *io; /* running; it and the others outlive the admin */
    struct node *node;
    struct writer *writer;
    struct store *store;
    const struct replication_ops *replication; /* NULL: sessions are not replicated */
    const struct cluster_view_ops *cluster;    /* NULL: the node is alone; else it outlives the admin */
    const char *cluster_name;
    bool had_members;        /* the store knew other nodes at the start */
    bool may_lack_switches;  /* see replica/first_contact.h */
    const char *secret_file; /* of the cluster; NULL or "": none */
    uint32_t drain_rate;     /* clients a second where the command names none */
    const char *ctl_socket;
    struct authn *authn;
    struct authz *authz;
    struct acl_file *acl_file;
    struct traces *traces;
    struct rule_registry *rule_registry;
    struct bridge_manager *bridges;
    struct supervisor *supervisor; /* of plugins */
    struct registry *registry;
    struct admin_http http[ADMIN_HTTPS + 1];
    const char *data_dir;
    const char *log_file; /* NULL: the log goes elsewhere */
    const struct admin_setting *settings;
    size_t settings_n;
    uint64_t token_idle_ms;                          /* a login that is not used for so long ends */
    const struct admin_reload *(*reload)(void *ctx); /* see reload.h */
    void *reload_ctx;
    uint64_t boot_wall_ms;
    uint32_t sys_interval_ms;  /* of $SYS; 0: not published */
    uint32_t sys_heartbeat_ms; /* of its uptime and datetime; 0: not published */
    struct password_cost password_cost;
    struct sso_conf sso;
    uint32_t login_methods; /* of the enabled listeners: a bit for each enum vet_step */
    user_export_read_fn *read_user_export;
    struct log_sink *log;
};

/* One for the admin thread. */
struct admin_env {
    struct admin_conf conf;
    struct event_base *base; /* its loop */
    struct figures figures;
    struct alarms alarms;
    struct conflicts conflicts;
    uint64_t started_ms;           /* monotonic, of the node's start */
    struct certs *https_certs;     /* NULL: there is no HTTPS */
    struct accounts *accounts;     /* of the API; NULL: there is none */
    struct api *api;               /* NULL: HTTP is off */
    struct api *bare_api;          /* NULL: HTTP is on; see bare_api.h */
    struct switch_table *switches; /* NULL: HTTP is off */
    struct timeline *timeline;
    struct topic_tree *topic_tree;     /* NULL: nobody looks at it */
    struct herald *herald;             /* NULL: $SYS is not published */
    const struct admin_reload *reload; /* the last one; NULL: there was none */
};
static inline uint64_t admin_uptime_ms(const struct admin_env *env)
{
    return mono_ms() - env->started_ms;
}

#endif
