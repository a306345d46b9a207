/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_SQL_UTF8_H
#define COVEY_RULES_SQL_UTF8_H

/* Helpers for scanning strings that need not be valid UTF-8: an invalid byte counts as one character. The
 * block functions examine UTF8_STEP bytes at once, with SSE2 where it is available. */

#include "proto/base/bytes.h"
#include "proto/base/utf8.h"

#ifdef __SSE2__
#include <emmintrin.h>
#endif

/* Returns the length of the character at p. `left` is the number of bytes available, and is not 0. */
static inline uint32_t utf8_step(const uint8_t *p, uint32_t left)
{
    uint32_t c, n = utf8_char(p, left, &c);
    return n ? n : 1;
}

static inline uint32_t utf8_count(struct bytes b)
{
    uint32_t n = 0;
    for (uint32_t at = 0; at < b.n; at += utf8_step(b.p + at, b.n - at))
        n++;
    return n;
}

/* Unlike a string of MQTT, such a text may contain NUL. */
static inline bool utf8_is_well_formed(struct bytes b)
{
    for (uint32_t at = 0, n, c; at < b.n; at += n)
        if (!(n = utf8_char(b.p + at, b.n - at, &c)))
            return false;
    return true;
}

/* A plain byte is an ASCII character that needs no escape in a JSON string. */
static inline bool utf8_is_plain(uint8_t c)
{
    return c >= 0x20 && c < 0x80 && c != '"' && c != '\\';
}

/* Counts the leading plain bytes among the UTF8_STEP bytes at p. */
#ifdef __SSE2__
enum { UTF8_STEP = 16, UTF8_BLOCK = 64 };
static inline uint32_t utf8_plain_bytes(const uint8_t *p)
{
    const __m128i x = _mm_loadu_si128((const __m128i *)(const void *)p);
    const __m128i quote = _mm_cmpeq_epi8(x, _mm_set1_epi8('"')),
                  slash = _mm_cmpeq_epi8(x, _mm_set1_epi8('\\'));
    const __m128i other = _mm_cmplt_epi8(x, _mm_set1_epi8(0x20)); /* signed: also 0x80 and above */
    return (uint32_t)__builtin_ctz(
        (unsigned)_mm_movemask_epi8(_mm_or_si128(_mm_or_si128(quote, slash), other)) | 1u << 16);
}
/* Marks the plain bytes among the UTF8_STEP bytes at p. Flipping bit 1 moves the quote next to the control
 * characters, and the signed comparison also excludes 0x80 and above. */
static inline __m128i utf8_plain_mask(const uint8_t *p)
{
    const __m128i x = _mm_loadu_si128((const __m128i *)(const void *)p);
    return _mm_andnot_si128(_mm_cmpeq_epi8(x, _mm_set1_epi8('\\')),
                            _mm_cmpgt_epi8(_mm_xor_si128(x, _mm_set1_epi8(2)), _mm_set1_epi8('"' ^ 2)));
}
/* Returns true if the UTF8_BLOCK bytes at p are all plain. */
static inline bool utf8_is_plain_block(const uint8_t *p)
{
    const __m128i first = _mm_and_si128(utf8_plain_mask(p), utf8_plain_mask(p + 16)),
                  second = _mm_and_si128(utf8_plain_mask(p + 32), utf8_plain_mask(p + 48));
    return _mm_movemask_epi8(_mm_and_si128(first, second)) == 0xffff;
}
/* Returns a mask with a bit for each of the UTF8_STEP bytes at p that is not a digit. At least two bits
 * after those are set as sentinels. */
static inline uint32_t utf8_no_digits(const uint8_t *p)
{
    const __m128i x = _mm_loadu_si128((const __m128i *)(const void *)p);
    const __m128i up = _mm_add_epi8(x, _mm_set1_epi8(0x7f - '9')); /* moves '9' to the signed maximum */
    return ~(uint32_t)_mm_movemask_epi8(_mm_cmpgt_epi8(up, _mm_set1_epi8(0x7f - 10)));
}
/* Returns the length of the common prefix of a and b, up to UTF8_STEP. */
static inline uint32_t utf8_same_bytes(const uint8_t *a, const uint8_t *b)
{
    const __m128i x = _mm_loadu_si128((const __m128i *)(const void *)a),
                  y = _mm_loadu_si128((const __m128i *)(const void *)b);
    return (uint32_t)__builtin_ctz(~(unsigned)_mm_movemask_epi8(_mm_cmpeq_epi8(x, y)));
}
#else
/* The step is that of SSE2, because it also limits the digits of a number in a JSON shape. */
enum { UTF8_STEP = 16, UTF8_BLOCK = 16 };
static inline uint32_t utf8_plain_bytes_of_8(const uint8_t *p)
{
    const uint64_t ones = 0x0101010101010101, high = 0x8080808080808080;
    uint64_t x, quote, slash;
    memcpy(&x, p, sizeof x);
    if (__BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__)
        x = __builtin_bswap64(x);
    quote = x ^ ones * '"';
    slash = x ^ ones * '\\';
    /* A borrow can mark a plain byte, but only after a byte that is not plain. */
    const uint64_t special =
        (((quote - ones) & ~quote) | ((slash - ones) & ~slash) | ((x - ones * 0x20) & ~x) | x) & high;
    return special ? (uint32_t)__builtin_ctzll(special) / 8 : 8;
}
static inline uint32_t utf8_plain_bytes(const uint8_t *p)
{
    const uint32_t n = utf8_plain_bytes_of_8(p);
    return n < 8 ? n : 8 + utf8_plain_bytes_of_8(p + 8);
}
static inline bool utf8_is_plain_block(const uint8_t *p)
{
    return utf8_plain_bytes(p) == UTF8_BLOCK;
}
static inline uint32_t utf8_no_digits(const uint8_t *p)
{
    uint32_t others = 3u << UTF8_STEP;
    for (uint32_t i = 0; i < UTF8_STEP; i++)
        others |= (uint32_t)((uint8_t)(p[i] - '0') > 9) << i;
    return others;
}
static inline uint32_t utf8_same_bytes(const uint8_t *a, const uint8_t *b)
{
    uint32_t n = 0;
    while (n < UTF8_STEP && a[n] == b[n])
        n++;
    return n;
}
#endif

/* Counts the leading plain bytes among the `left` bytes at p. */
static inline uint32_t utf8_plain_begin(const uint8_t *p, uint32_t left)
{
    uint32_t n = 0;
    for (uint32_t step = UTF8_STEP; left - n >= UTF8_STEP;) {
        n += step = utf8_plain_bytes(p + n);
        if (step < UTF8_STEP)
            return n;
        if (n == UTF8_BLOCK) /* a run of this length is likely to go on */
            while (left - n >= UTF8_BLOCK && utf8_is_plain_block(p + n))
                n += UTF8_BLOCK;
    }
    while (n < left && utf8_is_plain(p[n]))
        n++;
    return n;
}

/* Returns the byte offset of character i, counted from 0, or b.n if the string is shorter. */
static inline uint32_t utf8_offset(struct bytes b, uint64_t i)
{
    uint32_t at = 0;
    for (; i && at < b.n; i--)
        at += utf8_step(b.p + at, b.n - at);
    return at;
}

#endif
