/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/log_limits.h"

enum {
    CUT_ENTRIES_MAX = 1024,         /* in one commit */
    CUT_WINDOWS_MAX = 2,            /* likewise; a commit applies one window, so cutting keeps up */
    LONG_LOG_ENTRIES_MAX = 1 << 18, /* bounds the memory of a log that is longer than log_bytes */
};

/* The groups with long logs share the room for them. */
uint64_t log_bytes_max(const struct group *g)
{
    const struct multiraft *m = g->m;
    const uint64_t usual = m->conf.log_bytes;
    if (!m->has_room)
        return usual / 16;
    if (group_log_bytes(&g->log, g->log.base) <= usual)
        return usual;
    uint32_t sharers = 1;
    for (const struct group *other = m->groups; other < m->groups + m->conf.groups; other++)
        sharers += other != g && group_log_bytes(&other->log, other->log.base) > usual / 2;
    uint64_t limit = m->long_logs_bytes / sharers;
    if (g->log.n > LONG_LOG_ENTRIES_MAX) {
        const uint64_t newest = group_log_bytes(&g->log, group_log_last(&g->log) - LONG_LOG_ENTRIES_MAX);
        limit = newest < limit ? newest : limit;
    }
    return limit > usual ? limit : usual;
}

bool log_may_cut_more(const struct group *g, uint64_t index)
{
    const uint64_t bytes = group_log_bytes(&g->log, g->log.base) - group_log_bytes(&g->log, index);
    return index - g->log.base < CUT_ENTRIES_MAX &&
           bytes < (uint64_t)CUT_WINDOWS_MAX * g->m->conf.window_bytes;
}

void multiraft_raise_sizes(struct multiraft *m, const struct multiraft_conf *conf)
{
    if (conf->window_bytes <= m->conf.window_bytes && conf->log_bytes <= m->conf.log_bytes)
        return;
    m->conf.window_bytes = conf->window_bytes;
    m->conf.log_bytes = conf->log_bytes;
    m->conf.piece_bytes = conf->piece_bytes;
}
