/* SPDX-License-Identifier: Apache-2.0 */
#include "node/outbound/pem_files.h"
#include "node/outbound/pgsql_client.h"
#include "node/rules/connectors/statement.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The PostgreSQL connector. It runs one statement per request, and passes values as parameters, never as
 * SQL. */

#define FUNCTIONS(X)          \
    X(PQclear)                \
    X(PQenterPipelineMode)    \
    X(PQerrorMessage)         \
    X(PQexitPipelineMode)     \
    X(PQfinish)               \
    X(PQgetResult)            \
    X(PQnparams)              \
    X(PQparamtype)            \
    X(PQpipelineStatus)       \
    X(PQpipelineSync)         \
    X(PQresultErrorField)     \
    X(PQresultStatus)         \
    X(PQsendDescribePrepared) \
    X(PQsendPrepare)          \
    X(PQsendQueryParams)      \
    X(PQsocket)               \
    X(PQstatus)
static struct {
    FUNCTIONS(LIBRARY_FIELD)
} lib;
static const char *const functions[] = {FUNCTIONS(LIBRARY_NAME)};
static struct library library = PGSQL_LIBRARY(functions, lib);

enum { BYTEA_OID = 17 };

struct pgsql {
    struct connector_conf conf;
    PGconn *conn;                    /* a non-blocking connection, or NULL */
    char *sql;                       /* the action's current statement */
    uint64_t until_ms;               /* monotonic deadline of the current operation */
    char *described;                 /* the statement whose parameters `types` describes, or NULL */
    Oid types[STATEMENT_VALUES_MAX]; /* BYTEA_OID, or 0 for a parameter that is sent as text */
};

/* ---- options ---------------------------------------------------------------------------------------- */

static bool action_parse(struct action *o, const json_t *p, char error[CONNECTOR_ERROR_MAX])
{
    return statement_parse(o, p, STATEMENT_NUMBERED, TEMPLATE_TEXT, error);
}

/* ---- connecting ----------------------------------------------------------------------------------- */

static void description_drop(struct pgsql *p)
{
    free(p->described);
    p->described = NULL;
}

static void disconnect(struct pgsql *p)
{
    description_drop(p);
    if (p->conn)
        lib.PQfinish(p->conn);
    p->conn = NULL;
}

static bool ensure_connected(struct pgsql *p, char error[CONNECTOR_ERROR_MAX])
{
    if (p->conn && lib.PQstatus(p->conn) == CONNECTION_OK)
        return true;
    disconnect(p);
    struct pem_files files;
    if (pem_files_init(&files, &p->conf, error) && library_load(&library, error))
        p->conn = pgsql_client_connect(&files.conf, PGSQL_WRITE, error);
    pem_files_fini(&files);
    return p->conn != NULL;
}

/* ---- statements ----------------------------------------------------------------------------------- */

static bool flush(struct pgsql *p)
{
    return pgsql_client_flush(&p->conf, p->conn, p->until_ms);
}

/* Returns the last result of the statement, or NULL on a timeout or a closed connection. */
static PGresult *result_wait(struct pgsql *p)
{
    PGresult *last = NULL, *next;
    for (;;) {
        if (!pgsql_client_await_result(&p->conf, p->conn, p->until_ms)) {
            lib.PQclear(last);
            return NULL;
        }
        next = lib.PQgetResult(p->conn);
        if (!next)
            return last;
        lib.PQclear(last);
        last = next;
    }
}

static bool is_success(const PGresult *r)
{
    return r && (lib.PQresultStatus(r) == PGRES_COMMAND_OK || lib.PQresultStatus(r) == PGRES_TUPLES_OK);
}

/* An error without a SQLSTATE is a connection failure, and therefore transient. Row security has the SQLSTATE
 * of a missing permission, but refuses single rows. */
static bool is_transient(const struct pgsql *p, const PGresult *r, const struct statement *st)
{
    const char *state = r ? lib.PQresultErrorField(r, PG_DIAG_SQLSTATE) : NULL;
    const char *source = r ? lib.PQresultErrorField(r, PG_DIAG_SOURCE_FUNCTION) : NULL;
    if (source && strcmp(source, "ExecWithCheckOptions") == 0)
        return false;
    return !state || statement_error_is_transient(state, strcmp(st->sql, p->sql) == 0);
}

/* Sets the result of a job from that of its statement, which it frees. NULL means that none has come in time.
 * The statement may then still succeed before the cancellation reaches it. */
static void job_finish(struct pgsql *p, struct send_job *job, const struct statement *st, PGresult *r)
{
    const char *message = r ? lib.PQresultErrorField(r, PG_DIAG_MESSAGE_PRIMARY) : NULL;
    job->result = is_success(r) ? SEND_OK : is_transient(p, r, st) ? SEND_RETRY : SEND_SUSPECT;
    if (job->result != SEND_OK) {
        pgsql_client_error_copy(job->error, message ? message : lib.PQerrorMessage(p->conn));
        description_drop(p);
    }
    if (!r && lib.PQstatus(p->conn) == CONNECTION_OK) {
        pgsql_client_cancel(p->conn); /* or it would write its row once for each retry */
        p->until_ms = mono_ms() + option_request_ms(p->conf.connector);
        r = lib.PQpipelineStatus(p->conn) == PQ_PIPELINE_OFF ? result_wait(p) : NULL;
        job->result = is_success(r) ? SEND_OK : SEND_RETRY;
        disconnect(p); /* a late cancellation must not hit the next statement */
    }
    lib.PQclear(r);
}

