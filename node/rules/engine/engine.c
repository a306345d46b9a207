/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/engine/engine_i.h"

#include "node/rules/engine/action.h"
#include "node/rules/engine/samples.h"
#include "node/rules/sql/budget.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* ---- lifecycle ------------------------------------------------------------------------------------- */

void engine_init(struct engine *e, uint32_t shard, const char *node, uint64_t tag)
{
    *e = (struct engine){.shard = shard, .node = node, .tag = tag};
    e->last = &e->first;
}

void engine_fini(struct engine *e)
{
    ruleset_unref(e->set);
    free(e->marks);
    json_shapes_fini(&e->shapes);
    arena_fini(&e->arena);
}

void engine_rules_set(struct engine *e, struct ruleset *set)
{
    ruleset_unref(e->set);
    free(e->marks);
    e->set = set;
    e->marks = set ? mem_zalloc(sizeof *e->marks * (set->n + 1)) : NULL;
    e->mark = 0;
}

void engine_begin(struct engine *e)
{
    e->first = NULL;
    e->last = &e->first;
    e->effects_n = 0;
    e->work_max = (uint64_t)ENGINE_BUDGETS_MAX * RULE_WORK_MAX;
    e->is_open = true;
}

void engine_end(struct engine *e)
{
    e->is_open = false;
    arena_reset(&e->arena);
}

struct effect *engine_next(struct engine *e)
{
    struct effect *f = e->first;
    if (!f)
        return NULL;
    e->first = f->next;
    if (!e->first)
        e->last = &e->first;
    return f;
}

void effect_done(struct engine *e, const struct effect *f, bool ok)
{
    rule_count(f->rule, e->shard, ok ? RULE_COUNT_SUCCESS : RULE_COUNT_FAILED, 1);
}

/* ---- one rule ------------------------------------------------------------------------------------- */

/* The state of evaluating all matching rules on one message or event. */
struct dispatch {
    struct engine *engine;
    const struct engine_message *message; /* set until the message's fields are built; otherwise NULL */
    struct event_fields *fields;          /* storage for the message's fields */
    unsigned wants;
    struct plan_input input; /* the input of plans; arena is NULL unless this is a publish */
    uint64_t random;
    struct eval eval;
    struct rule_event event;
    struct rule_env env;
    struct field metadata[2]; /* rule_id, hops */
    struct bytes order_key;   /* requests with equal keys keep their order */
    struct bytes tenant_mount;
    uint32_t hops;
    bool is_from_event;
};

/* Starts the limits for a message or event, and for all that rules republish because of it. */
static void limits_begin(struct engine *e, uint32_t payload_bytes)
{
    e->effects_n = 0;
    e->work_max = e->arena.work +
                  ENGINE_BUDGETS_MAX * (RULE_WORK_MAX + (uint64_t)payload_bytes * RULE_WORK_PER_PAYLOAD_BYTE);
}

/* Whether the current message has used up its limit of effects, memory or work. */
static bool is_over_budget(const struct engine *e)
{
    return e->effects_n >= ENGINE_EFFECTS_MAX || e->arena.used > ENGINE_BYTES_MAX ||
           e->arena.work > e->work_max;
}

static const char over_budget[] =
    "skipped: rules have used up the limit of actions, memory or work for this message";

static struct bytes text_field(const struct eval *e, const char *name)
{
    const struct value v = eval_field(e, bytes_str(name));
    return v.kind == VALUE_TEXT ? value_bytes(&v) : bytes_of(NULL, 0);
}

/* `action` is NULL for a failure of the statement. */
static void __attribute__((cold, noinline))
failure_add(const struct dispatch *w, struct rule *rule, const struct rule_action *action, const char *reason)
{
    struct failure_origin origin = {.action = action ? rule_action_name(action) : bytes_of(NULL, 0)};
    origin.at_ms = w->message ? w->input.at_ms : w->env.now_ns / 1000000;
    origin.topic = w->message ? w->input.topic : text_field(&w->eval, "topic");
    origin.clientid = w->message ? w->input.client_id : text_field(&w->eval, "clientid");
    rule_failures_add(&rule->counters->failures, &origin, reason);
}

