/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api/job_rows.h"
#include "node/admin/api/queued.h"
#include "node/admin/api_call.h"
#include "node/admin/backlog/backlogs.h"
#include "node/admin/kit/ask.h"
#include "node/admin/routes.h"
#include "node/core/backlog/backlog_info.h"
#include "node/core/backlog/keep.h"
#include "proto/base/mem.h"
#include "proto/topic/topic.h"

#include <stdlib.h>

/* One shared subscription: its members, the jobs in its backlog, and its dead letters. Only administrators
 * may see payloads. */

enum { PEEK_JOBS = 100 };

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
    const struct node *node;
    uint64_t offset; /* in the payload of one job */
    struct group_name name;
    uint64_t id;             /* of a job, or JOBS_ALL */
    json_t *answer;          /* NULL: no shard has the backlog, or the job */
    bool would_be_abandoned; /* retried dead letters would be deleted for lack of members */
};

/* False: the call has failed. */
static bool id_read(struct api_call *c, uint64_t *out)
{
    *out = JOBS_ALL;
    if (c->params.count < 2)
        return true;
    const char *text = api_param(c, 1);
    const size_t n = strspn(text, "0123456789");
    if (!n || n > 18 || text[n]) {
        api_fail(c, 400, "BAD_REQUEST", "A job is named by its id, which is a number.");
        return false;
    }
    *out = strtoull(text, NULL, 10);
    return true;
}

static void backlog_ask(struct api_call *c, void (*fn)(struct shard *sh, void *arg))
{
    const bool is_of_dead_letters = strstr(c->route->path, "/dead_letters") != NULL;
    struct backlog_call x = {.node = c->env->conf.node, .offset = (uint64_t)json_int(c->query, "offset", 0)};
    if (!name_read(c, &x.name) || !id_read(c, &x.id))
        return;
    uint8_t *group = mem_alloc(x.name.group.n + 1);
    if (is_of_dead_letters)
        x.name = group_name_dead(group, x.name);
    for (uint32_t i = 0; i < io_workers(c->env->conf.io) && !x.answer; i++)
        if (backlogs_exist(c->env->conf.node, i))
            shard_ask(c->env->conf.io, i, fn, &x);
    free(group);
    if (x.answer)
        api_reply(c, 200, x.answer);
    else if (x.would_be_abandoned)
        api_fail(c, 409, "CONFLICT",
                 "This shared subscription has no member, and keeps no jobs without one.");
    else if (c->route->answer == API_LIST)
        api_reply(c, 200, json_array());
    else if (x.id != JOBS_ALL)
        api_fail(c, 404, "NOT_FOUND", "None of the oldest 1000 has this id.");
    else if (is_of_dead_letters)
        api_fail(c, 404, "NOT_FOUND", "This shared subscription has no dead letters.");
    else
        api_fail(c, 404, "NOT_FOUND", "This shared subscription has no backlog.");
}

static void on_job(void *arg, const struct job_info *job)
{
    struct backlog_call *x = arg;
    json_push(x->answer, job_row(x->node, job));
}

static void peek_call(struct shard *sh, void *arg)
{
    struct backlog_call *x = arg;
    x->answer = json_array();
    if (backlog_peek(sh, x->name, PEEK_JOBS, on_job, x))
        return;
    json_decref(x->answer);
    x->answer = NULL;
}

static void peek(struct api_call *c)
{
    backlog_ask(c, peek_call);
}

static void on_whole_job(void *arg, const struct job_info *job)
{
    struct backlog_call *x = arg;
    x->answer = job_whole(x->node, job, x->offset);
}

static void show_call(struct shard *sh, void *arg)
{
    struct backlog_call *x = arg;
    backlog_peek_one(sh, x->name, x->id, on_whole_job, x);
}

static void show(struct api_call *c)
{
    backlog_ask(c, show_call);
}

static void purge_call(struct shard *sh, void *arg)
{
    struct backlog_call *x = arg;
    uint64_t count;
    if (backlog_purge(sh, x->name, x->id, &count))
        x->answer = json_pack("{so}", "deleted", json_of_u64(count));
}

static void purge(struct api_call *c)
{
    backlog_ask(c, purge_call);
}

