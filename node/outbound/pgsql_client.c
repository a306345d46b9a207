/* SPDX-License-Identifier: Apache-2.0 */
#include "node/outbound/pgsql_client.h"

#include "node/outbound/address.h"
#include "proto/base/clock.h"

#include <curl/curl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define FUNCTIONS(X)        \
    X(PQcancel)             \
    X(PQconnectPoll)        \
    X(PQconnectStartParams) \
    X(PQconsumeInput)       \
    X(PQerrorMessage)       \
    X(PQfinish)             \
    X(PQflush)              \
    X(PQfreeCancel)         \
    X(PQgetCancel)          \
    X(PQisBusy)             \
    X(PQsetnonblocking)     \
    X(PQsocket)             \
    X(PQstatus)
static struct {
    FUNCTIONS(LIBRARY_FIELD)
} lib;
static const char *const functions[] = {FUNCTIONS(LIBRARY_NAME)};
static struct library library = PGSQL_LIBRARY(functions, lib);

enum { CANCELS_MAX = 64 }; /* threads that wait for a server which hangs */

/* Sets *has_answered once the server has taken the TCP connection. */
static bool handshake(const struct connector_conf *conf, PGconn *conn, bool *has_answered)
{
    const uint64_t until_ms = mono_ms() + option_connect_ms(conf->connector);
    PostgresPollingStatusType next = PGRES_POLLING_WRITING;
    while (lib.PQstatus(conn) != CONNECTION_BAD &&
           (next == PGRES_POLLING_READING || next == PGRES_POLLING_WRITING) &&
           connector_poll(conf, lib.PQsocket(conn), next == PGRES_POLLING_READING ? POLLIN : POLLOUT,
                          until_ms)) {
        next = lib.PQconnectPoll(conn);
        *has_answered |= lib.PQstatus(conn) != CONNECTION_BAD && lib.PQstatus(conn) != CONNECTION_STARTED;
    }
    return next == PGRES_POLLING_OK && lib.PQsetnonblocking(conn, 1) == 0;
}

void pgsql_client_error_copy(char error[CONNECTOR_ERROR_MAX], const char *message)
{
    option_fail(error, "%.150s", *message ? message : "no answer in time");
    error[strcspn(error, "\n")] = 0;
}

/* Returns true if libpq has been given CAs in its own way. */
static bool has_own_root_file(void)
{
    char path[PATH_MAX], buffer[4096];
    struct passwd entry, *user = NULL;
    const char *home = getenv("HOME");
    if (!home && getpwuid_r(geteuid(), &entry, buffer, sizeof buffer, &user) == 0 && user)
        home = user->pw_dir;
    snprintf(path, sizeof path, "%s/.postgresql/root.crt", home ? home : "");
    return getenv("PGSSLROOTCERT") || access(path, R_OK) == 0;
}

/* Returns the file of CAs, or "" for the default of libpq. Before version 16, libpq does not know the
 * system's CAs. With any file it verifies, even in the mode "require". */
static const char *root_file(const json_t *ssl)
{
    const char *given = option_text(ssl, "cacertfile", ""), *of_openssl = getenv("SSL_CERT_FILE");
    const char *of_system = curl_version_info(CURLVERSION_NOW)->cainfo;
    if (!option_verifies_peer(ssl))
        return "";
    if (*given || !option_bool(ssl, "enable", false) || has_own_root_file())
        return given;
    return of_openssl ? of_openssl : of_system ? of_system : "";
}

static PGconn *connect_start(const json_t *c, const char *host, const char *address, uint16_t number)
{
    const json_t *ssl = json_object_get(c, "ssl");
    char port[8];
    snprintf(port, sizeof port, "%u", number);
    const struct {
        const char *name, *value;
    } options[] = {
        {"host", host},
        {"hostaddr", address},
        {"port", port},
        {"dbname", option_text(c, "database", "")},
        {"user", option_text(c, "username", "")},
        {"password", option_text(c, "password", "")},
        {"sslmode", !option_bool(ssl, "enable", false) ? "prefer"
                    : option_verifies_peer(ssl)        ? "verify-full"
                                                       : "require"},
        {"sslrootcert", root_file(ssl)},
        {"sslcert", option_text(ssl, "certfile", "")},
        {"sslkey", option_text(ssl, "keyfile", "")},
        {"client_encoding", "UTF8"},
        {"application_name", "covey"},
    };
    enum { OPTIONS_N = sizeof options / sizeof options[0] };
    const char *names[OPTIONS_N + 1] = {NULL}, *values[OPTIONS_N + 1] = {NULL};
    for (size_t i = 0; i < OPTIONS_N; i++) {
        names[i] = options[i].name;
        values[i] = options[i].value;
    }
    return lib.PQconnectStartParams(names, values, 0);
}

/* Like libpq, tries each address of the name until a server answers. */
PGconn *pgsql_client_connect(const struct connector_conf *conf, char error[CONNECTOR_ERROR_MAX])
{
    char host[OPTION_HOST_MAX];
    struct addresses all;
    uint16_t port;
    bool has_answered = false;
    option_server_split(conf->connector, 5432, host, &port);
    if (!library_load(&library, error) ||
        !address_resolve(host, conf->allows_link_local, &all, error, CONNECTOR_ERROR_MAX))
        return NULL;
    for (size_t i = 0; i < all.n && !has_answered; i++) {
        PGconn *conn = connect_start(conf->connector, host, all.text[i], port);
        if (handshake(conf, conn, &has_answered)) {
            error[0] = 0;
            return conn;
        }
        pgsql_client_error_copy(error, lib.PQerrorMessage(conn));
        lib.PQfinish(conn);
    }
    return NULL;
}

bool pgsql_client_flush(const struct connector_conf *conf, PGconn *conn, uint64_t until_ms)
{
    int left;
    while ((left = lib.PQflush(conn)) == 1)
        if (!connector_poll(conf, lib.PQsocket(conn), POLLIN | POLLOUT, until_ms) ||
            !lib.PQconsumeInput(conn))
            return false;
    return left == 0;
}

bool pgsql_client_await_result(const struct connector_conf *conf, PGconn *conn, uint64_t until_ms)
{
    while (lib.PQisBusy(conn))
        if (!connector_poll(conf, lib.PQsocket(conn), POLLIN, until_ms) || !lib.PQconsumeInput(conn))
            return false;
    return true;
}

static unsigned cancels_n; /* atomic */

static void *cancel_run(void *cancel)
{
    char error[CONNECTOR_ERROR_MAX];
    (void)lib.PQcancel(cancel, error, sizeof error);
    lib.PQfreeCancel(cancel);
    __atomic_sub_fetch(&cancels_n, 1, __ATOMIC_RELAXED);
    return NULL;
}

/* PQcancel() blocks without a timeout, so it gets a thread. */
void pgsql_client_cancel(PGconn *conn)
{
    PGcancel *cancel = lib.PQgetCancel(conn);
    pthread_t thread;
    if (__atomic_add_fetch(&cancels_n, 1, __ATOMIC_RELAXED) <= CANCELS_MAX && cancel &&
        pthread_create(&thread, NULL, cancel_run, cancel) == 0) {
        pthread_detach(thread);
        return;
    }
    lib.PQfreeCancel(cancel);
    __atomic_sub_fetch(&cancels_n, 1, __ATOMIC_RELAXED);
}