static struct effect *effect_new(struct dispatch *w, struct rule *rule, uint32_t action)
{
    struct effect *f = arena_alloc(&w->engine->arena, sizeof *f);
    f->next = NULL;
    f->rule = rule;
    f->action = &rule->actions[action];
    f->target = NULL;
    f->m = (struct message_in){.qos = 0};
    f->text = bytes_of(NULL, 0);
    f->tenant_mount = bytes_of(NULL, 0);
    if (unlikely(w->tenant_mount.n) && f->action->kind == RULE_ACTION_REPUBLISH &&
        !f->action->republish.is_cross_tenant) {
        uint8_t *copy = arena_alloc(&w->engine->arena, w->tenant_mount.n); /* the session may end first */
        f->tenant_mount = bytes_keep(&copy, w->tenant_mount);
    }
    f->gone_client = bytes_of(NULL, 0);
    f->hops = w->hops + 1;
    f->is_from_event = w->is_from_event;
    return f;
}

static void action_run(struct dispatch *w, struct rule *rule, uint32_t number, uint32_t action,
                       const struct value *result)
{
    struct engine *e = w->engine;
    rule_count(rule, e->shard, RULE_COUNT_ACTIONS, 1);
    if (is_over_budget(e)) {
        rule_count(rule, e->shard, RULE_COUNT_DISCARDED, 1);
        failure_add(w, rule, &rule->actions[action], over_budget);
        return;
    }
    struct effect *f = effect_new(w, rule, action);
    f->target = e->set->targets[number][action];
    uint32_t order = f->action->kind == RULE_ACTION_CONNECTOR
                         ? (uint32_t)hash_bytes(w->order_key.p, w->order_key.n, 0)
                         : 0;
    /* A placeholder whose lookup exhausts the budget renders as undefined, so the budget is checked again. */
    if (!eval_spend(&w->eval, 0) || !effect_make(&w->eval, f, result, order) || !eval_spend(&w->eval, 0)) {
        rule_count(rule, e->shard, RULE_COUNT_FAILED, 1);
        failure_add(w, rule, f->action, w->eval.error);
        return;
    }
    *e->last = f;
    e->last = &f->next;
    e->effects_n++;
}

static void actions_run(struct dispatch *w, struct rule *rule, uint32_t number, const struct value *result)
{
    for (uint32_t i = 0; i < rule->actions_n; i++)
        action_run(w, rule, number, i, result);
}

/* Queues the effects of all actions by the rule's plan. Returns false, with nothing queued or counted, if
 * the plan cannot render one of them. */
static bool actions_plan(struct dispatch *w, struct rule *rule, struct plan_values *t)
{
    struct engine *e = w->engine;
    struct effect *first = NULL, **last = &first;
    if (!rule->is_planned || e->effects_n + rule->actions_n > ENGINE_EFFECTS_MAX)
        return false;
    for (uint32_t i = 0; i < rule->actions_n; i++) {
        *last = effect_new(w, rule, i);
        if (!effect_plan(*last, &w->input, t))
            return false;
        last = &(*last)->next;
    }
    if (first) {
        *e->last = first;
        e->last = last;
        e->effects_n += rule->actions_n;
        rule_count(rule, e->shard, RULE_COUNT_ACTIONS, rule->actions_n);
    }
    return true;
}

/* Tries the fast path. Returns false if the statement has to be evaluated. */
static bool plan_try(struct dispatch *w, struct rule *rule)
{
    struct plan_values t;
    enum plan_outcome outcome = plan_run(rule->plan, &w->input, &t);
    if (outcome == PLAN_FALLBACK || (outcome == PLAN_MATCHED && !actions_plan(w, rule, &t)))
        return false;
    rule_count(rule, w->engine->shard, RULE_COUNT_MATCHED, 1);
    rule_count(rule, w->engine->shard, outcome == PLAN_MATCHED ? RULE_COUNT_PASSED : RULE_COUNT_NO_RESULT, 1);
    return true;
}

