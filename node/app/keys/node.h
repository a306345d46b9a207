/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_KEYS_NODE_H
#define COVEY_APP_KEYS_NODE_H

/* Rows of config_keys.c about the process: node. */

/* clang-format off */

#define NODE_KEYS                                                                                            \
    KEY("node.name", STRING, PER_NODE, node.name, "covey@127.0.0.1", 1, 128, NULL,                           \
        "name of this node, as name@host",                                                                   \
        "Give each node of a cluster a name of its own before its first start.", "covey@n2"),                \
    KEY("node.data_dir", PATH, AUTO | PER_NODE, node.data_dir, "auto", 0, 0, NULL,                           \
        "folder for everything that Covey keeps: sessions, messages, users, the log; auto is /var/lib/covey for root, else ~/.local/share/covey", \
        "Change it to use another disk. It must be a local one, and each node needs a folder of its own.",   \
        "/srv/covey"),                                                                                       \
    KEY("node.workers", INT, AUTO | PER_NODE, node.workers, "auto", 0, 64, NULL,                             \
        "threads that serve clients; auto or 0 is one for each processor that the node may use",             \
        "Lower it when other programs need the processors.", "4"),                                           \
    KEY("node.gather_interval", DURATION, MICROS | PER_NODE, node.gather_interval_us, "200us", 0, 10000, NULL, \
        "a busy worker waits this long before it reads its connections again, which saves processor time; a worker with little to do answers at once", \
        "Set it to 0 for the lowest latency under load. Raise it to save more processor time.", "500us"),    \
    KEY("node.memory_limit", SIZE, AUTO | PER_NODE, node.memory_limit, "auto", 0, 64 * TB, NULL,             \
        "packets and queues share this memory, and near its end the node slows clients down or refuses them; auto is what the process may use, and 0 is no limit", \
        "Lower it when other programs need the memory.", "4GB"),                                             \
    KEY("node.ctl_socket", PATH, AUTO | PER_NODE, node.ctl_socket, "auto", 0, 0, NULL,                       \
        "Unix socket through which covey ctl reaches the node; auto is ctl.sock in node.data_dir",           \
        "Change it when the path of the data folder is too long for a socket: 107 bytes are possible.",      \
        "/run/covey/ctl.sock"),                                                                              \
    KEY("node.pid_file", PATH, AUTO | PER_NODE, node.pid_file, "auto", 0, 0, NULL,                           \
        "file with the process id of the node; auto is covey.pid in node.data_dir",                          \
        "Change it when a service manager looks for it elsewhere.", "/run/covey/covey.pid"),                 \
    KEY("node.shutdown_timeout", DURATION, SECONDS | PER_NODE, node.shutdown_timeout_ms, "15s", 0, MS_H, NULL, \
        "longest time that a stop takes to disconnect clients and to store the messages in flight",          \
        "Raise it when many clients are connected. The service manager must wait longer than that before it kills the node.", \
        "30s"),                                                                                              \
    KEY("node.core_dumps", BOOL, PER_NODE, node.core_dumps, "false", 0, 0, NULL,                             \
        "leave core dumps, and let other processes of the same user look into the node's memory, where passwords and keys are", \
        "Switch it on only to look into a crash, on a machine where nobody else can read dumps.", "true")

/* clang-format on */

#endif
