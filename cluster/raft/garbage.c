/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/garbage.h"

#include "cluster/raft/scrubber.h"

enum { PAUSE_MS = 5, ROW_OVERHEAD_BYTES = 64 };

static bool is_in_use(const struct multiraft *m, enum store_table table, uint32_t copy, struct bytes key)
{
    uint8_t first[LOG_KEY_BYTES];
    for (const struct group *g = m->groups; copy && g < m->groups + m->conf.groups; g++) {
        if (g->log.copy == copy || g->staging.copy == copy)
            return table != LOG_TABLE || bytes_cmp(key, group_log_key(first, copy, g->log.base + 1)) >= 0;
    }
    return false;
}

/* Returns `bytes` plus the size of what it has deleted. */
static size_t table_collect(struct multiraft *m, struct store_reader *reader, enum store_table table,
                            size_t bytes)
{
    struct bytes key, value;
    enum err e = store_seek(reader, table, bytes_of(NULL, 0), &key, &value);
    while ((e == OK || (e == ERR_CORRUPT && key.n)) && bytes < m->conf.piece_bytes && m->fault == OK) {
        uint32_t copy = key.n > COPY_PREFIX_BYTES ? be32_get(key.p) : 0;
        if (e == ERR_CORRUPT && !is_in_use(m, table, copy, key))
            scrubber_on_damage(m, table, key);
        if (is_in_use(m, table, copy, key)) {
            uint8_t next[COPY_PREFIX_BYTES];
            be32_put(next, copy + 1);
            e = store_seek(reader, table, bytes_of(next, sizeof next), &key, &value);
        } else {
            store_batch_del(&m->pending, table, key);
            bytes += ROW_OVERHEAD_BYTES + (size_t)key.n + value.n;
            e = store_next(reader, &key, &value);
        }
    }
    if (e != OK && e != ERR_NOTFOUND && !key.n) {
        multiraft_on_read_error(m, e, "the rows of a dropped copy");
        bytes += ROW_OVERHEAD_BYTES; /* the search is not over */
    }
    return bytes;
}

void garbage_collect(struct multiraft *m)
{
    if (m->now_ms < garbage_deadline_ms(m))
        return;
    struct store_reader *reader = multiraft_reader(m);
    if (!reader)
        return;
    size_t bytes = table_collect(m, reader, ROWS_TABLE, table_collect(m, reader, LOG_TABLE, 0));
    m->garbage_due_ms = m->now_ms + PAUSE_MS;
    /* Writes that are still pending may belong to a dropped copy, and the snapshot does not show them. */
    bool may_follow = m->commits < m->garbage_until && !store_batch_is_empty(&m->pending);
    if (!bytes && !may_follow)
        m->garbage_until = 0;
}

uint64_t garbage_deadline_ms(const struct multiraft *m)
{
    return m->garbage_until ? m->garbage_due_ms : UINT64_MAX;
}
