/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/config/config_value.h"

#include "node/admin/settings/list_text.h"
#include "node/admin/kit/text.h"
#include "node/app/config/config_number.h"
#include "node/outbound/pem_text.h"
#include "proto/base/check.h"
#include "proto/topic/utf8.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { STRING_BYTES_MAX = 4096 };

/* Enums are stored through an int of the same size. */
_Static_assert(sizeof(enum store_sync) == sizeof(int), "an enum is as large as an int");

/* One line of UTF-8: values are printed, and some of them go to clients. */
static bool text_is_plain(const char *text)
{
    for (const char *s = text; *s; s++) {
        if ((unsigned char)*s < 0x20 || *s == 0x7f)
            return false;
    }
    return utf8_is_valid(bytes_str(text));
}

/* What can mean one thing only is taken for it. */
static const char *synonym_of(const char *word)
{
    bool is_on;
    if (strcasecmp(word, "warn") == 0)
        return "warning";
    return !units_parse_switch(word, &is_on) ? NULL : is_on ? "true" : "false";
}

static bool choice_find(const char *const *choices, const char *word, uint64_t *out)
{
    for (uint64_t i = 0; choices[i]; i++) {
        if (strcasecmp(choices[i], word) == 0) {
            *out = i;
            return true;
        }
    }
    const char *meant = synonym_of(word);
    return meant && strcasecmp(meant, word) != 0 && choice_find(choices, meant, out);
}

static bool bool_parse(const char *text, uint64_t *out)
{
    static const char *const words[] = {"false", "true", NULL};
    return choice_find(words, text, out);
}

/* The micro- or milliseconds of the field are made of microseconds without rounding. */
static bool duration_parse(const struct config_key *key, const char *text, uint64_t *out)
{
    uint64_t resolution = key->flags & CONFIG_F_MICROS ? 1 : 1000;
    uint64_t us;
    if (!units_parse_duration(text, key->flags & CONFIG_F_SECONDS ? 1000000 : 1000, &us))
        return false;
    *out = us / resolution;
    return us % resolution == 0;
}

static bool number_parse(const struct config_key *key, const char *text, uint64_t *out)
{
    switch (key->type) {
    case CONFIG_INT:
        return units_parse_uint(text, out);
    case CONFIG_DECIMAL:
        return config_number_decimal(text, out);
    case CONFIG_DURATION:
        return duration_parse(key, text, out);
    case CONFIG_SIZE:
        return units_parse_size(text, out);
    case CONFIG_RATE:
        return key->flags & CONFIG_F_BYTES ? config_number_byte_rate(text, out)
                                           : config_number_rate(text, out);
    case CONFIG_BOOL:
    case CONFIG_ENUM:
    case CONFIG_SET:
    case CONFIG_STRING:
    case CONFIG_PATH:
    case CONFIG_ADDR:
    case CONFIG_LIST:
        break;
    }
    check_failed(__FILE__, __LINE__, "not a number");
}

/* A number, or one of the words that stand for one, within the key's bounds. */
static bool bounded_parse(const struct config_key *key, const char *text, uint64_t *out)
{
    if ((key->flags & CONFIG_F_INFINITY) && strcasecmp(text, "infinity") == 0) {
        *out = CONFIG_INFINITY;
        return true;
    }
    if ((key->flags & CONFIG_F_DISABLED) && strcasecmp(text, "disabled") == 0) {
        *out = 0;
        return true;
    }
    if (!number_parse(key, text, out))
        return false;
    if ((key->flags & CONFIG_F_ZERO_INF) && *out == 0) {
        *out = CONFIG_INFINITY;
        return true;
    }
    return *out >= key->min && *out <= key->max;
}

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t';
}

static struct bytes trim(struct bytes b)
{
    while (b.n && is_blank(b.p[0]))
        b = bytes_of(b.p + 1, b.n - 1);
    while (b.n && is_blank(b.p[b.n - 1]))
        b.n--;
    return b;
}

