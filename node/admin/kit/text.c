/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/kit/text.h"

#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/rfc3339.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* So many bytes never fill what log_escape() writes to: each becomes four at most. */
enum { PIECE = 60 };

void text_fini(struct text *t)
{
    free(t->p);
    *t = (struct text){0};
}

char *text_room(struct text *t, size_t n)
{
    if (t->cap - t->n < n) {
        t->cap = (t->cap + n) * 2;
        t->p = mem_realloc(t->p, t->cap);
    }
    return t->p + t->n;
}

void text_append(struct text *t, struct bytes b)
{
    bytes_put((uint8_t *)text_room(t, b.n), b);
    t->n += b.n;
}

void text_add(struct text *t, const char *s)
{
    text_append(t, bytes_str(s));
}

void text_printf(struct text *t, const char *fmt, ...)
{
    va_list ap, again;
    va_start(ap, fmt);
    va_copy(again, ap);
    int n = vsnprintf(NULL, 0, fmt, ap);
    CHECK(n >= 0);
    vsnprintf(text_room(t, (size_t)n + 1), (size_t)n + 1, fmt, again);
    t->n += (size_t)n;
    va_end(again);
    va_end(ap);
}

/* How many bytes to escape at once, without cutting a character in two. */
static uint32_t piece_size(struct bytes b, const char *also)
{
    uint32_t n = 0;
    while (n < b.n && n < PIECE && !(b.p[n] < 0x80 && strchr(also, b.p[n])))
        n++;
    for (unsigned back = 0; n < b.n && n > 3 && (b.p[n] & 0xc0) == 0x80 && back < 3; back++)
        n--;
    return n;
}

void text_escaped(struct text *t, struct bytes b, const char *also)
{
    char out[LOG_ESCAPED_MAX];
    while (b.n) {
        uint32_t n = piece_size(b, also);
        if (n) {
            text_add(t, log_escape(out, bytes_of(b.p, n)));
        } else {
            text_printf(t, "\\x%02x", b.p[0]);
            n = 1;
        }
        b = bytes_of(b.p + n, b.n - n);
    }
}

void text_shown(struct text *t, struct bytes b)
{
    const uint8_t *quote;
    while (b.n && (quote = memchr(b.p, '"', b.n))) {
        uint32_t n = (uint32_t)(quote - b.p);
        text_escaped(t, bytes_of(b.p, n), "");
        text_add(t, "\"");
        b = bytes_of(quote + 1, b.n - n - 1);
    }
    text_escaped(t, b, "");
}

const char *text_time(char out[TEXT_TIME_N], uint64_t wall_ms)
{
    rfc3339_write(out, TEXT_TIME_N, unix_time_of_ms(wall_ms), 0, RFC3339_UTC);
    return out;
}
