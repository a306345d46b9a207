/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/admin/rule_registry.h"

#include "node/admin/kit/alarms.h"
#include "node/admin/kit/ask.h"
#include "node/rules/admin/own_keys.h"
#include "node/rules/admin/records.h"
#include "node/rules/admin/rule_listeners.h"
#include "node/core/node.h"
#include "node/rules/engine/ruleset.h"
#include "node/rules/engine/shard_rules.h"
#include "node/rules/connectors/source_manager.h"
#include "node/rules/connectors/action_manager.h"
#include "node/rules/host/host.h"
#include "node/schema/schema_check.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

#include <stdlib.h>

/* The records of one kind: rules, connectors, actions or sources. Each member is {id: record}. */
struct section {
    json_t *config; /* from the configuration file */
    json_t *stored; /* from the API */
    json_t *all;    /* the union; `config` wins where both have an id */
};

struct rule_registry {
    struct rule_registry_conf conf;
    struct io *io; /* NULL while the workers are not running */
    struct section sections[ACCOUNT_KINDS];
    struct action_manager *action_manager;
    struct source_manager *source_manager;
    struct rule_entry *v;
    uint32_t n;
    json_t *index_of; /* {id: index in v} */
    struct rule_listeners listeners;
    json_t *own_keys, *usable_connectors, *withheld_keys;
};

enum { KINDS = 4 };
static const enum account_kind kinds[KINDS] = {ACCOUNT_RULE, ACCOUNT_CONNECTOR, ACCOUNT_ACTION,
                                               ACCOUNT_SOURCE};

/* ---- one rule ------------------------------------------------------------------------------------- */

static struct rule *rule_compile(const char *id, const json_t *record, uint32_t shards,
                                 struct rule_counters *counters, char error[RULE_ERROR_MAX])
{
    size_t n;
    json_t *whole = json_copy((json_t *)(uintptr_t)record);
    json_put(whole, "id", json_of_str(id));
    char *text = json_text(whole, &n);
    struct rule *r = rule_read(bytes_of(text, n), shards, counters, error);
    free(text);
    json_decref(whole);
    return r;
}

struct rule *rule_from_record(const char *id, const json_t *record, uint32_t shards,
                              struct rule_counters *counters, char error[RULE_ERROR_MAX])
{
    struct rule *r = rule_compile(id, record, shards, counters, error);
    if (!r || !*r->warning)
        return r;
    memcpy(error, r->warning, RULE_ERROR_MAX);
    rule_unref(r);
    return NULL;
}

bool rule_record_check(const char *id, const json_t *record, struct schema_report *report)
{
    char error[RULE_ERROR_MAX];
    struct sql_error problem;
    struct rule *r = rule_compile(id, record, 1, NULL, error);
    if (!r)
        return schema_report_fatal(report, error);
    if (*r->warning &&
        !json_equal(json_object_get(record, "actions"), json_object_get(report->previous, "actions")))
        schema_report_add(report, SCHEMA_BAD_VALUE, "", "%s", r->warning);
    const bool is_valid = rule_host_validate(r->sql, &problem);
    if (!is_valid)
        schema_report_add(report, SCHEMA_FATAL, "sql", "line %u, column %u: %s", problem.span.line,
                          problem.span.column, problem.text);
    rule_unref(r);
    return is_valid;
}

bool rule_record_validate(const char *id, const json_t *record, const json_t *before,
                          char error[RULE_ERROR_MAX])
{
    struct schema_report report = {.refuses_from = SCHEMA_BAD_VALUE, .previous = before};
    if (record_is_switched_off(record, before))
        return true;
    rule_record_check(id, record, &report);
    snprintf(error, RULE_ERROR_MAX, "%.*s", RULE_ERROR_MAX - 1, report.refusal);
    return !*error;
}

/* ---- the configuration file ------------------------------------------------------------------------- */

static const char *text_of(const struct rule_registry_texts *t, enum account_kind kind)
{
    return kind == ACCOUNT_RULE        ? t->rules
           : kind == ACCOUNT_CONNECTOR ? t->connectors
           : kind == ACCOUNT_ACTION    ? t->actions
                                       : t->sources;
}

const struct rule_entry *rule_registry_find(const struct rule_registry *b, const char *id)
{
    const json_t *at = json_object_get(b->index_of, id);
    return at ? &b->v[json_integer_value(at)] : NULL;
}

