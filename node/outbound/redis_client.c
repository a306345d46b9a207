/* SPDX-License-Identifier: Apache-2.0 */
#include "node/outbound/redis_client.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

enum { READ_BYTES = 16384 };

void redis_client_close(struct redis_client *r)
{
    if (r->easy)
        curl_easy_cleanup(r->easy);
    if (r->reader)
        redisReaderFree(r->reader);
    r->easy = NULL;
    r->reader = NULL;
}

void redis_commands_put(struct redis_commands *c, int n, const char **args, const size_t *sizes)
{
    char *text = NULL;
    int text_n = redisFormatCommandArgv(&text, n, args, sizes);
    CHECK(text_n > 0);
    if (c->cap - c->n < (size_t)text_n) {
        c->cap = c->cap * 2 + (size_t)text_n;
        c->p = mem_realloc(c->p, c->cap);
    }
    memcpy(c->p + c->n, text, (size_t)text_n);
    c->n += (size_t)text_n;
    redisFreeCommand(text);
}

void redis_commands_put_words(struct redis_commands *c, const char *const *words)
{
    const char *args[4];
    size_t sizes[4];
    int n = 0;
    for (; words[n]; n++) {
        args[n] = words[n];
        sizes[n] = strlen(words[n]);
    }
    redis_commands_put(c, n, args, sizes);
}

bool redis_client_send(struct redis_client *r, struct redis_commands *c)
{
    bool is_sent = client_write(r->easy, &r->conf, bytes_of(c->p, c->n)) ||
                   option_fail(r->error, "the connection has ended");
    free(c->p);
    return is_sent;
}

redisReply *redis_client_read(struct redis_client *r)
{
    uint8_t buf[READ_BYTES];
    void *reply = NULL;
    for (;;) {
        if (redisReaderGetReply(r->reader, &reply) != REDIS_OK) {
            option_fail(r->error, "the server does not answer as Redis");
            return NULL;
        }
        if (reply)
            return reply;
        size_t n = client_read(r->easy, &r->conf, buf, sizeof buf, option_request_ms(r->conf.connector));
        if (!n || redisReaderFeed(r->reader, (const char *)buf, n) != REDIS_OK) {
            option_fail(r->error, "no answer, or the connection has ended");
            return NULL;
        }
    }
}

bool redis_client_run(struct redis_client *r, const char *const *words)
{
    struct redis_commands c = {0};
    redis_commands_put_words(&c, words);
    redisReply *reply = redis_client_send(r, &c) ? redis_client_read(r) : NULL;
    bool is_ok = reply && reply->type != REDIS_REPLY_ERROR;
    if (reply && !is_ok)
        option_fail(r->error, "%.150s", reply->str);
    if (reply)
        freeReplyObject(reply);
    return is_ok;
}

/* A user with `nopass` takes any password. If the server rejects a name that comes without a password, the
 * connection stays that of the default user. */
static bool user_select(struct redis_client *r)
{
    const json_t *c = r->conf.connector;
    const char *username = option_text(c, "username", ""), *password = option_text(c, "password", "");
    const char *const words[] = {"AUTH", *username ? username : password, *username ? password : NULL, NULL};
    if ((!*username && !*password) || redis_client_run(r, words))
        return true;
    return !*password && (strncmp(r->error, "WRONGPASS", 9) == 0 || strncmp(r->error, "ERR", 3) == 0);
}

/* Selects no database unless needed: that takes a permission, and some proxies lack the command. */
static bool log_in(struct redis_client *r)
{
    const json_t *c = r->conf.connector;
    char database[24];
    snprintf(database, sizeof database, "%lld", (long long)option_int(c, "database"));
    if (!user_select(r))
        return false;
    return !option_int(c, "database") || redis_client_run(r, (const char *const[]){"SELECT", database, NULL});
}

bool redis_client_open(struct redis_client *r)
{
    redis_client_close(r);
    r->easy = client_connect_server(&r->conf, 6379, 6379, r->error);
    r->reader = r->easy ? redisReaderCreate() : NULL;
    return r->reader && log_in(r);
}
