/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/acl_conditions.h"

#include <stdio.h>
#include <string.h>

enum { ANY_QOS = 7, BAD_QOS = 8 };

/* A bit for each QoS in a number, in a text such as "0,1", or in a list of these. */
static unsigned qos_bits(const json_t *v)
{
    unsigned bits = 0;
    if (json_is_integer(v))
        return json_integer_value(v) >= 0 && json_integer_value(v) <= 2 ? 1u << json_integer_value(v)
                                                                        : BAD_QOS;
    for (const char *p = json_string_value(v); p; p += 2) {
        if (*p < '0' || *p > '2' || (p[1] && p[1] != ','))
            return BAD_QOS;
        bits |= 1u << (*p - '0');
        if (!p[1])
            break;
    }
    for (size_t i = 0; i < json_array_size(v); i++)
        bits |= json_is_array(json_array_get(v, i)) ? BAD_QOS : qos_bits(json_array_get(v, i));
    return bits ? bits : BAD_QOS;
}

static bool is_one_of(const json_t *v, const char *word, json_int_t number)
{
    const char *text = json_string_value(v);
    if (text)
        return strcmp(text, word) == 0 || (text[0] == '0' + number && !text[1]);
    return json_is_integer(v) ? json_integer_value(v) == number : number ? json_is_true(v) : json_is_false(v);
}

/* Returns NULL if the value is not understood. */
static const char *retain_condition(const json_t *v)
{
    if (!v || json_is_null(v) || (json_is_string(v) && strcmp(json_string_value(v), "all") == 0))
        return "";
    return is_one_of(v, "true", 1) ? " retain=true" : is_one_of(v, "false", 0) ? " retain=false" : NULL;
}

bool acl_conditions_of(const json_t *entry, const char *action, char out[ACL_CONDITIONS_N])
{
    static const char *const lists[] = {"",       " qos=0",   " qos=1",   " qos=0,1",
                                        " qos=2", " qos=0,2", " qos=1,2", ""};
    const json_t *qos = json_object_get(entry, "qos");
    const unsigned bits = !qos || json_is_null(qos) ? ANY_QOS : qos_bits(qos);
    const char *retain =
        strcmp(action, "subscribe") == 0 ? "" : retain_condition(json_object_get(entry, "retain"));
    if (bits & BAD_QOS || !retain)
        return false;
    snprintf(out, ACL_CONDITIONS_N, "%s%s", lists[bits], retain);
    return true;
}
