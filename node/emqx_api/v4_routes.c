/* SPDX-License-Identifier: Apache-2.0 */
#include "node/emqx_api/v4_routes.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/base/spelling.h"

#include <limits.h>
#include <stdlib.h>

static const struct v4_route *const v4_tables[] = {v4_routes_mqtt, v4_routes_clients, v4_routes_nodes,
                                                   v4_routes_access};

#define v4_routes_each(route)                                                             \
    for (size_t route##_table = 0; route##_table < array_len(v4_tables); route##_table++) \
        for (const struct v4_route *route = v4_tables[route##_table]; route->path; route++)

/* Parts of paths that 4.3 has and Covey lacks, with the route for the same subject. The first match counts.
 */
static const struct {
    const char *part, *route;
} replacements[] = {
    {"/auth_clientid", "GET /api/v4/auth_username"},
    {"/acl", "GET /api/v5/authorization/sources/built_in_database/rules/users"},
    {"/rule", "GET /api/v5/rules"},
    {"/actions", "GET /api/v5/actions"},
    {"/resource", "GET /api/v5/connectors"},
    {"/alarms", "GET /api/v5/alarms"},
    {"/listeners", "GET /api/v5/listeners"},
    {"/plugins", "GET /api/v5/plugins"},
    {"/modules", "GET /api/v5/plugins"},
    {"/topic-metrics", "GET /api/v5/mqtt/topic_metrics"},
    {"/data", "POST /api/v5/backups"},
    {"/apps", "GET /api/v5/api_key"},
    {"/users", "GET /api/v5/users"},
    {"/change_pwd", "POST /api/v5/users/{username}/change_pwd"},
    {"/auth_user", "GET /api/v4/auth_username"},
    {"/auth", "POST /api/v5/login"},
};

static void nearest_put(struct text *out, const char *path)
{
    enum { COMPARED_MAX = 48 };
    const struct v4_route *nearest = v4_tables[0];
    unsigned least = UINT_MAX;
    for (size_t i = 0; i < array_len(replacements); i++) {
        if (strstr(path, replacements[i].part)) {
            text_add(out, replacements[i].route);
            return;
        }
    }
    v4_routes_each (route) {
        const unsigned distance = spelling_distance(
            bytes_str(route->path), bytes_of(path, strnlen(path, COMPARED_MAX)), COMPARED_MAX);
        if (distance < least) {
            least = distance;
            nearest = route;
        }
    }
    text_printf(out, "%s /api/v4%s", api_method_name(nearest->method), nearest->path);
}

static void unsupported_respond(struct v4_request *r, const char *path)
{
    struct text why = {0};
    text_add(&why, "This call is not supported. The nearest route is ");
    nearest_put(&why, path);
    text_printf(&why, "%c", 0);
    v4_fail(r, 404, V4_FAILED, why.p);
    text_fini(&why);
}

static void index_respond(struct v4_request *r)
{
    json_t *rows = json_array();
    v4_routes_each (route)
        json_push(rows, json_pack("{ss ss}", "method", api_method_name(route->method), "path", route->path));
    v4_succeed(r, rows);
}

/* Returns the path without doubled and trailing slashes, which 4.3 ignores. From malloc(). */
static char *path_normalize(const char *path)
{
    char *normal = mem_text(path), *to = normal;
    for (; *path; path++)
        if (*path != '/' || (path[1] && path[1] != '/'))
            *to++ = *path;
    *to = 0;
    return normal;
}

static void route_try(struct v4_request *r, const struct v4_route *route, const char *path)
{
    struct api_params values = {0};
    const char *name = route->path;
    if (api_path_match(route->path, path, &values))
        r->route = route;
    for (uint32_t i = 0; r->route && i < values.count; i++) {
        name = strchr(name, '{') + 1;
        json_object_setn_new(r->params, name, strcspn(name, "}"), json_of_str(values.v[i]));
    }
    api_params_fini(&values);
}

void v4_route_find(struct v4_request *r, enum api_method method, const char *path)
{
    char *normal = path_normalize(path);
    r->params = json_object();
    v4_routes_each (route)
        if (!r->route && route->method == method)
            route_try(r, route, normal);
    if (!*normal && method == API_GET)
        index_respond(r);
    else if (!r->route)
        unsupported_respond(r, normal);
    free(normal);
}
