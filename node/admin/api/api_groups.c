/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/backlog/backlogs.h"
#include "node/admin/fan.h"
#include "node/admin/kit/ask.h"
#include "node/admin/list/order.h"
#include "node/admin/routes.h"
#include "node/admin/walk.h"
#include "node/core/backlog/backlog_id.h"
#include "node/watch/inspect.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Share groups: each node counts its members and the jobs of its backlogs, and the page joins them. The
 * members themselves are subscriptions: GET /subscriptions?topic=$share/GROUP/FILTER. */

struct groups_listing {
    uint32_t shard;
    uint32_t place;
    enum inspect result;
    struct inspect_buf buf;
    json_t *by_topic;
};

static void listing_free(void *state)
{
    struct groups_listing *l = state;
    inspect_buf_fini(&l->buf);
    json_decref(l->by_topic);
    free(l);
}

static void piece_call(struct shard *sh, void *arg)
{
    struct groups_listing *l = arg;
    l->result = inspect_groups(sh, &l->place, &l->buf);
}

static void number_add(json_t *o, const char *name, int64_t n)
{
    json_put(o, name, json_integer(json_int(o, name, 0) + n));
}

static json_t *row_of(json_t *by_topic, const json_t *topic, const json_t *group, const json_t *filter)
{
    const char *key = json_string_value(topic);
    json_t *o = json_object_get(by_topic, key);
    if (o)
        return o;
    o = json_object();
    json_put(o, "topic", json_incref((json_t *)(uintptr_t)topic));
    json_put(o, "group", json_incref((json_t *)(uintptr_t)group));
    json_put(o, "filter", json_incref((json_t *)(uintptr_t)filter));
    json_put(o, "nodes", json_array());
    json_put(by_topic, key, o);
    return o;
}

static bool is_wanted(const json_t *query, struct bytes group, struct bytes filter)
{
    return walk_is(json_str(query, "group"), group) && walk_contains(json_str(query, "like_topic"), filter);
}

/* Adds to the members of a row, and to its entry of their node. */
static void members_add(json_t *row, struct bytes node, int64_t members, int64_t connected)
{
    json_t *nodes = json_object_get(row, "nodes"), *at = NULL;
    number_add(row, "members", members);
    number_add(row, "connected", connected);
    if (!members)
        return;
    for (size_t i = 0; !at && i < json_array_size(nodes); i++)
        if (bytes_eq(json_bytes(json_array_get(nodes, i), "node"), node))
            at = json_array_get(nodes, i);
    if (!at)
        json_push(nodes, at = json_pack("{so}", "node", json_of_bytes(node)));
    number_add(at, "members", members);
    number_add(at, "connected", connected);
}

static void group_take(struct groups_listing *l, const struct inspect_group *g)
{
    struct text t = {0};
    struct bytes name = inspect_group_name(g), filter = inspect_group_filter(g);
    text_printf(&t, "$share/%.*s/%.*s", (int)name.n, (const char *)name.p, (int)filter.n,
                (const char *)filter.p);
    json_t *topic = json_of_bytes(bytes_of(t.p, t.n)), *n = json_of_bytes(name), *f = json_of_bytes(filter);
    json_t *o = row_of(l->by_topic, topic, n, f);
    members_add(o, inspect_group_node(g), g->members, g->online);
    json_decref(topic);
    json_decref(n);
    json_decref(f);
    text_fini(&t);
}

static json_t *values(json_t *by_topic)
{
    json_t *all = json_array(), *o;
    const char *topic;
    json_object_foreach (by_topic, topic, o)
        json_push(all, json_incref(o));
    return all;
}

static const char *const backlog_fields[] = {"backlog",    "backlog_bytes", "backlog_percent", "inflight",
                                             "oldest_age", "dead_letters",  "received",        "redelivered"};
static const char *const rate_fields[] = {"received_rate", "done_rate"};

static void backlog_add(json_t *to, const json_t *row)
{
    for (size_t i = 0; i < array_len(backlog_fields); i++)
        number_add(to, backlog_fields[i], json_int(row, backlog_fields[i], 0));
    for (unsigned why = 0; why < JOB_ENDS; why++)
        number_add(to, backlog_ended_fields[why], json_int(row, backlog_ended_fields[why], 0));
    for (size_t i = 0; i < array_len(rate_fields); i++) { /* one node runs the backlog */
        json_t *rate = json_object_get(row, rate_fields[i]);
        if (json_number_value(rate) > 0)
            json_put(to, rate_fields[i], json_incref(rate));
        else if (!json_object_get(to, rate_fields[i]))
            json_put(to, rate_fields[i], json_integer(0));
    }
}