/* Fills the list even if an entry is bad. */
static bool list_parse(const char *text, struct config_list *out, struct config_arena *arena)
{
    bool is_good;
    json_t *entries = list_text_split(text, &is_good);
    const size_t n = json_array_size(entries);
    const char **v = n ? config_arena_alloc(arena, n * sizeof *v) : NULL;
    for (size_t i = 0; i < n; i++)
        v[i] = config_arena_str(arena, json_string_value(json_array_get(entries, i)));
    json_decref(entries);
    *out = (struct config_list){v, n};
    return is_good;
}

/* Rules are one text, parted by semicolons. People write them as a list or a line each, too. */
static const char *rules_join(const char *text, struct config_arena *arena)
{
    struct config_list rules = {&text, 1};
    struct text joined = {0};
    if (list_text_has_brackets(text))
        list_parse(text, &rules, arena); /* a rule may have brackets without quotes */
    for (size_t i = 0; i < rules.n; i++)
        text_printf(&joined, "%s%s", joined.n ? "; " : "", rules.v[i]);
    char *lines = config_arena_dup(arena, joined.n ? joined.p : "", joined.n);
    text_fini(&joined);
    for (char *newline = lines; (newline = strpbrk(newline, "\r\n")); newline++)
        *newline = ';';
    return lines;
}

static bool set_parse(const struct config_key *key, const char *text, uint64_t *out,
                      struct config_arena *arena)
{
    struct config_list list;
    *out = 0;
    if (!list_parse(text, &list, arena) || list.n == 0)
        return false;
    for (size_t i = 0; i < list.n; i++) {
        uint64_t bit;
        if (!choice_find(key->choices, list.v[i], &bit))
            return false;
        *out |= 1ull << bit;
    }
    return true;
}

static bool string_parse(const struct config_key *key, const char *text, const char **out,
                         struct config_arena *arena)
{
    size_t n = strlen(text);
    bool is_tree = key->flags & CONFIG_F_TREE;
    size_t most = is_tree || (key->max && key->max < STRING_BYTES_MAX) ? key->max : STRING_BYTES_MAX;
    if (n < key->min || n > most)
        return false;
    if ((key->flags & CONFIG_F_URL_PATH) && (text[0] != '/' || strpbrk(text, " ?#")))
        return false;
    *out = config_arena_str(arena, text);
    return true;
}

static bool pem_parse(const struct config_key *key, const char *text, const char **out,
                      struct config_arena *arena)
{
    if (strlen(text) > key->max || !utf8_is_valid(bytes_str(text)))
        return false;
    char *tidy = pem_text_tidy(text);
    *out = config_arena_str(arena, tidy);
    free(tidy);
    return !*text || strstr(*out, "-----BEGIN ");
}

static const char *trimmed_text(const char *text, struct config_arena *arena)
{
    struct bytes inner = trim(bytes_str(text));
    return inner.n == strlen(text) ? text : config_arena_dup(arena, (const char *)inner.p, inner.n);
}

uint64_t config_value_bare(const struct config_key *key, const char *text)
{
    uint64_t n;
    bool is_ms = key->type == CONFIG_DURATION && !(key->flags & (CONFIG_F_SECONDS | CONFIG_F_MICROS));
    return is_ms && units_parse_uint(text + strspn(text, " \t"), &n) && n <= key->max / 1000 ? n : 0;
}

/* A file alone may have commas and blanks in its name. */
static bool paths_parse(const struct config_key *key, const char *text, struct config_list *out,
                        struct config_arena *arena)
{
    if (list_text_has_brackets(text))
        return list_parse(text, out, arena) && out->n <= key->max;
    const char **v = config_arena_alloc(arena, sizeof *v);
    v[0] = config_arena_str(arena, text);
    *out = (struct config_list){v, *text != 0};
    return strlen(text) <= STRING_BYTES_MAX;
}

