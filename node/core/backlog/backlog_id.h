/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_ID_H
#define COVEY_CORE_BACKLOG_ID_H

/* The client id of a backlog's session names the group and its filter. */

#include "node/core/settings.h"

struct group_name {
    struct bytes group, filter;
};

static inline size_t backlog_id_size(struct group_name name)
{
    return sizeof BACKLOG_ID_PREFIX + name.group.n + name.filter.n;
}

static inline struct bytes backlog_id_put(void *out, struct group_name name)
{
    uint8_t *at = bytes_put(bytes_put(out, bytes_str(BACKLOG_ID_PREFIX)), name.group);
    *at++ = '/';
    bytes_put(at, name.filter);
    return bytes_of(out, (uint32_t)backlog_id_size(name));
}

/* Views of id, which begins with the prefix. The filter is empty if the id is malformed. */
static inline struct group_name backlog_id_read(struct bytes id)
{
    const uint8_t *group = id.p + sizeof BACKLOG_ID_PREFIX - 1, *end = id.p + id.n;
    const uint8_t *slash = memchr(group, '/', (size_t)(end - group));
    if (!slash)
        return (struct group_name){bytes_of(group, 0), bytes_of(group, 0)};
    return (struct group_name){bytes_of(group, (uint32_t)(slash - group)),
                               bytes_of(slash + 1, (uint32_t)(end - slash - 1))};
}

/* A group's dead letters are a backlog without members. Its share name is the group's with a # behind it,
 * which no client can use. */
static inline bool group_is_dead_letters(struct bytes group)
{
    return group.n && group.p[group.n - 1] == '#';
}

/* The group whose jobs or dead letters a backlog has. */
static inline struct group_name group_name_live(struct group_name name)
{
    name.group.n -= group_is_dead_letters(name.group);
    return name;
}

/* The name of the group's dead letters. out has room for the share name and one more byte. */
static inline struct group_name group_name_dead(uint8_t *out, struct group_name name)
{
    *bytes_put(out, name.group) = '#';
    return (struct group_name){bytes_of(out, name.group.n + 1), name.filter};
}

/* NULL: the group has no settings of its own. */
static inline const struct group_settings *group_settings_find(const struct settings *set, struct bytes group)
{
    for (uint32_t i = 0; i < set->backlogs.groups_n; i++)
        if (bytes_eq(bytes_str(set->backlogs.groups[i].name), group))
            return &set->backlogs.groups[i];
    return NULL;
}

#endif
