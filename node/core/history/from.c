/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/history/from.h"

#include "proto/base/rfc3339.h"
#include "proto/base/units.h"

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
    *out = (struct history_from){HISTORY_FROM_TIME, t.s < 0 ? 0 : (uint64_t)(t.s * 1000 + t.ns / 1000000)};
    return NULL;
}

const char *history_from_parse(struct bytes text, struct history_from *out)
{
    char word[UNITS_TEXT_MAX] = "";
    uint64_t number;
    if (text.n && text.n < sizeof word && !memchr(text.p, 0, text.n))
        bytes_put((uint8_t *)word, text);
    if (strcmp(word, "all") == 0) {
        *out = (struct history_from){HISTORY_FROM_ALL, 0};
    } else if (word[0] == '@') {
        if (!units_parse_uint(word + 1, &number) || number > INT64_MAX)
            return "@ must be followed by the position of a message";
        *out = (struct history_from){HISTORY_FROM_POSITION, number};
    } else if (units_parse_uint(word, &number)) {
        return "A duration needs its unit, as in 90s, and a position needs @ before it";
    } else if (units_parse_duration(word, 0, &number)) {
        *out = (struct history_from){HISTORY_FROM_AGE, number / 1000};
    } else {
        return time_parse(bytes_str(word), out);
    }
    return NULL;
}