static void message_fields_make(struct dispatch *w);

static void rule_evaluate(struct dispatch *w, uint32_t number)
{
    struct engine *e = w->engine;
    struct rule *rule = e->set->rules[number];
    struct value result;
    if (e->marks[number] == e->mark) /* already evaluated through another of its sources */
        return;
    e->marks[number] = e->mark;
    if (is_over_budget(e)) { /* the results would be discarded anyway */
        rule_count(rule, e->shard, RULE_COUNT_DISCARDED, 1);
        failure_add(w, rule, NULL, over_budget);
        return;
    }
    if (w->input.arena && rule->plan && plan_try(w, rule))
        return;
    if (rule->samples && rule_samples_is_full(rule->samples))
        return;
    if (w->message)
        message_fields_make(w);
    w->metadata[0].value = value_text(rule->id);
    enum rule_outcome outcome = rule_run_matched(&w->eval, rule->sql, &result);
    bool is_empty = outcome == RULE_MATCHED && rule->sql->is_foreach && result.n == 0;
    rule_count(rule, e->shard, RULE_COUNT_MATCHED, 1);
    if (w->eval.error[0]) /* also of an element that FOREACH has skipped */
        failure_add(w, rule, NULL, w->eval.error);
    if (outcome != RULE_MATCHED || is_empty) {
        rule_count(rule, e->shard, outcome == RULE_FAILED ? RULE_COUNT_EXCEPTION : RULE_COUNT_NO_RESULT, 1);
        return;
    }
    rule_count(rule, e->shard, RULE_COUNT_PASSED, 1);
    if (rule->samples)
        rule_samples_put(rule->samples, &e->arena, &result);
    if (!rule->sql->is_foreach)
        actions_run(w, rule, number, &result);
    for (uint32_t i = 0; rule->sql->is_foreach && i < result.n; i++)
        actions_run(w, rule, number, &result.list[i]);
}

/* ---- events --------------------------------------------------------------------------------------- */

/* Starts a new event for the marks, which make sure that a rule with several matching sources runs once. */
static void mark_next(struct engine *e)
{
    if (++e->mark == 0)
        e->mark = 1;
}

static void dispatch_begin(struct dispatch *w, struct engine *e, struct event_fields *event, const char *name,
                           uint64_t wall_ms, uint64_t random)
{
    w->engine = e;
    w->message = NULL;
    w->metadata[0] = (struct field){bytes_str("rule_id"), value_undefined()};
    w->metadata[1] = (struct field){bytes_str("hops"), value_int(1)};
    event->fields[event->n] = (struct field){bytes_str("metadata"), value_object(w->metadata, 2)};
    w->event = (struct rule_event){name, event->fields, event->n + 1,
                                   event->payload ? &event->fields[event->payload].value : NULL};
    w->env = (struct rule_env){.now_ns = wall_ms * 1000000, .random = random | 1, .host = e->set->host};
    eval_begin(&w->eval, &e->arena, &w->event, &w->env);
}

void engine_id(struct engine *e, uint64_t wall_ms, uint8_t id[EVENT_ID_N])
{
    be64_put(id, wall_ms << 16 | (e->ids >> 24 & 0xffff));
    be32_put(id + 8, (uint32_t)(e->tag ^ e->tag >> 32));
    be32_put(id + 12, e->shard << 24 | (uint32_t)(e->ids & 0xffffff));
    e->ids++;
}

