/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_SOURCES_DRIVER_H
#define COVEY_IO_SOURCES_DRIVER_H

/* A driver sends the queries of a user source (node/auth/dialect/query.h) to one kind of database. Its calls
 * block for at most the record's timeouts, and one thread at a time uses a connection. */

#include "node/auth/dialect/dialect.h"
#include "node/outbound/outbound.h"

enum driver_result {
    DRIVER_OK,
    DRIVER_BAD_VALUE, /* the server rejects a value of the client; the class of an error is no proof of that
                       */
    DRIVER_FAILED,    /* the server rejects the query */
    /* After these two, the connection must be closed. */
    DRIVER_TOO_LARGE, /* the answer exceeds the limits of rows.h */
    DRIVER_LOST,      /* there is no answer, or the server takes no queries at all */
};

struct driver {
    /* Returns NULL and fills `error` on failure. `conf` outlives the connection. */
    void *(*open)(const struct connector_conf *conf, char error[CONNECTOR_ERROR_MAX]);
    /* Fills *out, or `error` unless the result is DRIVER_TOO_LARGE. The caller ends *out in any case. */
    enum driver_result (*ask)(void *connection, const struct query *q, struct rows *out,
                              char error[CONNECTOR_ERROR_MAX]);
    void (*close)(void *connection);
    const char *ping;        /* the only word of a query that shows whether the server answers */
    struct library *library; /* what open() loads; NULL: nothing */
};

/* Returns NULL if this build leaves the driver out (cmake/CoveyFeatures.cmake). */
const struct driver *driver_find(enum database_type type);

/* Cuts an error message before the first value that it quotes, which may be a password or a hash. */
void driver_error_redact(char *error);

extern const struct driver driver_pgsql, driver_mysql, driver_redis, driver_ldap;

#endif
