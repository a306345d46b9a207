/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api/queued.h"
#include "node/admin/api_call.h"
#include "node/admin/backlog/backlogs.h"
#include "node/admin/kit/ask.h"
#include "node/admin/routes.h"
#include "node/core/backlog/backlog_info.h"
#include "proto/mqtt/msg.h"
#include "proto/topic/topic.h"

/* One shared subscription: its members, and the jobs in its backlog. Only administrators may see payloads. */

enum { PEEK_JOBS = 100, PEEK_PAYLOAD_BYTES = 256 };

/* False: the call has failed. */
static bool name_read(struct api_call *c, struct group_name *out)
{
    struct topic_filter f;
    if (topic_filter_parse(api_param_bytes(c, 0), 0, &f) != TOPIC_OK || !f.group.n) {
        api_fail(c, 400, "BAD_REQUEST", "A shared subscription is named as $share/GROUP/FILTER.");
        return false;
    }
    *out = (struct group_name){f.group, f.filter};
    return true;
}

static void members(struct api_call *c)
{
    struct group_name name;
    if (!name_read(c, &name))
        return;
    json_t *all = group_member_rows(c->env), *rows = json_array(), *row;
    size_t i;
    json_array_foreach (all, i, row)
        if (bytes_eq(json_bytes(row, "topic"), api_param_bytes(c, 0)))
            json_push(rows, json_incref(row));
    json_decref(all);
    api_reply(c, 200, rows);
}

struct backlog_call {
    struct group_name name;
    json_t *answer; /* NULL: no shard has the backlog */
};

static void backlog_ask(struct api_call *c, void (*fn)(struct shard *sh, void *arg))
{
    struct backlog_call x = {0};
    if (!name_read(c, &x.name))
        return;
    for (uint32_t i = 0; i < io_workers(c->env->conf.io) && !x.answer; i++)
        if (backlogs_exist(c->env->conf.node, i))
            shard_ask(c->env->conf.io, i, fn, &x);
    if (x.answer)
        api_reply(c, 200, x.answer);
    else if (c->route->answer == API_LIST)
        api_reply(c, 200, json_array());
    else
        api_fail(c, 404, "NOT_FOUND", "This shared subscription has no backlog.");
}

static void on_job(void *rows, const struct msg *job, bool was_sent)
{
    const struct message_in m = msg_view(job, job->created_ms);
    json_push(rows, queued_row(&(struct queued){
                        .topic = m.topic,
                        .payload = bytes_of(
                            m.payload.p, m.payload.n < PEEK_PAYLOAD_BYTES ? m.payload.n : PEEK_PAYLOAD_BYTES),
                        .payload_size = m.payload.n,
                        .created_ms = job->created_ms,
                        .qos = m.qos,
                        .is_inflight = was_sent}));
}

static void peek_call(struct shard *sh, void *arg)
{
    struct backlog_call *x = arg;
    json_t *rows = json_array();
    if (backlog_peek(sh, x->name, PEEK_JOBS, on_job, rows))
        x->answer = rows;
    else
        json_decref(rows);
}

static void peek(struct api_call *c)
{
    backlog_ask(c, peek_call);
}

static void purge_call(struct shard *sh, void *arg)
{
    struct backlog_call *x = arg;
    uint64_t count;
    if (backlog_purge(sh, x->name, &count))
        x->answer = json_pack("{so}", "deleted", json_of_u64(count));
}

static void purge(struct api_call *c)
{
    backlog_ask(c, purge_call);
}

API_SHAPE(member_shape, "shared_group_member", API_HAS("topic", STRING, "The shared subscription"),
          API_HAS("clientid", STRING, "The member"),
          API_HAS("deliveries", INT,
                  "Messages for it, since it has connected or its session's leader has changed"),
          API_HAS("inflight", INT, "Jobs of the backlog that it holds"),
          API_HAS("stalled", BOOL, "Whether it holds jobs, and has acknowledged none for a second"));
API_SHAPE(purged_shape, "purged_backlog", API_HAS("deleted", INT, "Jobs, with those that workers hold"));

const struct api_route api_routes_backlog[] = {
    {.method = API_GET,
     .path = "/shared_groups/{topic}/members",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = members,
     .answer = API_LIST,
     .shape = &member_shape,
     .tag = "Subscriptions",
     .summary = "The connected members of $share/GROUP/FILTER, and their deliveries"},
    {.method = API_GET,
     .path = "/shared_groups/{topic}/backlog",
     .scope = API_ALL,
     .role = API_ADMIN,
     .run = peek,
     .answer = API_LIST,
     .shape = &queued_shape,
     .tag = "Subscriptions",
     .summary = "The oldest 100 jobs of a shared subscription that are not done"},
    {.method = API_DELETE,
     .path = "/shared_groups/{topic}/backlog",
     .scope = API_FINDING,
     .role = API_ADMIN,
     .run = purge,
     .answer = API_ONE,
     .shape = &purged_shape,
     .tag = "Subscriptions",
     .summary = "Delete all jobs of a shared subscription",
     .refusals = "404 NOT_FOUND"},
    {0},
};
