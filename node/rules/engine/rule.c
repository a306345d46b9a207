/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/engine/rule.h"

#include "node/rules/engine/ruleset.h"
#include "node/rules/engine/samples.h"
#include "node/rules/sql/json_read.h"
#include "node/rules/sql/run.h"
#include "node/rules/sql/sql.h"
#include "proto/base/mem.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* ---- counters -------------------------------------------------------------------------------------- */

const char *rule_counter_name(enum rule_counter t)
{
    static const char *const names[RULE_COUNTERS] = {
        [RULE_COUNT_MATCHED] = "matched",
        [RULE_COUNT_PASSED] = "passed",
        [RULE_COUNT_NO_RESULT] = "failed.no_result",
        [RULE_COUNT_EXCEPTION] = "failed.exception",
        [RULE_COUNT_ACTIONS] = "actions.total",
        [RULE_COUNT_SUCCESS] = "actions.success",
        [RULE_COUNT_FAILED] = "actions.failed",
        [RULE_COUNT_OUT_OF_SERVICE] = "actions.failed.out_of_service",
        [RULE_COUNT_DISCARDED] = "actions.discarded",
    };
    return names[t];
}

static struct rule_counters *counters_get(struct rule_counters *before, uint32_t shards)
{
    if (before && before->shards == shards) {
        __atomic_add_fetch(&before->refs, 1, __ATOMIC_RELAXED);
        return before;
    }
    struct rule_counters *t = mem_zalloc(sizeof *t + shards * sizeof t->rows[0]);
    t->refs = 1;
    t->shards = shards;
    return t;
}

void rate_sample(struct rule *r)
{
    struct rate *rate = &r->counters->rate;
    uint64_t now = rule_counter_sum(r, RULE_COUNT_MATCHED), n = rate->samples++,
             span = n < RATE_SAMPLES ? n : RATE_SAMPLES;
    rate->matched[n % (RATE_SAMPLES + 1)] = now;
    if (!n)
        return;
    uint64_t before = rate->matched[(n - 1) % (RATE_SAMPLES + 1)];
    uint64_t long_ago = rate->matched[(n - span) % (RATE_SAMPLES + 1)];
    rate->now = now > before ? (double)(now - before) / RATE_INTERVAL_S : 0;
    rate->most = rate->now > rate->most ? rate->now : rate->most;
    rate->last5m = now > long_ago ? (double)(now - long_ago) / (double)(span * RATE_INTERVAL_S) : 0;
}

void rule_counters_reset(struct rule *r)
{
    r->counters->rate = (struct rate){0};
    rule_failures_clear(&r->counters->failures);
    for (uint32_t i = 0; i < r->counters->shards; i++)
        for (int t = 0; t < RULE_COUNTERS; t++)
            __atomic_store_n(&r->counters->rows[i].v[t], 0, __ATOMIC_RELAXED);
}

uint64_t rule_counter_sum(const struct rule *r, enum rule_counter t)
{
    uint64_t n = 0;
    for (uint32_t i = 0; i < r->counters->shards; i++)
        n += __atomic_load_n(&r->counters->rows[i].v[t], __ATOMIC_RELAXED);
    return n;
}

/* ---- reading -------------------------------------------------------------------------------------- */

struct reader {
    struct rule *rule;
    char *error;
    char prefix[40]; /* start of error messages, such as "actions[2]: " */
};

__attribute__((format(printf, 2, 3))) static bool fail(struct reader *r, const char *fmt, ...)
{
    va_list args;
    int n = snprintf(r->error, RULE_ERROR_MAX, "%s", r->prefix);
    va_start(args, fmt);
    vsnprintf(r->error + n, RULE_ERROR_MAX - (size_t)n, fmt, args);
    va_end(args);
    return false;
}

