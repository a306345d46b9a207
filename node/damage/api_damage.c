/* SPDX-License-Identifier: Apache-2.0 */
/* Lists and drops the damaged records of the nodes' own stores. */
#include "node/admin/api_call.h"
#include "node/damage/damage.h"
#include "node/admin/routes.h"

enum { DROP_LOOK_MS = 10 };

static void damage_list_run(struct api_call *c)
{
    json_t *rows = damage_rows(c->env->damage);
    for (size_t i = 0; i < json_array_size(rows); i++)
        json_put(json_array_get(rows, i), "node", json_of_str(api_node_name(c)));
    if (rows)
        api_reply(c, 200, rows);
    else
        api_fail(c, 503, "SERVICE_UNAVAILABLE", "The store cannot be read.");
}

static bool damage_drop_step(struct api_call *c)
{
    const struct damage_drop *drop = damage_last_drop(c->env->damage);
    if (drop->is_under_way)
        return true;
    if (drop->result == OK)
        api_reply(c, 200,
                  json_pack("{si si}", "dropped", drop->records, "left", damage_count(c->env->damage)));
    else
        api_fail(c, 503, "SERVICE_UNAVAILABLE", "The store takes no change: %s", err_name(drop->result));
    return false;
}

static void damage_drop_run(struct api_call *c)
{
    damage_drop_begin(c->env->damage);
    c->step = damage_drop_step;
    c->step_pause_ms = DROP_LOOK_MS;
}

API_SHAPE(damaged_shape, "damaged_record", API_HAS("node", STRING, "The node whose own store has the damage"),
          API_HAS("table", STRING, "The table of the store"),
          API_HAS("kind", STRING,
                  "What the record was, such as ban or retained_message; pages: a part of the table"),
          API_MAY("subject", STRING,
                  "The topic, client id or name that the key says; the key may be damaged too"),
          API_HAS("key", STRING, "The key in hex"), API_HAS("found_at", TIME, "When the damage was found"),
          API_HAS("in_store", BOOL, "False if the record has been deleted or replaced since"),
          API_HAS("restricts_access", BOOL, "Whether the record may have restricted access"));
API_SHAPE(damage_drop_shape, "damage_drop", API_HAS("dropped", INT, "The records that were given up"),
          API_HAS("left", INT, "What is still listed, such as damaged pages"));

const struct api_route api_routes_damage[] = {
    {.method = API_GET,
     .path = "/storage/damage",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = damage_list_run,
     .answer = API_LIST,
     .shape = &damaged_shape,
     .tag = "Nodes",
     .summary = "The damaged records that the nodes have found in their own stores",
     .refusals = "503 SERVICE_UNAVAILABLE"},
    {.method = API_DELETE,
     .path = "/nodes/{node}/storage/damage",
     .scope = API_NODE,
     .role = API_ADMIN,
     .run = damage_drop_run,
     .answer = API_ONE,
     .shape = &damage_drop_shape,
     .tag = "Nodes",
     .summary = "Delete the damaged records of a node's own store, and accept their loss",
     .refusals = "404 NOT_FOUND, 503 SERVICE_UNAVAILABLE"},
    {0},
};
