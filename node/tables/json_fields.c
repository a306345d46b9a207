/* SPDX-License-Identifier: Apache-2.0 */
#include "node/tables/json_fields.h"

#include "proto/base/check.h"

void json_put(json_t *object, const char *name, json_t *value)
{
    CHECK(json_object_set_new(object, name, value) == 0);
}

void json_push(json_t *array, json_t *value)
{
    CHECK(json_array_append_new(array, value) == 0);
}

const char *json_str(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

int64_t json_int(const json_t *object, const char *name, int64_t fallback)
{
    const json_t *v = json_object_get(object, name);
    return json_is_integer(v) ? json_integer_value(v) : fallback;
}

bool json_bool(const json_t *object, const char *name, bool fallback)
{
    const json_t *v = json_object_get(object, name);
    return json_is_boolean(v) ? json_is_true(v) : fallback;
}

struct bytes json_bytes(const json_t *object, const char *name)
{
    const json_t *v = json_object_get(object, name);
    return bytes_of(json_string_value(v), json_string_length(v));
}

char *json_text(const json_t *value, size_t *n)
{
    char *text = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);
    CHECK(text);
    *n = strlen(text);
    return text;
}
