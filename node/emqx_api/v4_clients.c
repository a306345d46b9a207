/* SPDX-License-Identifier: Apache-2.0 */
/* The clients, subscriptions and routes of /api/v4. */
#include "node/admin/kit/when.h"
#include "node/emqx_api/v4_list.h"
#include "node/emqx_api/v4_routes.h"
#include "proto/topic/topic.h"

/* ---- rows ----------------------------------------------------------------------------------------- */

/* Strict JSON decoders refuse a field that 4.3 does not have. */
static void fields_delete(json_t *row, const char *const *names)
{
    for (; *names; names++)
        json_object_del(row, *names);
}

/* A limit of "infinity" becomes 0. */
static void number_rename(json_t *row, const char *from, const char *to)
{
    const int64_t value = json_int(row, from, 0);
    json_object_del(row, from);
    json_put(row, to, json_integer(value));
}

static void time_convert(json_t *row, const char *name)
{
    const char *text = json_str(row, name);
    uint64_t at_ms;
    if (text && when_read(text, &at_ms))
        json_put(row, name, v4_time(at_ms));
}

static void client_convert(json_t *row)
{
    fields_delete(row, (const char *[]){"session_node", "listener", "is_superuser", "recv_msg_rate",
                                        "send_msg_rate", "mqueue_bytes", NULL});
    number_rename(row, "inflight_cnt", "inflight");
    number_rename(row, "awaiting_rel_cnt", "awaiting_rel");
    number_rename(row, "subscriptions_max", "max_subscriptions");
    number_rename(row, "inflight_max", "max_inflight");
    number_rename(row, "awaiting_rel_max", "max_awaiting_rel");
    number_rename(row, "mqueue_max", "max_mqueue");
    time_convert(row, "created_at");
    time_convert(row, "connected_at");
    time_convert(row, "disconnected_at");
    if (!json_str(row, "username"))
        json_put(row, "username", json_of_str("undefined"));
    if (!json_str(row, "mountpoint"))
        json_put(row, "mountpoint", json_of_str("undefined"));
}

static void subscription_convert(json_t *row)
{
    fields_delete(row, (const char *[]){"nl", "rap", "rh", "durable", NULL});
}

static void route_convert(json_t *row)
{
    struct topic_filter f;
    if (topic_filter_parse(json_bytes(row, "topic"), 0, &f) == TOPIC_OK && f.group.n)
        json_put(row, "topic", json_of_bytes(f.filter));
}

/* ---- lists ---------------------------------------------------------------------------------------- */

/* clang-format off */
#define SAME(name)       {name, name, NULL}
#define UNDERSCORED(name) {"_" name, name, NULL}
#define IN_SECONDS(name) {"_" name, name, "000"}
/* clang-format on */

static void clients_plan(struct v4_request *r)
{
    static const struct v4_filter filters[] = {SAME("node"),
                                               SAME("clientid"),
                                               SAME("username"),
                                               SAME("zone"),
                                               SAME("ip_address"),
                                               SAME("conn_state"),
                                               SAME("clean_start"),
                                               SAME("proto_name"),
                                               SAME("proto_ver"),
                                               UNDERSCORED("like_clientid"),
                                               UNDERSCORED("like_username"),
                                               UNDERSCORED("gte_mqueue_len"),
                                               UNDERSCORED("lte_mqueue_len"),
                                               UNDERSCORED("gte_mqueue_dropped"),
                                               UNDERSCORED("lte_mqueue_dropped"),
                                               IN_SECONDS("gte_created_at"),
                                               IN_SECONDS("lte_created_at"),
                                               IN_SECONDS("gte_connected_at"),
                                               IN_SECONDS("lte_connected_at"),
                                               {0}};
    v4_list_plan(r, filters);
}

static void subscriptions_plan(struct v4_request *r)
{
    static const struct v4_filter filters[] = {SAME("node"),
                                               SAME("clientid"),
                                               SAME("topic"),
                                               SAME("qos"),
                                               {"share", "share_group", NULL},
                                               {"_match_topic", "matched_by", NULL},
                                               {0}};
    r->wants_count = !v4_list_plan(r, filters);
}

static void routes_plan(struct v4_request *r)
{
    r->wants_count = !v4_list_plan(r, (const struct v4_filter[]){SAME("topic"), {0}});
}

/* ---- one client ----------------------------------------------------------------------------------- */

static void client_plan(struct v4_request *r)
{
    v4_call_add(r, json_str(r->params, "clientid"));
}

static void row_offer(const struct v4_request *r, json_t *rows, json_t *row)
{
    const struct bytes node = json_bytes(r->params, "node");
    if (node.n && !bytes_eq(node, json_bytes(row, "node")))
        return;
    r->route->convert(row);
    json_push(rows, json_incref(row));
}

/* The data is an array, also for one row, and is empty for an unknown client. */
static void client_respond(struct v4_request *r)
{
    const struct v4_call *call = r->calls;
    if (call->status != 404 && v4_call_failed(r, call))
        return;
    json_t *rows = json_array();
    if (call->status == 200 && json_is_object(call->answer))
        row_offer(r, rows, call->answer);
    for (size_t i = 0; i < json_array_size(call->answer); i++)
        row_offer(r, rows, json_array_get(call->answer, i));
    v4_succeed(r, rows);
}

/* clang-format off */
/* A route for the cluster, and the same for one node. */
#define GET_ALSO_BY_NODE(path, ...) {API_GET, path, __VA_ARGS__}, {API_GET, "/nodes/{node}" path, __VA_ARGS__}
/* clang-format on */

const struct v4_route v4_routes_clients[] = {
    GET_ALSO_BY_NODE("/clients", "/clients", clients_plan, v4_page_respond, .convert = client_convert),
    GET_ALSO_BY_NODE("/clients/{clientid}", "/clients/{}", client_plan, client_respond,
                     .convert = client_convert),
    GET_ALSO_BY_NODE("/clients/username/{username}", "/clients", clients_plan, v4_rows_respond,
                     .convert = client_convert),
    {API_DELETE, "/clients/{clientid}", "/clients/{}", client_plan, .respond = v4_deleted_respond},
    GET_ALSO_BY_NODE("/subscriptions", "/subscriptions", subscriptions_plan, v4_page_respond,
                     .convert = subscription_convert),
    GET_ALSO_BY_NODE("/subscriptions/{clientid}", "/clients/{}/subscriptions", client_plan, client_respond,
                     .convert = subscription_convert),
    {API_GET, "/routes", "/topics", routes_plan, v4_page_respond, .convert = route_convert},
    {API_GET, "/routes/{topic}", "/topics", routes_plan, v4_rows_respond, .convert = route_convert},
    {0},
};
