/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command/api_request.h"
#include "node/admin/reload.h"
#include "node/admin/secrets/setting_section.h"

/* The configuration, read again. */

static void changes_put(struct call *c, const char *what, const json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        text_printf(&c->out, "%s %s: ", what, json_str(row, "key"));
        text_shown(&c->out, json_bytes(row, "before"));
        text_add(&c->out, " -> ");
        text_shown(&c->out, json_bytes(row, "after"));
        text_add(&c->out, "\n");
    }
}

/* Other settings that are left out only raise their alarm, since a line would change released output. */
static void closed_sections_put(struct call *c)
{
    const char *key;
    json_t *fault;
    json_object_foreach ((json_t *)(uintptr_t)c->env->conf.setting_faults, key, fault) {
        const struct setting_section *s = setting_member_section(key);
        if (!s || !s->closed)
            continue;
        text_printf(&c->out, "Warning: %s, as %s is left out: ", s->closed, key);
        text_shown(&c->out, bytes_str(json_string_value(fault)));
        text_add(&c->out, "\n");
    }
}

static void reloaded_put(struct call *c, const struct api_call *result)
{
    const json_t *changed = json_object_get(result->answer, "changed");
    const json_t *restart = json_object_get(result->answer, "needs_restart");
    changes_put(c, "changed", changed);
    changes_put(c, "restart", restart);
    closed_sections_put(c);
    cautions_put(&c->out, json_object_get(result->answer, "warnings"));
    text_printf(&c->out, "%zu changed, %zu need%s a restart\n", json_array_size(changed),
                json_array_size(restart), json_array_size(restart) == 1 ? "s" : "");
}

static void reload(struct call *c)
{
    static const struct api_wording wordings[] = {
        {RELOAD_PARTLY "\n", "{}" RELOAD_PARTLY}, {"", "{}Nothing has changed."}, {0}};
    if (call_has(c, "--all-nodes"))
        text_printf(&c->out, "%s:\n", node_conf(c->env->conf.node)->name);
    API_REQUEST(c, API_POST, "/configs/reload", .put = reloaded_put, .wordings = wordings);
}

const struct command commands_reload[] = {
    {"reload", NULL, "[--all-nodes]", "Read the configuration, users, ACL and certificates again", 0, 1,
     COMMAND_CHANGES | COMMAND_NODES | COMMAND_NEEDS_ALL, .run = reload, .warning = CHANGE_CAUTION,
     .does = "reload/Reloaded the configuration", .misuse = "Usage: reload [--all-nodes]"},
    {"conf", "reload", "[--all-nodes]", "Same as reload", 0, 1,
     COMMAND_CHANGES | COMMAND_NODES | COMMAND_NEEDS_ALL, .run = reload, .warning = CHANGE_CAUTION,
     .does = "reload/Reloaded the configuration", .misuse = "Usage: reload [--all-nodes]"},
    {0},
};
