/* SPDX-License-Identifier: Apache-2.0 */
#include "node/tables/legacy.h"

#include "proto/base/check.h"

static const char *const in_items[] = {TABLE_ACCOUNTS, TABLE_LOGINS, TABLE_SAMPLES};

static void field_copy(json_t *to, const char *to_name, const json_t *from, const char *from_name)
{
    json_t *value = json_object_get(from, from_name);
    if (value)
        json_put(to, to_name, json_incref(value));
}

static void part_field_set(json_t *message, const char *table, const char *field, json_t *value)
{
    json_t *parts = json_object_get(message, "parts");
    if (!value)
        return;
    if (!json_object_get(parts, table))
        json_put(parts, table, json_object());
    json_put(json_object_get(parts, table), field, json_incref(value));
}

/* Writes the fields that requests and answers have in common. */
static json_t *common_write(const json_t *message)
{
    const json_t *parts = json_object_get(message, "parts");
    json_t *out = json_object();
    field_copy(out, "home", message, "home");
    field_copy(out, "newcomer", message, "newcomer");
    field_copy(out, "digest", json_object_get(parts, TABLE_ACCOUNTS), "digest");
    field_copy(out, "devices", parts, TABLE_DEVICES);
    field_copy(out, "switches", json_object_get(parts, TABLE_SWITCHES), "items");
    return out;
}

static json_t *common_read(const json_t *legacy)
{
    json_t *out = json_object(), *parts = json_object();
    json_put(out, "parts", parts);
    field_copy(out, "home", legacy, "home");
    field_copy(out, "newcomer", legacy, "newcomer");
    field_copy(parts, TABLE_DEVICES, legacy, "devices");
    part_field_set(out, TABLE_ACCOUNTS, "digest", json_object_get(legacy, "digest"));
    part_field_set(out, TABLE_SWITCHES, "items", json_object_get(legacy, "switches"));
    return out;
}

json_t *legacy_request_write(const json_t *request)
{
    json_t *whole = json_object(), *out = common_write(request);
    field_copy(out, "items", request, "items");
    json_put(whole, LEGACY_REQUEST, out);
    return whole;
}

json_t *legacy_request_read(const json_t *whole)
{
    const json_t *legacy = json_object_get(whole, LEGACY_REQUEST);
    const char *digest = json_str(legacy, "digest");
    json_t *out = common_read(legacy);
    field_copy(out, "items", legacy, "items");
    for (size_t i = 0; digest && !*digest && i < array_len(in_items); i++)
        part_field_set(out, in_items[i], "digest", json_object_get(legacy, "digest"));
    return out;
}

json_t *legacy_answer_write(const json_t *answer)
{
    const json_t *parts = json_object_get(answer, "parts");
    json_t *out = common_write(answer);
    if (!json_object_get(json_object_get(parts, TABLE_ACCOUNTS), "items"))
        return out;
    json_t *all = json_array();
    for (size_t i = 0; i < array_len(in_items); i++) {
        json_t *items = json_object_get(json_object_get(parts, in_items[i]), "items");
        CHECK(!items || json_array_extend(all, items) == 0);
    }
    json_put(out, "items", all);
    return out;
}

json_t *legacy_answer_read(const json_t *legacy)
{
    json_t *out = common_read(legacy);
    for (size_t i = 0; i < array_len(in_items); i++)
        part_field_set(out, in_items[i], "items", json_object_get(legacy, "items"));
    return out;
}
