/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/connectors/batch.h"
#include "node/outbound/client.h"
#include "node/rules/connectors/influx_line.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The InfluxDB connector, for versions 1 and 2 and other servers that take the line protocol over HTTP. All
 * due points go in one request. A point's timestamp is fixed when it is queued, so a duplicate overwrites
 * itself. */

struct influx {
    struct connector_conf conf;
    CURL *easy; /* keeps the connection open */
    char *url;
    struct curl_slist *headers;
    struct client_response response;
};

/* ---- options ---------------------------------------------------------------------------------------- */

/* Reads an option from "parameters", where EMQX has it, or else from the connector's top level. */
static const char *option_of(const json_t *c, const char *name, const char *fallback)
{
    return option_text(json_object_get(c, "parameters"), name, option_text(c, name, fallback));
}

static bool is_v1(const json_t *c)
{
    return strcmp(option_of(c, "influxdb_type", ""), "influxdb_api_v1") == 0;
}

static bool validate(const json_t *c, char error[CONNECTOR_ERROR_MAX])
{
    if (!option_server_validate(c, error) || !client_proxy_validate(c, error))
        return false;
    if (strpbrk(option_of(c, "token", ""), "\r\n"))
        return option_fail(error, "token: has a line end in it");
    if (is_v1(c))
        return *option_of(c, "database", "") || option_fail(error, "database: is missing");
    return (*option_of(c, "bucket", "") && *option_of(c, "org", "")) ||
           option_fail(error, "org, bucket: must both be there; a server of version 1 has influxdb_type "
                              "influxdb_api_v1 and a database");
}

/* ---- requests ------------------------------------------------------------------------------------- */

/* Appends a query parameter to the URL, unless the value is empty. */
static void query_put(const struct influx *f, char *url, size_t url_n, const char *name, const char *value)
{
    size_t n = strlen(url);
    char *escaped = curl_easy_escape(f->easy, value, 0);
    if (escaped && *value)
        snprintf(url + n, url_n - n, "%c%s=%s", strchr(url, '?') ? '&' : '?', name, escaped);
    curl_free(escaped);
}

static char *url_make(const struct influx *f)
{
    const json_t *c = f->conf.connector;
    bool has_tls = option_bool(json_object_get(c, "ssl"), "enable", false);
    char host[OPTION_HOST_MAX], url[4096];
    uint16_t port;
    option_server_split(c, 8086, host, &port);
    snprintf(url, sizeof url, strchr(host, ':') ? "%s://[%s]:%u%s" : "%s://%s:%u%s",
             has_tls ? "https" : "http", host, port, is_v1(c) ? "/write" : "/api/v2/write");
    query_put(f, url, sizeof url, "precision", "ns");
    query_put(f, url, sizeof url, "db", is_v1(c) ? option_of(c, "database", "") : "");
    query_put(f, url, sizeof url, "org", is_v1(c) ? "" : option_of(c, "org", ""));
    query_put(f, url, sizeof url, "bucket", is_v1(c) ? "" : option_of(c, "bucket", ""));
    return mem_text(url);
}

static struct curl_slist *headers_make(const struct influx *f)
{
    static const char before[] = "Authorization: Token ";
    const char *token = option_of(f->conf.connector, "token", "");
    struct curl_slist *l = curl_slist_append(NULL, "Content-Type: text/plain; charset=utf-8");
    size_t n = sizeof before + strlen(token);
    char *line = mem_alloc(n);
    snprintf(line, n, "%s%s", before, token);
    if (!is_v1(f->conf.connector) && *token)
        l = curl_slist_append(l, line);
    free(line);
    return curl_slist_append(l, "Expect:");
}

/* Posts lines. Returns the HTTP status, or 0 without a response. Fills `error` unless the status is 2xx. */
static long write_request(struct influx *f, struct bytes lines, char error[CONNECTOR_ERROR_MAX])
{
    const json_t *c = f->conf.connector;
    const char *username = option_of(c, "username", "");
    long status = 0;
    client_prepare(f->easy, &f->conf);
    curl_easy_setopt(f->easy, CURLOPT_URL, f->url);
    curl_easy_setopt(f->easy, CURLOPT_HTTPHEADER, f->headers);
    client_response_capture(f->easy, &f->response, CLIENT_RESPONSE_MAX);
    curl_easy_setopt(f->easy, CURLOPT_POSTFIELDSIZE, (long)lines.n);
    curl_easy_setopt(f->easy, CURLOPT_POSTFIELDS, lines.n ? (const char *)lines.p : "");
    if (is_v1(c) && *username) {
        curl_easy_setopt(f->easy, CURLOPT_USERNAME, username);
        curl_easy_setopt(f->easy, CURLOPT_PASSWORD, option_of(c, "password", ""));
    }
    CURLcode code = curl_easy_perform(f->easy);
    f->response.text[strcspn(f->response.text, "\r\n")] = 0;
    curl_easy_getinfo(f->easy, CURLINFO_RESPONSE_CODE, &status);
    if (code != CURLE_OK)
        option_fail(error, "%s", curl_easy_strerror(code));
    else if (status / 100 != 2)
        option_fail(error, "status %ld%s%s", status, *f->response.text ? ": " : "", f->response.text);
    return code == CURLE_OK ? status : 0;
}

