/* SPDX-License-Identifier: Apache-2.0 */
/* GET /fleet. Every node knows the whole cluster's devices, so the call waits for no other. */
#include "node/fleet/fleet.h"

#include "node/admin/api_call.h"
#include "node/users/device_call.h"

static const char *fleet_state_name(const struct fleet *f)
{
    const struct fleet_verdict *v = &f->verdict;
    if (!f->env->conf.fleet->is_enabled)
        return "off";
    if (v->is_alarm)
        return v->better_s ? "recovering" : "failing";
    return v->is_degraded ? "degraded" : v->working ? "ok" : "idle";
}

static void fleet_describe(struct api_call *c)
{
    const struct fleet *f = module_state(c->env, &fleet_module);
    const struct fleet_verdict *v = &f->verdict;
    const bool lists_changes = v->trouble_s && !v->better_s && c->who.role >= API_ADMIN;
    api_reply(c, 200,
              json_pack("{ss so so so sb ss* so* so so}", "state", fleet_state_name(f), "working",
                        json_of_u64(v->working), "failing", json_of_u64(v->failing), "publishing",
                        json_of_u64(v->publishing), "is_estimate", v->is_estimate, "kind",
                        v->failing ? fleet_kind_name(v->step) : NULL, "since",
                        v->trouble_s ? fleet_time_json(f, v->trouble_s * 1000ull) : NULL, "reasons",
                        c->env->conf.fleet->is_enabled ? fleet_reasons_list(f) : json_array(), "changes",
                        lists_changes ? fleet_changes_list(f) : json_array()));
}

API_SHAPE(fleet_reason_shape, "fleet_reason", API_HAS_WORD("kind", FLEET_KIND_NAMES, "What has failed"),
          API_HAS("reason", STRING, "Why"),
          API_HAS("count", INT, "How often, on all nodes, also for strangers"),
          API_HAS("first_at", TIME, "Since when"), API_HAS("last_at", TIME, "The last time"),
          API_HAS("clients", ARRAY, "Up to three client ids, or else user names or addresses"),
          API_HAS("is_cause", BOOL, "Whether it is of the kind at which the known devices fail"));
API_SHAPE(fleet_change_shape, "fleet_change",
          API_HAS_WORD("kind", "devices|setting|reload|restart", "devices: a user, an ACL or a switch"),
          API_HAS("id", STRING, "The id of /device_changes, the key of the setting, or the node"),
          API_HAS("at", TIME, "When"), API_HAS("can_undo", BOOL, "Whether it has an undo"),
          API_HAS("advice", STRING, "What has changed, and how to take it back"),
          API_MAY("changed", INT, "The users, ACLs and switches that have changed"),
          API_MAY_OF("changes", ARRAY, device_edit_shape, "Up to 20 of them"),
          API_MAY("names", ARRAY, "Of a reload or a restart: files and keys that have changed"));
API_SHAPE(fleet_shape, "fleet",
          API_HAS_WORD("state", "off|idle|ok|degraded|failing|recovering",
                       "The last two have the alarm devices_failing"),
          API_HAS("working", INT, "Active devices that get through"),
          API_HAS("publishing", INT, "Those of them that have published"),
          API_HAS("failing", INT, "Devices that worked before, and now fail"),
          API_HAS("is_estimate", BOOL, "Whether these numbers come from a sample"),
          API_MAY("kind", STRING, "The kind of reason for which most of them fail"),
          API_MAY("since", TIME, "Since when too many have failed"),
          API_HAS_OF("reasons", ARRAY, fleet_reason_shape, "Recent refusals, denials and drops"),
          API_HAS_OF("changes", ARRAY, fleet_change_shape,
                     "For administrators: the last changes before that time, the newest first"));

const struct api_route api_routes_fleet[] = {
    {.method = API_GET,
     .path = "/fleet",
     .role = API_VIEWER,
     .run = fleet_describe,
     .answer = API_ONE,
     .shape = &fleet_shape,
     .tag = "Devices",
     .summary = "Whether the devices get through, why not, and what has changed just before"},
    {0},
};
