/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BASE_PLACEHOLDER_H
#define COVEY_BASE_PLACEHOLDER_H

/* Placeholders are written ${clientid}. What people write instead by mistake, or have from elsewhere, would
 * be a text that no client has: a rule would never fit, and nobody would know why. */

#include "proto/base/bytes.h"

/* Returns the length of the $clientid, {username} or the like with which text begins, or 0. */
static inline uint32_t placeholder_near_n(struct bytes text)
{
    static const char *const words[] = {"$clientid", "$username", "{clientid}", "{username}"};

    if (!text.n || (text.p[0] != '$' && text.p[0] != '{'))
        return 0;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (bytes_starts(text, bytes_str(words[i])))
            return (uint32_t)strlen(words[i]);
    return 0;
}

/* Does text begin with $clientid, {username} and the like? */
static inline bool placeholder_is_near(struct bytes text)
{
    return placeholder_near_n(text) != 0;
}

/* The same anywhere in it, but within ${..}. */
static inline bool placeholder_near_in(struct bytes text)
{
    while (text.n) {
        const uint8_t *end =
            text.n > 1 && text.p[0] == '$' && text.p[1] == '{' ? memchr(text.p, '}', text.n) : NULL;
        uint32_t n = end ? (uint32_t)(end - text.p) + 1 : 1;
        if (!end && placeholder_is_near(text))
            return true;
        text = bytes_of(text.p + n, text.n - n);
    }
    return false;
}

#define PLACEHOLDER_NEAR \
    "has what looks like a placeholder and is none: they are written ${clientid}, ${username}"

#endif
