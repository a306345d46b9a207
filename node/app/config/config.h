/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CONFIG_H
#define COVEY_APP_CONFIG_H

/* The configuration of one node: plain structs that the rest of the program reads, and where each value came
 * from. One table (config_keys.h) says which keys there are; a value is the table's default, replaced by what
 * the YAML file says, replaced by what the environment says. A loaded configuration is complete, checked and
 * never changes; a reload makes another one.
 *
 * Numbers are uint64_t within the bounds of their key, durations are milliseconds, sizes are bytes. A limit
 * that is not set is CONFIG_INFINITY, so `n < limit` needs no special case. Strings are never NULL ("" is
 * unset) and live as long as the configuration. Values that follow from others ("auto" in the file) are
 * already worked out. Relative paths in a file are taken from the folder of the file. */

#include "node/backup/backup_conf.h"
#include "node/fleet/judge/fleet_conf.h"
#include "node/admin/login/sso_conf.h"
#include "node/auth/hook_dialect.h"
#include "node/rights/acl.h"
#include "node/core/settings.h"
#include "node/schema/section.h"
#include "proto/base/err.h"
#include "proto/base/log.h"
#include "storage/store.h"

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CONFIG_INFINITY UINT64_MAX

enum config_listener_kind { LISTENER_TCP, LISTENER_SSL, LISTENER_WS, LISTENER_WSS, LISTENER_UNIX };
enum config_auto { CONFIG_NO, CONFIG_YES, CONFIG_AUTO };
enum config_verify { VERIFY_NONE, VERIFY_PEER };
enum config_cert_name { CERT_NAME_DISABLED, CERT_NAME_CN, CERT_NAME_DN, CERT_NAME_SAN };
enum config_log_to { LOG_TO_AUTO, LOG_TO_STDERR, LOG_TO_FILE }; /* auto: a file for a daemon only */
enum config_log_format { LOG_FORMAT_TEXT, LOG_FORMAT_JSON };
enum config_discovery { DISCOVERY_STATIC, DISCOVERY_DNS };
enum config_dns_record { DNS_RECORD_A, DNS_RECORD_AAAA, DNS_RECORD_SRV };
enum config_refusal { CONFIG_REFUSAL_ANSWER, CONFIG_REFUSAL_CLOSE };
enum config_deny { CONFIG_DENY_IGNORE, CONFIG_DENY_DISCONNECT };
enum config_subscriptions { SUBSCRIPTIONS_ALLOWED, SUBSCRIPTIONS_ALL };
enum config_piggyback { PIGGYBACK_MULTIPLE, PIGGYBACK_SINGLE };
enum config_barrier { BARRIER_PEERS, BARRIER_LOCAL };

/* Bits of config_ssl.versions. */
#define CONFIG_TLSV1_2 1u
#define CONFIG_TLSV1_3 2u

struct config_list {
    const char *const *v;
    size_t n;
};

/* An address to bind: always an IP address, nothing is left to resolve. */
struct config_addr {
    union {
        struct sockaddr sa;
        struct sockaddr_in in;
        struct sockaddr_in6 in6; /* "[::]:1883" takes IPv4 too: bind it without IPV6_V6ONLY */
    } u;
    socklen_t len;
};

struct config_node {
    const char *name;
    const char *data_dir; /* absolute; may not exist yet */
    uint64_t workers;     /* 1.. */
    uint64_t gather_interval_us;
    uint64_t memory_limit;
    const char *ctl_socket;
    const char *pid_file;
    uint64_t shutdown_timeout_ms;
    bool core_dumps;
};

/* A key that maps names to templates. */
struct config_templates {
    const char *text; /* the key's value */
    const char *list; /* in force, sorted by name, see proto/topic/attrs.h; NULL: there are none */
};

