/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_OUTBOUND_REDIS_CLIENT_H
#define COVEY_OUTBOUND_REDIS_CLIENT_H

/* Connections to Redis and Valkey. hiredis only encodes and decodes the protocol; the connection, and with it
 * TLS, is libcurl's. A function that fails fills the client's `error`. */

#include "node/outbound/client.h"

#include <hiredis/hiredis.h>

struct redis_client {
    struct connector_conf conf;
    CURL *easy; /* NULL if not connected */
    redisReader *reader;
    char error[CONNECTOR_ERROR_MAX];
};

/* A buffer of encoded commands that are written at once. */
struct redis_commands {
    char *p;
    size_t n, cap;
};
void redis_commands_put(struct redis_commands *c, int n, const char **args, const size_t *sizes);
void redis_commands_put_words(struct redis_commands *c, const char *const *words); /* at most 4, then NULL */

/* Connects anew, logs in and selects the database. */
bool redis_client_open(struct redis_client *r);
void redis_client_close(struct redis_client *r);
/* Writes the commands and frees their buffer. */
bool redis_client_send(struct redis_client *r, struct redis_commands *c);
/* Reads one reply, which the caller frees with freeReplyObject(). Returns NULL on a timeout, a closed
 * connection or a protocol error. */
redisReply *redis_client_read(struct redis_client *r);
/* Runs one command, whose reply matters only if it is an error. */
bool redis_client_run(struct redis_client *r, const char *const *words);

#endif
