/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_KEYS_MESSAGES_H
#define COVEY_APP_KEYS_MESSAGES_H

/* Rows of config_keys.c about what becomes of messages: retainer, delayed, rewrite, auto_subscribe,
 * rule_engine, plugins. */

/* clang-format off */

#define MESSAGES_KEYS                                                                                        \
    KEY("retainer.enable", BOOL, RELOAD, retainer.enable, "true", 0, 0, NULL,                                \
        "keep retained messages",                                                                            \
        "Switch it off when new subscribers should get new messages only.", "false"),                        \
    KEY("retainer.max_payload_size", SIZE, RELOAD | INF | ZERO_INF, retainer.max_payload_size, "1MB", 1,     \
        256 * MB, NULL,                                                                                      \
        "largest payload that is retained; a larger message reaches only those who are subscribed",          \
        "Raise it together with mqtt.max_packet_size.", "10MB"),                                             \
    KEY("retainer.max_retained_messages", INT, RELOAD | INF | ZERO_INF, retainer.max_retained_messages,      \
        "0", 1, UINT32_MAX, NULL,                                                                            \
        "topics that may have a retained message",                                                           \
        "Set it so that nobody can fill memory and disk. Give all nodes of a cluster the same value.",       \
        "100000"),                                                                                           \
    KEY("retainer.msg_expiry_interval", DURATION, RELOAD | SECONDS | INF | ZERO_INF,                         \
        retainer.msg_expiry_interval_ms, "0", MS_S, MS_MAX, NULL,                                            \
        "how long Covey keeps a retained message that has no expiry of its own",                             \
        "Set it when an old value is worse than none.", "7d"),                                               \
    KEY("delayed.enable", BOOL, RELOAD, delayed.enable, "true", 0, 0, NULL,                                  \
        "publish messages to $delayed/SECONDS/TOPIC after so many seconds",                                  \
        "Switch it off to refuse them.", "false"),                                                           \
    KEY("delayed.max_delayed_messages", INT, RELOAD | INF | ZERO_INF, delayed.max_delayed_messages, "0",     \
        1, UINT32_MAX, NULL,                                                                                 \
        "delayed messages that may wait on this node",                                                       \
        "Set it so that nobody can fill the disk with them.", "10000"),                                      \
    KEY("rewrite.rules", STRING, RELOAD | RULES, rewrite_rules, "", 0, 65535, NULL,                          \
        "rewrites that change topics on their way, as \"publish|subscribe|all FILTER EXPRESSION TOPIC; ..\"; empty: none", \
        "Use it when devices have topics that you cannot change.", "publish old/# ^old/(.+)$ new/$1"),       \
    KEY("auto_subscribe.topics", STRING, RELOAD | RULES, auto_subscribe_topics, "", 0, 65535, NULL,          \
        "subscriptions that every client gets when it connects, as \"FILTER qos=1 nl=0 rap=0 rh=0; ..\", with ${clientid} and ${username}; empty: none", \
        "Use it for devices that do not subscribe by themselves.", "commands/${clientid} qos=1"),            \
    KEY("rule_engine.rules", STRING, RELOAD | TREE | OWN_API, rules, "", 0, MB, NULL,                        \
        "rules by their ids, each with sql and actions, see docs/guide/rules.md; empty: none",                     \
        "Use it to make other messages of messages, or to send them to servers.",                            \
        "{hot: {sql: \"SELECT * FROM 'plant/#' WHERE payload.t > 30\", actions: [{function: console}]}}"),   \
    KEY("rule_engine.connectors", STRING, RELOAD | TREE | SECRET | PER_NODE | OWN_API, connectors, "", 0, MB, NULL, \
        "servers that rules send to, by type and name; empty: none",                                         \
        "Name a server here before an action sends to it.", "{http: {srv: {url: \"https://example.com\"}}, mqtt: {head: {server: \"192.0.2.20:1883\"}}}"), \
    KEY("rule_engine.actions", STRING, RELOAD | TREE | SECRET | OWN_API, actions, "", 0, MB, NULL,           \
        "what rules send to servers, by type and name; empty: none",                                         \
        "Describe it here, and name it in the actions of a rule.",                                           \
        "{http: {hook: {connector: srv, parameters: {path: /messages}}}}"),                                  \
    KEY("rule_engine.sources", STRING, RELOAD | TREE | SECRET | PER_NODE | OWN_API, sources, "", 0, MB, NULL, \
        "what rules get from servers, by type and name; empty: none",                                        \
        "Describe here what rules shall get from another broker, and name it after FROM.",                   \
        "{mqtt: {in: {connector: head, parameters: {topic: \"cmd/#\"}}}}"),                                  \
    KEY("rule_engine.allow_link_local", BOOL, PER_NODE | OWN_API, rules_link_local, "false", 0, 0, NULL,     \
        "let rules send to addresses such as 169.254.0.0/16, where cloud metadata services listen",          \
        "Switch it on only when your server has such an address.", "true"),                                  \
    KEY("plugins.dir", PATH, RELOAD | ACCESS | PER_NODE, plugins_dir, "/usr/lib/covey/plugins", 0, 0, NULL,  \
        "folder of plugins whose file is named without a path",                                              \
        "Change it to keep your plugins elsewhere. Only root or the user of the node may write there.",      \
        "/opt/covey/plugins"),                                                                               \
    KEY("plugins.exhook", STRING, RELOAD | TREE | SECRET | ACCESS, exhook, "", 0, MB, NULL,                  \
        "servers of hooks made for EMQX by their names, each with url, see docs/guide/plugins.md; empty is none",  \
        "Name your ExHook server here to have Covey ask it.",                                                \
        "{mine: {url: \"http://127.0.0.1:9000\"}}"),                                                         \
    KEY("plugins.mosquitto", STRING, RELOAD | TREE | SECRET | ACCESS, plugins, "", 0, MB, NULL,              \
        "plugins made for Mosquitto by their names, each with file and options, see docs/guide/plugins.md; empty is none", \
        "Name a plugin here to run it.",                                                                     \
        "{dynsec: {file: mosquitto_dynamic_security.so, options: [config_file /var/lib/covey/dynsec.json]}}")

/* clang-format on */

#endif
