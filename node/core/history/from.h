/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_HISTORY_FROM_H
#define COVEY_CORE_HISTORY_FROM_H

/* FROM says where a reader begins: `all`, a duration before now, an RFC 3339 time, or `@POSITION`.
 * `@POSITION~MILLISECONDS` continues a read by time in a history whose times fall after that position. */

#include "proto/base/bytes.h"

/* Nodes exchange these numbers. */
enum history_from_kind {
    HISTORY_FROM_ALL = 0,
    HISTORY_FROM_AGE = 1,      /* milliseconds before now */
    HISTORY_FROM_TIME = 2,     /* milliseconds since 1970; a time in the future means now */
    HISTORY_FROM_POSITION = 3, /* the messages after it */
};

struct history_from {
    enum history_from_kind kind;
    uint64_t value;    /* at most INT64_MAX */
    uint64_t since_ms; /* with a position: messages with an earlier time are left out */
};

static inline bool history_from_is_absolute(struct history_from from)
{
    return from.kind == HISTORY_FROM_POSITION || from.kind == HISTORY_FROM_TIME;
}

/* Returns NULL, or a constant sentence that says why the text is no FROM. */
const char *history_from_parse(struct bytes text, struct history_from *out);

enum { HISTORY_FROM_TEXT_N = 48 };
/* Writes a FROM that is a position, and returns `out`. */
const char *history_from_position_text(char out[HISTORY_FROM_TEXT_N], const struct history_from *from);

#endif