bool rule_id_is_valid(struct bytes id)
{
    for (uint32_t i = 0; i < id.n; i++) {
        uint8_t c = id.p[i];
        if (!((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
              c == '-'))
            return false;
    }
    return id.n > 0 && id.n <= RULE_ID_MAX;
}

/* Reads a string field, or gives `fallback` if the field is missing or null. */
static bool text_read(struct reader *r, const struct value *object, const char *name, const char *fallback,
                      struct bytes *out)
{
    const struct value *v = value_field(object, bytes_str(name));
    if (!v || v->kind == VALUE_NULL) {
        *out = bytes_str(fallback);
        return true;
    }
    *out = value_bytes(v);
    return v->kind == VALUE_TEXT || fail(r, "%s: must be a text", name);
}

/* Parses the template of the argument `name`. */
static struct template template_of(struct reader *r, const char *name, struct bytes text)
{
    const struct template t = template_read(&r->rule->arena, text);
    char error[RULE_ERROR_MAX - 100];
    if (!*r->rule->warning && !template_validate(&t, error, sizeof error))
        snprintf(r->rule->warning, sizeof r->rule->warning, "%sargs.%.40s: %s", r->prefix, name, error);
    return t;
}

static void properties_read(struct reader *r, const struct value *props, struct republish *out)
{
    struct republish_property *all = arena_alloc(&r->rule->arena, sizeof *all * props->n);
    for (uint32_t i = 0; i < props->n; i++) {
        all[i] = (struct republish_property){.given = props->fields[i]};
        if (all[i].given.value.kind == VALUE_TEXT)
            all[i].text = template_of(r, "mqtt_properties", value_bytes(&all[i].given.value));
    }
    out->props = all;
    out->props_n = props->n;
}

/* Returns a field's value, or `fallback` if the field is missing or null. A string is also parsed as a
 * template into *out. */
static struct value value_or_template(struct reader *r, const struct value *object, const char *name,
                                      const char *fallback, struct template *out)
{
    const struct value *v = value_field(object, bytes_str(name));
    const struct value text = v && v->kind != VALUE_NULL ? *v : value_text(bytes_str(fallback));
    if (text.kind == VALUE_TEXT)
        *out = template_of(r, name, value_bytes(&text));
    return text;
}

static bool republish_read(struct reader *r, const struct value *args, struct republish *out)
{
    const struct value *props = value_field(args, bytes_str("mqtt_properties"));
    const struct value *direct = value_field(args, bytes_str("direct_dispatch"));
    const struct value *authorize = value_field(args, bytes_str("authorize"));
    const struct value *cross_tenant = value_field(args, bytes_str("cross_tenant"));
    struct bytes topic, payload, user_properties;
    if (!text_read(r, args, "topic", "", &topic) || !text_read(r, args, "payload", "${payload}", &payload) ||
        !text_read(r, args, "user_properties", "${user_properties}", &user_properties))
        return false;
    if (!topic.n)
        return fail(r, "args.topic: is missing");
    out->topic = template_of(r, "topic", topic);
    out->payload = template_of(r, "payload", payload.n ? payload : bytes_str("${.}"));
    out->user_properties = template_of(r, "user_properties", user_properties);
    out->has_user_props = value_field(args, bytes_str("user_properties")) != NULL;
    const struct value qos = value_or_template(r, args, "qos", "${qos}", &out->qos);
    const struct value retain = value_or_template(r, args, "retain", "${retain}", &out->retain);
    if (qos.kind != VALUE_TEXT && (qos.kind != VALUE_INT || qos.i < 0 || qos.i > 2))
        return fail(r, "args.qos: must be 0, 1, 2 or a template");
    if (retain.kind != VALUE_TEXT && retain.kind != VALUE_BOOL)
        return fail(r, "args.retain: must be true, false or a template");
    out->qos_fixed = qos.kind == VALUE_INT ? (uint8_t)qos.i : 0;
    out->retain_fixed = retain.kind == VALUE_BOOL && retain.b;
    if (props && props->kind == VALUE_OBJECT)
        properties_read(r, props, out);
    if (authorize && authorize->kind != VALUE_BOOL)
        return fail(r, "args.authorize: must be true or false");
    out->is_authorized = authorize && authorize->b;
    if (cross_tenant && cross_tenant->kind != VALUE_BOOL)
        return fail(r, "args.cross_tenant: must be true or false");
    out->is_cross_tenant = cross_tenant && cross_tenant->b;
    out->is_direct = direct && direct->kind == VALUE_BOOL && direct->b;
    return true;
}

static bool is_action_id(struct bytes id)
{
    const uint8_t *colon = id.n ? memchr(id.p, ':', id.n) : NULL;
    uint32_t at = colon ? (uint32_t)(colon - id.p) : 0;
    return colon && rule_id_is_valid(bytes_of(id.p, at)) &&
           rule_id_is_valid(bytes_of(colon + 1, id.n - at - 1));
}

static bool action_read(struct reader *r, const struct value *v, struct rule_action *out)
{
    static const struct value none = {.kind = VALUE_OBJECT};
    const struct value *function = value_field(v, bytes_str("function"));
    const struct value *args = value_field(v, bytes_str("args"));
    struct bytes name = v->kind == VALUE_TEXT                      ? value_bytes(v)
                        : function && function->kind == VALUE_TEXT ? value_bytes(function)
                                                                   : bytes_of(NULL, 0);
    if (bytes_eq(name, bytes_str("console"))) {
        out->kind = RULE_ACTION_CONSOLE;
        return true;
    }
    if (bytes_eq(name, bytes_str("republish"))) {
        out->kind = RULE_ACTION_REPUBLISH;
        return republish_read(r, args && args->kind == VALUE_OBJECT ? args : &none, &out->republish);
    }
    if (v->kind != VALUE_TEXT || !is_action_id(name))
        return fail(r, "must be the id of an action, as \"http:hook\", or {\"function\": \"republish\" or "
                       "\"console\", \"args\": {..}}");
    out->kind = RULE_ACTION_CONNECTOR;
    out->target_id = name;
    return true;
}

static bool actions_read(struct reader *r, const struct value *v)
{
    struct rule *rule = r->rule;
    if (!v || v->kind == VALUE_NULL)
        return true;
    if (v->kind != VALUE_LIST || v->n > RULE_ACTIONS_MAX)
        return fail(r, "actions: must be a list of at most %d", RULE_ACTIONS_MAX);
    for (uint32_t i = 0; i < v->n; i++) {
        snprintf(r->prefix, sizeof r->prefix, "actions[%u]: ", i + 1);
        if (!action_read(r, &v->list[i], &rule->actions[i]))
            return false;
        rule->actions_n++;
    }
    r->prefix[0] = 0;
    return true;
}

static bool has_text(struct bytes in, const char *what)
{
    return in.n && memmem(in.p, in.n, what, strlen(what)) != NULL;
}

/* Rejects an "$events/" source that the node never emits: such a rule would silently never match. */
static bool is_known_source(struct bytes source)
{
    bool is_known =
        !bytes_starts(source, bytes_str("$events/")) || sql_source_is_event(source, "message.publish");
    for (uint32_t k = 0; k < RULE_EVENT_TYPES && !is_known; k++)
        is_known = sql_source_is_event(source, rule_event_name((enum rule_event_type)k));
    return is_known;
}

static bool statement_read(struct reader *r, struct bytes text)
{
    struct sql_error error;
    r->rule->sql = sql_read(text, &error);
    if (!r->rule->sql)
        return fail(r, "sql: line %u, column %u: %s", error.span.line, error.span.column, error.text);
    for (const struct sql_source *s = r->rule->sql->sources; s; s = s->next)
        if (!is_known_source(s->name))
            return fail(r, "sql: this node tells of no event \"%.*s\"", (int)s->name.n,
                        (const char *)s->name.p);
    return true;
}

/* Whether the rule's JSON mentions msgid, or the word id other than as the JSON key "id". */
static bool has_id(struct bytes json)
{
    for (uint32_t at = 1; at + 2 < json.n; at++) {
        const uint8_t *p = json.p + at;
        if (p[0] == 'i' && p[1] == 'd' && !isalnum(p[-1]) && p[-1] != '_' && !isalnum(p[2]) &&
            !(p[-1] == '"' && p[2] == '"'))
            return true;
    }
    return has_text(json, "msgid");
}

/* Guesses from the rule's text which costly fields it uses. The templates of connector actions are not
 * visible here, and the console prints the whole event, so both count as using all fields. */
static unsigned wants_of(const struct rule *r, struct bytes sql, struct bytes json)
{
    bool has_all = r->sql->is_foreach || has_text(sql, "*") || has_text(sql, "metadata");
    for (uint32_t i = 0; i < r->actions_n; i++)
        has_all |= r->actions[i].kind != RULE_ACTION_REPUBLISH;
    if (has_all)
        return RULE_WANTS_ALL;
    return (has_text(json, "pub_props") ? RULE_WANTS_PROPS : 0u) | (has_id(json) ? RULE_WANTS_ID : 0u) |
           (has_text(json, "peername") ? RULE_WANTS_PEERNAME : 0u);
}

static bool definition_read(struct reader *r, struct bytes json)
{
    struct rule *rule = r->rule;
    struct value v;
    struct bytes sql;
    uint8_t *copy = arena_alloc(&rule->arena, (size_t)json.n + 1);
    bytes_put(copy, json);
    if (!json_read(&rule->arena, bytes_of(copy, json.n), &v) || v.kind != VALUE_OBJECT)
        return fail(r, "must be an object of JSON");
    const struct value *enable = value_field(&v, bytes_str("enable"));
    if (!text_read(r, &v, "id", "", &rule->id) || !text_read(r, &v, "sql", "", &sql))
        return false;
    if (!rule_id_is_valid(rule->id))
        return fail(r, "id: must be letters, digits, _ and -, at most %d", RULE_ID_MAX);
    if (enable && enable->kind != VALUE_BOOL)
        return fail(r, "enable: must be true or false");
    rule->is_enabled = !enable || enable->b;
    if (!statement_read(r, sql) || !actions_read(r, value_field(&v, bytes_str("actions"))))
        return false;
    rule->wants = wants_of(rule, sql, json);
    rule_plan(rule);
    return true;
}

struct rule *rule_read(struct bytes json, uint32_t shards, struct rule_counters *counters,
                       char error[RULE_ERROR_MAX])
{
    struct rule *rule = mem_zalloc(sizeof *rule);
    struct reader r = {.rule = rule, .error = error};
    rule->refs = 1;
    rule->counters = counters_get(counters, shards);
    if (definition_read(&r, json))
        return rule;
    rule_unref(rule);
    return NULL;
}

struct bytes rule_action_name(const struct rule_action *a)
{
    if (a->kind == RULE_ACTION_CONNECTOR)
        return a->target_id;
    return bytes_str(a->kind == RULE_ACTION_CONSOLE ? "console" : "republish");
}

struct rule *rule_ref(struct rule *r)
{
    __atomic_add_fetch(&r->refs, 1, __ATOMIC_RELAXED);
    return r;
}

void rule_unref(struct rule *r)
{
    if (!r || __atomic_sub_fetch(&r->refs, 1, __ATOMIC_ACQ_REL))
        return;
    if (__atomic_sub_fetch(&r->counters->refs, 1, __ATOMIC_ACQ_REL) == 0) {
        rule_failures_fini(&r->counters->failures);
        free(r->counters);
    }
    rule_samples_free(r->samples);
    sql_free(r->sql);
    arena_fini(&r->arena);
    free(r);
}
