/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_KIT_UTF8_CUT_H
#define COVEY_KIT_UTF8_CUT_H

#include "proto/base/bytes.h"

/* The beginning of a UTF-8 text: at most `max` bytes, and no part of a character. */
static inline struct bytes utf8_cut(struct bytes text, uint32_t max)
{
    uint32_t n = text.n < max ? text.n : max;
    while (n && n < text.n && (text.p[n] & 0xc0) == 0x80)
        n--;
    return bytes_of(text.p, n);
}

#endif