struct config_mqtt {
    bool all_tenants;
    uint64_t max_packet_size;
    uint64_t max_clientid_len;
    bool use_username_as_clientid;
    struct config_templates client_attrs, publisher_properties;
    uint64_t max_topic_levels;
    uint64_t max_qos_allowed;
    uint64_t max_topic_alias;          /* that a client may use; 0: none */
    uint64_t max_topic_alias_outbound; /* that the broker uses towards a client that lets it; 0: none */
    bool retain_available;
    bool wildcard_subscription;
    bool shared_subscription;
    bool exclusive_subscription;
    enum share_strategy shared_subscription_strategy;
    bool ignore_loop_deliver;
    enum config_auto allow_anonymous;
    enum config_refusal temporary_refusal;
    uint64_t idle_timeout_ms; /* from accept to a whole CONNECT */
    uint64_t max_inflight;    /* unacknowledged QoS 1 and 2 messages towards a client */
    uint64_t receive_maximum; /* the same from a client, announced in CONNACK */
    uint64_t max_awaiting_rel;
    uint64_t await_rel_timeout_ms;
    uint64_t session_expiry_interval_ms;     /* of MQTT 3.x sessions with clean session 0 */
    uint64_t max_session_expiry_interval_ms; /* of all sessions */
    uint64_t max_mqueue_len;
    uint64_t max_mqueue_bytes;
    uint64_t max_backlog_len;
    uint64_t max_backlog_bytes;
    uint64_t backlog_alarm_age_ms;
    uint64_t orphaned_queue_expiry_ms;
    bool keep_named_backlogs;
    bool publish_banned_wills;
    uint64_t ignored_worker_disconnects;
    enum config_auto disconnect_stuck_workers;
    uint64_t max_bridge_mqueue_len;
    uint64_t max_bridge_mqueue_bytes;
    bool mqueue_store_qos0;
    uint64_t max_subscriptions;
    bool upgrade_qos;
    uint64_t keepalive_multiplier_percent; /* 150: half as long again */
    uint64_t server_keepalive_ms;          /* 0: what the client asks for; else whole seconds up to 65535 */
    const char *response_information;
    uint64_t max_outbuf; /* bytes waiting for the socket of one client that reads slowly */
};

enum config_http_method { HTTP_METHOD_GET, HTTP_METHOD_POST };
enum config_http_failure { HTTP_FAILURE_DENY, HTTP_FAILURE_IGNORE };
enum config_jwt_from { JWT_FROM_PASSWORD, JWT_FROM_USERNAME };

/* An HTTP server that is asked about clients. */
struct config_hook {
    const char *url; /* "": none is asked */
    enum config_http_method method;
    const char *body;
    struct config_list headers;
    const char *cacertfile;
    uint64_t timeout_ms;
    uint64_t pool_size;
    uint64_t cache_ms;
    enum config_http_failure failure;
    enum hook_dialect dialect;
    enum hook_response_mode response_mode;
    bool is_strict;
    const char *superuser_url, *superuser_body; /* of authentication; NULL elsewhere */
};

struct config_auth {
    struct config_list password_files;
    struct config_list own_files; /* of listeners that have one: the listener's id, then the file */
    enum config_auto database;    /* users that are made while the node runs; auto: with a password_file */
    const char *initial_database;
    const char *jwt_secret_file; /* at most one of these is not "" */
    const char *jwt_secret, *jwt_public_key;
    const char *jwt_public_key_file;
    const char *jwt_jwks_file;
    const char *jwt_jwks_url;
    const char *jwt_jwks_cacertfile;
    const char *jwt_jwks_proxy;
    uint64_t jwt_jwks_refresh_ms;
    enum config_jwt_from jwt_from;
    struct config_list jwt_verify_claims;
    bool jwt_allow_any_audience;
    const char *jwt_username_claim;
    const char *jwt_acl_claim;
    uint64_t jwt_leeway_ms;
    struct config_hook http;
    uint64_t threads;
    uint64_t remembered;
    uint64_t deleted_user_grace_ms;
    enum config_auto password_change;
    uint64_t argon2_memory;
    uint64_t argon2_passes;
};

struct config_authorization {
    const char *file;          /* "": none */
    enum config_auto database; /* rules that are made while the node runs; auto: with a file */
    enum acl_effect no_match;  /* with a file: where no rule fits */
    enum config_deny deny_action;
    enum config_subscriptions subscriptions;
    bool cache_enable;
    uint64_t cache_max_size; /* verdicts, of each worker */
    uint64_t cache_ttl_ms;
    struct config_hook http;
    uint64_t http_cache_max; /* answers, of each worker */
    bool denies_all;         /* a cluster setting of this section has failed */
};

struct config_retainer {
    bool enable;
    uint64_t max_payload_size;
    uint64_t max_retained_messages;
    uint64_t msg_expiry_interval_ms; /* CONFIG_INFINITY: retained messages stay */
};

struct config_sys {
    uint64_t sys_msg_interval_ms;       /* 0: not published */
    uint64_t sys_heartbeat_interval_ms; /* 0: not published */
    bool client_connected;              /* events of clients to be published */
    bool client_disconnected;
    bool client_subscribed;
    bool client_unsubscribed;
    bool hide_behind_mountpoint;
};

struct config_delayed {
    bool enable;
    uint64_t max_delayed_messages;
};

struct config_limits {
    uint64_t max[LIMITS];
    bool backlogs_are_queues, backlogs_are_subscriptions; /* of users */
    struct config_list except;
    const struct ip_net *except_nets; /* of addresses: `except`, parsed */
};

struct config_flapping {
    bool enable;
    uint64_t max_count;
    uint64_t window_time_ms;
    uint64_t ban_time_ms;
};

