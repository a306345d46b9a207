/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/base/units.h"

#include "proto/base/check.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

struct unit {
    const char *name;
    uint64_t factor;
};

/* The printers use the leading units of each table. */
enum { DURATION_UNITS_PRINTED = 6, SIZE_UNITS_PRINTED = 5, FRACTION_DIGITS_MAX = 3 };
static const struct unit duration_units[] = {
    {"d", 86400000000}, {"h", 3600000000}, {"m", 60000000},  {"s", 1000000},      {"ms", 1000},
    {"us", 1},          {"min", 60000000}, {"sec", 1000000}, {"w", 604800000000},
};
static const struct unit size_units[] = {
    {"TB", 1ull << 40},  {"GB", 1ull << 30},  {"MB", 1ull << 20},  {"KB", 1ull << 10},  {"B", 1},
    {"TiB", 1ull << 40}, {"GiB", 1ull << 30}, {"MiB", 1ull << 20}, {"KiB", 1ull << 10}, {"T", 1ull << 40},
    {"G", 1ull << 30},   {"M", 1ull << 20},   {"K", 1ull << 10},
};

bool units_take_digits(const char **s, uint64_t *out)
{
    const char *p = *s;
    uint64_t v = 0;
    for (; *p >= '0' && *p <= '9'; p++) {
        if (__builtin_mul_overflow(v, 10, &v) || __builtin_add_overflow(v, (uint64_t)(*p - '0'), &v))
            return false;
    }
    if (p == *s)
        return false;
    *s = p;
    *out = v;
    return true;
}

bool units_parse_uint(const char *text, uint64_t *out)
{
    return units_take_digits(&text, out) && *text == 0;
}

/* Returns the unit whose name is the first `letters` characters of s, or NULL. */
static const struct unit *unit_find(const struct unit *units, size_t n, const char *s, size_t letters)
{
    for (size_t i = 0; i < n; i++) {
        if (strlen(units[i].name) == letters && strncasecmp(units[i].name, s, letters) == 0)
            return &units[i];
    }
    return NULL;
}

/* Consumes a number with its unit, as in "90s" or "1.5 MB", and the spaces after it. */
static bool amount_take(const char **text, const struct unit *units, size_t n, uint64_t *factor,
                        uint64_t *out)
{
    const char *p = *text;
    uint64_t whole, part = 0, scale = 1;
    if (!units_take_digits(&p, &whole))
        return false;
    if (*p == '.') {
        const char *start = ++p;
        if (!units_take_digits(&p, &part) || p - start > FRACTION_DIGITS_MAX)
            return false;
        for (; start < p; start++)
            scale *= 10;
    }
    p += strspn(p, " ");
    size_t letters = strcspn(p, "0123456789. ");
    const struct unit *u = unit_find(units, n, p, letters);
    if (!u || __builtin_mul_overflow(whole, u->factor, out) ||
        __builtin_add_overflow(*out, part * u->factor / scale, out))
        return false;
    *factor = u->factor;
    *text = p + letters;
    *text += strspn(*text, " ");
    return true;
}

bool units_parse_duration(const char *text, uint64_t plain_us, uint64_t *out_us)
{
    uint64_t sum = 0, v, factor, smaller_than = UINT64_MAX;
    if (units_parse_uint(text, &v))
        return !__builtin_mul_overflow(v, plain_us, out_us);
    while (*text) {
        if (!amount_take(&text, duration_units, array_len(duration_units), &factor, &v) ||
            factor >= smaller_than || __builtin_add_overflow(sum, v, &sum))
            return false;
        smaller_than = factor;
    }
    *out_us = sum;
    return smaller_than != UINT64_MAX;
}

bool units_parse_size(const char *text, uint64_t *out)
{
    uint64_t factor;
    return units_parse_uint(text, out) ||
           (amount_take(&text, size_units, array_len(size_units), &factor, out) && *text == 0);
}

bool units_parse_switch(const char *text, bool *out)
{
    static const char *const words[] = {"false", "true", "off", "on", "no", "yes", "0", "1"};
    for (size_t i = 0; i < array_len(words); i++) {
        if (strcasecmp(words[i], text) == 0) {
            *out = i % 2;
            return true;
        }
    }
    return false;
}

/* Prints v in the largest unit that divides it. */
static const char *put_unit(char out[UNITS_TEXT_MAX], const struct unit *units, size_t n, uint64_t v)
{
    size_t i = 0;
    while (i + 1 < n && (v % units[i].factor != 0 || v == 0))
        i++;
    snprintf(out, UNITS_TEXT_MAX, "%" PRIu64 "%s", v / units[i].factor, units[i].name);
    return out;
}

const char *units_put_duration(char out[UNITS_TEXT_MAX], uint64_t us)
{
    if (us == 0) {
        snprintf(out, UNITS_TEXT_MAX, "0s");
        return out;
    }
    return put_unit(out, duration_units, DURATION_UNITS_PRINTED, us);
}

const char *units_put_size(char out[UNITS_TEXT_MAX], uint64_t bytes)
{
    return put_unit(out, size_units, SIZE_UNITS_PRINTED, bytes);
}
