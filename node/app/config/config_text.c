/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/list_text.h"
#include "node/app/config/config_number.h"
#include "node/app/config/config_value.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const char *number_text(const struct config_key *key, uint64_t u, struct config_arena *arena)
{
    char buf[CONFIG_NUMBER_MAX];
    if (key->type == CONFIG_DURATION)
        units_put_duration(buf, key->flags & CONFIG_F_MICROS ? u : u * 1000);
    else if (key->type == CONFIG_SIZE)
        units_put_size(buf, u);
    else if (key->flags & CONFIG_F_BYTES)
        config_number_put_byte_rate(buf, u);
    else if (key->type == CONFIG_DECIMAL)
        config_number_put_decimal(buf, u);
    else
        snprintf(buf, sizeof buf, "%" PRIu64 "%s", u, key->type == CONFIG_RATE ? "/s" : "");
    return config_arena_str(arena, buf);
}

static const char *set_text(const struct config_key *key, uint64_t set, struct config_arena *arena)
{
    const char *words[64];
    size_t n = 0;
    for (unsigned i = 0; i < 64 && key->choices[i]; i++) {
        if (set >> i & 1)
            words[n++] = key->choices[i];
    }
    return config_arena_take(arena, list_text_write(words, n));
}

const char *config_value_text(const struct config_key *key, const struct config_value *v,
                              struct config_arena *arena)
{
    if (v->is_auto)
        return "auto";
    switch (key->type) {
    case CONFIG_BOOL:
        return v->u ? "true" : "false";
    case CONFIG_ENUM:
        return key->choices[v->u];
    case CONFIG_INT:
    case CONFIG_DECIMAL:
    case CONFIG_DURATION:
    case CONFIG_SIZE:
    case CONFIG_RATE:
        if (v->u == CONFIG_INFINITY)
            return "infinity";
        if (v->u == 0 && (key->flags & CONFIG_F_DISABLED))
            return "disabled";
        return number_text(key, v->u, arena);
    case CONFIG_SET:
        return set_text(key, v->u, arena);
    case CONFIG_STRING:
    case CONFIG_PATH:
        if (key->flags & CONFIG_F_RULES && list_text_has_brackets(v->s)) /* they would be read as a list's */
            return config_arena_take(arena, list_text_write(&v->s, 1));
        return v->s;
    case CONFIG_ADDR:
        return v->addr.len ? config_addr_text(&v->addr, arena) : "disabled";
    case CONFIG_LIST:
        if (key->flags & CONFIG_F_PATHS && v->list.n < 2)
            return v->list.n ? v->list.v[0] : "";
        return config_arena_take(arena, list_text_write(v->list.v, v->list.n));
    }
    return "";
}

/* "one of a, b, c" */
static const char *choices_text(const struct config_key *key, const char *lead, struct config_arena *arena)
{
    const char *out = config_arena_printf(arena, "%s %s", lead, key->choices[0]);
    for (size_t i = 1; key->choices[i]; i++)
        out = config_arena_printf(arena, "%s, %s", out, key->choices[i]);
    return out;
}

static const char *kind_text(const struct config_key *key, struct config_arena *arena)
{
    const char *from = number_text(key, key->min, arena);
    const char *to = number_text(key, key->max, arena);
    switch (key->type) {
    case CONFIG_BOOL:
        return "true or false";
    case CONFIG_ENUM:
        return choices_text(key, "one of", arena);
    case CONFIG_SET:
        return choices_text(key, "a list of", arena);
    case CONFIG_INT:
    case CONFIG_DECIMAL:
        return config_arena_printf(arena, "a number from %s to %s", from, to);
    case CONFIG_DURATION:
        return config_arena_printf(arena, "a duration from %s to %s", from, to);
    case CONFIG_SIZE:
        return config_arena_printf(arena, "a size from %s to %s", from, to);
    case CONFIG_RATE:
        return config_arena_printf(arena, "a rate from %s to %s", from, to);
    case CONFIG_STRING:
        if (key->flags & CONFIG_F_TEMPLATES)
            return "a map of at most 8 names and their values";
        if (key->flags & CONFIG_F_TREE)
            return "maps and lists, or the same as JSON in one line";
        if (key->flags & CONFIG_F_PEM)
            return "a text in PEM format of at most 64KB";
        if (key->flags & CONFIG_F_URL_PATH)
            return "a path that starts with /";
        return key->min ? config_arena_printf(arena, "a text of 1 to %" PRIu64 " characters", key->max)
                        : "a text of one line";
    case CONFIG_PATH:
        return "the path of a file or folder";
    case CONFIG_ADDR:
        return "an address such as 127.0.0.1:1883, [::1]:1883, :1883";
    case CONFIG_LIST:
        if (key->flags & CONFIG_F_PATHS)
            return config_arena_printf(arena, "the path of a file, or a list of at most %" PRIu64, key->max);
        return config_arena_printf(arena, "a list of at most %" PRIu64 " words such as [a, b]", key->max);
    }
    return "";
}

const char *config_value_allowed(const struct config_key *key, struct config_arena *arena)
{
    const char *out = kind_text(key, arena);
    if (key->flags & CONFIG_F_ZERO_INF)
        out = config_arena_printf(arena, "%s, or 0 or infinity for no limit", out);
    else if (key->flags & CONFIG_F_INFINITY)
        out = config_arena_printf(arena, "%s, or infinity", out);
    if (key->flags & CONFIG_F_DISABLED)
        out = config_arena_printf(arena, "%s, or disabled", out);
    if (key->flags & CONFIG_F_AUTO)
        out = config_arena_printf(arena, "%s, or auto", out);
    return out;
}

const char *config_value_type(const struct config_key *key)
{
    static const char *const names[] = {
        [CONFIG_BOOL] = "boolean",      [CONFIG_INT] = "number",  [CONFIG_DECIMAL] = "number",
        [CONFIG_DURATION] = "duration", [CONFIG_SIZE] = "size",   [CONFIG_RATE] = "rate",
        [CONFIG_ENUM] = "choice",       [CONFIG_SET] = "list",    [CONFIG_STRING] = "string",
        [CONFIG_PATH] = "string",       [CONFIG_ADDR] = "string", [CONFIG_LIST] = "list"};
    return key->flags & CONFIG_F_BYTES ? "byte_rate" : names[key->type];
}

const char *config_value_keyword(const struct config_key *key)
{
    if (key->flags & CONFIG_F_INFINITY)
        return "infinity";
    if (key->flags & CONFIG_F_DISABLED)
        return "disabled";
    return key->flags & CONFIG_F_AUTO ? "auto" : NULL;
}
