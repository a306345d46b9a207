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

bool history_definition_has_reader(const struct history_definition *d, const char *username)
{
    for (uint32_t i = 0; username && i < d->readers_n; i++)
        if (strcmp(d->readers[i], username) == 0)
            return true;
    return !d->readers;
}

bool history_definitions_exclude(const struct settings *set, struct bytes filter, const char *username)
{
    for (uint32_t i = 0; i < set->histories_n; i++) {
        const struct history_definition *d = &set->histories[i];
        if (d->readers && topic_filter_covers(bytes_str(d->topic), filter) &&
            !history_definition_has_reader(d, username))
            return true;
    }
    return false;
}
