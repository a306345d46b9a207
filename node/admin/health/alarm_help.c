/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/health/alarm_help.h"

#include <string.h>

const struct alarm_help alarm_helps[] = {
    {"Disk and process", "store_failing",
     "A write to the store failed within the last 10 seconds. The node refuses the messages that it would "
     "have to store, and /readyz answers 503.",
     "Read the cause in the log. If the disk is full, free some space. If the store has reached "
     "storage.map_size, raise that setting. The node then recovers by itself. After damage, see "
     "store_damaged."},
    {"Disk and process", "store_damaged",
     "The node has found damaged records or pages in its own store. If it lacks a record that may restrict "
     "access, it refuses all clients or all calls of the API. A record that has a whole copy in memory or on "
     "a peer is repaired.",
     "Run `covey ctl storage damage`, and make again what it lists. `covey ctl storage drop-damaged` accepts "
     "the loss, and the node admits clients again. For damaged pages, stop the node and run `covey salvage`. "
     "Check the disk and the memory."},
    {"Disk and process", "store_set_aside/FOLDER",
     "This folder in the data directory has a store that the node no longer uses. The alarm says why. The "
     "folder takes disk space, and may have the last copy of some data.",
     "After damage, check the disk. Delete store.aside-TIME when you have read its report.txt. Delete "
     "replicated.aside-TIME when `covey ctl cluster status` says that the sessions are safe, and none is "
     "missing."},
    {"Disk and process", "store_nearly_full",
     "The node's own store, or its store of replicated sessions, uses 90 % of the space that the disk or "
     "storage.map_size allows.",
     "Run `covey ctl storage`. Enlarge the disk, raise storage.map_size, or delete retained messages and "
     "abandoned sessions."},
    {"Disk and process", "store_full",
     "The store of replicated sessions has no room. Other nodes lead in this node's place, and /readyz "
     "answers 503. If most nodes are full, publishers wait.",
     "Enlarge the disk, free some space on it, or raise storage.map_size. The node recovers by itself."},
    {"Disk and process", "disk_slow",
     "Commits take more than 250 ms, so acknowledgements come late. In a cluster, nodes with a faster disk "
     "lead in this node's place. If most disks are slow, the leaders stay and clients wait longer.",
     "Check the disk and its limit of operations a second, and what else writes to it. The node recovers by "
     "itself."},
    {"Disk and process", "partition_damaged",
     "This node's copy of a partition has damaged records. The node repairs them from the other copies. "
     "Until then, the partition has one good copy less. The alarm ends 10 seconds after the damage was found "
     "at "
     "the earliest.",
     "If the alarm stays, start the nodes that are down, or forget those that are gone for good, and finish "
     "an upgrade. Then check this node's disk."},
    {"Disk and process", "partition_data_lost",
     "A record of a partition was damaged in every copy, and Covey has gone on without it. The alarm ends "
     "after 24 hours, or when the node is restarted.",
     "Search the log for `partition record lost`, which names each record and its client. Check the disks."},
    {"Disk and process", "log_failing",
     "The node cannot write its log, and counts the lost lines. Clients are not affected.",
     "Free some space on the disk of log.file, and check that the node's user may write there."},
    {"Disk and process", "descriptors_nearly_used",
     "The node uses 90 % of its file descriptors. At the limit, new clients cannot connect.",
     "Compare fds with fds.max in `covey ctl vm`. Raise the limit (LimitNOFILE in the systemd unit) and "
     "restart the node, or add nodes."},

    {"Backups", "backup_failed",
     "This node's scheduled backup has failed, and there is no newer one. No older backup was deleted for "
     "it.",
     "Read the cause in the alarm. If the disk lacks space, free some, lower backup.keep, or move "
     "backup.dir. "
     "The nodes try again by themselves; `covey ctl backups create` tries now."},
    {"Backups", "backup_old",
     "The newest backup of the cluster is older than backup.max_age, or there is none.",
     "Run `covey ctl backups status`, which shows the schedule and each node's last failure. Check that most "
     "nodes run, and make a backup with `covey ctl backups create`."},

    {"Configuration and certificates", "configuration",
     "The last reload found an error. The previous configuration stays in force, but the node would not "
     "start again.",
     "Run `covey check-config`, correct the lines that it names, and run `covey ctl reload`."},
    {"Configuration and certificates", "password_file",
     "The password file is unreadable or has an error. The previous users stay in force.",
     "Correct the file or the line that the log names, and run `covey ctl auth reload`."},
    {"Configuration and certificates", "authorization_file",
     "The ACL file is unreadable or has an error. The previous ACL stays in force.",
     "Correct the line that the alarm names, and run `covey ctl acl reload`."},
    {"Configuration and certificates", "certificates",
     "The certificate files of a listener have changed and cannot be used. The previous certificates stay in "
     "use.",
     "Read the cause in the log. Check that the key matches the certificate, and that the node's user may "
     "read both."},
    {"Configuration and certificates", "certificate_expires/LISTENER",
     "The listener's certificate, CA certificate or revocation list expires within 14 days, or within a "
     "sixth of its lifetime if that is shorter.",
     "Renew it and replace the file. The node loads the new file without a restart."},
    {"Configuration and certificates", "certificate_out_of_date",
     "A certificate of a listener has expired or is not valid yet, so clients refuse the TLS handshake.",
     "Replace the certificate. If its dates are right, correct the machine's clock."},
    {"Configuration and certificates", "config_drift/KEY",
     "Nodes differ in a key or a file that has to be the same on all, so they treat equal clients "
     "differently.",
     "Run `covey ctl config diff`. Make the files equal, and run `covey ctl reload --all-nodes`."},
    {"Configuration and certificates", "cluster_setting/KEY",
     "This node cannot use a cluster setting. If the key is about access, the node refuses the clients that "
     "it concerns.",
     "Read the cause in the alarm. Correct the node's file, or set or unset the key with `covey ctl "
     "config`."},

    {"Authentication servers", "authentication_server",
     "The server of authentication.http does not respond. authentication.http.on_failure decides about "
     "logins meanwhile.",
     "Read the cause in the log, and check the server and the network. The node retries every five seconds."},
    {"Authentication servers", "authorization_server",
     "The server of authorization.http does not respond. authorization.http.on_failure decides about "
     "publishing and subscribing meanwhile.",
     "Read the cause in the log, and check the server and the network. The node retries every five seconds."},
    {"Authentication servers", "authentication_response",
     "Within the last minute, a request to the server of authentication.http has failed, or Covey could not "
     "use its response or an ACL entry in it.",
     "Read the cause in the alarm, and correct the server."},
    {"Authentication servers", "authorization_response",
     "Within the last minute, a request to the server of authorization.http has failed, or Covey could not "
     "use its response.",
     "Read the cause in the alarm, and correct the server."},
    {"Authentication servers", "logins_waiting",
     "A login has waited for two seconds, or logins have queued for that long. The node serves the newest "
     "first, at the rate of the method that the alarm names.",
     "After many clients have reconnected at once, the alarm ends by itself. If it stays, make the server or "
     "its query faster, raise its pool_size, or add nodes."},
    {"Authentication servers", "jwks_server",
     "The node cannot fetch the keys from authentication.jwt.jwks_url. The previous keys stay in force, so "
     "tokens that are signed with a newer key are refused.",
     "Read the cause in the log. Check the URL, the network and authentication.jwt.jwks_cacertfile."},
    {"Authentication servers", "jwt_claims",
     "The node takes keys from authentication.jwt.jwks_url, and checks neither the issuer nor the audience. "
     "It admits the tokens that the provider has issued for other services and tenants.",
     "Set iss and aud in authentication.jwt.verify_claims, and reload."},
    {"Authentication servers", "users_deleted",
     "A user source has lost the users of at least a quarter of this node's connections or sessions within "
     "five minutes. Their connections have ended, and their sessions get no messages.",
     "If nobody has deleted them, restore the rows or correct the query, and run `covey ctl auth refresh`. "
     "The alarm ends after five minutes."},
    {"Authentication servers", "acl_entries_deleted",
     "A user source has lost all ACL entries of at least a quarter of this node's connections within five "
     "minutes. The ACL file and authorization.no_match now decide for those clients.",
     "If nobody has deleted them, restore the rows or correct acl_query, and run `covey ctl auth refresh`. "
     "The alarm ends after five minutes."},
    {"Authentication servers", "user_source",
     "A database or directory with users does not answer, or rejects a query. Clients that need it cannot "
     "log in.",
     "Run `covey ctl auth sources`, which gives the cause. Check the server, the network and the query."},
    {"Authentication servers", "user_source_row/SOURCE",
     "The user source has a row that Covey cannot use. A row that allows is left out. Any other one refuses "
     "the logins that it concerns, and connected clients gain no rights.",
     "Correct the row that the alarm names; `covey ctl auth test USER` shows more. The alarm ends by "
     "itself."},

    {"Cluster", "node_down/NODE",
     "The other node has crashed or is unreachable, and the cluster has declared it dead.",
     "Start that node, or repair the network. If the node will never return, run `covey ctl cluster forget "
     "NODE`."},
    {"Cluster", "node_stopped/NODE",
     "The other node was stopped on purpose. This alarm has the severity notice.",
     "Start that node. If it will never return, run `covey ctl cluster forget NODE`."},
    {"Cluster", "node_unlinked/NODE",
     "The other node is alive, but the TCP connection to it is down. Messages for it wait.",
     "Compare `covey ctl cluster status --verbose` on both nodes. Check that the firewall admits the port of "
     "cluster.bind for TCP as well as for UDP."},
    {"Cluster", "node_name/NODE",
     "Two running nodes have the same name. The HTTP API and the dashboard reach only one of them.",
     "Give one of them another node.name, and restart it."},
    {"Cluster", "node_id",
     "Two running nodes have the same id, because a data directory was copied, as with a machine image. The "
     "cluster refuses the one that came later, and its /readyz answers 503.",
     "Stop the node with the copy, empty its data directory, and start it again."},
    {"Cluster", "other_cluster",
     "This node has met a node of another cluster with the same cluster.name. Both clusters have sessions, "
     "so they stay apart.",
     "If a seed is wrong, correct it and restart that node. To merge the clusters, run `covey ctl cluster "
     "join IP:PORT` on a node of the one whose clients may be disconnected."},
    {"Cluster", "session_copies",
     "Some persistent sessions have fewer than three up-to-date replicas, so another failure could make them "
     "unavailable. A cluster of two nodes always has this alarm.",
     "Start or replace the nodes that `covey ctl nodes` shows as down, and "
     "stop no other node until the alarm has ended."},
    {"Cluster", "no_quorum",
     "The node reaches no leader for most partitions. With cluster.without_majority: refuse, it refuses "
     "persistent clients, and /readyz answers 503.",
     "Start the nodes that are down, or repair the network. If they will never return, forget them and run "
     "`covey ctl cluster recover`."},
    {"Cluster", "seed",
     "A seed has another cluster secret or is no Covey node, or no seed answers and the node runs alone.",
     "`covey ctl cluster status` lists the seeds that fail. Correct cluster.static.seeds, the firewall "
     "or the secret."},
    {"Cluster", "replica_conflict",
     "Nodes changed the same user, ACL entry, ban or rule independently, as on both sides of a network "
     "partition. The stricter change won. The alarm lasts for an hour.",
     "Check the records that the log names in its replica conflict lines. Repeat each change that you still "
     "want."},
    {"Cluster", "records_left_out",
     "When this node joined a cluster, it replaced its own users, ACL entries and rules with those of the "
     "cluster. It saved them in the file that the alarm names. The alarm lasts for an hour.",
     "If you need those records, run `covey ctl import FILE`. They replace records of the same name."},

    {"Shared subscriptions", "backlog_full/SUBSCRIPTION",
     "The backlog of a shared subscription has reached 80 % of its limit. A full backlog refuses new "
     "messages.",
     "Run `covey ctl shared_groups list`. Add consumers, or raise the limit of the group."},
    {"Shared subscriptions", "backlog_old/SUBSCRIPTION",
     "The oldest message of a shared subscription is unacknowledged for longer than mqtt.backlog_alarm_age.",
     "Find the message with `covey ctl shared_groups peek SUBSCRIPTION`. Check that the consumers are "
     "connected and acknowledge their messages."},
    {"Shared subscriptions", "dead_letters_full/SUBSCRIPTION",
     "The dead letters of a shared subscription have reached 80 % of their limit. At the limit, jobs that "
     "fail are lost.",
     "Run `covey ctl dead_letters list SUBSCRIPTION`. Retry or delete the dead letters, or raise "
     "max_dead_letters of the group."},
    {"Shared subscriptions", "dead_letters_lost/SUBSCRIPTION",
     "Jobs of a shared subscription have failed, and their dead letters could not be kept. The alarm names "
     "the reason, and lasts for an hour.",
     "Retry or delete the dead letters that wait, or raise the limit that the alarm names. For the reason "
     "not_delivered, subscribe to the group's dead_letter_topic."},

    {"Rules and bridges", "action_waits/ACTION",
     "The server of an action has accepted no message for 30 seconds. The messages wait on disk.",
     "Read the server's error in `covey ctl rules actions`. Repair the server, or correct the connector or "
     "the action. The node then sends the messages."},
    {"Rules and bridges", "action_deleted/ACTION",
     "An action was deleted while messages waited for it. They stay on disk.",
     "To send the messages, create an action of the same name. To delete them, run `covey ctl rules discard "
     "ACTION` on each node."},
    {"Rules and bridges", "source_down/SOURCE",
     "A source has been disconnected from the other broker for 30 seconds, so its rules get no messages.",
     "Read the cause in `covey ctl rules sources`. Check the other broker, and the address and the "
     "credentials of the connector."},
    {"Rules and bridges", "connector_unsupported/CONNECTOR",
     "This build of Covey lacks the type of the connector. Its actions and sources do not run on this node.",
     "Install a build with the CMake switch that the alarm names, or disable the connector."},
    {"Rules and bridges", "bridge_down/BRIDGE",
     "A bridge has been disconnected for 30 seconds. Its outgoing messages wait on disk.",
     "Read the cause in `covey ctl bridges list`. Check the other broker, and the address and the "
     "credentials of the bridge."},
    {"Rules and bridges", "bridge_refused/BRIDGE",
     "A bridge is connected, but a broker has refused its subscriptions or messages for 30 seconds.",
     "Read the refusal in `covey ctl bridges list`. Allow the bridge's topics in the ACL of that broker, or "
     "correct the topics."},
    {"Rules and bridges", "bridge_stalled/BRIDGE",
     "A bridge connects, but none of the messages that wait has crossed for 30 seconds.",
     "Read the last problem in the alarm. Check the log and the limits of the other broker."},

    {"Plugins", "plugin/PLUGIN",
     "A plugin has crashed, hangs or cannot be loaded, or an ExHook server is unreachable. The plugin's "
     "on_failure decides about clients meanwhile.",
     "Read the error and the last log lines in `covey ctl plugins show PLUGIN`. The node restarts the plugin "
     "by itself, with a backoff of up to 30 seconds."},
    {"Plugins", "plugin_commands",
     "This node was offline while plugins on other nodes received commands on $CONTROL topics, so its "
     "plugins may have outdated data.",
     "Copy the plugin's data file from another node, and run `covey ctl plugins restart PLUGIN`."},
    {0},
};

const char *alarm_advice(const char *name)
{
    const size_t n = strcspn(name, "/");
    for (const struct alarm_help *h = alarm_helps; h->name; h++)
        if (strcspn(h->name, "/") == n && strncmp(h->name, name, n) == 0)
            return h->advice;
    return NULL;
}
