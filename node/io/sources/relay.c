/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/sources/relay.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* ---- the format ----------------------------------------------------------------------------------- */

/* A cell may have any bytes, so it travels in hexadecimal digits. */
static json_t *hex_json_of(struct bytes b)
{
    if (!b.p)
        return json_null();
    char *text = mem_alloc(2 * (size_t)b.n + 1);
    json_t *value = json_string(sodium_bin2hex(text, 2 * (size_t)b.n + 1, b.p, b.n));
    free(text);
    return value;
}

static bool hex_cell_add(struct rows *rows, const json_t *cell)
{
    if (!json_is_string(cell))
        return json_is_null(cell) && rows_add(rows, bytes_of(NULL, 0));
    const size_t digits_n = json_string_length(cell);
    uint8_t *b = mem_alloc(digits_n / 2 + 1);
    const bool is_added =
        sodium_hex2bin(b, digits_n / 2, json_string_value(cell), digits_n, NULL, NULL, NULL) == 0 &&
        rows_add(rows, bytes_of(b, digits_n / 2));
    free(b);
    return is_added;
}

static json_t *digest_json_of(const struct query *q)
{
    uint8_t digest[QUERY_DIGEST_N];
    query_digest(q, bytes_of(NULL, 0), digest);
    return hex_json_of(bytes_of(digest, sizeof digest));
}

static json_t *relay_request_of(const char *source, enum source_question question, const struct login *login,
                                const struct query *q)
{
    json_t *values = json_array();
    for (enum login_value v = 0; v < LOGIN_PASSWORD; v++) {
        json_t *text = json_stringn((const char *)login->v[v].p, login->v[v].n);
        json_array_append_new(values, text ? text : json_null());
    }
    return json_pack("{ss si so so}", RELAY_KEY, source, "question", (int)question, "login", values, "digest",
                     digest_json_of(q));
}

bool relay_request_read(const json_t *request, enum source_question *question, struct login *login)
{
    const json_t *number = json_object_get(request, "question"), *values = json_object_get(request, "login");
    if (!json_is_integer(number) || (uint64_t)json_integer_value(number) > SOURCE_ASKS_ACL)
        return false;
    *question = (enum source_question)json_integer_value(number);
    *login = (struct login){0};
    for (enum login_value v = 0; v < LOGIN_PASSWORD; v++) {
        const json_t *text = json_array_get(values, v);
        login->v[v] = bytes_of(json_string_value(text), json_string_length(text));
    }
    return true;
}

bool relay_request_is_for(const json_t *request, const struct query *q)
{
    json_t *digest = digest_json_of(q);
    const bool is_same = json_equal(digest, json_object_get(request, "digest"));
    json_decref(digest);
    return is_same;
}

json_t *relay_answer_of(const struct rows *rows)
{
    json_t *cells = json_array();
    for (uint32_t i = 0; i < rows->cells_n; i++)
        json_array_append_new(cells, hex_json_of(rows_at(rows, i)));
    return json_pack("{si so}", "columns", (int)rows->columns_n, "cells", cells);
}

static bool relay_answer_read(const json_t *answer, struct rows *out)
{
    const json_t *columns = json_object_get(answer, "columns"), *cells = json_object_get(answer, "cells");
    bool is_good = json_is_integer(columns) && (uint64_t)json_integer_value(columns) <= ROWS_COLUMNS_MAX &&
                   json_is_array(cells);
    out->columns_n = (uint32_t)json_integer_value(columns);
    for (size_t i = 0; is_good && i < json_array_size(cells); i++)
        is_good = hex_cell_add(out, json_array_get(cells, i));
    if (!is_good)
        rows_fini(out);
    return is_good;
}

/* ---- between the threads -------------------------------------------------------------------------- */

struct relay {
    int fd;
    pthread_mutex_t lock; /* for all below */
    pthread_cond_t answered;
    bool is_open, is_waiting;
    json_t *request; /* NULL once it is taken */
    char *answer;
    size_t answer_n;
};

struct relay *relay_new(void)
{
    struct relay *r = mem_zalloc(sizeof *r);
    r->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    CHECK(r->fd >= 0);
    pthread_mutex_init(&r->lock, NULL);
    pthread_cond_init(&r->answered, NULL);
    return r;
}

void relay_free(struct relay *r)
{
    close(r->fd);
    pthread_cond_destroy(&r->answered);
    pthread_mutex_destroy(&r->lock);
    free(r);
}

bool relay_ask(struct relay *r, const char *source, enum source_question question, const struct login *login,
               const struct query *q, struct rows *out)
{
    pthread_mutex_lock(&r->lock);
    CHECK(!r->is_waiting);
    r->is_waiting = r->is_open;
    if (r->is_open) {
        r->request = relay_request_of(source, question, login, q);
        CHECK(r->request && eventfd_write(r->fd, 1) == 0);
    }
    while (r->is_waiting)
        pthread_cond_wait(&r->answered, &r->lock);
    char *text = r->answer;
    const size_t n = r->answer_n;
    r->answer = NULL;
    pthread_mutex_unlock(&r->lock);
    json_t *answer = text ? json_loadb(text, n, 0, NULL) : NULL;
    const bool has_rows = relay_answer_read(answer, out);
    json_decref(answer);
    free(text);
    return has_rows;
}

int relay_open(struct relay *r)
{
    pthread_mutex_lock(&r->lock);
    r->is_open = true;
    pthread_mutex_unlock(&r->lock);
    return r->fd;
}

void relay_close(struct relay *r)
{
    pthread_mutex_lock(&r->lock);
    r->is_open = r->is_waiting = false;
    json_decref(r->request);
    r->request = NULL;
    pthread_cond_signal(&r->answered);
    pthread_mutex_unlock(&r->lock);
}

json_t *relay_take(struct relay *r)
{
    eventfd_t n;
    pthread_mutex_lock(&r->lock);
    eventfd_read(r->fd, &n);
    json_t *request = r->request;
    r->request = NULL;
    pthread_mutex_unlock(&r->lock);
    return request;
}

void relay_answer(struct relay *r, struct bytes answer)
{
    pthread_mutex_lock(&r->lock);
    if (r->is_waiting) {
        r->answer = answer.n ? mem_dup(answer.p, answer.n) : NULL;
        r->answer_n = answer.n;
    }
    r->is_waiting = false;
    pthread_cond_signal(&r->answered);
    pthread_mutex_unlock(&r->lock);
}
