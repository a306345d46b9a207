/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/connectors/action_manager.h"

#include "node/core/node.h"
#include "node/rules/connectors/action_record.h"
#include "node/rules/connectors/health_checker.h"
#include "node/rules/connectors/stored_queue.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* One action. Its backlog (the queue's size and the counters) survives changes to the action. */
struct entry {
    struct entry *next;
    char *id;
    json_t *record; /* NULL if the action was deleted; the backlog remains */
    json_t *connector;
    json_t *fallbacks; /* {"TYPE:NAME": record} of its enabled fallback actions */
    struct backlog *backlog;
    struct action *action; /* NULL if disabled or invalid; see `error` */
    struct sender *sender; /* NULL if the action is not running */
    char error[CONNECTOR_ERROR_MAX];
    bool is_changed; /* the sender still has the previous definition */
};

struct action_manager {
    struct action_manager_conf conf;
    struct condvar *condvar;
    struct outcomes *outcomes;
    struct health_checker *health_checker; /* NULL if not running */
    struct entry *actions;
    bool is_running;
    const json_t *connectors; /* borrowed from the last action_manager_update() */
};

/* ---- running -------------------------------------------------------------------------------------- */

static void entry_start(struct action_manager *s, struct entry *a)
{
    a->is_changed = false;
    if (!s->is_running || !a->action)
        return;
    json_t *connector = record_resolve(RECORD_CONNECTOR, a->connector);
    json_t *action = record_resolve(RECORD_ACTION, a->record);
    sender_stop(a->sender);
    a->sender = sender_new(&(struct sender_conf){
        .type = connector_type_find(option_text(a->connector, "type", "")),
        .connector = connector,
        .parameters = json_object_get(action, "parameters"),
        .action = a->action,
        .node = s->conf.node,
        .store = s->conf.store,
        .writer = s->conf.writer,
        .condvar = s->condvar,
        .outcomes = s->outcomes,
        .log = s->conf.log,
        .allows_link_local = s->conf.allows_link_local,
        .predecessor = a->sender,
    });
    json_decref(connector);
    json_decref(action);
}

static void entry_stop(struct entry *a)
{
    sender_free(a->sender);
    a->sender = NULL;
    action_unref(a->action);
    a->action = NULL;
}

static struct entry *entry_find(const struct action_manager *s, const char *id)
{
    struct entry *a = s->actions;
    while (a && strcmp(a->id, id) != 0)
        a = a->next;
    return a;
}

static struct entry *entry_add(struct action_manager *s, const char *id, struct backlog *backlog)
{
    struct entry *a = mem_zalloc(sizeof *a);
    a->id = mem_text(id);
    a->backlog = backlog;
    a->backlog->wake = condvar_broadcast;
    a->backlog->wake_ctx = s->condvar;
    a->next = s->actions;
    s->actions = a;
    return a;
}

/* Returns the entry of an action. A stored queue without a name gets its name here. */
static struct entry *entry_get(struct action_manager *s, const char *id)
{
    struct entry *a = entry_find(s, id);
    if (a)
        return a;
    struct backlog *backlog = backlog_new(bytes_str(id));
    for (a = s->actions; a && a->backlog->key != backlog->key;)
        a = a->next;
    if (!a)
        return entry_add(s, id, backlog);
    backlog_unref(backlog);
    free(a->id);
    a->id = mem_text(id);
    return a;
}

/* Returns {id: record} of the action's fallback actions that exist and are enabled. */
static json_t *fallbacks_of(const json_t *record, const json_t *connectors, const json_t *actions)
{
    json_t *enabled = json_object();
    char id[ACTION_ID_MAX + 1];
    for (size_t i = 0; i < ACTION_FALLBACKS_MAX && action_fallback_id(record, i, id); i++) {
        json_t *to = json_object_get(actions, id);
        if (to && to != record && !option_disabled_reason(to, option_connector(to, connectors)))
            json_object_set(enabled, id, to);
    }
    return enabled;
}

/* Compiles the fallback actions without fallbacks of their own. A request that a fallback's server rejects is
 * dropped, so fallbacks cannot form a cycle. */
static void fallbacks_make(struct action_manager *s, struct action *o, const json_t *fallbacks)
{
    const char *id;
    char error[CONNECTOR_ERROR_MAX];
    json_t *record;
    json_object_foreach ((json_t *)(uintptr_t)fallbacks, id, record) {
        struct action *to = action_make(id, record, s->connectors, entry_get(s, id)->backlog, error);
        if (to)
            o->fallbacks[o->fallbacks_n++] = to;
    }
}

