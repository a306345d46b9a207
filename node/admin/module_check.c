/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/module_check.h"

#include <stdlib.h>

#include "node/admin/command.h"
#include "node/admin/kit/route.h"
#include "node/admin/routes.h"
#include "proto/base/mem.h"

static bool route_check(const struct api_route *r, struct text *why)
{
    struct api_params params;
    unsigned allowed;
    const bool is_first = api_route_find(r->method, r->path, &params, &allowed) == r;
    const char *fault = !is_first                                ? "is hidden by an earlier one"
                        : r->body && r->body_form == API_NOTHING ? "has a body, but no body_form"
                        : !r->role                               ? "has no role"
                                                                 : NULL;
    api_params_fini(&params);
    if (fault)
        text_printf(why, "the route %s %s %s", api_method_name(r->method), r->path, fault);
    return !fault;
}

/* Two rows may have the same words if they take different numbers of arguments. */
static bool command_check(const struct command *const *commands, size_t at, struct text *why)
{
    const struct command *m = commands[at];
    for (size_t i = 0; i < at; i++) {
        const struct command *other = commands[i];
        if (command_has_name_of(other, m) && other->args_min <= m->args_max &&
            m->args_min <= other->args_max) {
            text_printf(why, "the command %s %s has two rows", m->group, m->verb ? m->verb : "");
            return false;
        }
    }
    return true;
}

bool modules_check(struct text *why)
{
    const struct api_route *table;
    for (size_t t = 0; (table = api_table_at(t)); t++)
        for (const struct api_route *r = table; r->path; r++)
            if (!route_check(r, why))
                return false;
    const struct command **commands = NULL, *m;
    uint32_t cap = 0;
    bool is_sound = true;
    for (uint32_t i = 0; is_sound && (m = command_at(i)); i++) {
        commands = mem_room(commands, i, &cap, sizeof *commands);
        commands[i] = m;
        is_sound = command_check(commands, i, why);
    }
    free(commands);
    return is_sound;
}
