/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BASE_PADDING_H
#define COVEY_BASE_PADDING_H

/* Padding is blanks and invisible characters at the ends of a name, a topic or a URL. It comes with pasted
 * text, and makes the text match nothing, so that a denial would deny nothing. */

#include "proto/base/bytes.h"

#define PADDING_FAULT "has a blank or an invisible character at one end"

/* Returns the part of the text between its padding. Bytes that are not UTF-8 are no padding. */
struct bytes padding_trim(struct bytes text);

/* Copies a topic to `out`, which has room for it, without the padding of its levels. Plain spaces stay, since
 * topics have them on purpose. Returns the length of the copy. */
uint32_t padding_trim_levels(struct bytes topic, uint8_t *out);

static inline bool has_padding(struct bytes text)
{
    return padding_trim(text).n != text.n;
}

#endif