void rule_registry_sample_rates(struct rule_registry *b)
{
    for (uint32_t i = 0; i < b->n; i++)
        if (b->v[i].rule)
            rate_sample(b->v[i].rule);
}

void rule_registry_on_alarm(void *ctx, const struct alarm *m)
{
    const struct rule_registry *b = ctx;
    if (!b->io || !b->n)
        return;
    struct rules_alarm *a = mem_zalloc(sizeof *a);
    snprintf(a->name, sizeof a->name, "%s", m->name);
    snprintf(a->message, sizeof a->message, "%s", m->message);
    a->since_ms = m->since_ms;
    a->until_ms = m->until_ms;
    io_call(b->io, 0, rules_on_alarm, a); /* does not wait: the alarm may be about this worker */
}

uint32_t rule_registry_count(const struct rule_registry *b)
{
    return b->n;
}

const struct rule_entry *rule_registry_at(const struct rule_registry *b, uint32_t i)
{
    return &b->v[i];
}

/* ---- applying changes ------------------------------------------------------------------------------- */

static void on_rules(struct shard *sh, void *arg)
{
    struct ruleset *set = arg;
    rules_set(sh, set ? ruleset_ref(set) : NULL);
}

static void shards_update(struct rule_registry *b)
{
    const struct node_conf *conf = node_conf(b->conf.node);
    struct rule **rules = mem_alloc(sizeof(struct rule *) * (b->n + RULE_LISTENERS_MAX));
    uint32_t n = 0;
    for (uint32_t i = 0; i < b->n; i++)
        if (b->v[i].rule)
            rules[n++] = b->v[i].rule;
    for (uint32_t i = 0; i < b->listeners.n; i++)
        rules[n++] = b->listeners.v[i].rule;
    b->listeners.is_changed = false;
    struct ruleset *set =
        ruleset_new(rules, n, conf->seed, &rule_host_system, action_manager_find, b->action_manager);
    for (uint32_t i = 0; i < conf->shards; i++) {
        if (b->io)
            shard_ask(b->io, i, on_rules, set->n ? set : NULL);
        else
            on_rules(node_shard(b->conf.node, i), set->n ? set : NULL);
    }
    ruleset_unref(set);
    free(rules);
}

json_t *rule_registry_listen(struct rule_registry *b, const char *id, json_t *filters,
                             char error[RULE_ERROR_MAX])
{
    json_t *messages =
        rule_listeners_poll(&b->listeners, id, filters, node_conf(b->conf.node)->shards, error);
    if (b->listeners.is_changed)
        shards_update(b);
    return messages;
}

void rule_registry_listeners_expire(struct rule_registry *b)
{
    rule_listeners_expire(&b->listeners);
    if (b->listeners.is_changed)
        shards_update(b);
}

static void entry_free(struct rule_entry *r)
{
    rule_unref(r->rule);
    json_decref((json_t *)(uintptr_t)r->record);
    free((char *)(uintptr_t)r->id);
}

/* Builds the entry of a rule. An unchanged rule is reused, and a changed rule keeps its counters. Returns
 * false if the rule is new or has changed. */
static bool entry_make(struct rule_registry *b, struct rule_entry *out, const char *id, json_t *record,
                       bool is_from_config)
{
    const struct rule_entry *before = rule_registry_find(b, id);
    bool is_same = before && json_equal(before->record, record);
    *out = (struct rule_entry){mem_text(id), json_incref(record), NULL, is_from_config, ""};
    if (is_same) {
        out->rule = before->rule ? rule_ref(before->rule) : NULL;
        memcpy(out->error, before->error, sizeof out->error);
        return before->is_from_config == is_from_config;
    }
    out->rule = rule_compile(id, record, node_conf(b->conf.node)->shards,
                             before && before->rule ? before->rule->counters : NULL, out->error);
    if (!out->rule)
        LOG(b->conf.log, LOG_ERROR, "rule not understood rule=%s why=\"%s\"", id, out->error);
    else if (*out->rule->warning)
        LOG(b->conf.log, LOG_WARNING, "placeholder sent as text rule=%s why=\"%s\"", id,
            log_escape((char[LOG_ESCAPED_MAX]){0}, bytes_str(out->rule->warning)));
    return false;
}

