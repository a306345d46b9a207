/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/engine/engine_i.h"

#include "node/rules/engine/action.h"
#include "node/rules/sql/json_read.h"
#include "proto/base/log.h"
#include "proto/base/utf8.h"
#include "proto/mqtt/props.h"

#include <stdio.h>

/* Renders an effect from a rule's result: the message to republish, the console line, or the request. */

/* ---- properties of a message ---------------------------------------------------------------------- */

static bool lenbytes_write(struct eval *e, struct writer *w, struct bytes b)
{
    uint8_t n[2];
    if (b.n > UINT16_MAX)
        return eval_fail(e, "a property longer than 65,535 bytes");
    be16_put(n, (uint16_t)b.n);
    write_bytes(w, bytes_of(n, 2));
    write_bytes(w, b);
    return true;
}

static bool user_prop_write(struct eval *e, struct writer *w, struct bytes name, const struct value *v)
{
    static const uint8_t id = PROP_USER;
    write_bytes(w, bytes_of(&id, 1));
    return lenbytes_write(e, w, name) && lenbytes_write(e, w, value_as_text(e->arena, v));
}

static bool user_props_write(struct eval *e, struct writer *w, const struct republish *r,
                             const struct value *result)
{
    const struct value *selected =
        r->has_user_props ? NULL : value_field(result, bytes_str("user_properties"));
    if (!r->has_user_props && !selected)
        return true;
    struct value v = selected ? *selected : template_value(e, &r->user_properties, result), inner;
    if (v.kind == VALUE_TEXT && json_read(e->arena, value_bytes(&v), &inner))
        v = inner;
    for (uint32_t i = 0; v.kind == VALUE_OBJECT && i < v.n; i++)
        if (!user_prop_write(e, w, v.fields[i].name, &v.fields[i].value))
            return false;
    for (uint32_t i = 0; v.kind == VALUE_LIST && i < v.n; i++) {
        const struct value *key = value_field(&v.list[i], bytes_str("key"));
        const struct value *one = value_field(&v.list[i], bytes_str("value"));
        if (key && one && !user_prop_write(e, w, value_as_text(e->arena, key), one))
            return false;
    }
    return true;
}

/* Returns an integer or a string of one as an integer, and anything else as undefined. */
static struct value number_of(const struct value *v)
{
    struct value n = *v;
    if (v->kind == VALUE_TEXT && !value_of_digits(value_bytes(v), &n))
        n = value_undefined();
    return n.kind == VALUE_INT ? n : value_undefined();
}

static bool prop_write(struct eval *e, struct writer *w, const struct republish_property *prop,
                       const struct value *result, struct message_in *m)
{
    static const struct {
        const char *name;
        uint8_t id;
    } texts[] = {{"Content-Type", PROP_CONTENT_TYPE},
                 {"Response-Topic", PROP_RESPONSE_TOPIC},
                 {"Correlation-Data", PROP_CORRELATION_DATA}};
    const struct field *f = &prop->given;
    const struct value v = f->value.kind == VALUE_TEXT ? template_value(e, &prop->text, result) : f->value;
    struct value n = number_of(&v);
    if (value_is_nullish(&v))
        return true;
    for (unsigned i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        if (!bytes_eq(f->name, bytes_str(texts[i].name)))
            continue;
        write_bytes(w, bytes_of(&texts[i].id, 1));
        return lenbytes_write(e, w, value_as_text(e->arena, &v));
    }
    if (bytes_eq(f->name, bytes_str("Payload-Format-Indicator"))) {
        const uint8_t flag[2] = {PROP_PAYLOAD_FORMAT, n.kind == VALUE_INT && n.i == 1};
        write_bytes(w, bytes_of(flag, 2));
    } else if (bytes_eq(f->name, bytes_str("Message-Expiry-Interval")) && n.kind == VALUE_INT && n.i >= 0) {
        m->has_expiry = true;
        m->expiry_s = n.i > UINT32_MAX ? UINT32_MAX : (uint32_t)n.i;
    }
    return true;
}

/* ---- republish ------------------------------------------------------------------------------------ */

