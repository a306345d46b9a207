/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/scrubber.h"

#include "cluster/raft/damage.h"
#include "cluster/raft/group.h"
#include "storage/damage.h"
#include "storage/store_ops.h"

enum { STEP_BYTES = 32 << 10, FIRST_PASS_MS = 1000, RETRY_MS = 1000 };

/* The group that has or is receiving the copy; NULL: the copy is garbage. */
static struct group *group_of_copy(struct multiraft *m, uint32_t copy)
{
    for (struct group *g = m->groups; copy && g < m->groups + m->conf.groups; g++) {
        if (g->log.copy == copy || g->staging.copy == copy)
            return g;
    }
    return NULL;
}

/* The duplicate may be older than what memory has, so all that is in memory is stored behind it. */
static void on_record(struct multiraft *m, struct store_reader *reader, struct bytes key)
{
    const enum err e = record_restore(&m->pending, reader, key);
    if (e != OK && e != ERR_CORRUPT)
        return;
    damage_report_replaced(m, "a record of the node, of a group or of a peer");
    m->is_dirty = true;
    for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++) {
        g->is_dirty = true;
        damage_record_del(&m->pending, g->number);
        damage_store(g);
    }
    for (struct peer *p = m->peers + 1; p < m->peers + m->peers_n; p++)
        p->is_disk_dirty = p->disk.id != 0;
}

static void on_log_entry(struct multiraft *m, struct group *g, struct bytes key)
{
    const uint64_t index = key.n == LOG_KEY_BYTES ? be64_get(key.p + COPY_PREFIX_BYTES) : 0;
    const bool is_of_copy = g && g->log.copy == be32_get(key.p);
    if (is_of_copy && g->is_log_damaged)
        return;
    damage_report_replaced(m, "an entry of the log");
    if (is_of_copy && index > g->log.base && index <= g->log.released) {
        g->cut_to = index > g->cut_to ? index : g->cut_to;
        return;
    }
    store_batch_del(&m->pending, LOG_TABLE, key);
    if (!is_of_copy)
        return;
    /* The key may be what is damaged, so any entry may be missing. */
    g->cut_to = g->log.released;
    for (uint64_t i = g->log.released + 1; i <= group_log_last(&g->log); i++)
        group_log_store(&g->log, &m->pending, i);
}

static void on_row(struct multiraft *m, struct group *g, uint32_t copy, struct bytes key)
{
    if (g && g->log.copy == copy && key.n > COPY_PREFIX_BYTES + 1) {
        damage_mark(g);
        return;
    }
    if (g && g->log.copy == copy)
        damage_mark(g);
    else if (g)
        group_staging_drop(g);
    store_batch_del(&m->pending, ROWS_TABLE, key);
    damage_mark_neighbours(m, copy);
}

void scrubber_on_damage(struct multiraft *m, enum store_table table, struct bytes key)
{
    struct store_reader *reader = multiraft_reader(m);
    struct bytes value;
    const uint32_t copy = key.n >= COPY_PREFIX_BYTES ? be32_get(key.p) : 0;
    if (!reader)
        return;
    /* A key that cannot be looked up is out of order in its page, and so cannot be deleted either. */
    if (store_get(reader, table, key, &value) == ERR_NOTFOUND ||
        (table == RECORDS_TABLE && bytes_eq(key, bytes_str(STORE_FORMAT_KEY))) ||
        (table != RECORDS_TABLE && table != LOG_TABLE && table != ROWS_TABLE))
        multiraft_on_read_error(m, ERR_CORRUPT, "a page");
    else if (table == RECORDS_TABLE)
        on_record(m, reader, key);
    else if (table == LOG_TABLE)
        on_log_entry(m, group_of_copy(m, copy), key);
    else
        on_row(m, group_of_copy(m, copy), copy, key);
}

static void on_step_damage(void *m, enum store_table table, struct bytes key)
{
    scrubber_on_damage(m, table, key);
}

static void on_noted(void *m, enum store_table table, struct bytes key)
{
    (void)key;
    if (table == STORE_JOURNAL)
        damage_report_replaced(m, "a record of the journal");
}

uint64_t scrubber_deadline_ms(const struct multiraft *m)
{
    return m->is_scrubbing && m->conf.scrub->rate ? m->scrub_due_ms : UINT64_MAX;
}

void scrubber_flush(struct multiraft *m)
{
    const uint64_t rate = m->conf.scrub ? m->conf.scrub->rate : 0;
    store_damage_take(m->conf.store, on_noted, m);
    if (!rate || m->now_ms < m->scrub_due_ms)
        return;
    if (!m->is_scrubbing) {
        if (m->now_ms < (m->scrub_began_ms ? m->scrub_began_ms + m->conf.scrub->interval_ms
                                           : m->started_ms + FIRST_PASS_MS))
            return;
        m->is_scrubbing = true;
        m->scrub_began_ms = m->now_ms;
    }
    struct store_reader *reader = multiraft_reader(m);
    struct scrub_step step = {.bytes_max = STEP_BYTES, .on_damage = on_step_damage, .ctx = m};
    if (!reader)
        return;
    const enum err e = scrub_step(&m->scrub, reader, &step);
    if (e != OK)
        multiraft_on_read_error(m, e, "the scrub");
    m->scrub_due_ms = m->now_ms + (e == OK ? 1 + step.bytes * 1000 / rate : RETRY_MS);
    m->is_scrubbing = !step.is_pass_done;
}