struct config_slow_subs {
    bool enable;
    uint64_t threshold_ms;
    uint64_t top_k_num;
    uint64_t expire_interval_ms;
};

struct config_overload {
    bool enable;
    uint64_t max_lag_ms;
    uint64_t critical_lag_ms;
    uint64_t max_memory; /* 0: not known how much there is */
    uint64_t critical_memory;
    uint64_t cooldown_ms;
};

struct config_storage {
    enum store_sync sync;
    uint64_t sync_interval_ms;
    uint64_t map_size; /* 0: the store's own default */
    uint64_t commit_ops;
    uint64_t commit_interval_us;
    uint64_t commit_spacing_us;
    uint64_t flush_interval_ms;
    uint64_t scrub_rate; /* bytes a second for each store; 0: off */
    uint64_t scrub_interval_ms;
};

struct config_log {
    enum log_level level;
    enum config_log_to to;
    const char *file;
    enum config_log_format format;
    bool clients; /* a line for each that comes or goes */
    uint64_t rotation_size;
    uint64_t rotation_count;
};

struct config_journal {
    bool enable;
    uint64_t size;
};

struct config_trace {
    uint64_t max_file_size;
};

struct config_cluster {
    bool enable;
    const char *name;
    struct config_addr bind; /* UDP and TCP */
    const char *advertise;   /* "": the cluster thread works it out from bind */
    const char *mqtt_address;
    enum config_discovery discovery_strategy;
    struct config_list seeds;
    const char *dns_name;
    enum config_dns_record dns_record_type;
    const char *dns_servers; /* "": those of the system */
    const char *secret_file; /* "": none */
    uint64_t autoclean_ms;
    uint64_t probe_interval_ms;
    uint64_t probe_timeout_ms;
    uint64_t indirect_probes;
    uint64_t suspicion_multiplier;
    uint64_t suspicion_max_multiplier;
    uint64_t gossip_interval_ms;
    uint64_t gossip_nodes;
    uint64_t retransmit_multiplier;
    uint64_t push_pull_interval_ms;
    uint64_t awareness_max;
    uint64_t ping_interval_ms;
    uint64_t silence_ms;
    uint64_t ring_size;
    uint64_t owed_size;
    enum config_barrier subscribe_barrier;
    uint64_t subscribe_barrier_timeout_ms;
    uint64_t claim_timeout_ms;
    uint64_t forward_timeout_ms;
    uint64_t takeover_delay_ms;
    bool strict_health;
    uint64_t drain_delay_ms;
    enum config_auto ready_needs_sources;
    uint64_t drain_rate; /* clients a second */
    uint64_t expect;     /* 0: auto */
    const char *zone;
    enum config_without_majority {
        WITHOUT_MAJORITY_SERVE,
        WITHOUT_MAJORITY_REFUSE,
        WITHOUT_MAJORITY_AUTO
    } without_majority;
};

struct config_http {
    bool enable;
    struct config_addr bind;
    const char *bind_text;
    struct config_list allowed_hosts; /* of http */
    const char *certfile;             /* of https; "" where there is none */
    const char *keyfile;
};

struct config_sso {
    struct config_list administrators, viewers;
    bool only;
    struct oidc_conf oidc;
    struct config_list proxy_from;
    const char *proxy_secret_file, *proxy_user_header, *proxy_groups_header, *proxy_groups_separator;
};

/* "" as a file means that none is configured. */
struct config_ssl {
    const char *certfile;
    const char *keyfile;
    const char *cacertfile;
    const char *cert, *key, *cacert, *crl; /* PEM text in place of the files */
    const char *certificate;    /* PEM text of a chain and its key, in place of both texts and both files */
    uint64_t versions;          /* CONFIG_TLSV1_* */
    struct config_list ciphers; /* names starting with TLS_ are TLS 1.3 suites; empty: OpenSSL's choice */
    enum config_verify verify;
    bool fail_if_no_peer_cert;
    const char *crlfile;
    const char *psk_file;
    bool has_psk_plugins;
    enum config_cert_name peer_cert_as_username;
    enum config_cert_name peer_cert_as_clientid;
    uint64_t handshake_timeout_ms;
};

struct config_websocket {
    const char *mqtt_path;
    uint64_t max_frame_size;
    bool fail_if_no_subprotocol;
    struct config_list allowed_origins;
    bool has_all_origins;
    enum config_piggyback mqtt_piggyback;
};

