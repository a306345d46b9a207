/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_KEYS_MQTT_H
#define COVEY_APP_KEYS_MQTT_H

/* Rows of config_keys.c about what clients may do by MQTT: mqtt. */

/* clang-format off */

#define MQTT_KEYS                                                                                            \
    KEY("mqtt.allow_anonymous", ENUM, RELOAD | ACCESS | COPIED, mqtt.allow_anonymous, "auto", 0, 0, autos,   \
        "let in clients that no authentication method has checked; auto: only where just this machine can connect and no method is configured", \
        "Set it to true only where everybody who reaches the node may publish and subscribe.", "true"),      \
    KEY("mqtt.max_packet_size", SIZE, RELOAD, mqtt.max_packet_size, "1MB", 64, 256 * MB, NULL,               \
        "largest MQTT packet that a client may send, with its topic and properties",                         \
        "Raise it when clients send pictures or files. A packet that is too large ends the connection.",     \
        "10MB"),                                                                                             \
    KEY("mqtt.max_clientid_len", INT, RELOAD, mqtt.max_clientid_len, "65535", 23, 65535, NULL,               \
        "longest client id, in bytes",                                                                       \
        "Lower it to refuse ids that cannot be yours.", "64"),                                               \
    KEY("mqtt.use_username_as_clientid", BOOL, RELOAD | ACCESS | COPIED | SINCE_0_4,                         \
        mqtt.use_username_as_clientid, "false", 0, 0, NULL,                                                  \
        "replace each client id by the user name, and refuse clients without one",                           \
        "Switch it on when each user has one device, and the ACL relies on the client id.", "true"),         \
    KEY("mqtt.client_attrs", STRING, RELOAD | MAP | ACCESS | COPIED | SINCE_0_4,                             \
        mqtt.client_attrs.text, "", 0, 4096, NULL,                                                           \
        "attributes that a login gives to each client, from ${username}, ${username_domain}, ${jwt.CLAIM}, ${login.NAME}, ${cert_common_name}, ${cert_organization} or ${cert_unit}; the attribute tenant gives each tenant its own topics and client ids; empty: none", \
        "Set it to use ${client_attrs.NAME} in ACLs and mountpoints. A change disconnects the clients.",     \
        "{site: \"${jwt.site}\"}"),                                                                          \
    KEY("mqtt.all_tenants", BOOL, RELOAD | ACCESS | COPIED | SINCE_0_5, mqtt.all_tenants, "false", 0, 0, NULL, \
        "let clients that have no tenant use the topics of all tenants, at every listener",                  \
        "An upgrade keeps it on where 0.4.0 had tenants. Prefer all_tenants of the back ends' listener.",    \
        "true"),                                                                                             \
    KEY("mqtt.publisher_properties", STRING, RELOAD | MAP | ACCESS | COPIED | SINCE_0_4,                     \
        mqtt.publisher_properties.text, "", 0, 4096, NULL,                                                   \
        "user properties that Covey sets in each message and will, in place of the client's own of these names, from ${username}, ${clientid}, ${peerhost}, ${cert_common_name} and ${client_attrs.NAME}; empty: none", \
        "Set it when subscribers must know who has published a message. A change disconnects the clients.",  \
        "{from: \"${username}\"}"),                                                                          \
    KEY("mqtt.max_topic_levels", INT, RELOAD, mqtt.max_topic_levels, "128", 1, 65535, NULL,                  \
        "most levels of a topic or a topic filter; a/b/c has three",                                         \
        "Lower it to refuse topics that cannot be yours.", "10"),                                            \
    KEY("mqtt.max_qos_allowed", INT, RELOAD, mqtt.max_qos_allowed, "2", 0, 2, NULL,                          \
        "highest QoS that clients may use",                                                                  \
        "Lower it when nothing needs to be stored (0), or nothing exactly once (1).", "1"),                  \
    KEY("mqtt.max_topic_alias", INT, RELOAD, mqtt.max_topic_alias, "65535", 0, 65535, NULL,                  \
        "topic aliases that an MQTT 5 client may use towards Covey; 0 is none",                              \
        "Lower it to save memory: Covey stores a topic for each.", "16"),                                    \
    KEY("mqtt.max_topic_alias_outbound", INT, RELOAD, mqtt.max_topic_alias_outbound, "0", 0, 65535, NULL,    \
        "topic aliases that Covey uses towards an MQTT 5 client that allows them; 0 is none",                \
        "Raise it to send fewer bytes when topics are long and messages small.", "16"),                      \
    KEY("mqtt.retain_available", BOOL, RELOAD, mqtt.retain_available, "true", 0, 0, NULL,                    \
        "let clients publish retained messages",                                                             \
        "Switch it off when nobody should leave messages behind.", "false"),                                 \
    KEY("mqtt.wildcard_subscription", BOOL, RELOAD, mqtt.wildcard_subscription, "true", 0, 0, NULL,          \
        "let clients subscribe with + and #",                                                                \
        "Switch it off when each client knows its topics by name.", "false"),                                \
    KEY("mqtt.shared_subscription", BOOL, RELOAD, mqtt.shared_subscription, "true", 0, 0, NULL,              \
        "let clients subscribe $share/GROUP/FILTER, so that each message goes to one member of the group",   \
        "Switch it off when nobody should take messages away from others.", "false"),                        \
    KEY("mqtt.shared_subscription_strategy", ENUM, RELOAD, mqtt.shared_subscription_strategy,                \
        "round_robin", 0, 0, strategies,                                                                     \
        "which member of a shared subscription gets a message",                                              \
        "hash_topic gives all messages of a topic to one member, hash_clientid all of a publisher, sticky all to one member until members change. local takes a member near the publisher.", \
        "hash_topic"),                                                                                       \
    KEY("mqtt.exclusive_subscription", BOOL, RELOAD, mqtt.exclusive_subscription, "false", 0, 0, NULL,       \
        "let clients subscribe $exclusive/FILTER, which one client of the cluster has at a time",            \
        "Switch it on when only one program may handle a topic, and another waits to take its place.",       \
        "true"),                                                                                             \
    KEY("mqtt.ignore_loop_deliver", BOOL, RELOAD, mqtt.ignore_loop_deliver, "false", 0, 0, NULL,             \
        "never deliver a client's own messages to it, as if every subscription had No Local",                \
        "Switch it on for MQTT 3 clients that subscribe to what they publish.", "true"),                     \
    KEY("mqtt.idle_timeout", DURATION, RELOAD | SECONDS, mqtt.idle_timeout_ms, "15s", 100, MS_H, NULL,       \
        "time for a new connection to send its CONNECT packet, and for a client to finish a re-authentication (AUTH) that it has begun", \
        "Raise it for devices on slow networks.", "30s"),                                                    \
    KEY("mqtt.temporary_refusal", ENUM, RELOAD, mqtt.temporary_refusal, "answer", 0, 0,                      \
        ((const char *const[]){"answer", "close", NULL}),                                                    \
        "whether a node that cannot serve a client for now says so in a CONNACK or DISCONNECT (answer), or only closes the connection (close)", \
        "Use close for clients that give up after a refusal, such as MQTT.js and mosquitto_sub.", "close"),  \
    KEY("mqtt.max_inflight", INT, RELOAD, mqtt.max_inflight, "32", 1, 65535, NULL,                           \
        "QoS 1 and 2 messages that may be in flight to one client at a time; the client may ask for fewer (Receive Maximum)", \
        "Raise it when messages reach a distant client too slowly.", "100"),                                 \
    KEY("mqtt.receive_maximum", INT, RELOAD | SOFT, mqtt.receive_maximum, "100", 1, 65535, NULL,             \
        "QoS 1 and 2 messages that one client may have in flight to Covey at a time (Receive Maximum)",      \
        "Raise it when a distant client publishes too slowly. A client that exceeds it is disconnected only if you set this key or mqtt.max_awaiting_rel.", \
        "1000"),                                                                                             \
    KEY("mqtt.max_awaiting_rel", INT, RELOAD | INF | ZERO_INF | SOFT, mqtt.max_awaiting_rel, "100", 1,       \
        65535, NULL, "QoS 2 messages of one client that may wait for PUBREL at a time",                      \
        "Raise it together with mqtt.receive_maximum: the lower of the two is in force.", "1000"),           \
    KEY("mqtt.await_rel_timeout", DURATION, RELOAD | SECONDS | INF, mqtt.await_rel_timeout_ms, "300s",       \
        MS_S, MS_MAX, NULL,                                                                                  \
        "how long Covey keeps a QoS 2 message that waits for its PUBREL",                                    \
        "Raise it when publishers stay offline for longer: a message that they send again after that counts as a new one.", \
        "1h"),                                                                                               \
    KEY("mqtt.session_expiry_interval", DURATION, RELOAD | SECONDS | INF, mqtt.session_expiry_interval_ms,   \
        "2h", MS_S, MS_MAX, NULL,                                                                            \
        "how long Covey keeps the session of an MQTT 3 client that is offline and has clean session off",    \
        "Raise it when devices stay offline for longer. MQTT 5 clients ask for a time themselves.", "7d"),   \
    KEY("mqtt.max_session_expiry_interval", DURATION, RELOAD | SECONDS | INF,                                \
        mqtt.max_session_expiry_interval_ms, "infinity", 0, MS_MAX, NULL,                                    \
        "longest time for which Covey keeps the session of a client that is offline, whatever the client asks for", \
        "Set it so that sessions of devices that are gone for good do not pile up.", "30d"),                 \
    KEY("mqtt.max_mqueue_len", INT, RELOAD | INF | ZERO_INF | SOFT, mqtt.max_mqueue_len, "1000", 1,          \
        1000000000, NULL,                                                                                    \
        "messages that may wait for one client; Covey drops new ones while there are so many. Unless you set it, it applies only to clients that have been offline or stuck for 15 minutes", \
        "Raise it when such clients miss messages (messages.dropped.queue_full). A value that you set limits connected clients too.", \
        "100000"),                                                                                           \
    KEY("mqtt.max_mqueue_bytes", SIZE, RELOAD | INF | ZERO_INF, mqtt.max_mqueue_bytes, "64MB", 1, TB, NULL,  \
        "bytes of messages that may wait for one client; Covey drops new ones while there are so many",      \
        "Raise it when messages are large, or when a busy back end may be offline for minutes.", "256MB"),   \
    KEY("mqtt.max_backlog_len", INT, RELOAD | INF | ZERO_INF, mqtt.max_backlog_len, "1000000", 1,            \
        1000000000, NULL,                                                                                    \
        "jobs that may wait for one shared subscription; Covey refuses new ones while there are so many",    \
        "Raise it when workers may be away for longer.", "10000000"),                                        \
    KEY("mqtt.max_backlog_bytes", SIZE, RELOAD | INF | ZERO_INF, mqtt.max_backlog_bytes, "256MB", 1, TB,     \
        NULL,                                                                                                \
        "bytes of jobs that may wait for one shared subscription; Covey refuses new ones while there are so many", \
        "Raise it together with mqtt.max_backlog_len.", "2GB"),                                              \
    KEY("mqtt.backlog_alarm_age", DURATION, RELOAD | SECONDS | INF, mqtt.backlog_alarm_age_ms, "10m", MS_S, \
        MS_MAX, NULL, "the age of a shared subscription's oldest job at which an alarm begins",                \
        "Lower it when jobs are urgent.", "1m"),                                                             \
    KEY("mqtt.keep_named_backlogs", BOOL, RELOAD, mqtt.keep_named_backlogs, "true", 0, 0, NULL,              \
        "a group under shared_groups without keep_filters collects jobs without members, for each filter that was ever subscribed to", \
        "Switch it off when jobs must not wait for workers with clean sessions.", "false"),                  \
    KEY("mqtt.orphaned_queue_expiry", DURATION, RELOAD | SECONDS, mqtt.orphaned_queue_expiry_ms, "1d", MS_S, \
        6 * MS_D, NULL, "how long the queue of a bridge or a shared group is kept after its settings were removed", \
        "Raise it when a mistake may go unnoticed for longer, as over a weekend.", "3d"),                    \
    KEY("mqtt.disconnect_stuck_workers", ENUM, RELOAD, mqtt.disconnect_stuck_workers, "auto", 0, 0, autos,   \
        "disconnect a worker that acknowledges nothing for twice its group's ack_timeout; auto: but not the only worker, while its window has room", \
        "Switch it off when a job may take that long.", "false"),                                            \
    KEY("mqtt.ignored_worker_disconnects", INT, RELOAD, mqtt.ignored_worker_disconnects, "10", 0, 255, NULL, \
        "how often workers may send a normal DISCONNECT while they hold a job, before each further one counts as a failure of that job", \
        "Set it to 0 if workers answer a bad job with a normal DISCONNECT, the only kind in MQTT 3.", "0"),  \
    KEY("mqtt.publish_banned_wills", BOOL, RELOAD, mqtt.publish_banned_wills, "false", 0, 0, NULL,           \
        "publish the will of a banned client, if the ACL allows it",                                         \
        "Switch it on if wills mark your devices as offline.", "true"),                                      \
    KEY("mqtt.max_bridge_mqueue_len", INT, RELOAD | INF | ZERO_INF, mqtt.max_bridge_mqueue_len, "1000000",   \
        1, 1000000000, NULL,                                                                                 \
        "messages that may wait for one bridge; Covey drops new ones while there are so many",               \
        "Raise it when a bridge must outlast longer outages.", "10000000"),                                  \
    KEY("mqtt.max_bridge_mqueue_bytes", SIZE, RELOAD | INF | ZERO_INF, mqtt.max_bridge_mqueue_bytes,         \
        "256MB", 1, TB, NULL,                                                                                \
        "bytes of messages that may wait for one bridge; Covey drops new ones while there are so many",      \
        "Raise it together with mqtt.max_bridge_mqueue_len.", "2GB"),                                        \
    KEY("mqtt.mqueue_store_qos0", BOOL, RELOAD, mqtt.mqueue_store_qos0, "false", 0, 0, NULL,                 \
        "keep QoS 0 messages too for a client that is offline, in memory",                                   \
        "Switch it on when such clients should get them, and a restart may lose them.", "true"),             \
    KEY("mqtt.max_subscriptions", INT, RELOAD | INF | ZERO_INF, mqtt.max_subscriptions, "infinity", 1,       \
        100000000, NULL,                                                                                     \
        "subscriptions that one client may have",                                                            \
        "Set it so that one client cannot take all memory.", "1000"),                                        \
    KEY("mqtt.upgrade_qos", BOOL, RELOAD, mqtt.upgrade_qos, "false", 0, 0, NULL,                             \
        "deliver with the QoS of the subscription, also when the message was published with a lower one",    \
        "Switch it on when publishers know only QoS 0 and subscribers want to acknowledge.", "true"),        \
    KEY("mqtt.keepalive_multiplier", DECIMAL, RELOAD, mqtt.keepalive_multiplier_percent, "1.5", 100, 1000,   \
        NULL,                                                                                                \
        "keep-alive intervals without a packet after which Covey disconnects a client; MQTT asks for 1.5",   \
        "Raise it when clients on unreliable networks are disconnected too early.", "2.5"),                  \
    KEY("mqtt.server_keepalive", DURATION, RELOAD | SECONDS | DISABLED, mqtt.server_keepalive_ms,            \
        "disabled", MS_S, 65535 * MS_S, NULL,                                                                \
        "keep-alive interval that MQTT 5 clients must use instead of their own",                             \
        "Set it to notice sooner that a client is gone.", "60s"),                                            \
    KEY("mqtt.response_information", STRING, RELOAD, mqtt.response_information, "", 0, 65535, NULL,          \
        "text for MQTT 5 clients that ask for response information; empty: none",                            \
        "Set it to the prefix of the topics where clients should wait for answers.", "answers/"),            \
    KEY("mqtt.max_outbuf", SIZE, RELOAD, mqtt.max_outbuf, "1MB", 4 * KB, GB, NULL,                           \
        "bytes that may wait for the socket of a client that reads slowly, before Covey drops QoS 0 messages to it", \
        "Raise it when clients miss QoS 0 messages that come in bursts (messages.dropped.slow_reader).",     \
        "4MB")

/* clang-format on */

#endif
