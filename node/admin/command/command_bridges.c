/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command.h"
#include "node/bridge/bridge_manager.h"

/* `covey ctl bridges`: the state of the bridges on this node. */

static void field_put(struct text *out, const char *name, const char *value)
{
    if (!*value)
        return;
    text_printf(out, " %s=\"", name);
    text_shown(out, bytes_str(value));
    text_add(out, "\"");
}

static void list(struct call *c)
{
    struct bridge_status s;
    const char *name;
    for (size_t i = 0; (name = bridge_manager_status_at(c->env->conf.bridges, i, &s)); i++) {
        const struct relay_counts *n = &s.counts;
        text_printf(&c->out, "%s %s server=%s out=%llu in=%llu dropped=%llu", name,
                    bridge_state_name(s.state), s.server, (unsigned long long)n->passed[SIDE_LOCAL],
                    (unsigned long long)n->passed[SIDE_REMOTE],
                    (unsigned long long)n->dropped[SIDE_LOCAL] + n->dropped[SIDE_REMOTE]);
        field_put(&c->out, "why", s.problem);
        field_put(&c->out, "last_drop", s.last_drop);
        text_add(&c->out, s.is_throttled ? " throttled=true\n" : "\n");
    }
}

const struct command commands_bridges[] = {
    {"bridges", "list", "", "List the bridges, with their state and counts on this node", 0, 0, COMMAND_LOOKS,
     list},
    {0},
};
