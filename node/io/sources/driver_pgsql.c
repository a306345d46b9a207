/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/sources/driver.h"

#include "node/outbound/pgsql_client.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* PostgreSQL. Statements have no names, so that they work behind PgBouncer and survive a change of a table.
 */

#define FUNCTIONS(X)      \
    X(PQclear)            \
    X(PQerrorMessage)     \
    X(PQfinish)           \
    X(PQfname)            \
    X(PQfreemem)          \
    X(PQftype)            \
    X(PQgetResult)        \
    X(PQgetisnull)        \
    X(PQgetvalue)         \
    X(PQnfields)          \
    X(PQntuples)          \
    X(PQresultErrorField) \
    X(PQresultStatus)     \
    X(PQsendQueryParams)  \
    X(PQsetSingleRowMode) \
    X(PQunescapeBytea)
static struct {
    FUNCTIONS(LIBRARY_FIELD)
} lib;
static const char *const names[] = {FUNCTIONS(LIBRARY_NAME)};
static struct library library = PGSQL_LIBRARY(names, lib);

enum { OID_BOOL = 16, OID_BYTEA = 17 };

struct connection {
    const struct connector_conf *conf;
    PGconn *pg;
};

static void *on_open(const struct connector_conf *conf, char error[CONNECTOR_ERROR_MAX])
{
    const struct connection c = {
        conf, library_load(&library, error) ? pgsql_client_connect(conf, PGSQL_READ, error) : NULL};
    return c.pg ? mem_dup(&c, sizeof c) : NULL;
}

static void on_close(void *connection)
{
    lib.PQfinish(((struct connection *)connection)->pg);
    free(connection);
}

static bool cell_add(struct rows *out, const PGresult *r, int row, int column)
{
    const char *text = lib.PQgetvalue(r, row, column);
    size_t n = 0;
    if (lib.PQgetisnull(r, row, column))
        return rows_add(out, bytes_of(NULL, 0));
    if (lib.PQftype(r, column) == OID_BOOL)
        return rows_add(out, bytes_str(*text == 't' ? "true" : "false"));
    if (lib.PQftype(r, column) != OID_BYTEA)
        return rows_add(out, bytes_str(text));
    unsigned char *raw = lib.PQunescapeBytea((const unsigned char *)text, &n);
    const bool is_added = raw && rows_add(out, bytes_of(raw, n));
    lib.PQfreemem(raw);
    return is_added;
}

static bool tuples_add(struct rows *out, const PGresult *r)
{
    const int columns_n = lib.PQnfields(r);
    const bool needs_names = !out->cells_n;
    bool fits = true;
    out->columns_n = (uint32_t)columns_n;
    for (int i = 0; fits && needs_names && i < columns_n; i++)
        fits = rows_add(out, bytes_str(lib.PQfname(r, i)));
    for (int i = 0; fits && i < lib.PQntuples(r) * columns_n; i++)
        fits = cell_add(out, r, i / columns_n, i % columns_n);
    return fits;
}

/* Class 22 of SQLSTATE is about data, and its messages may quote a value, such as the password. Classes 08
 * and 57P end the connection, as does an error of libpq itself, which has no SQLSTATE. */
static enum driver_result result_take(const PGresult *r, struct rows *out, char error[CONNECTOR_ERROR_MAX])
{
    const ExecStatusType status = lib.PQresultStatus(r);
    if (status == PGRES_SINGLE_TUPLE || status == PGRES_TUPLES_OK)
        return tuples_add(out, r) ? DRIVER_OK : DRIVER_TOO_LARGE;
    const char *state = lib.PQresultErrorField(r, PG_DIAG_SQLSTATE);
    const char *message = lib.PQresultErrorField(r, PG_DIAG_MESSAGE_PRIMARY);
    if (state && strncmp(state, "22", 2) == 0) {
        option_fail(error, "a value does not fit its column (SQLSTATE %.5s)", state);
        return DRIVER_BAD_VALUE;
    }
    pgsql_client_error_copy(error, message                      ? message
                                   : status == PGRES_COMMAND_OK ? "the statement returns no rows"
                                                                : "the connection has ended");
    const bool is_lost =
        state ? strncmp(state, "08", 2) == 0 || strncmp(state, "57P", 3) == 0 : status != PGRES_COMMAND_OK;
    return is_lost ? DRIVER_LOST : DRIVER_FAILED;
}

static enum driver_result results_take(const struct connection *c, uint64_t until_ms, struct rows *out,
                                       char error[CONNECTOR_ERROR_MAX])
{
    enum driver_result result = DRIVER_OK;
    while (result != DRIVER_LOST && result != DRIVER_TOO_LARGE) {
        if (!pgsql_client_await_result(c->conf, c->pg, until_ms)) {
            pgsql_client_error_copy(error, lib.PQerrorMessage(c->pg));
            pgsql_client_cancel(c->pg);
            return DRIVER_LOST;
        }
        PGresult *r = lib.PQgetResult(c->pg);
        if (!r)
            break;
        result = result == DRIVER_OK ? result_take(r, out, error) : result;
        lib.PQclear(r);
    }
    return result;
}

static enum driver_result on_ask(void *connection, const struct query *q, struct rows *out,
                                 char error[CONNECTOR_ERROR_MAX])
{
    const struct connection *c = connection;
    const uint64_t until_ms = mono_ms() + option_request_ms(c->conf->connector);
    const char *words[QUERY_WORDS_MAX] = {NULL};
    for (uint32_t i = 0; i < q->n; i++) {
        words[i] = (const char *)q->words[i].p;
        if (words[i] && strlen(words[i]) != q->words[i].n) { /* libpq would cut the value there */
            option_fail(error, "a value has a NUL byte");
            return DRIVER_BAD_VALUE;
        }
    }
    if (lib.PQsendQueryParams(c->pg, words[0], (int)q->n - 1, NULL, words + 1, NULL, NULL, 0) &&
        lib.PQsetSingleRowMode(c->pg) && pgsql_client_flush(c->conf, c->pg, until_ms))
        return results_take(c, until_ms, out, error);
    pgsql_client_error_copy(error, lib.PQerrorMessage(c->pg));
    return DRIVER_LOST;
}

const struct driver driver_pgsql = {on_open, on_ask, on_close};
