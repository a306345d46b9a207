/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/damage.h"

#include "cluster/raft/ops.h"
#include "cluster/raft/spans.h"
#include "proto/base/check.h"

void damage_store(struct group *g)
{
    if (g->damage.is_found)
        damage_record_put(&g->m->pending, g->number, g->log.copy, buffer_bytes(&g->damage.gaps));
}

void damage_mark(struct group *g)
{
    struct damage *d = &g->damage;
    if (!g->log.copy)
        return;
    d->is_found_again = true;
    if (d->is_found)
        return;
    LOG(g->m->conf.log, LOG_WARNING, "raft copy_damaged group=%u", g->number);
    d->is_found = g->is_dirty = g->m->is_status_changed = true;
    d->is_repaired = false;
    damage_store(g);
}

void damage_mark_neighbours(struct multiraft *m, uint32_t copy)
{
    struct group *below = NULL, *above = NULL;
    for (struct group *g = m->groups; g < m->groups + m->conf.groups; g++) {
        if (g->log.copy < copy && (!below || g->log.copy > below->log.copy))
            below = g;
        if (g->log.copy > copy && (!above || g->log.copy < above->log.copy))
            above = g;
    }
    if (below)
        damage_mark(below);
    if (above)
        damage_mark(above);
}

void damage_on_batch(struct group *g, struct bytes ops)
{
    bool is_changed = false;
    for (struct store_op op; g->damage.gaps.n && ops_take(&ops, &op);) {
        if (spans_clear_missing(&g->damage.gaps, &op)) {
            spans_clear_missing(&g->repair.spans, &op);
            is_changed = true;
        }
    }
    if (is_changed)
        damage_store(g);
}

bool damage_load(struct group *g, struct store_reader *reader)
{
    const enum err e = damage_record_get(reader, g->number, g->log.copy, &g->damage.gaps);
    g->damage.is_found = e == OK;
    damage_store(g);
    return e == ERR_NOTFOUND || multiraft_read_ok(g->m, e, "the record of a damaged copy");
}

void damage_repair_reset(struct group *g)
{
    struct repair *r = &g->repair;
    buffer_fini(&r->spans);
    buffer_fini(&r->cursor);
    if (r->answer)
        raft_rows__free_unpacked(r->answer, NULL);
    *r = (struct repair){.open = r->open};
}

void damage_unload(struct group *g)
{
    g->repair.open = 0;
    damage_repair_reset(g);
    buffer_fini(&g->damage.gaps);
    g->damage = (struct damage){0};
}

void damage_clear(struct group *g)
{
    if (g->damage.is_found)
        damage_record_del(&g->m->pending, g->number);
    g->m->is_status_changed = true;
    damage_unload(g);
}

bool damage_blocks_lead(const struct group *g)
{
    const struct damage *d = &g->damage;
    return d->gaps.n || d->is_needed || (d->is_met && !d->is_waiting);
}

bool damage_admit_lead(struct group *g)
{
    if (damage_blocks_lead(g))
        return false;
    g->damage.waiting_epoch = g->damage.is_waiting ? g->lead.epoch : 0;
    return true;
}

void damage_report(struct multiraft *m, const struct multiraft_damage *damage)
{
    if (m->conf.on_damage && damage->count)
        m->conf.on_damage(m->conf.damage_ctx, damage);
}

void damage_report_replaced(struct multiraft *m, const char *what)
{
    LOG(m->conf.log, LOG_WARNING, "raft damaged_record_replaced what=\"%s\"", what);
    damage_report(m, &(struct multiraft_damage){.what = MULTIRAFT_FOUND, .count = 1});
    damage_report(m, &(struct multiraft_damage){.what = MULTIRAFT_REPAIRED, .count = 1});
}

/* ---- for the caller ---- */

void multiraft_on_damage(struct multiraft *m, uint32_t group)
{
    CHECK(group < m->conf.groups);
    damage_mark(&m->groups[group]);
}

enum multiraft_rows multiraft_rows_state(const struct multiraft *m, uint32_t group)
{
    CHECK(group < m->conf.groups);
    const struct group *g = &m->groups[group];
    if (g->damage.waiting_epoch && g->damage.waiting_epoch == g->lead.epoch)
        return MULTIRAFT_ROWS_WAITING;
    return g->damage.is_repaired ? MULTIRAFT_ROWS_REPAIRED : MULTIRAFT_ROWS_UNCHECKED;
}
