/* SPDX-License-Identifier: Apache-2.0 */
#include "node/outbound/outbound.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *option_text(const json_t *o, const char *name, const char *fallback)
{
    const char *v = json_string_value(json_object_get(o, name));
    return v ? v : fallback;
}

int64_t option_int(const json_t *o, const char *name)
{
    return json_integer_value(json_object_get(o, name));
}

bool option_bool(const json_t *o, const char *name, bool fallback)
{
    const json_t *v = json_object_get(o, name);
    return json_is_boolean(v) ? json_is_true(v) : fallback;
}

bool option_is_secret(const char *name)
{
    static const char *const words[] = {"password", "secret", "token",   "authorization",
                                        "api-key",  "apikey", "api_key", "cookie"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (strcasestr(name, words[i]))
            return true;
    return false;
}

static uint32_t timeout_ms(const json_t *connector, const char *name)
{
    int64_t ms = option_int(connector, name);
    return ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
}

uint32_t option_connect_ms(const json_t *connector)
{
    return timeout_ms(connector, "connect_timeout");
}

uint32_t option_request_ms(const json_t *connector)
{
    return timeout_ms(connector, "request_timeout");
}

/* Returns the colon before the port, or NULL if there is no port. An IPv6 address needs brackets to have
 * one. */
static const char *colon_of(const char *server)
{
    const char *colon = strrchr(server, ':');
    return colon && (server[0] == '[' ? colon[-1] == ']' : strchr(server, ':') == colon) ? colon : NULL;
}

static bool is_port(const char *text)
{
    char *end;
    unsigned long port = strtoul(text, &end, 10);
    return *text >= '0' && *text <= '9' && !*end && port > 0 && port <= UINT16_MAX;
}

bool option_server_validate(const json_t *o, char error[CONNECTOR_ERROR_MAX])
{
    const char *server = option_text(o, "server", ""), *colon = colon_of(server);
    size_t host_n = colon ? (size_t)(colon - server) : strlen(server);
    bool is_host = host_n && host_n < OPTION_HOST_MAX && !strpbrk(server, "/@, \r\n\t") &&
                   !strstr(server, "${") && (server[0] != '[' || server[host_n - 1] == ']');
    return (is_host && (!colon || is_port(colon + 1))) ||
           option_fail(error, "server: must be HOST or HOST:PORT");
}

void option_server_split(const json_t *o, uint16_t port_default, char host[OPTION_HOST_MAX], uint16_t *port)
{
    const char *server = option_text(o, "server", ""), *colon = colon_of(server);
    bool is_bracketed = server[0] == '[';
    int n = (int)(colon ? (size_t)(colon - server) : strlen(server));
    *port = colon ? (uint16_t)strtoul(colon + 1, NULL, 10) : port_default;
    snprintf(host, OPTION_HOST_MAX, "%.*s", is_bracketed ? n - 2 : n, server + is_bracketed);
}

json_t *option_servers_split(const json_t *o)
{
    json_t *servers = json_array();
    for (const char *at = option_text(o, "server", "");; at += 1 + strspn(at + 1, " ")) {
        const size_t n = strcspn(at, ",");
        json_array_append_new(servers, json_pack("{ss%}", "server", at, n));
        at += n;
        if (!*at)
            return servers;
    }
}

bool option_servers_validate(const json_t *o, char error[CONNECTOR_ERROR_MAX])
{
    json_t *servers = option_servers_split(o);
    bool is_valid = true;
    for (size_t i = 0; is_valid && i < json_array_size(servers); i++)
        is_valid = option_server_validate(json_array_get(servers, i), error);
    json_decref(servers);
    return is_valid;
}

bool option_verifies_peer(const json_t *ssl)
{
    return strcmp(option_text(ssl, "verify", ""), "verify_none") != 0;
}

bool option_fail(char error[CONNECTOR_ERROR_MAX], const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    vsnprintf(error, CONNECTOR_ERROR_MAX, fmt, args);
    va_end(args);
    return false;
}