/* Evaluates the QoS. Undefined and null give 0; any other value except 0, 1 and 2 fails. */
static bool qos_of(struct eval *e, const struct republish *r, const struct value *result, uint8_t *out)
{
    *out = r->qos_fixed;
    if (!r->qos.n)
        return true;
    struct value v = template_value(e, &r->qos, result);
    struct value n = number_of(&v);
    if (value_is_nullish(&v))
        return true;
    if (n.kind != VALUE_INT || n.i < 0 || n.i > 2)
        return eval_fail(e, "the QoS is not 0, 1 or 2");
    *out = (uint8_t)n.i;
    return true;
}

static bool retain_of(struct eval *e, const struct republish *r, const struct value *result)
{
    static const struct value yes = {.kind = VALUE_BOOL, .b = true}, one = {.kind = VALUE_INT, .i = 1};
    if (!r->retain.n)
        return r->retain_fixed;
    struct value v = template_value(e, &r->retain, result);
    if (value_is_nullish(&v))
        return false;
    return value_compare(OP_EQ, &v, &yes) || value_compare(OP_EQ, &v, &one);
}

/* Renders a template. The output may be a view of the triggering message, which outlives the effect. The
 * data of an event does not, so the output is then copied. */
static bool text_make(struct eval *e, const struct effect *f, enum template_as as, const struct template *t,
                      const struct value *result, struct bytes *out)
{
    if (!template_write(e, as, t, result, out))
        return false;
    if (f->is_from_event && out->n)
        *out = bytes_of(memcpy(arena_alloc(e->arena, out->n), out->p, out->n), out->n);
    return true;
}

static bool republish_make(struct eval *e, const struct effect *f, const struct value *result,
                           struct message_in *m)
{
    const struct republish *r = &f->action->republish;
    struct writer props = {.arena = e->arena};
    if (!text_make(e, f, TEMPLATE_TEXT, &r->topic, result, &m->topic) ||
        !text_make(e, f, TEMPLATE_PAYLOAD, &r->payload, result, &m->payload) ||
        !qos_of(e, r, result, &m->qos))
        return false;
    m->retain = retain_of(e, r, result);
    for (uint32_t i = 0; i < r->props_n; i++)
        if (!prop_write(e, &props, &r->props[i], result, m))
            return false;
    if (!user_props_write(e, &props, r, result))
        return false;
    m->props = writer_bytes(&props);
    return !m->props.n || props_is_message(m->props) || eval_fail(e, "properties that MQTT does not allow");
}

/* ---- all kinds ------------------------------------------------------------------------------------ */

/* Writes the characters of JSON that would change how a line of the log reads, such as U+202E, as escapes. */
static struct bytes json_for_log(struct arena *a, struct bytes json)
{
    struct writer w = {.arena = a};
    char text[LOG_ESCAPED_MAX];
    for (uint32_t at = 0, n; at < json.n; at += n) {
        uint32_t cp = 0;
        n = utf8_char(json.p + at, json.n - at, &cp);
        n += !n;
        if (cp >= 0x7f && *log_escape(text, bytes_of(json.p + at, n)) == '\\')
            write_bytes(&w, bytes_of(text, (size_t)snprintf(text, sizeof text, "\\u%04x", cp)));
        else
            write_bytes(&w, bytes_of(json.p + at, n));
    }
    return writer_bytes(&w);
}

/* Renders the console line: a JSON object with "rule", "result" and "event". */
static struct bytes console_text(struct eval *e, const struct rule *rule, const struct value *result)
{
    struct writer w = {.arena = e->arena};
    const struct field fields[] = {
        {bytes_str("rule"), value_text(rule->id)},
        {bytes_str("result"), *result},
        {bytes_str("event"), value_object(e->event->fields, e->event->fields_n)},
    };
    struct value all = value_object(fields, 3);
    write_json(&w, &all);
    return json_for_log(e->arena, writer_bytes(&w));
}

bool effect_make(struct eval *e, struct effect *f, const struct value *result, uint32_t order)
{
    switch (f->action->kind) {
    case RULE_ACTION_CONSOLE:
        f->text = console_text(e, f->rule, result);
        return true;
    case RULE_ACTION_REPUBLISH:
        return republish_make(e, f, result, &f->m);
    case RULE_ACTION_CONNECTOR:
        return !f->target ||
               action_request(e, f->target, result, &(struct request_origin){order, f->rule->id}, &f->text);
    }
    return false;
}