/* Returns true if a value would change as the text of a bytea parameter. */
static bool has_binary(const struct statement *st)
{
    for (uint32_t i = 0; i < st->n; i++)
        for (unsigned long k = 0; st->values[i] && k < st->sizes[i]; k++)
            if (!st->values[i][k] || st->values[i][k] == '\\' || (uint8_t)st->values[i][k] >= 0x80)
                return true;
    return false;
}

/* Asks which parameters are bytea. The pipeline is one exchange, which a pooler keeps on one server. After
 * false the job has its result. */
static bool statement_describe(struct pgsql *p, struct send_job *job, const struct statement *st)
{
    if (p->described && strcmp(p->described, st->sql) == 0)
        return true;
    description_drop(p);
    const bool is_sent = lib.PQenterPipelineMode(p->conn) &&
                         lib.PQsendPrepare(p->conn, "", st->sql, 0, NULL) &&
                         lib.PQsendDescribePrepared(p->conn, "") && lib.PQpipelineSync(p->conn) && flush(p);
    PGresult *prepared = is_sent ? result_wait(p) : NULL, *described = prepared ? result_wait(p) : NULL;
    PGresult *sync = described ? result_wait(p) : NULL;
    const bool is_complete = sync && lib.PQexitPipelineMode(p->conn);
    lib.PQclear(sync);
    if (is_complete && is_success(described)) {
        for (int i = 0; i < STATEMENT_VALUES_MAX; i++)
            p->types[i] =
                i < lib.PQnparams(described) && lib.PQparamtype(described, i) == BYTEA_OID ? BYTEA_OID : 0;
        p->described = mem_text(st->sql);
    } else if (is_complete && !is_success(prepared)) {
        job_finish(p, job, st, prepared);
        prepared = NULL;
    } else {
        job_finish(p, job, st, NULL);
    }
    lib.PQclear(prepared);
    lib.PQclear(described);
    return p->described != NULL;
}

/* `types` is NULL if all values go as text. libpq ends a text at its first NUL. */
static void statement_execute(struct pgsql *p, struct send_job *job, const struct statement *st,
                              const Oid *types)
{
    int sizes[STATEMENT_VALUES_MAX], formats[STATEMENT_VALUES_MAX];
    for (uint32_t i = 0; i < st->n; i++) {
        sizes[i] = (int)st->sizes[i];
        formats[i] = types && types[i] == BYTEA_OID;
        if (types && !formats[i] && st->values[i] && memchr(st->values[i], 0, st->sizes[i])) {
            job->result = SEND_SUSPECT;
            option_fail(job->error, "value %u has a NUL byte, which only a bytea column can hold", i + 1);
            description_drop(p);
            return;
        }
    }
    const bool is_sent = lib.PQsendQueryParams(p->conn, st->sql, (int)st->n, types,
                                               (const char *const *)st->values, sizes, formats, 0) &&
                         flush(p);
    job_finish(p, job, st, is_sent ? result_wait(p) : NULL);
}

static void statement_run(struct pgsql *p, struct send_job *job)
{
    struct statement st;
    statement_init(&st, &job->request);
    p->until_ms = mono_ms() + option_request_ms(p->conf.connector);
    if (!has_binary(&st))
        statement_execute(p, job, &st, NULL);
    else if (statement_describe(p, job, &st))
        statement_execute(p, job, &st, p->types);
    statement_fini(&st);
}

static void pgsql_send(void *instance, struct send_job *const *jobs, uint32_t n)
{
    struct pgsql *p = instance;
    char error[CONNECTOR_ERROR_MAX] = "";
    if (p->conn && connector_is_stale(lib.PQsocket(p->conn)))
        disconnect(p);
    for (uint32_t i = 0; i < n && !__atomic_load_n(p->conf.is_stopping, __ATOMIC_RELAXED); i++) {
        if (ensure_connected(p, error))
            statement_run(p, jobs[i]);
        else
            send_job_finish(jobs[i], SEND_RETRY, error);
        if (jobs[i]->result == SEND_RETRY)
            disconnect(p);
        if (jobs[i]->result != SEND_OK)
            return;
    }
}

/* ---- instances -------------------------------------------------------------------------------------- */

static void *pgsql_open(const struct connector_conf *conf)
{
    struct pgsql *p = mem_zalloc(sizeof *p);
    p->conf = *conf;
    p->sql = statement_text(conf->parameters, STATEMENT_NUMBERED);
    return p;
}

static void pgsql_close(void *instance)
{
    struct pgsql *p = instance;
    disconnect(p);
    free(p->sql);
    free(p);
}

static bool pgsql_probe(void *instance, char error[CONNECTOR_ERROR_MAX])
{
    return ensure_connected(instance, error);
}

const struct connector_type connector_pgsql = {
    .name = "pgsql",
    .library = &library,
    .is_sequential = true,
    .validate = option_servers_validate,
    .action_parse = action_parse,
    .open = pgsql_open,
    .close = pgsql_close,
    .send = pgsql_send,
    .probe = pgsql_probe,
};
