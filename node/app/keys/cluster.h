/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_KEYS_CLUSTER_H
#define COVEY_APP_KEYS_CLUSTER_H

/* Rows of config_keys.c about the store and the other nodes: storage, cluster. */

/* clang-format off */

#define CLUSTER_KEYS                                                                                         \
    KEY("storage.sync", ENUM, PER_NODE, storage.sync, "always", 0, 0, syncs,                                 \
        "when the disk must keep what was written: before Covey acknowledges it (always), every storage.sync_interval (interval), or when the system likes (off)", \
        "Use interval on a slow disk when a power cut may cost the last moments. The end of the process costs nothing that was acknowledged in any mode; with off a power cut may cost the whole store.", \
        "interval"),                                                                                         \
    KEY("storage.sync_interval", DURATION, PER_NODE, storage.sync_interval_ms, "1s", 1, MS_H, NULL,          \
        "with storage.sync: interval, the most that a power cut may cost",                                   \
        "Raise it when the disk is still too slow.", "5s"),                                                  \
    KEY("storage.map_size", SIZE, AUTO | PER_NODE, storage.map_size, "auto", MB, 64 * TB, NULL,              \
        "the most that the store may grow to; auto is 64 GB",                                                \
        "Lower it to leave room on the disk for others, raise it when covey ctl storage says that the store is nearly full.", \
        "200GB"),                                                                                            \
    KEY("storage.commit_ops", INT, PER_NODE, storage.commit_ops, "256", 1, 65536, NULL,                      \
        "operations that gather before a commit starts",                                                     \
        "Raise it when the disk is slow and many clients publish at once.", "1024"),                         \
    KEY("storage.commit_interval", DURATION, MICROS | PER_NODE, storage.commit_interval_us, "2ms", 0, 1000000, NULL, \
        "how long operations gather before a commit starts, while others are on their way",                  \
        "Lower it for faster acknowledgements, raise it for fewer writes.", "5ms"),                          \
    KEY("storage.commit_spacing", DURATION, MICROS | PER_NODE, storage.commit_spacing_us, "8ms", 0, 1000000, NULL, \
        "time between two commits under steady load; a node with little to store commits at once",           \
        "Set it to 0 for the fastest acknowledgements under load. Raise it for fewer writes.", "20ms"),      \
    KEY("storage.flush_interval", DURATION, PER_NODE, storage.flush_interval_ms, "30s", 0, MS_H, NULL,       \
        "longest time for which changes that nobody waits for stay in memory, such as retained messages with QoS 0; a crash loses them", \
        "Raise it to spare flash memory. With 0, Covey writes every change at once.", "5m"),                 \
    KEY("storage.scrub_rate", SIZE, RELOAD | PER_NODE, storage.scrub_rate, "2MB", 0, TB, NULL,               \
        "bytes a second that the scrub reads of each store, to find damage before a client needs the record; 0: no scrub", \
        "Raise it when a pass takes longer than storage.scrub_interval. Lower it for a slow disk.", "5MB"),  \
    KEY("storage.scrub_interval", DURATION, RELOAD | PER_NODE, storage.scrub_interval_ms, "24h", MS_S, 366 * MS_D, \
        NULL,                                                                                                \
        "time between the starts of two passes of the scrub; the first pass begins soon after the node starts", \
        "Lower it to find damage sooner.", "6h"),                                                            \
    KEY("cluster.enable", BOOL, AUTO | PER_NODE, cluster.enable, "auto", 0, 0, NULL,                         \
        "form a cluster with other nodes; auto: if there are seeds, a DNS name or cluster.bind",             \
        "Set it to true on the first node when it knows no other yet.", "true"),                             \
    KEY("cluster.name", STRING, PER_NODE, cluster.name, "covey", 1, 63, NULL,                                \
        "name of the cluster; nodes that use another one are refused",                                       \
        "Change it when several clusters share a network.", "plant"),                                        \
    KEY("cluster.bind", ADDR, PER_NODE, cluster.bind, "127.0.0.1:7946", 1, 65535, NULL,                      \
        "address and port for the other nodes, UDP and TCP",                                                 \
        "Change it when the other nodes are on other machines. Then cluster.secret_file is needed too.",     \
        "0.0.0.0:7946"),                                                                                     \
    KEY("cluster.advertise", STRING, AUTO | PER_NODE, cluster.advertise, "auto", 0, 64, NULL,                \
        "IP address and port at which other nodes reach this one; auto is cluster.bind, or what the system sends from", \
        "Set it when other nodes reach this one at another address than its own, as behind NAT.",            \
        "203.0.113.7:7946"),                                                                                 \
    KEY("cluster.mqtt_address", STRING, PER_NODE, cluster.mqtt_address, "", 0, 255, NULL,                    \
        "host and port that MQTT 5 clients are sent to when they are to move to this node; empty: none",     \
        "Set it when clients reach each node at an address of its own.", "n2.example.com:8883"),             \
    KEY("cluster.discovery_strategy", ENUM, PER_NODE, cluster.discovery_strategy, "static", 0, 0, discoveries, \
        "how this node finds the others: by cluster.static.seeds or by cluster.dns.name",                    \
        "Use dns where addresses change, as on Kubernetes.", "dns"),                                         \
    KEY("cluster.static.seeds", LIST, PER_NODE, cluster.seeds, "[]", 0, 64, NULL,                            \
        "nodes to ask for all others, as host:port; this node itself may be among them",                     \
        "List two or three nodes; the same list is good for all.", "[\"10.0.0.1:7946\", \"10.0.0.2:7946\"]"), \
    KEY("cluster.dns.name", STRING, PER_NODE, cluster.dns_name, "", 0, 255, NULL,                            \
        "name whose DNS records are the nodes",                                                              \
        "Set it together with cluster.discovery_strategy: dns.", "nodes.example.com"),                       \
    KEY("cluster.dns.record_type", ENUM, PER_NODE, cluster.dns_record_type, "a", 0, 0, dns_records,          \
        "DNS records to ask for; a and aaaa give addresses with the port of cluster.bind, srv hosts and ports", \
        "Use srv when nodes have different ports.", "srv"),                                                  \
    KEY("cluster.dns.servers", STRING, PER_NODE, cluster.dns_servers, "", 0, 1024, NULL,                     \
        "name servers, with commas between them; empty: those of the system",                                \
        "Set it when only certain servers know the name.", "10.0.0.10:53,10.0.0.11:53"),                     \
    KEY("cluster.secret_file", PATH, PER_NODE, cluster.secret_file, "", 0, 0, NULL,                          \
        "file with the secret that all nodes share, readable by its owner only; needed unless cluster.bind is a loopback address", \
        "Make one with: head -c 32 /dev/urandom | base64 > FILE. Then chmod 600 FILE, and copy it to all nodes.", \
        "/etc/covey/cluster-secret"),                                                                        \
    KEY("cluster.autoclean", DURATION, SECONDS | PER_NODE, cluster.autoclean_ms, "24h", 60 * MS_S, 49 * MS_D, NULL, \
        "when a dead node is taken out of the cluster; until then the others expect it back",                \
        "Raise it when a repair may take longer.", "7d"), \
    KEY("cluster.probe_interval", DURATION, PER_NODE, cluster.probe_interval_ms, "1s", 50, 60 * MS_S, NULL,  \
        "how often each node probes one other",                                                              \
        "Lower it to find dead nodes sooner; a node that only stalls is then sooner taken for dead.",        \
        "500ms"),                                                                                            \
    KEY("cluster.probe_timeout", DURATION, PER_NODE, cluster.probe_timeout_ms, "400ms", 10, 60 * MS_S, NULL, \
        "how long a node waits for the answer to a probe before it asks others to probe",                    \
        "Raise it above the usual round trip between your nodes.", "800ms"),                                 \
    KEY("cluster.indirect_probes", INT, PER_NODE, cluster.indirect_probes, "3", 0, 16, NULL,                 \
        "nodes that are asked to probe one that has not answered",                                           \
        "Raise it where packets get lost: more of them tell a lost packet from a dead node.", "5"),          \
    KEY("cluster.suspicion_multiplier", INT, PER_NODE, cluster.suspicion_multiplier, "4", 1, 100, NULL,      \
        "a suspect is dead after at least this x max(1, log10 N) x cluster.probe_interval",                  \
        "Raise it when nodes that only stall are taken for dead.", "8"),                                     \
    KEY("cluster.suspicion_max_multiplier", INT, PER_NODE, cluster.suspicion_max_multiplier, "6", 1, 100, NULL, \
        "a suspect is dead after at most this x that shortest time, and sooner with each further node that suspects it", \
        "Raise it when nodes that only stall are taken for dead.", "10"),                                    \
    KEY("cluster.gossip_interval", DURATION, PER_NODE, cluster.gossip_interval_ms, "200ms", 10, 10 * MS_S, NULL, \
        "how often a node tells news of members",                                                            \
        "Lower it to spread news faster, with more packets.", "100ms"),                                      \
    KEY("cluster.gossip_nodes", INT, PER_NODE, cluster.gossip_nodes, "3", 1, 16, NULL,                       \
        "nodes that are told news each time",                                                                \
        "Raise it to spread news faster, with more packets.", "5"),                                          \
    KEY("cluster.retransmit_multiplier", INT, PER_NODE, cluster.retransmit_multiplier, "4", 1, 32, NULL,     \
        "a node tells each piece of news this x ceil(log10(N + 1)) times",                                   \
        "Raise it where packets get lost.", "6"),                                                            \
    KEY("cluster.push_pull_interval", DURATION, PER_NODE, cluster.push_pull_interval_ms, "30s", MS_S, MS_H, NULL, \
        "how often two nodes compare all that they know of members",                                         \
        "Lower it to repair sooner what gossip has missed.", "10s"),                                         \
    KEY("cluster.awareness_max", INT, PER_NODE, cluster.awareness_max, "8", 1, 32, NULL,                     \
        "how many times longer a node that is slow itself waits for the others; 1 is never longer",          \
        "Raise it when a busy node takes others for dead.", "16"),                                           \
    KEY("cluster.ping_interval", DURATION, PER_NODE, cluster.ping_interval_ms, "500ms", 20, 60 * MS_S, NULL, \
        "how often an idle link to another node is pinged",                                                  \
        "Change it together with cluster.silence.", "1s"),                                                   \
    KEY("cluster.silence", DURATION, PER_NODE, cluster.silence_ms, "1400ms", 50, 10 * 60 * MS_S, NULL,       \
        "how long a link may be silent before it is broken and made anew; more than 2 x cluster.ping_interval", \
        "Raise it when links break although the network is only slow.", "3s"),                               \
    KEY("cluster.expect", INT, AUTO | PER_NODE, cluster.expect, "auto", 0, 65, NULL,                         \
        "how many nodes the cluster has; sessions are first replicated when more than half of them have met; auto or 0: as many as there are seeds or DNS answers", \
        "Set it when the seeds or DNS may name fewer nodes than there are.", "3"),                           \
    KEY("cluster.zone", STRING, PER_NODE, cluster.zone, "", 0, 127, NULL,                                    \
        "the rack or availability zone of this node; the copies of a session are in different zones if possible", \
        "Set it on all nodes when some of them may fail together.", "eu-west-1a"),                           \
    KEY("cluster.without_majority", ENUM, 0, cluster.without_majority, "serve", 0, 0,                        \
        ((const char *const[]){"serve", "refuse", "auto", NULL}),                                            \
        "whether a node that reaches too few copies of a session gives its client another one (serve), or refuses it (refuse); auto is refuse from the third node on", \
        "Use refuse when clients can go to other nodes: then no message comes twice or out of order.", "refuse"), \
    KEY("cluster.ring_size", SIZE, PER_NODE, cluster.ring_size, "64MB", MB, 16 * GB, NULL,                   \
        "bytes that are kept in memory for one other node until it has them",                                \
        "Choose messages a second x their size x the seconds of outage to bridge.", "256MB"),                \
    KEY("cluster.owed_size", SIZE, PER_NODE, cluster.owed_size, "4GB", MB, 1024 * GB, NULL,                  \
        "bytes of messages that one partition or worker keeps for destinations that do not answer; above that, publishers get errors", \
        "They are on disk: lower it when the disk is small.", "256MB"),                         \
    KEY("cluster.subscribe_barrier", ENUM, PER_NODE, cluster.subscribe_barrier, "peers", 0, 0, barriers,     \
        "whether SUBACK waits until the other nodes know the subscription (peers), or not (local)",          \
        "Use local when subscribing must be fast, and messages published elsewhere in the first moment may be missed.", \
        "local"),                                                                                            \
    KEY("cluster.subscribe_barrier_timeout", DURATION, PER_NODE, cluster.subscribe_barrier_timeout_ms, "250ms", \
        1, 60 * MS_S, NULL,                                                                                  \
        "how long SUBACK waits for the other nodes at most",                                                 \
        "Raise it above the round trip between your nodes.", "500ms"),                                       \
    KEY("cluster.claim_timeout", DURATION, PER_NODE, cluster.claim_timeout_ms, "500ms", 10, 60 * MS_S, NULL, \
        "how long a CONNECT waits for the node that has the client's older connection",                                 \
        "Raise it when one connection for each client id matters more than connecting fast.", "2s"),                       \
    KEY("cluster.forward_timeout", DURATION, PER_NODE, cluster.forward_timeout_ms, "5s", 100, 10 * 60 * MS_S, NULL, \
        "how long PUBACK and PUBREC wait for the nodes of the subscribers",                                  \
        "Keep it below the time after which your publishers give up.", "2s"),                                \
    KEY("cluster.takeover_delay", DURATION, PER_NODE,                                                        \
        cluster.takeover_delay_ms, "1m", MS_S, 7 * 24 * 3600 * MS_S, NULL,                                   \
        "how long a node is offline before others take over its delayed messages and requests of rules",     \
        "Keep it above the time that a restart takes: requests may be sent twice otherwise.", "10m"),        \
    KEY("cluster.strict_health", BOOL, RELOAD | PER_NODE, cluster.strict_health, "true", 0, 0,               \
        NULL, "covey ctl health fails for the alarms single_listener, zone_quorum, zone_missing and store_set_aside; false: it shows them as notices", \
        "Switch it off if your cluster is meant to depend on one node or zone.", "false"),                   \
    KEY("cluster.drain_delay", DURATION, PER_NODE, cluster.drain_delay_ms, "10s", 0, MS_H, NULL,             \
        "how long a node that is drained answers /readyz with 503 before it moves its clients; it does not wait if nobody has asked /readyz for a minute", \
        "Keep it above the time that your load balancer takes to notice.", "30s"),                           \
    KEY("cluster.ready_needs_user_sources", ENUM, RELOAD | PER_NODE, cluster.ready_needs_sources, "auto", 0, 0, autos, \
        "whether /readyz answers 503 on a node that alone cannot reach a user source; auto: not to a check without a Host header, such as HAProxy's", \
        "Set it to false if your load balancer disconnects the clients of a node that is not ready.", "false"), \
    KEY("cluster.drain_rate", RATE, PER_NODE, cluster.drain_rate, "100/s", 1, 1000000, NULL,                 \
        "clients that covey ctl cluster drain moves away in a second",                                       \
        "Raise it to be done sooner: N clients take N / this seconds.", "1000/s")

/* clang-format on */

#endif
