/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/sql/eval.h"
#include "node/rules/sql/json_read.h"

/* SQL functions on objects, which the function names call maps. */

static bool get(struct eval *e, const struct step *steps, const struct value *args, uint32_t n,
                struct value *out)
{
    if (!path_get(e, NULL, args[1], steps, out))
        return false;
    if (out->kind == VALUE_UNDEFINED && n > 2)
        *out = args[2];
    return true;
}

static bool map_get(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    return get(e, path_of_text(e->arena, value_bytes(&args[0])), args, n, out);
}

static bool mget(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    return get(e, &(struct step){.kind = STEP_KEY, .key = value_bytes(&args[0])}, args, n, out);
}

static bool map_put(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    (void)n;
    *out = path_put(e->arena, args[2], path_of_text(e->arena, value_bytes(&args[0])), &args[1]);
    return true;
}

static bool mput(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    (void)n;
    *out =
        path_put(e->arena, args[2], &(struct step){.kind = STEP_KEY, .key = value_bytes(&args[0])}, &args[1]);
    return true;
}

static bool map_new(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    (void)e;
    (void)args;
    (void)n;
    *out = value_object(NULL, 0);
    return true;
}

static bool map_size(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    (void)e;
    (void)n;
    *out = value_int(args[0].n);
    return true;
}

/* ---- as lists ------------------------------------------------------------------------------------- */

static bool fields_list(struct eval *e, const struct value *object,
                        struct value (*of)(struct arena *a, const struct field *f), struct value *out)
{
    struct value *v = arena_alloc(e->arena, sizeof *v * object->n);
    for (uint32_t i = 0; i < object->n; i++)
        v[i] = of(e->arena, &object->fields[i]);
    *out = value_list(v, object->n);
    return true;
}

static struct value name_of(struct arena *a, const struct field *f)
{
    (void)a;
    return value_text(f->name);
}

static struct value value_of(struct arena *a, const struct field *f)
{
    (void)a;
    return f->value;
}

static struct value entry_of(struct arena *a, const struct field *f)
{
    struct field *pair = arena_alloc(a, sizeof *pair * 2);
    pair[0] = (struct field){bytes_str("key"), value_text(f->name)};
    pair[1] = (struct field){bytes_str("value"), f->value};
    return value_object(pair, 2);
}

static bool map_keys(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    (void)n;
    return fields_list(e, args, name_of, out);
}

static bool map_values(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    (void)n;
    return fields_list(e, args, value_of, out);
}

static bool map_to_entries(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    (void)n;
    return fields_list(e, args, entry_of, out);
}

const struct rule_function functions_object[] = {
    {"map_get", "to;a", map_get, "the value at a path such as 'a.b': (path, object, default)"},
    {"map_put", "tao", map_put, "the object with a value set at a path such as 'a.b': (path, value, object)"},
    {"mget", "to;a", mget, "the value of a key, which may contain dots: (key, object, default)"},
    {"mput", "tao", mput, "the object with a key set, which may contain dots: (key, value, object)"},
    {"map_new", "", map_new, "an empty object"},
    {"map_size", "o", map_size, "the number of keys"},
    {"map_keys", "o", map_keys, "a list of the keys"},
    {"map_values", "o", map_values, "a list of the values"},
    {"map_to_entries", "o", map_to_entries, "a list of objects {key, value}"},
    {0},
};
