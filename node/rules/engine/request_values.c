/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/engine/request_values.h"

#include "node/rules/sql/json_read.h"

enum {
    STORED_TEXT = 1,    /* the data is a string */
    STORED_JSON = 2,    /* the data is JSON; without either flag the value is undefined */
    STORED_IN_PART = 4, /* the data is one byte: the index of the part that has the real data */
    STORED_FIELD = 8,   /* the name is a key of the result instead of a placeholder */
    VALUE_HEAD_N = 7,
    FIELDS_BYTES_MAX = 512, /* room for the fields of the result that no placeholder names */
};

/* ---- encoding --------------------------------------------------------------------------------------- */

static void value_put(struct writer *w, uint8_t flags, struct bytes name, const struct value *v)
{
    uint8_t head[4] = {flags};
    be16_put(head + 1, (uint16_t)name.n);
    write_bytes(w, bytes_of(head, 3));
    write_bytes(w, name);
    write_bytes(w, bytes_of(head, 4)); /* room for the length */
    const size_t from = w->n;
    if (v->kind != VALUE_UNDEFINED)
        write_value(w, v);
    be32_put(w->p + from - 4, (uint32_t)(w->n - from));
}

static uint8_t flags_of(const struct value *v)
{
    return v->kind == VALUE_UNDEFINED ? 0 : v->kind == VALUE_TEXT ? STORED_TEXT : STORED_JSON;
}

static bool is_container(const struct value *v)
{
    return v->kind == VALUE_LIST || v->kind == VALUE_OBJECT;
}

static void placeholder_put(struct writer *w, const struct action_value *of, const struct value *v,
                            const struct request_part *parts)
{
    const struct request_part *part = of->sole_part < ACTION_PARTS_MAX ? &parts[of->sole_part] : NULL;
    const uint8_t index = (uint8_t)of->sole_part;
    const struct value reference = value_text(bytes_of(&index, 1));
    const bool is_in_part =
        part &&
        (is_container(v) || (v->kind == VALUE_TEXT && part->text.p == v->text && part->text.n == v->n));
    value_put(w, (uint8_t)(flags_of(v) | (is_in_part ? STORED_IN_PART : 0)), of->placeholder->text,
              is_in_part ? &reference : v);
}

/* Returns true if a placeholder of the action stands for this key of the result, or for the whole result. */
static bool is_named(const struct action *o, struct bytes key)
{
    for (uint32_t i = 0; i < o->values_n; i++) {
        const struct step *s = o->values[i].placeholder->steps;
        if (!s || (!s->next && bytes_eq(s->key, key)))
            return true;
    }
    return false;
}

struct bytes request_values_encode(struct arena *a, const struct action *o, const struct value *known,
                                   const struct request_part *parts, const struct value *result)
{
    struct writer w = {.arena = a};
    uint8_t head[9];
    *be64_put(head, o->revision) = (uint8_t)o->id.n;
    write_bytes(&w, bytes_of(head, sizeof head));
    write_bytes(&w, bytes_of(o->id.p, head[8]));
    for (uint32_t i = 0; i < o->values_n; i++)
        placeholder_put(&w, &o->values[i], &known[i], parts);
    const size_t end = w.n + FIELDS_BYTES_MAX;
    for (uint32_t i = 0; result->kind == VALUE_OBJECT && i < result->n && w.n < end; i++) {
        const struct field *f = &result->fields[i];
        const size_t n = (size_t)VALUE_HEAD_N + f->name.n + (f->value.kind == VALUE_TEXT ? f->value.n : 0);
        if (w.n + n <= end && f->value.kind != VALUE_UNDEFINED && !is_container(&f->value) &&
            !is_named(o, f->name))
            value_put(&w, flags_of(&f->value) | STORED_FIELD, f->name, &f->value);
    }
    return writer_bytes(&w);
}

/* ---- decoding --------------------------------------------------------------------------------------- */

static bool name_decode(struct arena *a, uint8_t flags, struct bytes name, const struct step **out)
{
    struct template_part placeholder;
    if (flags & STORED_FIELD) {
        struct step *key = arena_alloc(a, sizeof *key);
        *key = (struct step){.kind = STEP_KEY, .key = name};
        *out = key;
        return true;
    }
    if (!placeholder_read(a, name, &placeholder))
        return false;
    *out = placeholder.steps;
    return true;
}

static bool value_decode(struct arena *a, struct cursor *c, const struct request *r, struct stored_value *out)
{
    struct bytes name, data;
    uint8_t flags;
    uint16_t name_n;
    uint32_t n;
    if (!cursor_u8(c, &flags) || !cursor_u16(c, &name_n) || !cursor_bytes(c, name_n, &name) ||
        !cursor_u32(c, &n) || !cursor_bytes(c, n, &data) || !name_decode(a, flags, name, &out->steps))
        return false;
    if (flags & STORED_IN_PART) {
        if (n != 1 || *data.p >= r->parts_n)
            return false;
        data = r->parts[*data.p].text;
    }
    out->value = flags & STORED_TEXT ? value_text(data) : value_undefined();
    return !(flags & STORED_JSON) || json_read(a, data, &out->value);
}

const struct stored_value *request_values_decode(struct arena *a, const struct request *r)
{
    const struct stored_value *all = NULL;
    struct cursor c = cursor_of(r->values);
    struct bytes head;
    if (!cursor_bytes(&c, 9 + request_values_action(r->values).n, &head))
        return NULL;
    while (cursor_left(&c)) {
        struct stored_value *one = arena_alloc(a, sizeof *one);
        if (!value_decode(a, &c, r, one))
            break;
        one->next = all;
        all = one;
    }
    return all;
}

/* Returns true if `path` begins with `begin`, and sets *rest to the remaining steps. */
static bool steps_begin(const struct step *path, const struct step *begin, const struct step **rest)
{
    for (; begin; begin = begin->next, path = path->next)
        if (!path || path->kind != begin->kind || !bytes_eq(path->key, begin->key) ||
            path->from != begin->from || path->to != begin->to)
            return false;
    *rest = path;
    return true;
}

bool request_values_find(struct eval *e, const struct stored_value *all,
                         const struct template_part *placeholder, struct value *out)
{
    const struct step *rest;
    bool is_found = false;
    *out = value_undefined();
    if (placeholder->kind == PART_DOLLAR) {
        *out = value_text(bytes_str("$"));
        return true;
    }
    for (const struct stored_value *s = all; s; s = s->next) {
        struct value inner = s->value;
        if (!steps_begin(placeholder->steps, s->steps, &rest))
            continue;
        if (!rest) {
            *out = inner;
            return true;
        }
        /* A name that the stored value lacks may have been in the event, which is gone. */
        if (!is_found && path_get(e, NULL, s->value, rest, &inner) && inner.kind != VALUE_UNDEFINED) {
            *out = inner;
            is_found = true;
        }
    }
    return is_found;
}
