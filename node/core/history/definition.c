/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/history/definition.h"

#include "proto/topic/topic.h"

const struct history_definition *history_definition_find(const struct settings *set, struct bytes name)
{
    for (uint32_t i = 0; i < set->histories_n; i++)
        if (bytes_eq(bytes_str(set->histories[i].name), name))
            return &set->histories[i];
    return NULL;
}

static bool has_narrower(const struct settings *set, struct bytes topic, struct bytes filter)
{
    for (uint32_t i = 0; i < set->histories_n; i++) {
        const struct bytes other = bytes_str(set->histories[i].topic);
        if (topic_filter_covers(other, filter) && topic_filter_covers(topic, other) &&
            !bytes_eq(topic, other))
            return true;
    }
    return false;
}

const struct history_definition *history_definition_choose(const struct settings *set, struct bytes filter)
{
    const struct history_definition *best = NULL;
    for (uint32_t i = 0; i < set->histories_n; i++) {
        const struct history_definition *d = &set->histories[i];
        if (topic_filter_covers(bytes_str(d->topic), filter) && (!best || strcmp(d->name, best->name) < 0) &&
            !has_narrower(set, bytes_str(d->topic), filter))
            best = d;
    }
    return best;
}

/* Whether a topic matches both filters. */
static bool filters_overlap(struct bytes a, struct bytes b)
{
    const struct bytes hash = bytes_str("#"), plus = bytes_str("+");
    if (bytes_starts(a, bytes_str("$")) != bytes_starts(b, bytes_str("$")))
        return false;
    for (uint32_t a_at = 0, b_at = 0;;) {
        struct bytes x, y;
        const bool has_x = topic_level_next(a, &a_at, &x), has_y = topic_level_next(b, &b_at, &y);
        if ((has_x && bytes_eq(x, hash)) || (has_y && bytes_eq(y, hash)))
            return true;
        if (!has_x || !has_y)
            return has_x == has_y;
        if (!bytes_eq(x, plus) && !bytes_eq(y, plus) && !bytes_eq(x, y))
            return false;
    }
}

bool history_definition_hides(const struct history_definition *added, const struct history_definition *old)
{
    const struct bytes topic = bytes_str(added->topic), old_topic = bytes_str(old->topic);
    return topic_filter_covers(old_topic, topic) ||
           (strcmp(added->name, old->name) < 0 && !topic_filter_covers(topic, old_topic) &&
            filters_overlap(topic, old_topic));
}

bool history_definition_has_reader(const struct history_definition *d, const char *username)
{
    for (uint32_t i = 0; username && i < d->readers_n; i++)
        if (strcmp(d->readers[i], username) == 0)
            return true;
    return !d->readers;
}

bool history_definition_exposes(const struct history_definition *d, const struct history_definition *other)
{
    const struct bytes topic = bytes_str(d->topic), other_topic = bytes_str(other->topic);
    if (!other->readers || !filters_overlap(topic, other_topic) || topic_filter_covers(other_topic, topic))
        return false;
    for (uint32_t i = 0; i < d->readers_n; i++)
        if (!history_definition_has_reader(other, d->readers[i]))
            return true;
    return !d->readers;
}
