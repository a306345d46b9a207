/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/sql/budget.h"
#include "node/rules/sql/json_find.h"
#include "node/rules/sql/json_read.h"

/* Reads and writes values at paths such as payload.a[2].b. */

/* Counts a linear search for a key among n fields. */
static void search_count(struct arena *a, uint32_t n, struct bytes key)
{
    a->work += (uint64_t)n * (4 + key.n / 16);
}

/* A path descends into a string by parsing it as JSON. A string that is not JSON gives undefined. */
static struct value decoded(struct arena *a, struct value v)
{
    struct value inner;
    if (v.kind != VALUE_TEXT)
        return v;
    return json_read(a, value_bytes(&v), &inner) ? inner : value_undefined();
}

static struct value element(const struct value *list, int64_t index)
{
    if (index < 0)
        index += (int64_t)list->n + 1;
    return list->kind == VALUE_LIST && index > 0 && index <= list->n ? list->list[index - 1]
                                                                     : value_undefined();
}

static int64_t from_start(int64_t index, uint32_t n)
{
    return index < 0 ? index + (int64_t)n + 1 : index;
}

static struct value range(const struct value *list, const struct step *s)
{
    int64_t from = from_start(s->from, list->n), to = from_start(s->to, list->n);
    from = from < 1 ? 1 : from;
    to = to > list->n ? list->n : to;
    return from > to ? value_list(NULL, 0) : value_list(list->list + from - 1, (uint32_t)(to - from + 1));
}

static struct value member(struct arena *a, const struct value *v, struct bytes key)
{
    search_count(a, v->kind == VALUE_OBJECT ? v->n : 0, key);
    const struct value *found = value_field(v, key);
    return found ? *found : value_undefined();
}

bool path_get(struct eval *e, const struct value *parent, struct value base, const struct step *steps,
              struct value *out)
{
    struct value outer = parent ? *parent : value_undefined();
    for (const struct step *s = steps; s; s = s->next) {
        if (!eval_spend(e, 0))
            return false;
        struct value v = decoded(e->arena, base), index;
        switch (s->kind) {
        case STEP_KEY:
            base = member(e->arena, &v, s->key);
            break;
        case STEP_INDEX:
        case STEP_APPEND:
            base = element(&v, s->from);
            break;
        case STEP_NAMED:
            index = s->index ? value_undefined() : member(e->arena, &outer, s->key);
            if (index.kind == VALUE_UNDEFINED &&
                !path_eval(e, s->index ? s->index : &(struct step){.kind = STEP_KEY, .key = s->key}, &index))
                return false;
            base = index.kind == VALUE_INT ? element(&v, index.i) : value_undefined();
            break;
        case STEP_RANGE:
            if (v.kind != VALUE_LIST)
                return eval_fail(e, "a range [%lld..%lld] of what is no list", (long long)s->from,
                                 (long long)s->to);
            base = range(&v, s);
            break;
        }
        outer = v;
    }
    *out = base;
    return true;
}

/* Parses the payload once. A payload that is not JSON fails the rule, whereas any other such string just
 * has no fields. */
static bool payload_read(struct eval *e, const struct value *text)
{
    if (!e->is_payload_read && !json_read(e->arena, value_bytes(text), &e->payload))
        return eval_fail(e, "the payload is no JSON");
    e->is_payload_read = true;
    return true;
}

bool path_is_same(const struct step *a, const struct step *b)
{
    while (a && b && a->kind == STEP_KEY && b->kind == STEP_KEY && bytes_eq(a->key, b->key)) {
        a = a->next;
        b = b->next;
    }
    return !a && !b;
}

/* Looks a path up in the payload's outline, without a full parse. Returns false if the full parse is
 * needed. Otherwise *ok says whether the lookup succeeded, and *out has the value. */
static bool payload_find(struct eval *e, const struct value *text, const struct step *steps,
                         struct value *out, bool *ok)
{
    const struct step *left = NULL;
    if (e->is_payload_read)
        return false;
    *ok = true;
    if (path_is_same(e->cached_path, steps)) {
        *out = e->cached_value;
        return true;
    }
    if (!e->is_outlined) {
        e->is_outlined = true;
        e->has_outline = json_outline(e->arena, value_bytes(text), &e->outline);
    }
    search_count(e->arena, e->outline.n, steps->key);
    enum json_found found =
        e->has_outline ? json_find(e->arena, &e->outline, steps, &left, out) : JSON_FALLBACK;
    if (found == JSON_FALLBACK)
        return false;
    if (found == JSON_MISSING)
        *out = value_undefined();
    else if (out->kind == VALUE_TEXT)
        e->arena->work += out->n / 8; /* the search for an escape */
    if (found == JSON_FOUND && left)
        *ok = path_get(e, NULL, *out, left, out);
    if (*ok) {
        e->cached_path = steps;
        e->cached_value = *out;
    }
    return true;
}

