/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command/api_request.h"
#include "proto/topic/topic.h"

static void info(struct call *c)
{
    writer_flush(c->env->conf.writer);
    const uint64_t count = store_count(c->env->conf.store, STORE_RETAINED);
    if (call_has(c, "--json"))
        call_row_put(c, json_pack("{so}", "count", json_of_u64(count)));
    else
        text_printf(&c->out, "Number of retained messages: %llu\n", (unsigned long long)count);
}

/* Those that match the first argument, all without one: an operator wants to see those under $ too. */
static bool walk(struct call *c, bool (*fn)(void *arg, struct bytes topic, struct bytes record))
{
    return retained_walk_piece(&c->listing.retained, c->args_n ? bytes_str(c->args[0]) : bytes_of(NULL, 0),
                               fn, c);
}

static bool reader_open(struct call *c)
{
    struct topic_filter f;
    if (c->args_n && (topic_filter_parse(bytes_str(c->args[0]), 0, &f) != TOPIC_OK || f.group.n)) {
        call_fail(c, "Not a topic or topic filter.");
        return false;
    }
    writer_flush(c->env->conf.writer);
    if (retained_walk_begin(&c->listing.retained, c->env->conf.store) != OK) {
        call_fail(c, "The store cannot be read.");
        return false;
    }
    return true;
}

/* ---- topics --------------------------------------------------------------------------------------- */

static bool topic_put(void *arg, struct bytes topic, struct bytes record)
{
    struct call *c = arg;
    (void)record;
    text_escaped(&c->out, topic, "");
    text_add(&c->out, "\n");
    return true;
}

static bool topics_produce(struct call *c)
{
    return walk(c, topic_put);
}

static void topics(struct call *c)
{
    if (reader_open(c))
        c->produce = topics_produce;
}

/* ---- clean ---------------------------------------------------------------------------------------- */

static void cleaned_put(struct call *c, const struct api_call *result)
{
    text_printf(&c->out, "Cleaned %llu retained messages\n", (unsigned long long)result->deleted_n);
}

static void clean(struct call *c)
{
    static const struct api_wording wordings[] = {{"topic: ", "Not a topic or topic filter."}, {0}};
    json_t *query = c->args_n ? json_pack("{so}", "topic", api_request_word(c->args[0])) : NULL;
    API_REQUEST(c, API_DELETE, "/mqtt/retainer/messages", .query = query, .put = cleaned_put,
                .wordings = wordings);
}

const struct command commands_retainer[] = {
    {"retainer", "info", "", "Show how many retained messages there are", 0, 0, COMMAND_ROWS, .run = info},
    {"retainer", "topics", "[<filter>]", "List the topics of retained messages", 0, 1, COMMAND_LOOKS,
     .run = topics},
    {"retainer", "clean", "[<topic or filter>]",
     "Delete retained messages on all nodes: those that match, or all", 0, 1, COMMAND_CHANGES, .run = clean,
     .does = "delete the retained messages of {0}, on all nodes|delete all retained messages, on all nodes",
     COMMAND_ASKS("Messages that match", "/mqtt/retainer/messages", "topic", .query = {"topic={0}"})},
    {0},
};
