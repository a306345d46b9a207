/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/kit/route.h"

#include "node/admin/routes.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/topic/utf8.h"

#include <event2/http.h>
#include <stdio.h>
#include <stdlib.h>

const char *api_method_name(enum api_method m)
{
    static const char *const names[API_METHODS] = {"GET", "POST", "PUT", "DELETE"};
    return names[m];
}

static int hex(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    c |= 0x20;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

char *api_decode(const char *p, size_t n, size_t *out_n)
{
    char *out = mem_alloc(n + 1);
    size_t at = 0;
    for (size_t i = 0; i < n; i++) {
        int c = (unsigned char)p[i];
        if (c == '%') {
            int high = i + 2 < n ? hex(p[i + 1]) : -1, low = high < 0 ? -1 : hex(p[i + 2]);
            c = low < 0 ? 0 : high << 4 | low;
            i += 2;
        }
        if (!c) {
            free(out);
            return NULL;
        }
        out[at++] = (char)c;
    }
    out[at] = 0;
    *out_n = at;
    if (utf8_is_valid(bytes_of(out, at)))
        return out;
    free(out);
    return NULL;
}

static bool query_part(const char *p, size_t n, api_query_fn *add, void *arg, struct text *why)
{
    size_t name_n = 0, value_n, unused;
    char *copy = mem_dup(p, n);
    for (size_t i = 0; i < n; i++)
        copy[i] = copy[i] == '+' ? ' ' : copy[i];
    while (name_n < n && copy[name_n] != '=')
        name_n++;
    size_t at = name_n < n ? name_n + 1 : n;
    char *name = api_decode(copy, name_n, &unused), *value = api_decode(copy + at, n - at, &value_n);
    bool is_good = name && value && add(arg, name, value, why);
    if (!name || !value)
        text_add(why, "The query is not well formed.");
    free(name);
    free(value);
    free(copy);
    return is_good;
}

bool api_query_each(const char *query, api_query_fn *add, void *arg, struct text *why)
{
    bool is_good = true;
    for (const char *p = query; *p && is_good;) {
        size_t n = strcspn(p, "&");
        is_good = n == 0 || query_part(p, n, add, arg, why);
        p += n + (p[n] == '&');
    }
    return is_good;
}

void api_params_fini(struct api_params *p)
{
    for (uint32_t i = 0; i < p->count; i++)
        free(p->v[i]);
    *p = (struct api_params){0};
}

static bool param_take(struct api_params *params, const char *p, size_t n)
{
    size_t out_n;
    /* Browsers resolve the names "." and ".." as parts of a path, also when they are escaped. The byte FF
     * before them is no UTF-8, and so is no other name. */
    if ((n == 4 || n == 5) && memcmp(p, "%FF..", n) == 0) {
        p += 3;
        n -= 3;
    }
    char *v =
        n && n <= 3 * API_PARAM_BYTES_MAX && params->count < API_PARAMS_MAX ? api_decode(p, n, &out_n) : NULL;
    if (!v)
        return false;
    params->v[params->count] = v;
    params->n[params->count++] = out_n;
    return true;
}

/* Part by part: what is in braces takes one whole part. */
bool api_path_match(const char *pattern, const char *path, struct api_params *params)
{
    while (*pattern == '/' && *path == '/') {
        size_t want = strcspn(++pattern, "/"), have = strcspn(++path, "/");
        if (pattern[0] == '{') {
            if (!param_take(params, path, have))
                return false;
        } else if (want != have || memcmp(pattern, path, want) != 0) {
            return false;
        }
        pattern += want;
        path += have;
    }
    return !*pattern && !*path;
}

const struct api_route *api_route_find(enum api_method method, const char *path, struct api_params *params,
                                       unsigned *allowed)
{
    *params = (struct api_params){0};
    *allowed = 0;
    const struct api_route *table;
    for (size_t t = 0; (table = api_table_at(t)); t++) {
        for (const struct api_route *r = table; r->path; r++) {
            bool matches = api_path_match(r->path, path, params);
            if (matches && r->method == method)
                return r;
            *allowed |= matches ? 1u << r->method : 0;
            api_params_fini(params);
        }
    }
    return NULL;
}

bool api_body_check(const struct api_route *r, const json_t *body, struct text *why)
{
    const struct api_field items[] = {
        {.name = "body", .type = API_ARRAY, .flags = API_REQUIRED, .of = r->body}, {0}};
    if (!body && r->has_optional_body)
        return true;
    if (r->body_form != API_LIST)
        return api_shape_check(r->body, body, why);
    json_t *o = json_object();
    json_put(o, "body", json_incref((json_t *)(uintptr_t)body));
    bool is_good = api_shape_check(&(struct api_shape){.fields = items}, o, why);
    json_decref(o);
    return is_good;
}

char *api_path_fill(const char *path, const char *argument)
{
    const char *hole = strstr(path, "{}");
    char *filled;
    if (!hole)
        return mem_text(path);
    char *encoded = evhttp_uriencode(argument, -1, 0);
    CHECK(encoded && asprintf(&filled, "%.*s%s%s", (int)(hole - path), path, encoded, hole + 2) >= 0);
    free(encoded);
    return filled;
}
