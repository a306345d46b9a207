/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/change/costs.h"

#include "node/admin/kit/ask.h"
#include "node/admin/settings/cost_count.h"
#include "node/admin/settings/setting_cost.h"
#include "node/core/access/reserved_id.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"

struct id_census {
    const struct settings *before, *after;
    json_t *counts;
    uint32_t next; /* the slot at which the next slice begins; 0 after the last one */
};

/* A fleet may have the prefix of tenants, so only its first ids are named. */
static void reserved_ids_visit(struct shard *sh, void *arg)
{
    enum { NAMED_IDS_MAX = 10, SLICE_SLOTS = 4096 };
    struct id_census *census = arg;
    const uint32_t from = census->next, end = from + SLICE_SLOTS;
    census->next = end < sh->session_slots.n ? end : 0;
    for (uint32_t i = from; i < end && i < sh->session_slots.n; i++) {
        const struct session *s = slotmap_at(&sh->session_slots, i);
        if (!s || !session_id_reservation(census->after, s) || session_id_reservation(census->before, s) ||
            session_is_inactive(s))
            continue;
        const json_t *named = json_object_get(census->counts, cost_kind_name(COST_CLIENT_ID_RESERVED));
        const bool is_named =
            !client_id_has_tenant_prefix(session_id(s)) || json_object_size(named) < NAMED_IDS_MAX;
        cost_add(census->counts, COST_CLIENT_ID_RESERVED,
                 is_named ? session_id(s) : bytes_str(TENANT_ID_PREFIX "..."), 1);
    }
}

json_t *change_costs_count(const struct admin_env *env, const struct generation *now,
                           const struct generation *next)
{
    json_t *counts = json_object();
    for (const struct config_section *s = next->conf->sections, *old = now->conf->sections; s->of;
         s++, old++) {
        const struct section_change change = {json_loads(old->text, 0, NULL), json_loads(s->text, 0, NULL),
                                              &now->settings, &next->settings};
        if (s->of->count_cost)
            s->of->count_cost(env, &change, counts);
        if (s->of->report)
            json_put(counts, s->of->report_name, s->of->report(env));
        json_decref(change.before);
        json_decref(change.after);
    }
    struct id_census census = {&now->settings, &next->settings, counts, 0};
    if (settings_reserve_more_ids(census.before, census.after))
        for (uint32_t i = 0; i < io_workers(env->conf.io); i++)
            do
                shard_ask(env->conf.io, i, reserved_ids_visit, &census);
            while (census.next);
    return counts;
}

void change_costs_warn(const struct admin_env *env, const struct generation *now,
                       const struct generation *next, struct change_plan *plan)
{
    json_t *counts = change_costs_count(env, now, next);
    json_t *rows = setting_cost_rows(counts);
    for (size_t i = 0; i < json_array_size(rows); i++)
        plan_warn(plan, "%s", json_str(json_array_get(rows, i), "text"));
    json_decref(rows);
    json_decref(counts);
}
