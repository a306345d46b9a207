/* SPDX-License-Identifier: Apache-2.0 */
/* `covey ctl storage damage` and `covey ctl storage drop-damaged`. */
#include "node/admin/command/api_request.h"

#include <stdlib.h>

static void damaged_line_put(struct text *out, const json_t *row)
{
    text_shown(out, json_bytes(row, "node"));
    text_add(out, " table=");
    text_shown(out, json_bytes(row, "table"));
    text_add(out, " kind=");
    text_shown(out, json_bytes(row, "kind"));
    if (json_str(row, "subject")) {
        text_add(out, " subject=\"");
        text_escaped(out, json_bytes(row, "subject"), "");
        text_add(out, "\"");
    }
    text_add(out, " found=");
    text_shown(out, json_bytes(row, "found_at"));
    text_add(out, json_bool(row, "in_store", true) ? "" : " (no longer in the store)");
    text_add(out, json_bool(row, "restricts_access", false) ? " (may restrict access)\n" : "\n");
}

static void damage_list_put(struct call *c, const json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++)
        damaged_line_put(&c->out, json_array_get(rows, i));
    if (!json_array_size(rows))
        text_add(&c->out, "No damage has been found.\n");
}

void command_storage_damage(struct call *c)
{
    api_request_named(c, API_GET, "/storage/damage", NULL, damage_list_put);
}

static void damage_drop_put(struct call *c, const json_t *answer)
{
    text_printf(&c->out, "Dropped %lld damaged records.\n", (long long)json_int(answer, "dropped", 0));
    if (json_int(answer, "left", 0))
        call_fail(c, "Some damage is left: see covey ctl storage damage. For damaged pages, stop the node "
                     "and run covey salvage.");
}

void command_storage_drop_damaged(struct call *c)
{
    char *path = api_path_fill("/nodes/{}/storage/damage", node_conf(c->env->conf.node)->name);
    api_request_named(c, API_DELETE, path, NULL, damage_drop_put);
    free(path);
}
