/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_BACKLOG_BASE_H
#define COVEY_CORE_BACKLOG_BACKLOG_BASE_H

/* The base that all parts of a backlog use: its name, its settings and its turn. */

#include "node/core/backlog/backlog_id.h"
#include "node/core/backlog/state.h"
#include "node/core/session/session.h"

static inline struct bytes backlog_id(const struct group_backlog *b)
{
    return bytes_of(b->id, b->id_n);
}

static inline struct group_name backlog_name(const struct group_backlog *b)
{
    return backlog_id_read(backlog_id(b));
}

static inline bool backlog_is_dead_letters(const struct group_backlog *b)
{
    return group_is_dead_letters(backlog_name(b).group);
}

/* NULL: the group has no settings of its own. */
static inline const struct group_settings *backlog_settings(const struct group_backlog *b)
{
    return group_settings_find(b->shard->settings, group_name_live(backlog_name(b)).group);
}

/* Has its jobs dispatched at the end of the turn. */
static inline void backlog_wake(struct group_backlog *b)
{
    if (list_is_empty(&b->due_link))
        list_push(&b->shard->groups->backlogs_due, &b->due_link);
}

#endif
