/* SPDX-License-Identifier: Apache-2.0 */
#include "node/backup/import_cost.h"

#include "node/admin/settings/setting_cost.h"
#include "node/io/devices/registry_store.h"
#include "node/rights/bans.h"
#include "node/users/devices.h"
#include "node/users/switch_table.h"
#include "proto/base/mem.h"

#include <stdlib.h>

struct import_cost {
    struct admin_env *env;
    json_t *change;
    struct setting_cost cost;
    bool is_abandoned;
};

struct import_cost *import_cost_new(struct admin_env *env)
{
    struct import_cost *i = mem_zalloc(sizeof *i);
    i->env = env;
    i->change = json_pack("{s{} s[] s{} s[]}", "settings", "devices", "switches", "bans");
    return i;
}

static void imported_device_note(struct import_cost *i, struct bytes entry)
{
    const struct bytes key = bytes_str((const char *)entry.p);
    struct registry_record m;
    if (!registry_entry_read(key, bytes_of(key.p + key.n + 1, entry.n - key.n - 1), &m))
        return;
    const struct registry_record *now = registry_find(i->env->conf.registry, m.kind, m.name);
    m.lineage = bytes_of(NULL, 0);
    if (!now || !bytes_eq(now->value, m.value) || now->is_superuser != m.is_superuser)
        json_push(json_object_get(i->change, "devices"), device_item(&m));
}

static void imported_bans_note(struct import_cost *i, struct bytes entry)
{
    struct rpc_arena *arena = rpc_arena_new();
    struct rpc_bans m;
    const uint32_t n = rpc_bans_read(&m, entry, arena) ? m.n : 0;
    for (uint32_t at = 0; at < n; at++)
        if (ban_is_on(&m.items[at], own_now_ms()))
            json_push(json_object_get(i->change, "bans"),
                      json_pack("{ss? so}", "as", ban_as_name(m.items[at].as), "who",
                                json_of_bytes(m.items[at].who)));
    rpc_arena_free(arena);
}

void import_cost_add(struct import_cost *i, enum dump_type type, struct bytes entry)
{
    if (type == DUMP_DEVICE)
        imported_device_note(i, entry);
    else if (type == DUMP_BANS)
        imported_bans_note(i, entry);
    else if (type == DUMP_SWITCH && !switch_is_on(i->env, switch_find(entry)))
        json_put(json_object_get(i->change, "switches"), switch_name(switch_find(entry)), json_true());
}

static void on_import_counted(void *arg)
{
    struct import_cost *i = arg;
    if (i->is_abandoned)
        import_cost_free(i);
}

void import_cost_begin(struct import_cost *i, const struct setting_import *settings)
{
    json_object_update(json_object_get(i->change, "settings"), settings->taken);
    setting_cost_begin(&i->cost, i->env->api, json_incref(i->change), on_import_counted, i);
}

bool import_cost_put(const struct import_cost *i, bool as_json, struct text *out)
{
    if (i->cost.waiting)
        return false;
    json_t *answer = setting_cost_put(&i->cost, json_object());
    if (as_json)
        json_line_put(out, json_incref(answer));
    else
        cost_lines_put(out, answer);
    json_decref(answer);
    return true;
}

void import_cost_free(struct import_cost *i)
{
    if (!i)
        return;
    i->is_abandoned = true;
    if (i->cost.waiting)
        return;
    setting_cost_fini(&i->cost);
    json_decref(i->change);
    free(i);
}