struct config_listener {
    const char *name; /* "default" */
    const char *id;   /* "tcp:default" */
    enum config_listener_kind kind;
    bool enable;
    bool is_stopped;
    bool is_stored;       /* a cluster setting is about it as a whole, so a reload applies all of its keys */
    bool is_incomplete;   /* it is not opened, see config_stored_need() */
    bool is_loopback;     /* only this machine can reach it */
    bool allow_anonymous; /* of a client that no authentication has checked */
    bool anonymous_is_near;            /* because nobody else can connect: not through a proxy */
    const char *mountpoint;            /* "": none */
    struct config_list authentication; /* names of methods, as given */
    const char *password_file;         /* "": the node's */
    struct config_list allowed_users;
    struct vet_chain vet;
    bool use_username_as_clientid;
    struct config_templates client_attrs, publisher_properties;
    bool has_tenants;
    bool all_tenants;
    bool is_all_tenants_local;       /* the node's file or environment decides all_tenants */
    const char *bypassed_listener;   /* as in struct settings */
    const char *mountpoint_in_force; /* `mountpoint`, or the default of tenants */
    bool nodelay;
    struct config_list access_rules;
    bool proxy_protocol;
    struct config_list proxy_protocol_trusted;
    uint64_t proxy_protocol_timeout_ms;
    struct config_addr bind;
    bool is_localhost;     /* [::1] too: nobody has chosen an address */
    const char *bind_text; /* "127.0.0.1:1883", "/run/covey/mqtt.sock" */
    const char *path;      /* of unix, absolute; else NULL */
    const char *mode_text; /* of the socket's file: four octal digits */
    unsigned mode;
    const char *group;
    uint64_t max_connections;
    uint64_t max_conn_rate; /* new connections a second */
    uint64_t messages_rate; /* of each client, a second */
    uint64_t bytes_rate;    /* likewise */
    uint64_t max_packet_size;
    uint64_t backlog;
    struct config_ssl ssl;      /* ssl and wss */
    struct config_websocket ws; /* ws and wss */
};

struct config_section {
    const struct setting_section *of; /* NULL ends the list */
    const char *text;                 /* JSON, checked */
    void *parsed;
};

struct config_item;

struct config {
    const char *file;      /* NULL: defaults and environment only */
    const char *file_text; /* as it was read */
    size_t file_text_n;
    struct config_node node;
    struct config_mqtt mqtt;
    struct config_auth auth;
    struct config_authorization authorization;
    struct config_retainer retainer;
    struct config_sys sys;
    struct config_delayed delayed;
    struct config_limits limits[LIMIT_SCOPES];
    struct config_flapping flapping;
    struct config_slow_subs slow_subs;
    struct presence_settings presence;
    const char *topic_metrics_topics;           /* checked */
    const char *rewrite_rules;                  /* checked */
    const char *rules;                          /* JSON, checked, see node/rules/admin/rule_registry.h */
    const char *connectors, *actions, *sources; /* the same */
    bool rules_link_local;
    struct config_section sections[SECTIONS_MAX + 1]; /* in the order of sections_list() */

    const char *user_sources;                   /* the text of that section */
    bool has_user_sources, has_source_users;    /* one is enabled; one checks passwords */
    const char *plugins_dir, *plugins, *exhook; /* JSON, checked, see node/plugins/supervisor/conf.h */
    const char *auto_subscribe_topics;          /* checked */
    struct config_overload overload;
    struct config_storage storage;
    struct backup_conf backup;
    struct fleet_conf fleet_alarm;
    struct config_log log;
    struct config_trace trace;
    struct config_journal journal;
    struct config_cluster cluster;
    struct config_http http;
    struct config_http https;
    struct config_http api_v4;
    bool ignores_unknown_parameters;
    uint64_t token_expired_time_ms;
    const char *default_username, *default_password, *api_key_file;
    struct config_sso sso;
    struct config_listener *listeners; /* also those that are not enabled */
    size_t listeners_n;

    /* What follows is the loader's. */
    struct config_item *items;
    size_t items_n;
    struct config_arena *arena;
    struct config_list tenant_roots;     /* as in struct settings */
    const char *tenant_record;           /* what this node's record of tenants should be (config_tenants.h) */
    struct json_t *setting_faults;       /* {KEY: why the cluster setting is left out}; NULL: none is */
    struct json_t *setting_overrides;    /* {KEY: {a key that overrides it or a part: where}}; likewise */
    struct json_t *incomplete_listeners; /* {ID: what it lacks}; likewise */
};

/* "tcp", "ssl", "ws", "wss", "unix". */
const char *config_listener_kind_name(enum config_listener_kind kind);
/* A module must bring the section. */
const struct config_section *config_section_find(const struct config *conf, const char *key);
/* Tokens are looked at: there is a file to check them with. */
bool config_has_jwt(const struct config *conf);
/* The listener has a certificate, or pre-shared keys. */
bool config_has_tls_identity(const struct config_ssl *ssl);

#endif