bool config_value_parse(struct config_value *out, const struct config_key *key, const char *text,
                        struct config_arena *arena)
{
    *out = (struct config_value){.s = ""};
    if (key->flags & CONFIG_F_PEM)
        return pem_parse(key, text, &out->s, arena);
    if (key->flags & CONFIG_F_RULES)
        text = rules_join(text, arena);
    else if (key->type != CONFIG_STRING && key->type != CONFIG_PATH && !(key->flags & CONFIG_F_PATHS))
        text = trimmed_text(text, arena);
    if ((key->flags & CONFIG_F_AUTO) && strcasecmp(text, "auto") == 0) {
        out->is_auto = true;
        return true;
    }
    if (!text_is_plain(text))
        return false;
    switch (key->type) {
    case CONFIG_BOOL:
        return bool_parse(text, &out->u);
    case CONFIG_INT:
    case CONFIG_DECIMAL:
    case CONFIG_DURATION:
    case CONFIG_SIZE:
    case CONFIG_RATE:
        return bounded_parse(key, text, &out->u);
    case CONFIG_ENUM:
        return choice_find(key->choices, text, &out->u);
    case CONFIG_SET:
        return set_parse(key, text, &out->u, arena);
    case CONFIG_STRING:
    case CONFIG_PATH:
        return string_parse(key, text, &out->s, arena);
    case CONFIG_ADDR:
        return ((key->flags & CONFIG_F_DISABLED) && strcasecmp(text, "disabled") == 0) ||
               config_addr_parse(&out->addr, text);
    case CONFIG_LIST:
        if (key->flags & CONFIG_F_PATHS)
            return paths_parse(key, text, &out->list, arena);
        return list_parse(text, &out->list, arena) && out->list.n <= key->max;
    }
    return false;
}

void config_value_store(const struct config_key *key, const struct config_value *v, void *base)
{
    char *field = (char *)base + key->offset;
    int word = (int)v->u;
    bool yes = v->u != 0;
    switch (key->type) {
    case CONFIG_BOOL:
        memcpy(field, &yes, sizeof yes);
        return;
    case CONFIG_ENUM:
        memcpy(field, &word, sizeof word);
        return;
    case CONFIG_INT:
    case CONFIG_DECIMAL:
    case CONFIG_DURATION:
    case CONFIG_SIZE:
    case CONFIG_RATE:
    case CONFIG_SET:
        memcpy(field, &v->u, sizeof v->u);
        return;
    case CONFIG_STRING:
    case CONFIG_PATH:
        memcpy(field, &v->s, sizeof v->s);
        return;
    case CONFIG_ADDR:
        memcpy(field, &v->addr, sizeof v->addr);
        return;
    case CONFIG_LIST:
        memcpy(field, &v->list, sizeof v->list);
        return;
    }
}

void config_value_fetch(const struct config_key *key, struct config_value *v, const void *base)
{
    const char *field = (const char *)base + key->offset;
    int word;
    bool yes;
    *v = (struct config_value){.s = ""};
    switch (key->type) {
    case CONFIG_BOOL:
        memcpy(&yes, field, sizeof yes);
        v->u = yes;
        return;
    case CONFIG_ENUM:
        memcpy(&word, field, sizeof word);
        v->u = (uint64_t)word;
        return;
    case CONFIG_INT:
    case CONFIG_DECIMAL:
    case CONFIG_DURATION:
    case CONFIG_SIZE:
    case CONFIG_RATE:
    case CONFIG_SET:
        memcpy(&v->u, field, sizeof v->u);
        return;
    case CONFIG_STRING:
    case CONFIG_PATH:
        memcpy(&v->s, field, sizeof v->s);
        return;
    case CONFIG_ADDR:
        memcpy(&v->addr, field, sizeof v->addr);
        return;
    case CONFIG_LIST:
        memcpy(&v->list, field, sizeof v->list);
        return;
    }
}
