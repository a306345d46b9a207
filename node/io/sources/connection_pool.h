/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_SOURCES_CONNECTION_POOL_H
#define COVEY_IO_SOURCES_CONNECTION_POOL_H

/* The connections of one user source. A thread takes a connection for one query, so there are never more
 * connections than threads that ask, plus one successor. One connection is opened at a time. If the server
 * takes no further one, threads wait for those that exist. Any thread. */

#include "node/io/sources/driver.h"

struct connection_pool;

/* `conf` and `ping` outlive the pool. Does not connect. */
struct connection_pool *connection_pool_new(const struct driver *driver, const struct connector_conf *conf,
                                            const struct query *ping);
void connection_pool_free(struct connection_pool *p); /* nobody uses it any more */

/* Runs a query as driver.ask does, and leaves *out empty unless the result is DRIVER_OK. An error that may be
 * the connection's fault closes the connection, and a new one repeats the query. Sets *is_sent unless there
 * was no connection to be had. Blocks. */
enum driver_result connection_pool_ask(struct connection_pool *p, const struct query *q, struct rows *out,
                                       bool *is_sent, char error[CONNECTOR_ERROR_MAX]);
/* Closes or replaces the connections that have reached a limit of node/outbound/lifetime.h. Blocks. */
void connection_pool_sweep(struct connection_pool *p);
/* Says why the pool keeps connections that it should have replaced, or gives "". */
void connection_pool_renewal_error_get(struct connection_pool *p, char error[CONNECTOR_ERROR_MAX]);

#endif