/* The points are not at fault for no response, a wrong password, a missing database or overload. */
static bool is_transient(long status)
{
    return status == 0 || status == 401 || status == 403 || status == 404 || status == 408 || status == 429 ||
           status >= 500;
}

/* The server has reached its limit of series. It still accepts points of existing series. The error about a
 * malformed point repeats that point, which may contain any words. */
static bool is_series_limit(const struct influx *f)
{
    const char *text = f->response.text;
    return (strstr(text, "partial write: max-series-per-database") ||
            strstr(text, "partial write: max-values-per-tag")) &&
           !strstr(text, "unable to parse");
}

/* Sends the pending ones of some jobs in one request. Returns their result, or SEND_PENDING if they have to
 * be sent in smaller batches. Returns SEND_RETRY only if the server takes nothing at present. */
static enum send_result batch_send(struct influx *f, struct send_job *const *jobs, uint32_t n)
{
    struct send_job *points[SEND_JOBS_MAX];
    struct influx_lines all = {0};
    char error[CONNECTOR_ERROR_MAX] = "";
    uint32_t points_n = 0;
    for (uint32_t i = 0; i < n; i++)
        if (jobs[i]->result == SEND_PENDING && influx_line_put(&all, jobs[i]))
            points[points_n++] = jobs[i];
    const long status = points_n ? write_request(f, bytes_of(all.p, all.n), error) : 0;
    free(all.p);
    if (!points_n)
        return SEND_SUSPECT;
    if (is_transient(status)) {
        send_job_finish(points[0], SEND_RETRY, error);
        points[0]->retry_after_ms = client_retry_after_ms(f->easy);
        return SEND_RETRY;
    }
    const enum send_result result =
        batch_finish(points, points_n, status / 100 == 2 ? SEND_OK : SEND_SUSPECT, error);
    if (result == SEND_SUSPECT && is_series_limit(f))
        points[0]->result = SEND_RETRY;
    return result;
}

/* A point that is not accepted blocks no other point, not even of its own client, because each point has its
 * timestamp. */
static void influx_send(void *instance, struct send_job *const *jobs, uint32_t n)
{
    struct influx *f = instance;
    for (uint32_t at = 0; at < n && !__atomic_load_n(f->conf.is_stopping, __ATOMIC_RELAXED);) {
        const uint32_t size = batch_size(jobs + at, n - at);
        const enum send_result result = batch_send(f, jobs + at, size);
        if (result == SEND_RETRY)
            return;
        at += result == SEND_PENDING ? 0 : size;
    }
}

/* ---- instances -------------------------------------------------------------------------------------- */

static void *influx_open(const struct connector_conf *conf)
{
    struct influx *f = mem_zalloc(sizeof *f);
    curl_global_init(CURL_GLOBAL_DEFAULT);
    f->conf = *conf;
    f->easy = curl_easy_init();
    f->url = url_make(f);
    f->headers = headers_make(f);
    return f;
}

static void influx_close(void *instance)
{
    struct influx *f = instance;
    curl_easy_cleanup(f->easy);
    curl_slist_free_all(f->headers);
    free(f->url);
    free(f);
    curl_global_cleanup();
}

/* Writes zero points, which checks the database and the credentials too. */
static bool influx_probe(void *instance, char error[CONNECTOR_ERROR_MAX])
{
    return !is_transient(write_request(instance, bytes_of(NULL, 0), error));
}

const struct connector_type connector_influxdb = {
    .name = "influxdb",
    .is_sequential = true,
    .validate = validate,
    .action_parse = influx_syntax_parse,
    .open = influx_open,
    .close = influx_close,
    .send = influx_send,
    .probe = influx_probe,
};
