/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/connectors/http_action.h"

#include "node/outbound/client.h"
#include "proto/base/mem.h"

#include <stdlib.h>
#include <string.h>

/* ---- validation ------------------------------------------------------------------------------------- */

static bool header_validate(const char *name, const json_t *value, char error[CONNECTOR_ERROR_MAX])
{
    const char *text = json_string_value(value);
    if (!*name || strpbrk(name, ": \t\r\n") || !text || strpbrk(text, "\r\n"))
        return option_fail(error, "headers: \"%.60s\" is no header", name);
    return true;
}

static bool headers_validate(const json_t *headers, char error[CONNECTOR_ERROR_MAX])
{
    const char *name;
    json_t *value;
    json_object_foreach ((json_t *)(uintptr_t)headers, name, value)
        if (!header_validate(name, value, error))
            return false;
    return true;
}

bool http_validate(const json_t *c, char error[CONNECTOR_ERROR_MAX])
{
    const char *url = option_text(c, "url", "");
    bool is_http = strncmp(url, "http://", 7) == 0 || strncmp(url, "https://", 8) == 0;
    if (!is_http || strpbrk(url, " \r\n\t"))
        return option_fail(error, "url: must begin with http:// or https://");
    if (strstr(url, "${"))
        return option_fail(error, "url: placeholders belong into the path of an action");
    if (strchr(url, '@'))
        return option_fail(error, "url: a user and password belong into headers.authorization");
    return headers_validate(json_object_get(c, "headers"), error) && client_proxy_validate(c, error);
}

/* ---- the format of the body ------------------------------------------------------------------------- */

static const char *content_type_in(const json_t *record, const char *fallback)
{
    const char *name;
    json_t *value;
    json_object_foreach (json_object_get(record, "headers"), name, value)
        if (strcasecmp(name, "content-type") == 0 && json_is_string(value))
            return json_string_value(value);
    return fallback;
}

static const char *content_type_of(const json_t *parameters, const json_t *connector)
{
    return content_type_in(parameters, content_type_in(connector, "application/json"));
}

void http_parameters_inherit(json_t *parameters, const json_t *connector)
{
    json_object_set_new(parameters, "content_type", json_string(content_type_of(parameters, connector)));
}

static const char *body_of(const json_t *parameters)
{
    const char *body = option_text(parameters, "body", "");
    return *body ? body : "${.}";
}

/* A body that is one placeholder is sent as it is, unless a batch makes it an element of a list. */
static enum template_as body_format(const json_t *parameters, const char *content_type)
{
    const char *body = body_of(parameters), *first = body + strspn(body, " \t\r\n");
    const bool is_batch = option_int(parameters, "batch_size") > 1;
    const bool says_json = strcasestr(content_type, "json") != NULL;
    struct arena arena = {0};
    const struct template t = template_read(&arena, bytes_str(body));
    const bool is_value = template_is_value(&t), is_result = is_value && t.parts[0].kind == PART_RESULT;
    arena_fini(&arena);
    if (is_value)
        return is_batch && (says_json || is_result) ? TEMPLATE_JSON : TEMPLATE_TEXT;
    if (t.is_json || (says_json && *first && strchr("{[\"", *first)))
        return TEMPLATE_JSON;
    if (strcasestr(content_type, "x-www-form-urlencoded"))
        return TEMPLATE_FORM;
    return is_batch ? TEMPLATE_HEADER : TEMPLATE_TEXT; /* a line end would forge a further message */
}

bool http_body_is_list(const json_t *parameters, const json_t *connector)
{
    const char *content_type = content_type_of(parameters, connector);
    return option_int(parameters, "batch_size") > 1 && !strcasestr(content_type, "ndjson") &&
           body_format(parameters, content_type) == TEMPLATE_JSON;
}

/* ---- the action ------------------------------------------------------------------------------------- */

static bool has_blank(const char *path)
{
    while (*path && !strchr(" \r\n\t", *path))
        path += placeholder_length(path) ? placeholder_length(path) : 1;
    return *path != 0;
}

char *http_header_line(const char *name, const char *value)
{
    size_t n = strlen(name) + strlen(value) + 3;
    char *line = mem_alloc(n);
    snprintf(line, n, "%s: %s", name, value);
    return line;
}

static bool header_add(struct action *o, const char *name, const char *value, char error[CONNECTOR_ERROR_MAX])
{
    char *line = http_header_line(name, value);
    bool is_added = action_part_add(o, "header", bytes_str(line), TEMPLATE_HEADER, false);
    free(line);
    return is_added || option_fail(error, "headers: too many");
}

bool http_action_parse(struct action *o, const json_t *p, char error[CONNECTOR_ERROR_MAX])
{
    const json_t *headers = json_object_get(p, "headers");
    const char *method = option_text(p, "method", ""), *path = option_text(p, "path", ""), *name;
    json_t *value;
    if (has_blank(path))
        return option_fail(error, "parameters.path: must have no blanks");
    if (!headers_validate(headers, error))
        return false;
    action_part_add(o, "method", bytes_str(method), TEMPLATE_TEXT, false);
    action_part_add(o, "path", bytes_str(path), TEMPLATE_URL, false);
    if (strcmp(method, "get") != 0 && strcmp(method, "delete") != 0)
        action_part_add(o, "body", bytes_str(body_of(p)), body_format(p, option_text(p, "content_type", "")),
                        false);
    json_object_foreach ((json_t *)(uintptr_t)headers, name, value)
        if (!header_add(o, name, json_string_value(value), error))
            return false;
    return true;
}

/* ---- the URL ---------------------------------------------------------------------------------------- */

/* Removes the query from a URL or path, and returns it without its "?". A fragment is dropped. */
static struct bytes query_take(struct bytes *url)
{
    const uint8_t *hash = url->n ? memchr(url->p, '#', url->n) : NULL;
    const size_t n = hash ? (size_t)(hash - url->p) : url->n;
    const uint8_t *mark = n ? memchr(url->p, '?', n) : NULL;
    *url = bytes_of(url->p, mark ? (size_t)(mark - url->p) : n);
    return mark ? bytes_of(mark + 1, n - url->n - 1) : bytes_of(NULL, 0);
}

char *http_url_join(const char *base, struct bytes path)
{
    struct bytes url = bytes_str(base);
    const struct bytes queries[] = {query_take(&url), query_take(&path)};
    uint8_t *joined = mem_alloc((size_t)url.n + path.n + queries[0].n + queries[1].n + 4);
    while (path.n && url.n && url.p[url.n - 1] == '/')
        url.n--;
    uint8_t *at = bytes_put(joined, url);
    if (path.n && path.p[0] != '/')
        *at++ = '/';
    at = bytes_put(at, path);
    for (size_t i = 0; i < 2; i++) {
        if (!queries[i].n)
            continue;
        *at++ = i && queries[0].n ? '&' : '?';
        at = bytes_put(at, queries[i]);
    }
    *at = 0;
    return (char *)joined;
}
