/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command.h"
#include "node/admin/reload.h"

/* The configuration, read again. */

static void changes_put(struct call *c, const char *what, const struct admin_change *v, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        text_printf(&c->out, "%s %s: ", what, v[i].key);
        text_shown(&c->out, bytes_str(v[i].before));
        text_add(&c->out, " -> ");
        text_shown(&c->out, bytes_str(v[i].after));
        text_add(&c->out, "\n");
    }
}

static void reload(struct call *c)
{
    if (c->args_n && !call_has(c, "--all-nodes")) {
        call_fail(c, "Usage: reload [--all-nodes]");
        return;
    }
    const struct admin_reload *r = admin_reload(c->env);
    if (c->args_n)
        text_printf(&c->out, "%s:\n", node_conf(c->env->conf.node)->name);
    if (!r->is_good) {
        c->status = 1;
        text_add(&c->out, r->fault);
        text_add(&c->out, "Nothing has changed.\n");
        return;
    }
    changes_put(c, "changed", r->changed, r->changed_n);
    changes_put(c, "restart", r->restart, r->restart_n);
    text_printf(&c->out, "%zu changed, %zu need%s a restart\n", r->changed_n, r->restart_n,
                r->restart_n == 1 ? "s" : "");
}

const struct command commands_reload[] = {
    {"reload", NULL, "[--all-nodes]", "Read the configuration, users, ACL and certificates again", 0, 1,
     COMMAND_CHANGES | COMMAND_NODES | COMMAND_NEEDS_ALL, reload},
    {"conf", "reload", "[--all-nodes]", "Same as reload", 0, 1,
     COMMAND_CHANGES | COMMAND_NODES | COMMAND_NEEDS_ALL, reload},
    {0},
};
