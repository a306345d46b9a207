/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/sources/driver.h"

#include "node/outbound/redis_client.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* Redis and Valkey. HGET and HMGET give one row whose columns are the fields, HGETALL a row of two columns
 * for each field, and any other command a row of one column for each value. */

static void on_close(void *connection)
{
    redis_client_close(connection);
    free(connection);
}

static void *on_open(const struct connector_conf *conf, char error[CONNECTOR_ERROR_MAX])
{
    struct redis_client *r = mem_zalloc(sizeof *r);
    r->conf = *conf;
    if (redis_client_open(r))
        return r;
    option_fail(error, "%s", r->error);
    on_close(r);
    return NULL;
}

static bool is_command(const struct query *q, const char *name)
{
    return strcasecmp((const char *)q->words[0].p, name) == 0;
}

static bool reply_add(const struct query *q, const redisReply *reply, struct rows *out)
{
    const bool has_fields = is_command(q, "HGET") || is_command(q, "HMGET");
    const bool is_array = reply->type == REDIS_REPLY_ARRAY;
    bool fits = true;
    out->columns_n = has_fields ? q->n - 2 : is_command(q, "HGETALL") ? 2 : 1;
    for (uint32_t i = 0; fits && i < out->columns_n; i++)
        fits = rows_add(out, has_fields ? q->words[2 + i] : bytes_str(""));
    for (size_t i = 0; fits && i < (is_array ? reply->elements : 1); i++) {
        const redisReply *v = is_array ? reply->element[i] : reply;
        fits = rows_add(out,
                        v->type == REDIS_REPLY_STRING ? bytes_of(v->str, (size_t)v->len) : bytes_of(NULL, 0));
    }
    return fits;
}

/* A client's name may lead to a key of another type. The keys of a user who has been found must not. */
static enum driver_result failure(const struct query *q, const char *message)
{
    static const char *const outages[] = {"NOAUTH ", "LOADING ", "BUSY ", "MASTERDOWN ", "CLUSTERDOWN "};
    for (size_t i = 0; i < array_len(outages); i++)
        if (strncmp(message, outages[i], strlen(outages[i])) == 0)
            return DRIVER_LOST;
    return strncmp(message, "WRONGTYPE", 9) == 0 && strcmp(q->purpose, "user") == 0 ? DRIVER_BAD_VALUE
                                                                                    : DRIVER_FAILED;
}

static enum driver_result on_ask(void *connection, const struct query *q, struct rows *out,
                                 char error[CONNECTOR_ERROR_MAX])
{
    struct redis_client *r = connection;
    struct redis_commands command = {0};
    const char *words[QUERY_WORDS_MAX];
    size_t sizes[QUERY_WORDS_MAX];
    for (uint32_t i = 0; i < q->n; i++) {
        words[i] = (const char *)q->words[i].p;
        sizes[i] = q->words[i].n;
    }
    redis_commands_put(&command, (int)q->n, words, sizes);
    redisReply *reply = redis_client_send(r, &command) ? redis_client_read(r) : NULL;
    if (!reply) {
        option_fail(error, "%s", r->error);
        return DRIVER_LOST;
    }
    enum driver_result result;
    if (reply->type == REDIS_REPLY_ERROR) {
        option_fail(error, "%.150s", reply->str);
        result = failure(q, reply->str);
    } else {
        result = reply_add(q, reply, out) ? DRIVER_OK : DRIVER_TOO_LARGE;
    }
    freeReplyObject(reply);
    return result;
}

const struct driver driver_redis = {on_open, on_ask, on_close, "PING", NULL};
