/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/base/padding.h"

#include "proto/base/check.h"
#include "proto/base/utf8.h"

/* Unicode's White_Space and Default_Ignorable_Code_Point, without selectors and tags. */
static bool is_padding(uint32_t c)
{
    static const uint16_t ranges[][2] = {
        {0x09, 0x0d},     {0x20, 0x20},     {0x85, 0x85},     {0xa0, 0xa0},     {0xad, 0xad},
        {0x34f, 0x34f},   {0x61c, 0x61c},   {0x115f, 0x1160}, {0x1680, 0x1680}, {0x17b4, 0x17b5},
        {0x180e, 0x180e}, {0x2000, 0x200f}, {0x2028, 0x202f}, {0x205f, 0x206f}, {0x3000, 0x3000},
        {0x3164, 0x3164}, {0xfeff, 0xfeff}, {0xffa0, 0xffa0}};
    for (size_t i = 0; i < array_len(ranges) && c >= ranges[i][0]; i++)
        if (c <= ranges[i][1])
            return true;
    return false;
}

/* Variation selectors and tags, which choose a form of the character before them. */
static bool is_selector(uint32_t c)
{
    return (c >= 0x180b && c <= 0x180f && c != 0x180e) || (c >= 0xfe00 && c <= 0xfe0f) ||
           (c >= 0xe0000 && c <= 0xe0fff);
}

/* Below Myanmar, a selector gives a visible form only to the signs for copyright and trade marks. */
static bool has_forms(uint32_t c)
{
    return c >= 0x1000 || c == 0xa9 || c == 0xae;
}

struct bytes padding_trim(struct bytes text)
{
    uint32_t c = 0, n, selectors_n = 0;
    while (text.n && (n = utf8_char(text.p, text.n, &c)) && (is_padding(c) || is_selector(c)))
        text = bytes_of(text.p + n, text.n - n);
    while (text.n) {
        n = 1;
        while (n < text.n && n < 4 && (text.p[text.n - n] & 0xc0) == 0x80)
            n++;
        if (utf8_char(text.p + text.n - n, n, &c) != n)
            break;
        if (!is_padding(c) && !is_selector(c))
            return bytes_of(text.p, text.n + (has_forms(c) ? selectors_n : 0));
        selectors_n = is_selector(c) ? selectors_n + n : 0;
        text.n -= n;
    }
    return text;
}

static uint32_t spaces_count(struct bytes text)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < text.n; i++)
        n += text.p[i] == ' ';
    return n;
}

uint32_t padding_trim_levels(struct bytes topic, uint8_t *out)
{
    uint8_t *at = out;
    for (uint32_t start = 0, end = 0; start <= topic.n; start = ++end) {
        while (end < topic.n && topic.p[end] != '/')
            end++;
        const struct bytes level = bytes_of(topic.p + start, end - start), trimmed = padding_trim(level);
        const bool is_plain = level.n - trimmed.n == spaces_count(level) - spaces_count(trimmed);
        at = bytes_put(at, is_plain ? level : trimmed);
        if (end < topic.n)
            *at++ = '/';
    }
    return (uint32_t)(at - out);
}
