/* SPDX-License-Identifier: Apache-2.0 */
/* `covey ctl tenants`. */
#include "node/admin/command/api_request.h"

static void tenants_list(struct call *c)
{
    api_request_named(c, API_GET, "/tenants", NULL, NULL);
}

static void counts_put(struct call *c, const struct api_call *result)
{
    const char *name;
    json_t *value;
    json_object_foreach (result->answer, name, value)
        if (json_is_integer(value))
            text_printf(&c->out, "%s: %lld\n", name, json_integer_value(value));
}

static void tenant_put(struct call *c, const struct api_call *result)
{
    json_t *limits = json_object_get(result->answer, "limits"), *row;
    size_t i;
    counts_put(c, result);
    json_array_foreach (limits, i, row)
        if (bytes_eq(json_bytes(row, "scope"), bytes_str("tenant")))
            text_printf(&c->out, "limits.tenant.%s: %lld of %lld\n", json_str(row, "limit"),
                        (long long)json_int(row, "used", 0), (long long)json_int(row, "max", 0));
}

static void tenants_show(struct call *c)
{
    API_REQUEST(c, API_GET, "/tenants/{tenant}", .params = {c->args[0]}, .put = tenant_put);
}

static void tenants_kick(struct call *c)
{
    API_REQUEST(c, API_POST, "/tenants/{tenant}/disconnect", .params = {c->args[0]}, .put = counts_put);
}

const struct command commands_tenants[] = {
    {"tenants", "list", "", "List the tenants that have sessions", 0, 0, COMMAND_LOOKS, .run = tenants_list},
    {"tenants", "show", "<tenant>", "Show a tenant's sessions, and its usage of the limits", 1, 1,
     COMMAND_LOOKS, .run = tenants_show},
    {"tenants", "kick", "<tenant>",
     "Disconnect a tenant's clients; \"ban add tenant <tenant>\" keeps them out", 1, 1, COMMAND_CHANGES,
     .run = tenants_kick, .does = "disconnect/Disconnected the clients of the tenant {0}, on all nodes",
     COMMAND_ASKS("Connected clients", "/clients", "clientid",
                  .query = {"conn_state=connected", "tenant={0}"})},
    {0},
};