static void backlogs_take(const struct api_call *c, json_t *by_topic)
{
    json_t *rows = backlog_rows(c->env), *row;
    size_t i;
    json_array_foreach (rows, i, row)
        if (is_wanted(c->query, json_bytes(row, "group"), json_bytes(row, "filter")))
            backlog_add(row_of(by_topic, json_object_get(row, "topic"), json_object_get(row, "group"),
                               json_object_get(row, "filter")),
                        row);
    json_decref(rows);
}

static bool list_step(struct api_call *c)
{
    struct groups_listing *l = c->state;
    const struct inspect_group *g;
    size_t at = 0;
    l->buf.n = 0;
    shard_ask(c->env->conf.io, l->shard, piece_call, l);
    while ((g = inspect_next(&l->buf, &at)))
        if (is_wanted(c->query, inspect_group_name(g), inspect_group_filter(g)))
            group_take(l, g);
    if (l->result == INSPECT_MORE)
        return true;
    l->place = 0;
    if (++l->shard < io_workers(c->env->conf.io))
        return true;
    backlogs_take(c, l->by_topic);
    api_reply(c, 200, values(l->by_topic));
    return false;
}

static void list(struct api_call *c)
{
    struct groups_listing *l = mem_zalloc(sizeof *l);
    l->by_topic = json_object();
    c->state = l;
    c->state_free = listing_free;
    c->step = list_step;
}

/* ---- of all nodes --------------------------------------------------------------------------------- */

static const char *strategy_name(const struct api_call *c)
{
    static const char *const names[] = {
        [SHARE_ROUND_ROBIN] = "round_robin",     [SHARE_RANDOM] = "random",         [SHARE_STICKY] = "sticky",
        [SHARE_HASH_CLIENTID] = "hash_clientid", [SHARE_HASH_TOPIC] = "hash_topic", [SHARE_LOCAL] = "local",
    };
    return names[node_settings(c->env->conf.node)->share_strategy];
}

static void settings_put(json_t *o, const struct group_settings *set)
{
    if (!set)
        return;
    json_t *own = json_object();
    json_put(own, "ack_timeout_ms", json_of_u64(set->ack_timeout_ms));
    json_put(own, "max_attempts", json_of_u64(set->attempts_max));
    json_put(own, "prefetch", json_of_u64(set->prefetch));
    json_put(own, "dead_letter_topic", json_of_str(set->dead_letter_topic));
    json_put(o, "settings", own);
}

/* The row of the answer for a row of a node's part. */
static json_t *joined_row(const struct api_call *c, json_t *by_topic, const json_t *row)
{
    json_t *o = row_of(by_topic, json_object_get(row, "topic"), json_object_get(row, "group"),
                       json_object_get(row, "filter"));
    if (!json_object_get(o, "strategy")) {
        json_put(o, "strategy", json_of_str(strategy_name(c)));
        settings_put(o, group_settings_find(node_settings(c->env->conf.node), json_bytes(row, "group")));
        members_add(o, bytes_of(NULL, 0), 0, 0);
        backlog_add(o, NULL);
    }
    return o;
}

static void members_join(const struct api_call *c, json_t *by_topic, const json_t *row, struct bytes node,
                         const json_t *counts)
{
    if (!walk_is(json_str(c->query, "node"), node))
        return;
    json_t *o = joined_row(c, by_topic, row);
    members_add(o, node, json_int(counts, "members", 0), json_int(counts, "connected", 0));
    order_rows(json_object_get(o, "nodes"), "node", ORDER_ASCENDING);
}

/* An earlier release does not say where its members are connected. */
static void row_join(const struct api_call *c, json_t *by_topic, const char *node, const json_t *row)
{
    const json_t *nodes = json_object_get(row, "nodes");
    if (!json_str(row, "topic") || !json_str(row, "group") || !json_str(row, "filter") ||
        !walk_is(json_str(c->query, "topic"), json_bytes(row, "topic")))
        return;
    if (!nodes)
        members_join(c, by_topic, row, bytes_str(node), row);
    for (size_t i = 0; i < json_array_size(nodes); i++)
        members_join(c, by_topic, row, json_bytes(json_array_get(nodes, i), "node"),
                     json_array_get(nodes, i));
    if (walk_is(json_str(c->query, "node"), bytes_str(node)))
        backlog_add(joined_row(c, by_topic, row), row);
}

