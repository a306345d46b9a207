/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/topic/intersect.h"

#include "proto/topic/topic.h"

static void levels_append(struct buffer *out, struct bytes levels, bool is_first)
{
    if (out && !is_first)
        *buffer_add(out, 1) = '/';
    if (out && levels.n)
        bytes_put(buffer_add(out, levels.n), levels);
}

static struct bytes levels_from(struct bytes filter, struct bytes level)
{
    return bytes_of(level.p, (size_t)(filter.p + filter.n - level.p));
}

bool topic_filters_intersect(struct bytes a, struct bytes b, struct buffer *out)
{
    const struct bytes hash = bytes_str("#"), plus = bytes_str("+");
    if (bytes_starts(a, bytes_str("$")) != bytes_starts(b, bytes_str("$")))
        return false;
    if (out)
        out->n = 0;
    for (uint32_t a_at = 0, b_at = 0;;) {
        struct bytes x = {0}, y = {0};
        const bool is_first = !a_at;
        const bool has_x = topic_level_next(a, &a_at, &x), has_y = topic_level_next(b, &b_at, &y);
        if (bytes_eq(x, hash) || bytes_eq(y, hash)) {
            if (has_x && has_y)
                levels_append(out, bytes_eq(x, hash) ? levels_from(b, y) : levels_from(a, x), is_first);
            return true;
        }
        if (!has_x || !has_y)
            return has_x == has_y;
        if (!bytes_eq(x, plus) && !bytes_eq(y, plus) && !bytes_eq(x, y))
            return false;
        levels_append(out, bytes_eq(x, plus) ? y : x, is_first);
    }
}
