/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/history/from.h"

#include "proto/base/rfc3339.h"
#include "proto/base/units.h"

#include <inttypes.h>
#include <stdio.h>

static const char *time_parse(struct bytes text, struct history_from *out)
{
    struct unix_time t;
    const enum rfc3339_result result = rfc3339_read(text, 0, &t);
    if (result == RFC3339_BAD_OFFSET)
        return "The time must end with its zone, as in 2026-01-31T08:00:00Z";
    if (result == RFC3339_NO_SUCH_DATE)
        return "There is no such date";
    if (result != RFC3339_OK)
        return "Expected a duration such as 1h, an RFC 3339 time, @POSITION or all";
    *out = (struct history_from){HISTORY_FROM_TIME, t.s < 0 ? 0 : (uint64_t)(t.s * 1000 + t.ns / 1000000), 0};
    return NULL;
}

static const char *position_parse(char *text, struct history_from *out)
{
    char *since = strchr(text, '~');
    uint64_t position, since_ms = 0;
    if (since)
        *since++ = 0;
    if (!units_parse_uint(text, &position) || position > INT64_MAX ||
        (since && !units_parse_uint(since, &since_ms)))
        return "@ must be followed by the position of a message";
    *out = (struct history_from){HISTORY_FROM_POSITION, position, since_ms};
    return NULL;
}

const char *history_from_position_text(char out[HISTORY_FROM_TEXT_N], const struct history_from *from)
{
    if (from->since_ms)
        snprintf(out, HISTORY_FROM_TEXT_N, "@%" PRIu64 "~%" PRIu64, from->value, from->since_ms);
    else
        snprintf(out, HISTORY_FROM_TEXT_N, "@%" PRIu64, from->value);
    return out;
}

const char *history_from_parse(struct bytes text, struct history_from *out)
{
    char word[UNITS_TEXT_MAX] = "";
    uint64_t number;
    if (text.n && text.n < sizeof word && !memchr(text.p, 0, text.n))
        bytes_put((uint8_t *)word, text);
    if (strcmp(word, "all") == 0) {
        *out = (struct history_from){HISTORY_FROM_ALL, 0, 0};
    } else if (word[0] == '@') {
        return position_parse(word + 1, out);
    } else if (units_parse_uint(word, &number)) {
        return "A duration needs its unit, as in 90s, and a position needs @ before it";
    } else if (units_parse_duration(word, 0, &number)) {
        *out = (struct history_from){HISTORY_FROM_AGE, number / 1000, 0};
    } else {
        return time_parse(bytes_str(word), out);
    }
    return NULL;
}