bool path_eval(struct eval *e, const struct step *steps, struct value *out)
{
    const struct value *named = e->names.n ? names_find(e->arena, &e->names, steps->key) : NULL;
    const bool is_payload = !named && steps->key.n == 7 && memcmp(steps->key.p, "payload", 7) == 0;
    struct value v = named                             ? *named
                     : is_payload && e->event->payload ? *e->event->payload
                                                       : eval_field(e, steps->key);
    if (is_payload && steps->next && v.kind == VALUE_TEXT) {
        bool ok;
        if (!eval_spend(e, 0))
            return false;
        if (payload_find(e, &v, steps->next, out, &ok))
            return ok;
        if (!payload_read(e, &v))
            return false;
        v = e->payload;
    }
    *out = v;
    return !steps->next || path_get(e, NULL, v, steps->next, out);
}

/* ---- writing -------------------------------------------------------------------------------------- */

/* Replaces *base by a copy that has the step's key, and returns the value of that key in the copy. */
static struct value *field_make(struct arena *a, struct value *base, const struct step *s)
{
    uint32_t n = base->kind == VALUE_OBJECT ? base->n : 0, at = 0;
    struct field *fields = arena_alloc(a, sizeof *fields * ((size_t)n + 1));
    if (n)
        memcpy(fields, base->fields, sizeof *fields * n);
    while (at < n && !bytes_eq(fields[at].name, s->key))
        at++;
    if (at == n)
        fields[at] = (struct field){s->key, value_undefined()};
    *base = value_object(fields, n + (at == n));
    return &fields[at].value;
}

/* Like field_make(), for an index. Returns NULL if the index is outside the list. */
static struct value *element_make(struct arena *a, struct value *base, const struct step *s)
{
    uint32_t n = base->kind == VALUE_LIST ? base->n : 0;
    int64_t at = from_start(s->from, n);
    bool is_new = s->kind == STEP_APPEND || s->from == 0 || base->kind != VALUE_LIST;
    if (!is_new && (at < 1 || at > n))
        return NULL;
    struct value *list = arena_alloc(a, sizeof *list * ((size_t)n + 1));
    uint32_t shift = is_new && s->kind != STEP_APPEND;
    if (n)
        memcpy(list + shift, base->list, sizeof *list * n);
    at = !is_new ? at - 1 : shift ? 0 : n;
    if (is_new)
        list[at] = value_undefined();
    *base = value_list(list, n + is_new);
    return &list[at];
}

struct value path_put(struct arena *a, struct value base, const struct step *steps, const struct value *v)
{
    struct value *at = &base;
    for (const struct step *s = steps; s && at; s = s->next) {
        *at = decoded(a, *at);
        at = s->kind == STEP_KEY ? field_make(a, at, s) : element_make(a, at, s);
    }
    if (at)
        *at = *v;
    return base;
}

struct step *path_of_text(struct arena *a, struct bytes text)
{
    struct step *first = NULL, *last = NULL;
    a->work += text.n;
    for (uint32_t at = 0; at <= text.n;) {
        const uint8_t *dot = text.n > at ? memchr(text.p + at, '.', text.n - at) : NULL;
        uint32_t n = dot ? (uint32_t)(dot - text.p) - at : text.n - at;
        struct step *s = arena_alloc(a, sizeof *s);
        *s = (struct step){.kind = STEP_KEY, .key = bytes_of(text.p + at, n)};
        if (last)
            last->next = s;
        first = first ? first : s;
        last = s;
        at += n + 1;
    }
    return first;
}

/* ---- names ---------------------------------------------------------------------------------------- */

const struct value *names_find(struct arena *a, const struct names *names, struct bytes name)
{
    search_count(a, names->n, name);
    for (uint32_t i = 0; i < names->n; i++)
        if (bytes_eq(names->v[i].name, name))
            return &names->v[i].value;
    return NULL;
}

void names_put(struct arena *a, struct names *names, const struct step *as, const struct value *v)
{
    uint32_t at = 0;
    search_count(a, names->n, as->key);
    while (at < names->n && !bytes_eq(names->v[at].name, as->key))
        at++;
    if (at == names->cap) {
        uint32_t cap = names->cap ? names->cap * 2 : 16;
        struct field *wider = arena_alloc(a, sizeof *wider * cap);
        if (names->n)
            memcpy(wider, names->v, sizeof *wider * names->n);
        names->v = wider;
        names->cap = cap;
    }
    if (at == names->n)
        names->v[names->n++] = (struct field){.name = as->key};
    names->v[at].value = path_put(a, names->v[at].value, as->next, v);
}
