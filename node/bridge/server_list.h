/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BRIDGE_SERVER_LIST_H
#define COVEY_BRIDGE_SERVER_LIST_H

/* Chooses the server of a bridge among `server` and `fallback_servers`, and logs in there.
 *
 * Failback: while the bridge uses a fallback server, a second thread tries to log in to the primary server.
 * The next server_list_open() takes that connection. So a primary that accepts connections but no login does
 * not disturb the bridge. */

#include "node/rules/connectors/mqtt/mqtt_client.h"

#include <pthread.h>

struct server_list {
    json_t *servers; /* an array with a copy of the bridge's keys for each server */
    const char *client_id;
    size_t current; /* the index of the server of the last connection; SIZE_MAX before the first one */
    struct mqtt_client primary; /* belongs to the failback thread while that runs */
    struct condvar *condvar;
    pthread_t thread;
    bool has_thread;
    int is_cancelled, is_primary_back; /* atomic */
};

/* `keys` are resolved. They and `client_id` outlive the list, which must not move. */
void server_list_init(struct server_list *l, json_t *keys, const char *client_id, bool allows_link_local);
void server_list_fini(struct server_list *l);
/* Connects `client` and sets l->current. Blocks. If no server can be reached, `error` has the reason of the
 * first one that was tried. */
bool server_list_open(struct server_list *l, struct mqtt_client *client, char error[CONNECTOR_ERROR_MAX]);
/* Logs in to each server and out again, up to the first that fails. Blocks. The list is of no other use. */
bool server_list_try(struct server_list *l, const int *is_stopping, char error[CONNECTOR_ERROR_MAX]);

/* Starts the failback, unless the current server is the primary or all servers are equal. */
void server_list_failback_begin(struct server_list *l);
/* Ends the failback. Returns true if the primary server is connected: the caller must then call
 * server_list_open() or server_list_failback_drop(). */
bool server_list_failback_end(struct server_list *l);
void server_list_failback_drop(struct server_list *l);

#endif