static void sections_merge(struct rule_registry *b)
{
    for (unsigned k = 0; k < KINDS; k++) {
        struct section *p = &b->sections[kinds[k]];
        json_t *before = p->all;
        p->all = json_copy(p->stored);
        json_object_update(p->all, p->config);
        records_log_problems(b->conf.log, kinds[k], before, p->all);
        json_decref(before);
    }
    json_decref(b->usable_connectors);
    json_object_clear(b->withheld_keys);
    b->usable_connectors = own_keys_withhold(b->own_keys, rule_registry_connectors(b), b->withheld_keys);
}

static void rebuild(struct rule_registry *b)
{
    json_t *index_of = json_object(), *record;
    const char *id;
    uint32_t n = 0, same = 0;
    sections_merge(b);
    bool is_changed =
        action_manager_update(b->action_manager, b->usable_connectors, b->sections[ACCOUNT_ACTION].all);
    source_manager_update(b->source_manager, b->usable_connectors, b->sections[ACCOUNT_SOURCE].all);
    const struct section *rules = &b->sections[ACCOUNT_RULE];
    struct rule_entry *v = mem_zalloc(sizeof *v * (json_object_size(rules->all) + 1));
    json_object_foreach (rules->all, id, record) {
        same += entry_make(b, &v[n], id, record, json_object_get(rules->config, id) != NULL);
        json_put(index_of, id, json_integer(n++));
    }
    is_changed |= same != n || n != b->n;
    for (uint32_t i = 0; i < b->n; i++) {
        if (!json_object_get(index_of, b->v[i].id))
            action_manager_rule_reset(b->action_manager, b->v[i].id);
        entry_free(&b->v[i]);
    }
    free(b->v);
    json_decref(b->index_of);
    b->v = v;
    b->n = n;
    b->index_of = index_of;
    if (is_changed)
        shards_update(b);
}

void rule_registry_stored_set(struct rule_registry *b, const struct account_table *t)
{
    for (unsigned k = 0; k < KINDS; k++) {
        json_decref(b->sections[kinds[k]].stored);
        b->sections[kinds[k]].stored = json_copy((json_t *)(uintptr_t)account_table_now(t, kinds[k]));
    }
    rebuild(b);
}

void rule_registry_keys_recheck(struct rule_registry *b)
{
    json_t *withheld = json_object();
    json_decref(own_keys_withhold(b->own_keys, rule_registry_connectors(b), withheld));
    if (!json_equal(withheld, b->withheld_keys))
        rebuild(b);
    json_decref(withheld);
}

static void config_take(struct rule_registry *b, const struct rule_registry_texts *texts)
{
    json_decref(b->own_keys);
    b->own_keys = own_keys_list(texts->settings, texts->settings_n);
    for (unsigned k = 0; k < KINDS; k++) {
        json_t *all = records_parse(record_kind_of(kinds[k]), text_of(texts, kinds[k]));
        json_decref(b->sections[kinds[k]].config);
        b->sections[kinds[k]].config = all ? all : json_object();
    }
}

void rule_registry_config_set(struct rule_registry *b, const struct rule_registry_texts *texts)
{
    config_take(b, texts);
    rebuild(b);
}

uint64_t rule_registry_counter_since_start(const struct rule_registry *b, const struct rule_entry *r,
                                           enum rule_counter t)
{
    if (!r->rule)
        return 0;
    const struct outcome sent = action_manager_rule_outcome(b->action_manager, r->id);
    return rule_counter_sum(r->rule, t) + (t == RULE_COUNT_SUCCESS  ? sent.success
                                           : t == RULE_COUNT_FAILED ? sent.failed
                                                                    : 0);
}

uint64_t rule_registry_counter(const struct rule_registry *b, const struct rule_entry *r, enum rule_counter t)
{
    return r->rule ? r->rule->counters->carried[t] + rule_registry_counter_since_start(b, r, t) : 0;
}

void rule_registry_counters_reset(struct rule_registry *b, const struct rule_entry *r)
{
    if (r->rule) {
        rule_counters_reset(r->rule);
        memset(r->rule->counters->carried, 0, sizeof r->rule->counters->carried);
        r->rule->counters->reset_ms = wall_ms();
    }
    action_manager_rule_reset(b->action_manager, r->id);
}

const json_t *rule_registry_connectors(const struct rule_registry *b)
{
    return b->sections[ACCOUNT_CONNECTOR].all;
}

const json_t *rule_registry_actions(const struct rule_registry *b)
{
    return b->sections[ACCOUNT_ACTION].all;
}

