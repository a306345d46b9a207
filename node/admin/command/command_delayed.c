/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command/api_request.h"
#include "node/admin/kit/delayed_walk.h"
#include "node/core/clock/own_time.h"

/* Messages of this node that are to be published later. */

static bool item_put(void *arg, const struct delayed_item *item)
{
    struct call *c = arg;
    struct text *out = &c->out;
    char when[TEXT_TIME_N];
    text_printf(out, "Delayed(%s, topic=", item->id);
    text_escaped(out, item->m.topic, ",()");
    text_printf(out, ", qos=%u, retain=%s, bytes=%u, publish_at=%s)\n", item->m.qos,
                item->m.retain ? "true" : "false", item->m.payload.n,
                text_time(when, own_time_shown(c->env->conf.node, item->when_ms)));
    return true;
}

static bool list_produce(struct call *c)
{
    return delayed_walk_piece(&c->listing.retained, item_put, c);
}

static void list(struct call *c)
{
    if (retained_walk_begin(&c->listing.retained, c->env->conf.store) == OK)
        c->produce = list_produce;
    else
        call_fail(c, "The store cannot be read.");
}

static void delete_refusal_put(struct call *c, const struct api_call *result)
{
    if (result->cause == ERR_INVALID)
        call_fail(c, "Not the id of a delayed message.");
    else if (result->status == 404)
        call_not_found(c);
    else
        api_refusal_put(c, result, NULL);
}

static void delete (struct call *c)
{
    API_REQUEST(c, API_DELETE, "/mqtt/delayed/messages/{node}/{msgid}",
                .params = {node_conf(c->env->conf.node)->name, c->args[0]},
                .refusal_put = delete_refusal_put);
}

const struct command commands_delayed[] = {
    {"delayed", "list", "", "List the delayed messages that wait on this node", 0, 0, COMMAND_LOOKS,
     .run = list},
    {"delayed", "delete", "<id>", "Delete a delayed message", 1, 1, COMMAND_CHANGES | COMMAND_FINDS,
     .run = delete, .does = "delete/Deleted 1 delayed message ({0})",
     COMMAND_ASKS("Delayed messages in all", "/mqtt/delayed/messages", "topic")},
    {0},
};
