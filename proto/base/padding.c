/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/base/padding.h"

#include "proto/base/check.h"
#include "proto/base/utf8.h"

/* Unicode's White_Space and Default_Ignorable_Code_Point, without the selectors and tags that end emoji. */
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

struct bytes padding_trim(struct bytes text)
{
    uint32_t c = 0, n;
    while (text.n && (n = utf8_char(text.p, text.n, &c)) && is_padding(c))
        text = bytes_of(text.p + n, text.n - n);
    while (text.n) {
        n = 1;
        while (n < text.n && n < 4 && (text.p[text.n - n] & 0xc0) == 0x80)
            n++;
        if (utf8_char(text.p + text.n - n, n, &c) != n || !is_padding(c))
            break;
        text.n -= n;
    }
    return text;
}
