/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command/api_request.h"
#include "node/admin/settings/setting_change.h"

/* `covey ctl bridges`: the state of the bridges on this node, and their test and pause. */

static void field_put(struct text *out, const char *name, const char *value)
{
    if (!value)
        return;
    text_printf(out, " %s=\"", name);
    text_shown(out, bytes_str(value));
    text_add(out, "\"");
}

static void bridge_put(struct call *c, const json_t *row)
{
    text_printf(&c->out, "%s %s server=%s out=%lld in=%lld dropped=%lld", json_str(row, "name"),
                json_str(row, "state"), json_str(row, "server"), (long long)json_int(row, "out", 0),
                (long long)json_int(row, "in", 0), (long long)json_int(row, "dropped", 0));
    field_put(&c->out, "why", json_str(row, "error"));
    field_put(&c->out, "last_drop", json_str(row, "last_drop"));
    text_add(&c->out, json_bool(row, "throttled", false) ? " throttled=true\n" : "\n");
}

static void list(struct call *c)
{
    API_REQUEST(c, API_GET, "/bridges", .is_local = true, .row_put = bridge_put);
}

static void bridges_test(struct call *c)
{
    api_request_named(c, API_POST, "/bridges/{}/test", json_object(), NULL);
}

static void bridges_pause(struct call *c)
{
    api_request_named(c, API_POST, "/bridges/{}/pause", NULL, setting_outcome_put);
}

static void bridges_resume(struct call *c)
{
    api_request_named(c, API_POST, "/bridges/{}/resume", NULL, setting_outcome_put);
}

const struct command commands_bridges[] = {
    {"bridges", "list", "", "List the bridges, with their state and counts on this node", 0, 0, COMMAND_LOOKS,
     .run = list},
    {"bridges", "test", "<name>", "Try the login at each server of a bridge, from this node", 1, 1,
     COMMAND_LOOKS, .run = bridges_test},
    {"bridges", "pause", "<name>", "Disconnect a bridge, which keeps queueing its messages", 1, 1,
     COMMAND_CHANGES | COMMAND_REPLICATES, .run = bridges_pause, .does = "pause/Paused the bridge {0}"},
    {"bridges", "resume", "<name>", "Let a paused bridge connect again", 1, 1,
     COMMAND_CHANGES | COMMAND_REPLICATES, .run = bridges_resume, .does = "resume/Resumed the bridge {0}"},
    {0},
};
