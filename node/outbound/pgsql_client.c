/* SPDX-License-Identifier: Apache-2.0 */
#include "node/outbound/pgsql_client.h"

#include "node/outbound/address.h"
#include "node/outbound/lifetime.h"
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
    X(PQsetNoticeProcessor) \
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
static bool handshake(const struct connector_conf *conf, PGconn *conn, uint64_t until_ms, bool *has_answered)
{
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
    /* libpq begins its message before it knows the cause. */
    const size_t n = strlen(message);
    option_fail(error, "%.150s%s", message, !n || message[n - 1] == ' ' ? "no answer in time" : "");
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

/* What a connection to any host of the list must meet. */
struct target {
    const char *session_attrs; /* of libpq; "": its default */
    uint32_t connect_ms;
};

/* libpq would print the server's notices to stderr, in the middle of the log. */
static void on_notice(void *arg, const char *message)
{
    (void)arg, (void)message;
}

static PGconn *connect_start(const json_t *c, const struct target *t, const char *host, const char *address,
                             uint16_t number)
{
    const json_t *ssl = json_object_get(c, "ssl");
    char port[8], idle[8], interval[8], probes[8], user_timeout[12];
    snprintf(port, sizeof port, "%u", number);
    snprintf(idle, sizeof idle, "%d", TCP_KEEPALIVE_IDLE_S);
    snprintf(interval, sizeof interval, "%d", TCP_KEEPALIVE_INTERVAL_S);
    snprintf(probes, sizeof probes, "%d", TCP_KEEPALIVE_PROBES);
    snprintf(user_timeout, sizeof user_timeout, "%d", tcp_user_timeout_ms(c));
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
        {"target_session_attrs", t->session_attrs},
        {"keepalives_idle", idle},
        {"keepalives_interval", interval},
        {"keepalives_count", probes},
        {"tcp_user_timeout", user_timeout},
    };
    enum { OPTIONS_N = sizeof options / sizeof options[0] };
    const char *names[OPTIONS_N + 1] = {NULL}, *values[OPTIONS_N + 1] = {NULL};
    for (size_t i = 0; i < OPTIONS_N; i++) {
        names[i] = options[i].name;
        values[i] = options[i].value;
    }
    PGconn *conn = lib.PQconnectStartParams(names, values, 0);
    lib.PQsetNoticeProcessor(conn, on_notice, NULL);
    return conn;
}

/* Tries each address of the name until a server answers, or until one has the session attributes. */
static PGconn *host_connect(const struct connector_conf *conf, const struct target *t, const json_t *server,
                            char error[CONNECTOR_ERROR_MAX])
{
    char host[OPTION_HOST_MAX];
    struct addresses all;
    uint16_t port;
    bool has_answered = false;
    option_server_split(server, 5432, host, &port);
    if (!address_resolve(host, conf->allows_link_local, &all, error, CONNECTOR_ERROR_MAX))
        return NULL;
    for (size_t i = 0; i < all.n && (!has_answered || *t->session_attrs); i++) {
        PGconn *conn = connect_start(conf->connector, t, host, all.text[i], port);
        if (handshake(conf, conn, mono_ms() + t->connect_ms, &has_answered)) {
            error[0] = 0;
            return conn;
        }
        pgsql_client_error_copy(error, lib.PQerrorMessage(conn));
        lib.PQfinish(conn);
    }
    return NULL;
}

/* libpq gets one host at a time: without blocking, it would never give up on a host that is silent. */
PGconn *pgsql_client_connect(const struct connector_conf *conf, enum pgsql_use use,
                             char error[CONNECTOR_ERROR_MAX])
{
    if (!library_load(&library, error))
        return NULL;
    json_t *servers = option_servers_split(conf->connector);
    const size_t n = json_array_size(servers);
    const char *usual = use == PGSQL_WRITE && n > 1 ? "read-write" : "";
    const struct target t = {.session_attrs = option_text(conf->connector, "target_session_attrs", usual),
                             .connect_ms = (uint32_t)(option_connect_ms(conf->connector) / n)};
    PGconn *conn = NULL;
    for (size_t i = 0; !conn && i < n; i++)
        conn = host_connect(conf, &t, json_array_get(servers, i), error);
    json_decref(servers);
    return conn;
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
