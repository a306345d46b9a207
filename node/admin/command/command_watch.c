/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command/api_request.h"
#include "proto/base/check.h"

#include <stdio.h>

/* What is looked at by topic, and who is slow. */

/* ---- topic metrics -------------------------------------------------------------------------------- */

static void metric_put(struct call *c, const json_t *row)
{
    static const char *const counts[] = {"in",       "out",     "qos0.in",  "qos0.out", "qos1.in",
                                         "qos1.out", "qos2.in", "qos2.out", "dropped"};
    char name[40], since[TEXT_TIME_N];
    text_add(&c->out, "TopicMetrics(");
    text_escaped(&c->out, json_bytes(row, "topic"), ",()");
    for (size_t i = 0; i < array_len(counts); i++) {
        snprintf(name, sizeof name, "messages.%s.count", counts[i]);
        text_printf(&c->out, ", messages.%s=%lld", counts[i],
                    (long long)json_int(json_object_get(row, "metrics"), name, 0));
    }
    text_printf(&c->out, ", since=%s)\n", text_time(since, api_answer_time(row, "create_time")));
}

static void metrics_list(struct call *c)
{
    API_REQUEST(c, API_GET, "/mqtt/topic_metrics", .is_local = true, .row_put = metric_put);
}

/* A topic that is registered already counts from zero again. */
static void register_refusal_put(struct call *c, const struct api_call *result)
{
    static const struct api_wording wordings[] = {{"topic: ", "{}"}, {0}};
    if (bytes_eq(json_bytes(result->answer, "code"), bytes_str("ALREADY_EXISTS")))
        API_REQUEST(c, API_PUT, "/mqtt/topic_metrics",
                    .body = json_pack("{so ss}", "topic", api_request_word(c->args[0]), "action", "reset"));
    else
        api_refusal_put(c, result, wordings);
}

static void metrics_register(struct call *c)
{
    API_REQUEST(c, API_POST, "/mqtt/topic_metrics",
                .body = json_pack("{so}", "topic", api_request_word(c->args[0])),
                .refusal_put = register_refusal_put);
    if (c->is_remote) { /* the node that was asked answers for all */
        c->out.n = 0;
        c->status = 0;
    }
}

static void metrics_unregister(struct call *c)
{
    API_REQUEST(c, API_DELETE, "/mqtt/topic_metrics/{topic}", .params = {c->args[0]}, .says_not_found = true);
}

/* ---- slow subscribers ----------------------------------------------------------------------------- */

static void slow_put(struct call *c, const json_t *row)
{
    struct text *out = &c->out;
    char last[TEXT_TIME_N];
    text_add(out, "SlowSub(clientid=");
    text_escaped(out, json_bytes(row, "clientid"), ",()");
    text_add(out, ", topic=");
    text_escaped(out, json_bytes(row, "topic"), ",()");
    text_printf(out, ", timespan=%lld, last_update_time=%s)\n", (long long)json_int(row, "timespan", 0),
                text_time(last, api_answer_time(row, "last_update_time")));
}

static void slow_list(struct call *c)
{
    API_REQUEST(c, API_GET, "/slow_subscriptions", .is_local = true, .row_put = slow_put);
}

static void slow_clear(struct call *c)
{
    API_REQUEST(c, API_DELETE, "/slow_subscriptions");
}

const struct command commands_watch[] = {
    {"topic_metrics", "list", "", "Show how many messages the counted topics had", 0, 0, COMMAND_LOOKS,
     .run = metrics_list},
    {"topic_metrics", "register", "<topic>", "Count the messages of a topic on all nodes, until they stop", 1,
     1, COMMAND_CHANGES | COMMAND_LISTS, .run = metrics_register,
     .does = "start/Started counting the messages of {0}"},
    {"topic_metrics", "unregister", "<topic>", "Stop counting the messages of a topic on all nodes", 1, 1,
     COMMAND_CHANGES, .run = metrics_unregister, .does = "delete/Deleted the counters of {0}",
     COMMAND_ASKS("Counted topics of this name", "/mqtt/topic_metrics", "topic", .is_whole = true)},
    {"slow_subs", "list", "", "List the clients that took longest to acknowledge a message", 0, 0,
     COMMAND_LOOKS, .run = slow_list},
    {"slow_subs", "clear", "", "Empty the list of slow clients on all nodes", 0, 0, COMMAND_CHANGES,
     .run = slow_clear, .does = "empty/Emptied the list of slow clients",
     COMMAND_ASKS("Entries", "/slow_subscriptions", "clientid")},
    {0},
};
