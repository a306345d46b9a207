/* SPDX-License-Identifier: Apache-2.0 */
#include "node/why/why_i.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* Reads the events of a case, and writes its verdict and findings. */

[[gnu::format(printf, 1, 0)]] static json_t *text_of(const char *fmt, va_list ap)
{
    char line[2048];
    int n = vsnprintf(line, sizeof line, fmt, ap);
    size_t whole = n < 0 ? 0 : (size_t)n < sizeof line ? (size_t)n : sizeof line - 1;
    return json_of_bytes(bytes_of(line, whole));
}

void why_say(struct why_case *w, const char *verdict, const char *code, json_t *params, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    json_put(w->answer, "verdict", json_of_str(verdict));
    json_put(w->answer, "code", json_of_str(code));
    json_put(w->answer, "params", params ? params : json_object());
    json_put(w->answer, "sentence", text_of(fmt, ap));
    va_end(ap);
}

void why_find(struct why_case *w, const char *level, const char *code, json_t *params, const char *fmt, ...)
{
    json_t *o = json_object();
    va_list ap;
    va_start(ap, fmt);
    json_put(o, "level", json_of_str(level));
    json_put(o, "code", json_of_str(code));
    json_put(o, "params", params ? params : json_object());
    json_put(o, "text", text_of(fmt, ap));
    va_end(ap);
    json_push(w->findings, o);
}

json_t *why_params(const char *const *names_and_values)
{
    json_t *o = json_object();
    for (; names_and_values[0]; names_and_values += 2)
        json_put(o, names_and_values[0], json_of_str(names_and_values[1] ? names_and_values[1] : ""));
    return o;
}

const char *why_at(char out[WHY_TIME_N], const json_t *o, const char *name)
{
    const char *at = json_str(o, name);
    snprintf(out, WHY_TIME_N, "%.19sZ", at ? at : "");
    return out;
}

static bool is_one_of(const char *name, const char *names)
{
    size_t n = strlen(name);
    for (const char *p = names; *p; p += strcspn(p, "|"), p += *p == '|')
        if (strcspn(p, "|") == n && memcmp(p, name, n) == 0)
            return true;
    return false;
}

const json_t *why_last(const struct why_case *w, const char *names, const char *client)
{
    for (size_t i = json_array_size(w->events); i-- > 0;) {
        const json_t *e = json_array_get(w->events, i);
        const char *event = json_str(e, "event"), *id = json_str(e, "clientid");
        if (event && is_one_of(event, names) && (!client || (id && strcmp(id, client) == 0)))
            return e;
    }
    return NULL;
}

const char *why_text(const json_t *event)
{
    const char *text = json_str(event, "text");
    return text ? text : "";
}

bool why_names(const json_t *event, const char *node)
{
    size_t i;
    json_t *name;
    json_array_foreach (json_object_get(event, "nodes"), i, name) {
        if (strcmp(json_string_value(name), node) == 0)
            return true;
    }
    return false;
}
