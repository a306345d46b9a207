/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/secrets/redact.h"

#include "node/rules/connectors/connector.h"

#include <strings.h>

/* ---- what is a secret ------------------------------------------------------------------------------- */

enum { TOKEN_CHARS_MIN = 16 };

/* Headers that describe the body, and so carry no credential. */
static const char *const plain_headers[] = {"accept",       "cache-control", "connection", "content-encoding",
                                            "content-type", "keep-alive",    "user-agent", NULL};

/* The keys whose strings a viewer sees: the status, names, addresses, and words from a fixed choice. */
static const char *const plain_keys[] = {"id",
                                         "name",
                                         "type",
                                         "description",
                                         "origin",
                                         "status",
                                         "status_reason",
                                         "created_at",
                                         "last_modified_at",
                                         "connector",
                                         "fallback_actions",
                                         "max_buffer_messages",
                                         "max_buffer_bytes",
                                         "connect_timeout",
                                         "request_timeout",
                                         "pool_size",
                                         "batch_size",
                                         "verify",
                                         "cacertfile",
                                         "certfile",
                                         "server",
                                         "proxy",
                                         "proxy_username",
                                         "bootstrap_hosts",
                                         "database",
                                         "username",
                                         "org",
                                         "bucket",
                                         "influxdb_type",
                                         "redis_type",
                                         "mechanism",
                                         "proto_ver",
                                         "clientid_prefix",
                                         "method",
                                         "topic",
                                         "qos",
                                         "retain",
                                         "precision",
                                         "partition_strategy",
                                         "required_acks",
                                         "compression",
                                         NULL};

static bool is_among(const char *name, const char *const *names)
{
    while (*names && strcasecmp(*names, name) != 0)
        names++;
    return *names != NULL;
}

static bool is_placeholder(const char *s, size_t n)
{
    return n > 3 && s[0] == '$' && s[1] == '{' && memchr(s, '}', n) == s + n - 1;
}

/* True if the query has a parameter whose value is more than a placeholder. */
static bool query_has_literal(const char *query)
{
    while (*query) {
        size_t n = strcspn(++query, "&"), name_n = strcspn(query, "=&");
        if (n && (name_n == n || !is_placeholder(query + name_n + 1, n - name_n - 1)))
            return true;
        query += n;
    }
    return false;
}

/* True if the path has a long word with a digit, as the webhooks of chat services have. */
static bool path_has_token(const char *path)
{
    static const char token_chars[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";
    while (*path) {
        size_t n = strspn(path, token_chars);
        if (n >= TOKEN_CHARS_MIN && strcspn(path, "0123456789") < n)
            return true;
        path += n ? n : 1;
    }
    return false;
}

/* Returns what follows the host and port of a URL, or NULL if it names a user. A path is returned whole. */
static const char *url_path(const char *url)
{
    const char *scheme_end = url + strcspn(url, ":/?");
    if (strncmp(scheme_end, "://", 3) != 0)
        return url;
    const char *end = scheme_end + 3 + strcspn(scheme_end + 3, "/?@");
    return *end == '@' ? NULL : end;
}

static bool url_is_secret(const char *url, enum secret_class class)
{
    const char *path = url_path(url);
    if (!path || class == SECRETS_POSSIBLE)
        return !path || (*path && strcmp(path, "/") != 0);
    return path_has_token(path) || query_has_literal(path + strcspn(path, "?"));
}

struct secret_walk {
    enum secret_class class;
    json_t *(*fn)(void *ctx, const char *secret);
    void *ctx;
};

/* A certificate may have been pasted together with its key. */
static bool is_private_key(const char *section, const char *key, const char *value)
{
    return strcmp(section, "ssl") == 0 && (strcmp(key, "key") == 0 || strstr(value, "PRIVATE KEY-----"));
}

bool field_is_secret(const char *section, const char *key, const char *value, enum secret_class class)
{
    if (option_is_secret(key) || is_private_key(section, key, value))
        return true;
    if (class == SECRETS_BY_NAME)
        return false;
    if (strcmp(value, MASK) == 0 || strncmp(value, SEALED_PREFIX, strlen(SEALED_PREFIX)) == 0)
        return true;
    if (strcmp(section, "headers") == 0)
        return !is_among(key, plain_headers) && !is_placeholder(value, strlen(value));
    if (strcmp(key, "url") == 0 || strcmp(key, "path") == 0)
        return url_is_secret(value, class);
    return class == SECRETS_POSSIBLE && !is_among(key, plain_keys) && !is_placeholder(value, strlen(value));
}

/* ---- replacing secrets ------------------------------------------------------------------------------ */

/* The elements of a list count as values of the list's key. */
static json_t *value_map(const struct secret_walk *w, const char *section, const char *key,
                         const json_t *value)
{
    const char *name;
    json_t *v, *copy, *other;
    size_t i;
    if (json_string_length(value) && field_is_secret(section, key, json_string_value(value), w->class))
        return w->fn(w->ctx, json_string_value(value));
    if (json_is_array(value)) {
        copy = json_array();
        json_array_foreach ((json_t *)(uintptr_t)value, i, v)
            if ((other = value_map(w, section, key, v)))
                json_push(copy, other);
        return copy;
    }
    if (!json_is_object(value) || (!*section && strcmp(key, "node_status") == 0)) /* no part of the record */
        return json_deep_copy(value);
    copy = json_object();
    json_object_foreach ((json_t *)(uintptr_t)value, name, v)
        if ((other = value_map(w, key, name, v)))
            json_put(copy, name, other);
    return copy;
}

json_t *secrets_map(const json_t *record, enum secret_class class,
                    json_t *(*fn)(void *ctx, const char *secret), void *ctx)
{
    return value_map(&(struct secret_walk){class, fn, ctx}, "", "", record);
}

static json_t *mask(void *ctx, const char *secret)
{
    (void)ctx, (void)secret;
    return json_of_str(MASK);
}

json_t *redact(const json_t *record, enum secret_class class)
{
    return secrets_map(record, class, mask, NULL);
}

json_t *unredact(const json_t *record, const json_t *before)
{
    const char *name;
    json_t *v, *copy;
    size_t i;
    if (json_is_string(record) && strcmp(json_string_value(record), MASK) == 0 && json_is_string(before))
        return json_deep_copy(before);
    if (json_is_array(record)) {
        copy = json_array();
        json_array_foreach ((json_t *)(uintptr_t)record, i, v)
            json_push(copy, unredact(v, json_array_get(before, i)));
        return copy;
    }
    if (!json_is_object(record))
        return json_deep_copy(record);
    copy = json_object();
    json_object_foreach ((json_t *)(uintptr_t)record, name, v)
        json_put(copy, name, unredact(v, json_object_get(before, name)));
    return copy;
}
