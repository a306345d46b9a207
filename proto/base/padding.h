/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BASE_PADDING_H
#define COVEY_BASE_PADDING_H

/* Padding is blanks and invisible characters at the ends of a name, a topic or a URL. It comes with pasted
 * text, and makes the text match nothing, so that a denial would deny nothing. */

#include "proto/base/bytes.h"

#define PADDING_FAULT "has a blank or an invisible character at one end"

/* Returns the part of the text between its padding. Bytes that are not UTF-8 are no padding. */
struct bytes padding_trim(struct bytes text);

static inline bool has_padding(struct bytes text)
{
    return padding_trim(text).n != text.n;
}

#endif
