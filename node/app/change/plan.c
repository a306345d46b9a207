/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/change/plan.h"

#include "node/admin/secrets/setting_section.h"
#include "node/admin/settings/setting_binding.h"
#include "node/admin/settings/setting_table.h"
#include "node/app/change/costs.h"
#include "node/app/tenants_loss.h"
#include "proto/base/mem.h"
#include "proto/rpc/version.h"

#include <stdlib.h>

struct planning {
    const struct admin_env *env;
    const struct config_change *change;
    const struct config *now, *next;
    json_t *before, *after; /* the values of all cluster settings; NULL for a reload */
    struct change_plan plan;
};

/* ---- tenants ---- */

/* This refusal stops a reload too, as it would stop a start. */
static void tenants_rule(struct planning *p)
{
    enum tenants_change how = TENANTS_RELOAD;
    const char *key;
    json_t *state;
    json_object_foreach (p->change->keys, key, state) {
        if (setting_is_set(state) && p->change->way != CHANGE_UNDO)
            how = p->change->way == CHANGE_IMPORT ? TENANTS_IMPORT : TENANTS_SET;
        if (how == TENANTS_IMPORT && tenants_loss_in_setting(p->before, key, json_object_get(p->after, key)))
            plan_refuse(&p->plan, "it would turn tenants off");
    }
    const char *loss = tenants_loss_check(p->now, p->next, how);
    if (loss && !p->plan.refusal)
        p->plan.refusal = mem_text(loss);
}

/* ---- secrets ---- */

static void secrets_rule(struct planning *p, const char *key)
{
    char *fault = setting_binding_check(
        &(struct setting_change_view){key, p->change, p->before, p->after, p->env->conf.key_is_secret});
    if (fault)
        plan_refuse(&p->plan, "%s", fault);
    free(fault);
}

/* ---- releases ---- */

/* Returns the flags of all keys that the value sets. The flags of a section concern only its members. */
static uint32_t value_flags(const char *path, json_t *value, struct config_arena *arena)
{
    const struct config_key *key = config_key_find(path);
    const struct setting_section *section = setting_member_section(path);
    if (key)
        return key->section ? 0 : key->flags;
    const struct schema schema = section ? section->schema() : (struct schema){0};
    uint32_t flags = section ? section->flags : 0;
    const char *name;
    json_t *field;
    json_object_foreach (value, name, field) {
        if (!section)
            flags |= value_flags(config_arena_printf(arena, "%s.%s", path, name), field, arena);
        else if (schema_find(&schema, name))
            flags |= schema_find(&schema, name)->flags;
    }
    return flags;
}

static uint32_t releases_lacking(uint64_t features)
{
    return (rpc_features_have_0_4(features) ? 0u : SETTING_SINCE_0_4) |
           (features & RPC_FEATURE_OWNER_KINDS ? 0u : SETTING_SINCE_0_5);
}

/* A node that is down does not count, because it would block the change. */
static void release_rule(struct planning *p, const char *key)
{
    json_t *value = json_object_get(p->after, key);
    const uint32_t needed = value ? value_flags(key, value, p->next->arena) & releases_lacking(0) : 0;
    struct mesh_info info = {0};
    if (needed && cluster_view_info(p->env->conf.cluster, &info))
        for (uint32_t i = 0; i < info.peers_n; i++)
            if (info.peers[i].is_linked && needed & releases_lacking(info.peers[i].features))
                plan_refuse(&p->plan, "%s: the node %s cannot use this setting: upgrade it first", key,
                            info.peers[i].member.name);
    free(info.peers);
}

/* ---- the modules' sections ---- */

static void on_member_advice(void *plan, const struct schema_problem *problem)
{
    if (problem->level == SCHEMA_ADVICE)
        plan_warn(plan, "%s: %s", problem->path, problem->message);
}

/* Imports and reloads wait for no other node, so they have only this node's report. */
static void member_rule(struct planning *p, const struct setting_section *s, struct member_change member)
{
    const struct schema schema = s->schema();
    struct schema_report advice = {.on_problem = on_member_advice, .ctx = &p->plan};
    snprintf(advice.prefix, sizeof advice.prefix, "%s", member.key);
    if (member.after)
        schema_check(&schema, member.after, &advice);
    const bool lacks_report = s->report && member.after && !p->change->reports;
    if (lacks_report && (p->change->way == CHANGE_SET || p->change->way == CHANGE_UNDO)) {
        p->plan.needs_reports = true;
    } else if (s->check_change) {
        json_t *own = lacks_report ? s->report(p->env) : NULL;
        member.reported =
            json_object_get(own ? own : json_object_get(p->change->reports, s->report_name), member.name);
        s->check_change(p->env, &member, &p->plan);
        json_decref(own);
    }
}

/* A member that is set counts even where this node's file overrides it. An edit of the file that has not been
 * reloaded does not count against a change of another key. */
static void section_rule(struct planning *p, const struct config_section *now,
                         const struct config_section *next)
{
    const bool is_whole = p->change->way == CHANGE_RELOAD || json_object_get(p->change->keys, now->of->key);
    json_t *before = json_loads(now->text, 0, NULL), *after = json_loads(next->text, 0, NULL),
           *names = json_object(), *each;
    const char *name;
    json_object_update(names, before);
    json_object_update(names, after);
    json_object_foreach (names, name, each) {
        const char *key = config_arena_printf(p->next->arena, "%s.%s", now->of->key, name);
        const struct member_change member = {
            key, name, json_object_get(before, name),
            is_whole ? json_object_get(after, name) : json_object_get(p->after, key), NULL};
        if (is_whole ? !json_equal(member.before, member.after)
                     : json_object_get(p->change->keys, key) != NULL)
            member_rule(p, now->of, member);
    }
    json_decref(names);
    json_decref(after);
    json_decref(before);
}

/* ---- the plan ---- */

static void rules_apply(struct planning *p)
{
    const char *key;
    json_t *state;
    tenants_rule(p);
    json_object_foreach (p->change->keys, key, state) {
        secrets_rule(p, key);
        release_rule(p, key);
    }
    for (size_t i = 0; p->now->sections[i].of; i++)
        section_rule(p, &p->now->sections[i], &p->next->sections[i]);
}

/* An export may have keys that only other nodes use, so an import does not try them against this one. */
struct change_plan plan_of_change(const struct admin_env *env, struct candidate_request request,
                                  const struct config_change *change)
{
    struct planning p = {env,
                         change,
                         request.now,
                         .before = setting_values_with(env->stored_settings, NULL),
                         .after = setting_values_with(env->stored_settings, change->keys),
                         .plan.way = change->way};
    request.stored = p.after;
    request.keys = change->keys;
    request.tries_keys = change->way != CHANGE_IMPORT;
    struct candidate next = candidate_of_change(request);
    p.next = next.conf;
    if (next.fault)
        p.plan.refusal = mem_dup(next.fault, strcspn(next.fault, "\n"));
    else
        rules_apply(&p);
    candidate_fini(&next);
    json_decref(p.after);
    json_decref(p.before);
    return p.plan;
}

struct change_plan plan_of_reload(const struct admin_env *env, const struct generation *now,
                                  const struct generation *next)
{
    const struct config_change change = {.way = CHANGE_RELOAD};
    struct planning p = {env, &change, now->conf, next->conf, .plan.way = change.way};
    if (now == next)
        return p.plan;
    rules_apply(&p);
    change_costs_warn(env, now, next, &p.plan);
    return p.plan;
}
