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

static json_t *row_of(const char *name, const struct bridge_status *s)
{
    json_t *o = json_object();
    json_put(o, "name", json_of_str(name));
    json_put(o, "state", json_of_str(bridge_state_name(s->state)));
    json_put(o, "server", json_of_str(s->server));
    json_put(o, "out", json_of_u64(s->counts.passed[SIDE_LOCAL]));
    json_put(o, "in", json_of_u64(s->counts.passed[SIDE_REMOTE]));
    json_put(o, "dropped", json_of_u64(s->counts.dropped[SIDE_LOCAL] + s->counts.dropped[SIDE_REMOTE]));
    json_put(o, "why", json_of_str(s->problem));
    json_put(o, "last_drop", json_of_str(s->last_drop));
    return o;
}

static void list(struct call *c)
{
    struct bridge_status s;
    const char *name;
    for (size_t i = 0; (name = bridge_manager_status_at(c->env->conf.bridges, i, &s)); i++) {
        const struct relay_counts *n = &s.counts;
        if (call_has(c, "--json")) {
            call_row_put(c, row_of(name, &s));
            continue;
        }
        text_printf(&c->out, "%s %s server=%s out=%llu in=%llu dropped=%llu", name,
                    bridge_state_name(s.state), s.server, (unsigned long long)n->passed[SIDE_LOCAL],
                    (unsigned long long)n->passed[SIDE_REMOTE],
                    (unsigned long long)n->dropped[SIDE_LOCAL] + n->dropped[SIDE_REMOTE]);
        field_put(&c->out, "why", s.problem);
        field_put(&c->out, "last_drop", s.last_drop);
        text_add(&c->out, "\n");
    }
}

const struct command commands_bridges[] = {
    {"bridges", "list", "", "List the bridges, with their state and counts on this node", 0, 0,
     COMMAND_NODES | COMMAND_JSON, list},
    {0},
};