/* Replaces the definition of an action. changes_apply() then restarts or stops its sender. */
static void entry_set(struct action_manager *s, struct entry *a, json_t *record, json_t *connector,
                      json_t *fallbacks)
{
    char escaped[LOG_ESCAPED_MAX];
    const char *off = option_disabled_reason(record, connector);
    json_decref(a->record);
    json_decref(a->connector);
    json_decref(a->fallbacks);
    a->record = json_incref(record);
    a->connector = json_incref(connector);
    a->fallbacks = json_incref(fallbacks);
    a->error[0] = 0;
    action_unref(a->action);
    a->action = NULL;
    if (off)
        option_fail(a->error, "%s", off);
    else
        a->action = action_make(a->id, record, s->connectors, a->backlog, a->error);
    if (a->action && *a->action->warning)
        LOG(s->conf.log, LOG_WARNING, "placeholder sent as text action=%s why=\"%s\"", a->id,
            log_escape(escaped, bytes_str(a->action->warning)));
    if (a->action)
        fallbacks_make(s, a->action, fallbacks);
    else if (!off)
        LOG(s->conf.log, LOG_ERROR, "action not started action=%s why=\"%s\"", a->id,
            log_escape(escaped, bytes_str(a->error)));
    a->is_changed = true;
}

static bool changes_apply(struct action_manager *s)
{
    bool is_changed = false;
    for (struct entry *a = s->actions; a; a = a->next) {
        if (!a->is_changed)
            continue;
        is_changed = true;
        if (a->action)
            entry_start(s, a);
        else
            entry_stop(a);
        a->is_changed = false;
    }
    return is_changed;
}

bool action_manager_update(struct action_manager *s, const json_t *connectors, const json_t *actions)
{
    const char *id;
    json_t *record;
    s->connectors = connectors;
    if (s->health_checker)
        health_checker_update(s->health_checker, connectors);
    json_object_foreach ((json_t *)(uintptr_t)actions, id, record) {
        struct entry *a = entry_get(s, id);
        json_t *connector = option_connector(record, connectors);
        json_t *fallbacks = fallbacks_of(record, connectors, actions);
        if (!a->record || !json_equal(a->record, record) || !json_equal(a->fallbacks, fallbacks) ||
            (a->connector != connector && !json_equal(a->connector, connector)))
            entry_set(s, a, record, connector, fallbacks);
        json_decref(fallbacks);
    }
    for (struct entry *a = s->actions; a; a = a->next) {
        if (a->record && !json_object_get(actions, a->id))
            entry_set(s, a, NULL, NULL, NULL);
    }
    return changes_apply(s);
}

struct action *action_manager_find(void *action_manager, struct bytes id)
{
    for (const struct entry *a = ((struct action_manager *)action_manager)->actions; a; a = a->next)
        if (bytes_eq(bytes_str(a->id), id))
            return a->action;
    return NULL;
}

bool action_manager_restart(struct action_manager *s, const char *id)
{
    struct entry *a = entry_find(s, id);
    if (!a || !a->record)
        return false;
    entry_start(s, a);
    return true;
}

/* ---- the store ------------------------------------------------------------------------------------ */

/* Counts the queued requests of each action, and advances the node's stamp so that new requests sort after
 * the stored ones. */
static void store_scan(struct action_manager *s)
{
    uint64_t stamp;
    uint32_t n;
    if (!s->conf.store)
        return;
    struct stored_queue *all = stored_queues_scan(s->conf.store, &n, &stamp);
    for (uint32_t i = 0; i < n; i++) {
        struct stored_queue *q = &all[i];
        if (!*q->action)
            snprintf(q->action, sizeof q->action, "unknown:%016llx", (unsigned long long)q->key);
        struct backlog *b = entry_add(s, q->action, backlog_new(bytes_str(q->action)))->backlog;
        b->key = q->key;
        b->messages = q->messages;
        b->bytes = q->bytes;
    }
    free(all);
    node_stamp_see(s->conf.node, stamp);
}

const char *action_manager_orphan_at(const struct action_manager *s, size_t i, uint64_t *messages)
{
    for (const struct entry *a = s->actions; a; a = a->next) {
        *messages = __atomic_load_n(&a->backlog->messages, __ATOMIC_RELAXED);
        if (!a->record && *messages && i-- == 0)
            return a->id;
    }
    return NULL;
}