static void list_merge(struct api_call *c)
{
    json_t *by_topic = json_object(), *part, *row;
    size_t i, j;
    json_array_foreach ((json_t *)(uintptr_t)c->parts, i, part) {
        json_array_foreach (json_object_get(part, "answer"), j, row)
            row_join(c, by_topic, json_str(part, "node"), row);
    }
    fan_page(c, values(by_topic));
    json_decref(by_topic);
}

API_SHAPE(node_shape, "shared_group_node",
          API_HAS("node", STRING, "A node that members are connected to, or that has offline ones"),
          API_HAS("members", INT, "Members there"), API_HAS("connected", INT, "Those with a connection"));
API_SHAPE(settings_shape, "shared_group_settings", API_HAS("ack_timeout_ms", INT, "0: no limit"),
          API_HAS("max_attempts", INT, "0: no limit"), API_HAS("prefetch", INT, "0: no limit"),
          API_HAS("dead_letter_topic", STRING, "Empty: none"));
API_SHAPE(group_shape, "shared_group", API_HAS("topic", STRING, "As it is subscribed: $share/GROUP/FILTER"),
          API_HAS("group", STRING, "Share name"), API_HAS("filter", STRING, "Topic filter"),
          API_HAS("strategy", STRING, "How the member is chosen, as this node is configured"),
          API_HAS("members", INT, "Members on all nodes"),
          API_HAS("connected", INT, "Those with a connection"),
          API_HAS("backlog", INT, "Jobs that wait for a member"),
          API_HAS("backlog_bytes", INT, "Bytes of the jobs that wait"),
          API_HAS("backlog_percent", INT, "How full the backlog is"),
          API_HAS("inflight", INT, "Jobs of the backlog that members hold"),
          API_HAS("oldest_age", INT, "Seconds since the oldest job that is not done was published"),
          API_HAS("dead_letters", INT, "Dead letters that are kept"),
          API_HAS("received", INT,
                  "Jobs since this node runs the backlog: those that have ended, wait or are held"),
          API_HAS("redelivered", INT, "Deliveries of a job that was sent before"),
          API_HAS("ended_acknowledged", INT, "Jobs that a member has acknowledged"),
          API_HAS("ended_handed_over", INT, "QoS 2 jobs that have moved into a member's session"),
          API_HAS("ended_dead_letter", INT, "Jobs that have become dead letters"),
          API_HAS("ended_expired", INT, "Jobs whose Message Expiry Interval has passed"),
          API_HAS("ended_purged", INT, "Jobs that an operator has deleted"),
          API_HAS("ended_abandoned", INT, "Jobs that were deleted after the group's last subscription"),
          API_HAS("ended_dropped", INT,
                  "Jobs that have failed without a dead letter, or could not be stored"),
          API_HAS("received_rate", NUMBER, "New jobs a second"),
          API_HAS("done_rate", NUMBER, "Jobs a second that are acknowledged or handed over"),
          API_MAY_OF("settings", OBJECT, settings_shape,
                     "Of a group under shared_groups, which keeps its jobs without members"),
          API_HAS_OF("nodes", ARRAY, node_shape, "Where they are"));
static const struct api_field groups_query[] = {
    WALK_PAGE_FIELDS,
    ORDER_FIELDS("topic|group|filter|strategy|members|connected|backlog|inflight|oldest_age|dead_letters",
                 "the share name or filter"),
    API_MAY("node", STRING, "Only members of this node"),
    API_MAY("topic", STRING, "This subscription, as $share/GROUP/FILTER"),
    API_MAY("group", STRING, "This share name"),
    API_MAY("like_topic", STRING, "Filters with this in them"),
    {0},
};

const struct api_route api_routes_groups[] = {
    {.method = API_GET,
     .path = "/shared_groups",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = list,
     .merge = list_merge,
     .query = groups_query,
     .has_rows_of_others = true,
     .answer = API_PAGE,
     .shape = &group_shape,
     .tag = "Subscriptions",
     .summary = "A page of the share groups, with their members and backlogs"},
    {0},
};
