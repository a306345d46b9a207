/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/list/search.h"

#include "proto/base/utf8.h"

#include <locale.h>
#include <pthread.h>
#include <wctype.h>

static locale_t unicode; /* lives as long as the process */

static void unicode_open(void)
{
    unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
}

static uint32_t __attribute__((noinline)) unicode_fold(uint32_t c)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, unicode_open);
    return unicode ? towlower_l(towupper_l(c, unicode), unicode) : c;
}

/* Returns the character at *at in lower case, and moves *at behind it. */
static inline uint32_t __attribute__((always_inline)) folded_take(struct bytes text, uint32_t *at)
{
    const uint32_t first = text.p[*at];
    if (first < 0x80) {
        ++*at;
        return first + (first - 'A' <= 'Z' - 'A' ? 'a' - 'A' : 0);
    }
    uint32_t c = first;
    const uint32_t n = utf8_char(text.p + *at, text.n - *at, &c);
    *at += n ? n : 1;
    return n ? unicode_fold(c) : c;
}

bool search_finds(struct bytes part, struct bytes text)
{
    uint32_t second = 0;
    if (!part.n)
        return true;
    const uint32_t first = folded_take(part, &second);
    for (uint32_t at = 0; at < text.n;) {
        if (folded_take(text, &at) != first)
            continue;
        bool is_same = true;
        uint32_t i = second, j = at;
        while (is_same && i < part.n && j < text.n)
            is_same = folded_take(part, &i) == folded_take(text, &j);
        if (is_same && i == part.n)
            return true;
    }
    return false;
}

static bool is_time(const struct api_shape *shape, const char *name)
{
    for (const struct api_field *f = shape ? shape->fields : NULL; f && f->name; f++)
        if (f->type == API_TIME && strcmp(f->name, name) == 0)
            return true;
    return false;
}

bool search_finds_in_row(struct bytes part, json_t *row, const struct api_shape *shape)
{
    const char *name;
    json_t *v;
    json_object_foreach (row, name, v)
        if (json_is_string(v) && strcmp(name, "node") != 0 &&
            search_finds(part, bytes_of(json_string_value(v), json_string_length(v))) &&
            !is_time(shape, name))
            return true;
    return false;
}