static void retry_call(struct shard *sh, void *arg)
{
    struct backlog_call *x = arg;
    uint64_t count;
    x->would_be_abandoned = group_abandons_jobs(sh, group_name_live(x->name));
    if (!x->would_be_abandoned && backlog_retry(sh, x->name, x->id, &count))
        x->answer = json_pack("{so}", "retried", json_of_u64(count));
}

static void retry(struct api_call *c)
{
    backlog_ask(c, retry_call);
}

API_SHAPE(member_shape, "shared_group_member", API_HAS("topic", STRING, "The shared subscription"),
          API_HAS("clientid", STRING, "The member"),
          API_HAS("deliveries", INT,
                  "Messages for it, since it has connected or its session's leader has changed"),
          API_HAS("inflight", INT, "Jobs of the backlog that it holds"),
          API_HAS("stalled", BOOL, "Whether it holds jobs, and has acknowledged none for a second"));
API_SHAPE(purged_shape, "purged_backlog", API_HAS("deleted", INT, "Jobs, with those that workers hold"));
API_SHAPE(retried_shape, "retried_dead_letters",
          API_HAS("retried", INT, "Dead letters that go back to the backlog"));
static const struct api_field offset_query[] = {
    {"offset", API_INT, 0, 0, UINT32_MAX, NULL, NULL,
     "The first byte of the payload that is wanted; 0 by default"},
    {0},
};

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
    {.method = API_GET,
     .path = "/shared_groups/{topic}/backlog/{id}",
     .scope = API_FINDING,
     .role = API_ADMIN,
     .run = show,
     .query = offset_query,
     .answer = API_ONE,
     .shape = &job_shape,
     .tag = "Subscriptions",
     .summary = "One job, with its payload and properties",
     .refusals = "404 NOT_FOUND"},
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
    {.method = API_DELETE,
     .path = "/shared_groups/{topic}/backlog/{id}",
     .scope = API_FINDING,
     .role = API_ADMIN,
     .run = purge,
     .answer = API_ONE,
     .shape = &purged_shape,
     .tag = "Subscriptions",
     .summary = "Delete one job",
     .refusals = "404 NOT_FOUND"},
    {.method = API_GET,
     .path = "/shared_groups/{topic}/dead_letters",
     .scope = API_ALL,
     .role = API_ADMIN,
     .run = peek,
     .answer = API_LIST,
     .shape = &queued_shape,
     .tag = "Subscriptions",
     .summary = "The oldest 100 dead letters of a shared subscription"},
    {.method = API_GET,
     .path = "/shared_groups/{topic}/dead_letters/{id}",
     .scope = API_FINDING,
     .role = API_ADMIN,
     .run = show,
     .query = offset_query,
     .answer = API_ONE,
     .shape = &job_shape,
     .tag = "Subscriptions",
     .summary = "One dead letter, with its payload and properties",
     .refusals = "404 NOT_FOUND"},
    {.method = API_DELETE,
     .path = "/shared_groups/{topic}/dead_letters",
     .scope = API_FINDING,
     .role = API_ADMIN,
     .run = purge,
     .answer = API_ONE,
     .shape = &purged_shape,
     .tag = "Subscriptions",
     .summary = "Delete all dead letters",
     .refusals = "404 NOT_FOUND"},
    {.method = API_DELETE,
     .path = "/shared_groups/{topic}/dead_letters/{id}",
     .scope = API_FINDING,
     .role = API_ADMIN,
     .run = purge,
     .answer = API_ONE,
     .shape = &purged_shape,
     .tag = "Subscriptions",
     .summary = "Delete one dead letter",
     .refusals = "404 NOT_FOUND"},
    {.method = API_POST,
     .path = "/shared_groups/{topic}/dead_letters/retry",
     .scope = API_FINDING,
     .role = API_ADMIN,
     .run = retry,
     .answer = API_ONE,
     .shape = &retried_shape,
     .tag = "Subscriptions",
     .summary = "Move all dead letters back to the backlog",
     .refusals = "404 NOT_FOUND, 409 CONFLICT"},
    {.method = API_POST,
     .path = "/shared_groups/{topic}/dead_letters/{id}/retry",
     .scope = API_FINDING,
     .role = API_ADMIN,
     .run = retry,
     .answer = API_ONE,
     .shape = &retried_shape,
     .tag = "Subscriptions",
     .summary = "Move one dead letter back to the backlog",
     .refusals = "404 NOT_FOUND, 409 CONFLICT"},
    {0},
};