/* Builds the fields of the message. This is deferred until a rule needs them, since plans do not. */
static void __attribute__((noinline)) message_fields_make(struct dispatch *w)
{
    static const char name[] = "message.publish";
    const struct engine_message *m = w->message;
    struct engine *e = w->engine;
    const uint64_t wall_ms = w->input.at_ms;
    uint8_t id[EVENT_ID_N];
    fields_begin(w->fields, &e->arena, name, e->node, wall_ms);
    fields_add_client(w->fields, &m->from, w->wants);
    if (w->wants & RULE_WANTS_ID)
        engine_id(e, wall_ms, id);
    fields_add_message(w->fields, m->m, m->is_dup, id, wall_ms, w->wants);
    dispatch_begin(w, e, w->fields, name, wall_ms, w->random);
    w->env.api_client = m->api_client;
    w->metadata[1].value.i = 1 + (m->hops > m->hops_before ? m->hops : m->hops_before);
    w->eval.is_outlined = w->input.is_outlined && !w->input.is_by_shape;
    w->eval.has_outline = w->input.has_outline;
    if (w->eval.is_outlined)
        w->eval.outline = w->input.outline;
}

void engine_message(struct engine *e, const struct engine_message *m, const uint32_t *filters, uint32_t n,
                    uint64_t wall_ms, uint64_t random)
{
    const struct ruleset *s = e->set;
    struct event_fields fields;
    struct dispatch w;
    w.engine = e;
    w.message = m;
    w.fields = &fields;
    w.wants = 0;
    w.random = random;
    w.order_key = m->from.id;
    w.tenant_mount = m->tenant_mount;
    w.hops = m->hops;
    w.is_from_event = false;
    plan_input_init(&w.input, &e->arena, &e->shapes);
    w.input.topic = m->m->topic;
    w.input.payload = m->m->payload;
    w.input.client_id = m->from.id;
    w.input.username = m->from.username;
    w.input.at_ms = wall_ms;
    w.input.qos = m->m->qos;
    for (uint32_t i = 0; i < n; i++)
        w.wants |= s->by_filter[filters[i]].wants;
    mark_next(e);
    if (!m->hops)
        limits_begin(e, m->m->payload.n);
    for (uint32_t i = 0; i < n; i++)
        for (uint32_t k = 0; k < s->by_filter[filters[i]].n; k++)
            rule_evaluate(&w, s->by_filter[filters[i]].v[k]);
}

void engine_event(struct engine *e, enum rule_event_type kind, struct event_fields *event, uint32_t hops,
                  uint64_t wall_ms, uint64_t random)
{
    struct dispatch w;
    w.input.arena = NULL;
    mark_next(e);
    dispatch_begin(&w, e, event, rule_event_name(kind), wall_ms, random);
    const struct value client = eval_field(&w.eval, bytes_str("clientid"));
    w.order_key = client.kind == VALUE_TEXT ? value_bytes(&client) : bytes_of(NULL, 0);
    w.tenant_mount = event->tenant_mount;
    w.hops = hops;
    w.is_from_event = true;
    if (!hops)
        limits_begin(e, 0);
    for (uint32_t i = 0; i < e->set->by_event[kind].n; i++)
        rule_evaluate(&w, e->set->by_event[kind].v[i]);
}

void engine_source_message(struct engine *e, const char *source, struct event_fields *event,
                           uint32_t hops_before, uint64_t wall_ms, uint64_t random)
{
    struct dispatch w;
    w.input.arena = NULL;
    mark_next(e);
    dispatch_begin(&w, e, event, source, wall_ms, random);
    const struct value topic = eval_field(&w.eval, bytes_str("topic"));
    w.order_key = value_bytes(&topic);
    w.tenant_mount = bytes_of(NULL, 0);
    w.hops = 0;
    w.metadata[1].value.i = 1 + hops_before;
    w.is_from_event = false;
    limits_begin(e, event->payload ? event->fields[event->payload].value.n : 0);
    for (uint32_t i = 0; i < e->set->by_remote_source.n; i++)
        if (rule_source_matches(e->set->rules[e->set->by_remote_source.v[i]]->sql, &w.event))
            rule_evaluate(&w, e->set->by_remote_source.v[i]);
}