enum err action_manager_orphan_discard(struct action_manager *s, const char *id, uint64_t *discarded)
{
    const struct entry *a = entry_find(s, id);
    *discarded = 0;
    if (!a || a->record || !s->is_running)
        return ERR_NOTFOUND;
    return stored_queue_delete(s->conf.store, s->conf.writer, s->condvar, a->backlog, discarded);
}

/* ---- status and counters ---------------------------------------------------------------------------- */

bool action_manager_allows_link_local(const struct action_manager *s)
{
    return s->conf.allows_link_local;
}

bool action_manager_status_get(struct action_manager *s, const char *id, struct action_status *out)
{
    const struct entry *a = entry_find(s, id);
    if (!a || !a->record)
        return false;
    *out = (struct action_status){.error = a->error, .is_running = a->sender != NULL};
    out->messages = __atomic_load_n(&a->backlog->messages, __ATOMIC_RELAXED);
    out->bytes = __atomic_load_n(&a->backlog->bytes, __ATOMIC_RELAXED);
    for (int i = 0; i < ACTION_COUNTERS; i++)
        out->counts[i] = __atomic_load_n(&a->backlog->counts[i], __ATOMIC_RELAXED);
    if (a->sender)
        sender_status_get(a->sender, &out->run);
    return true;
}

bool action_manager_connector_status_get(struct action_manager *s, const char *id,
                                         enum connector_state *state, char error[CONNECTOR_ERROR_MAX])
{
    return s->health_checker && health_checker_status_get(s->health_checker, id, state, error);
}

void action_manager_connector_retry(struct action_manager *s, const char *id)
{
    if (s->health_checker)
        health_checker_check_now(s->health_checker, id);
    for (struct entry *a = s->actions; a; a = a->next) {
        const char *name = strchr(id, ':');
        if (a->sender && name && strcmp(option_text(a->record, "connector", ""), name + 1) == 0 &&
            strncmp(a->id, id, (size_t)(name - id) + 1) == 0)
            entry_start(s, a);
    }
}

void action_manager_counters_reset(struct action_manager *s, const char *id)
{
    struct entry *a = entry_find(s, id);
    for (int i = 0; a && i < ACTION_COUNTERS; i++)
        __atomic_store_n(&a->backlog->counts[i], 0, __ATOMIC_RELAXED);
}

struct outcome action_manager_rule_outcome(struct action_manager *s, const char *rule)
{
    return outcomes_get(s->outcomes, bytes_str(rule));
}

void action_manager_rule_reset(struct action_manager *s, const char *rule)
{
    outcomes_reset(s->outcomes, bytes_str(rule));
}

/* ---- lifecycle -------------------------------------------------------------------------------------- */

struct action_manager *action_manager_new(const struct action_manager_conf *conf)
{
    struct action_manager *s = mem_zalloc(sizeof *s);
    s->conf = *conf;
    s->condvar = condvar_new();
    s->outcomes = outcomes_new();
    store_scan(s);
    return s;
}

void action_manager_start(struct action_manager *s, struct writer *writer)
{
    s->conf.writer = writer;
    s->is_running = s->conf.store && writer;
    s->health_checker = health_checker_new(s->conf.allows_link_local);
    if (s->health_checker)
        health_checker_update(s->health_checker, s->connectors);
    for (struct entry *a = s->actions; a; a = a->next)
        entry_start(s, a);
}

void action_manager_stop(struct action_manager *s)
{
    if (!s)
        return;
    s->is_running = false;
    health_checker_free(s->health_checker);
    s->health_checker = NULL;
    for (struct entry *a = s->actions; a; a = a->next)
        sender_stop(a->sender);
    for (struct entry *a = s->actions; a; a = a->next) {
        sender_free(a->sender);
        a->sender = NULL;
    }
}

void action_manager_free(struct action_manager *s)
{
    if (!s)
        return;
    while (s->actions) {
        struct entry *a = s->actions;
        s->actions = a->next;
        entry_stop(a);
        json_decref(a->record);
        json_decref(a->connector);
        json_decref(a->fallbacks);
        backlog_unref(a->backlog);
        free(a->id);
        free(a);
    }
    condvar_free(s->condvar);
    outcomes_free(s->outcomes);
    free(s);
}