const json_t *rule_registry_sources(const struct rule_registry *b)
{
    return b->sections[ACCOUNT_SOURCE].all;
}

const json_t *rule_registry_own_keys(const struct rule_registry *b)
{
    return b->own_keys;
}

const json_t *rule_registry_usable_connectors(const struct rule_registry *b)
{
    return b->usable_connectors;
}

const json_t *rule_registry_withheld_keys(const struct rule_registry *b)
{
    return b->withheld_keys;
}

bool rule_registry_is_from_config(const struct rule_registry *b, enum account_kind kind, const char *id)
{
    return json_object_get(b->sections[kind].config, id) != NULL;
}

struct action_manager *rule_registry_action_manager(const struct rule_registry *b)
{
    return b->action_manager;
}

struct source_manager *rule_registry_source_manager(const struct rule_registry *b)
{
    return b->source_manager;
}

/* ---- lifecycle -------------------------------------------------------------------------------------- */

/* Lets the thread of a source run a function on a shard. Sources stop before the workers do, so b->io is
 * valid. */
static void source_call(void *ctx, uint32_t shard, void (*fn)(struct shard *sh, void *arg), void *arg)
{
    const struct rule_registry *b = ctx;
    io_call(b->io, shard, fn, arg);
}

/* Reads the records of one kind straight from the store: clients may connect before the API has started, and
 * the API may be off. */
static json_t *stored_read(struct store *store, enum account_kind kind)
{
    struct store_walk w = {.table = STORE_META, .prefix = bytes_str(account_prefix(kind))};
    json_t *all = json_object();
    char id[ACCOUNT_NAME_MAX + 1];
    if (!store || store_look_begin(&w.reader, store) != OK)
        return all;
    while (store_walk_next(&w)) {
        json_t *record = w.value.n ? json_loadb((const char *)w.value.p, w.value.n, 0, NULL) : NULL;
        uint32_t n = w.key.n - w.prefix.n;
        if (n > ACCOUNT_NAME_MAX || !json_is_object(record)) {
            json_decref(record);
            continue;
        }
        memcpy(id, w.key.p + w.prefix.n, n);
        id[n] = 0;
        json_put(all, id, record);
    }
    store_look_end(w.reader);
    return all;
}

struct rule_registry *rule_registry_new(const struct rule_registry_conf *conf)
{
    struct rule_registry *b = mem_zalloc(sizeof *b);
    b->conf = *conf;
    b->action_manager =
        action_manager_new(&(struct action_manager_conf){.node = conf->node,
                                                         .store = conf->store,
                                                         .log = conf->log,
                                                         .allows_link_local = conf->allows_link_local});
    b->source_manager =
        source_manager_new(&(struct mqtt_source_conf){.shards = node_conf(conf->node)->shards,
                                                      .store = conf->store,
                                                      .log = conf->log,
                                                      .allows_link_local = conf->allows_link_local,
                                                      .call = source_call,
                                                      .ctx = b});
    for (unsigned k = 0; k < KINDS; k++)
        b->sections[kinds[k]].stored = stored_read(conf->store, kinds[k]);
    config_take(b, &conf->texts);
    b->index_of = json_object();
    b->withheld_keys = json_object();
    rebuild(b);
    return b;
}

void rule_registry_start(struct rule_registry *b, struct io *io, struct writer *writer)
{
    b->io = io;
    action_manager_start(b->action_manager, writer);
    source_manager_start(b->source_manager, writer);
}

void rule_registry_sources_stop(struct rule_registry *b)
{
    if (b)
        source_manager_stop(b->source_manager);
}

void rule_registry_stop(struct rule_registry *b)
{
    if (!b)
        return;
    b->io = NULL;
    action_manager_stop(b->action_manager);
}

void rule_registry_free(struct rule_registry *b)
{
    if (!b)
        return;
    for (uint32_t i = 0; i < b->n; i++)
        entry_free(&b->v[i]);
    for (unsigned k = 0; k < KINDS; k++) {
        json_decref(b->sections[kinds[k]].config);
        json_decref(b->sections[kinds[k]].stored);
        json_decref(b->sections[kinds[k]].all);
    }
    rule_listeners_fini(&b->listeners);
    action_manager_free(b->action_manager);
    source_manager_free(b->source_manager);
    json_decref(b->own_keys);
    json_decref(b->usable_connectors);
    json_decref(b->withheld_keys);
    json_decref(b->index_of);
    free(b->v);
    free(b);
}
