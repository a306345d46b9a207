/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/clock/own_time.h"

#include "node/core/clock/date.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "storage/store.h"

static struct bytes machine_key(void)
{
    return bytes_str("machine");
}

/* What the last run has stored. */
struct last_run {
    uint64_t own_ms;
    int64_t ahead_ms, doubt_ms, back_ms, behind_ms;
    bool has_downtime; /* false: 0.4.0 or an earlier release, which did not note when it stopped */
};

static bool last_run_read(struct store_reader *r, struct last_run *last)
{
    struct bytes v;
    if (store_get(r, STORE_META, own_time_key(), &v) != OK || v.n != OWN_TIME_RECORD_N)
        return false;
    *last = (struct last_run){.own_ms = be64_get(v.p), .ahead_ms = (int64_t)be64_get(v.p + 8)};
    last->has_downtime =
        store_get(r, STORE_META, own_time_downtime_key(), &v) == OK && v.n == DOWNTIME_RECORD_N;
    if (last->has_downtime) {
        last->doubt_ms = (int64_t)be64_get(v.p);
        last->back_ms = (int64_t)be64_get(v.p + 8);
        last->behind_ms = (int64_t)be64_get(v.p + 16);
    }
    return true;
}

/* Counts the downtime by the clock of the machine. A clock that was provably behind may be right again, or
 * still be behind. One that is before the last run gives no downtime at all. */
static struct own_time_start by_clock(const struct last_run *last, uint64_t clock_ms)
{
    const uint64_t confirmed_ms = last->own_ms - (uint64_t)last->doubt_ms;
    int64_t down_ms = (int64_t)(clock_ms - (uint64_t)last->ahead_ms - confirmed_ms);
    down_ms = down_ms >= last->behind_ms ? down_ms - last->behind_ms : down_ms;
    down_ms = (uint64_t)down_ms > clock_ms ? 0 : down_ms;
    return (struct own_time_start){.own_ms = confirmed_ms + (uint64_t)down_ms,
                                   .date_ahead_ms = last->ahead_ms + last->behind_ms,
                                   .downtime_ms = down_ms,
                                   .is_upgrade = !last->has_downtime,
                                   .is_after_boot = true};
}

/* The machine goes on since the last start: whatever became of its clock, or of what was to be stored about
 * that. */
static bool by_mono(struct bytes record, const struct own_time_machine *m, uint64_t last, uint64_t *own)
{
    if (!m->start.n || record.n != 8 + m->start.n || !bytes_eq(bytes_of(record.p + 8, m->start.n), m->start))
        return false;
    *own = be64_get(record.p) + m->mono_ms;
    return *own >= last;
}

static struct own_time_start start_of(struct store_reader *r, const struct own_time_machine *m)
{
    struct last_run last;
    struct bytes v;
    uint64_t own_ms;
    if (!last_run_read(r, &last))
        return (struct own_time_start){.own_ms = m->clock_ms, .is_first = true};
    if (store_get(r, STORE_META, machine_key(), &v) != OK ||
        !by_mono(v, m, last.own_ms + (uint64_t)last.back_ms, &own_ms))
        return by_clock(&last, m->clock_ms);
    return (struct own_time_start){.own_ms = own_ms - (uint64_t)last.back_ms,
                                   .date_ahead_ms = last.ahead_ms,
                                   .behind_ms = last.behind_ms,
                                   .downtime_ms = last.doubt_ms};
}

struct own_time_start own_time_begin(struct store_reader *r, struct store_batch *b,
                                     const struct own_time_machine *m)
{
    uint8_t clock[OWN_TIME_RECORD_N], downtime[DOWNTIME_RECORD_N], machine[8 + OWN_TIME_START_MAX];
    struct own_time_start s = start_of(r, m);
    s.machine_ahead_ms = (int64_t)(m->clock_ms - s.own_ms);
    own_time_record(clock, s.own_ms, s.machine_ahead_ms);
    store_batch_put(b, STORE_META, own_time_key(), bytes_of(clock, sizeof clock));
    own_time_downtime_record(downtime, &(struct time_correction){.doubt_ms = s.downtime_ms}, s.behind_ms);
    store_batch_put(b, STORE_META, own_time_downtime_key(), bytes_of(downtime, sizeof downtime));
    CHECK(m->start.n <= OWN_TIME_START_MAX);
    bytes_put(be64_put(machine, s.own_ms - m->mono_ms), m->start);
    store_batch_put(b, STORE_META, machine_key(), bytes_of(machine, 8 + m->start.n));
    return s;
}

void own_time_record(uint8_t out[OWN_TIME_RECORD_N], uint64_t own_ms, int64_t ahead_ms)
{
    be64_put(be64_put(out, own_ms), (uint64_t)ahead_ms);
}

void own_time_downtime_record(uint8_t out[DOWNTIME_RECORD_N], const struct time_correction *c,
                              int64_t behind_ms)
{
    be64_put(be64_put(be64_put(out, (uint64_t)c->doubt_ms), (uint64_t)c->back_ms), (uint64_t)behind_ms);
}

int64_t own_time_ahead(const struct node *n)
{
    return __atomic_load_n(&n->clock.date_ahead_ms, __ATOMIC_RELAXED);
}

uint64_t own_time_back(const struct node *n)
{
    return (uint64_t)__atomic_load_n(&n->clock.correction.back_ms, __ATOMIC_RELAXED);
}

int64_t own_time_machine_ahead(const struct node *n)
{
    return __atomic_load_n(&n->clock.machine_ahead_ms, __ATOMIC_RELAXED) + (int64_t)own_time_back(n);
}

/* Stamps never go back, so they leave out a downtime that is in doubt. */
static void lead_begin(struct node *n, int64_t lead_ms)
{
    n->clock.lead_ms = lead_ms;
    n->hlc.lead_ms = lead_ms - n->clock.correction.doubt_ms;
}

/* A single node has nobody to ask, and would wait longer than a short downtime has lasted. */
void own_time_begun(struct node *n, const struct own_time_start *start)
{
    const bool is_single = !n->conf.is_clustered;
    const bool is_in_doubt = is_single ? start->downtime_ms >= DATE_WAIT_MS && !start->is_upgrade
                                       : start->downtime_ms >= DATE_TOLERANCE_MS;
    const bool is_open = is_in_doubt || start->is_after_boot;
    const bool goes_by_machine = date_distance(start->machine_ahead_ms, start->date_ahead_ms) < DATE_SET_MS ||
                                 (is_single && !is_open && !start->behind_ms);
    const int64_t ahead_ms = goes_by_machine ? start->machine_ahead_ms : start->date_ahead_ms;
    n->clock = (struct node_clock){
        .start = *start,
        .machine_ahead_ms = start->machine_ahead_ms,
        .date_ahead_ms = ahead_ms,
        .behind_ms = start->behind_ms,
        .correction = {.doubt_ms = is_in_doubt ? start->downtime_ms : 0, .is_open = is_open},
        .confirmed_ms = is_in_doubt ? 0 : start->downtime_ms,
        .is_waiting = is_in_doubt,
        .stored = {.date_ahead_ms = start->machine_ahead_ms,
                   .doubt_ms = start->downtime_ms,
                   .behind_ms = start->behind_ms}};
    for (uint32_t i = 0; i < n->conf.shards; i++)
        n->shards[i]->correction = n->clock.correction;
    lead_begin(n, ahead_ms > 0 ? ahead_ms : 0);
}

void own_time_stamps_begin(struct node *n, struct bytes record)
{
    if (record.n == 8)
        lead_begin(n, (int64_t)be64_get(record.p));
}

uint64_t own_time_shown(const struct node *n, uint64_t own_ms)
{
    return own_ms ? own_ms + (uint64_t)own_time_ahead(n) : 0;
}

uint64_t own_time_of(const struct node *n, uint64_t date_ms)
{
    return date_ms ? date_ms - (uint64_t)own_time_ahead(n) : 0;
}

uint64_t own_time_stamp(const struct node *n, uint64_t own_ms)
{
    return (own_ms + (uint64_t)hlc_lead_ms(&n->hlc)) << HLC_SHIFT;
}

/* Stamps may have gone by a slower clock then, and not by this machine's: the smaller difference. */
uint64_t own_time_changed(const struct node *n, uint64_t stamp)
{
    int64_t by = hlc_lead_ms(&n->hlc), ahead = own_time_ahead(n);
    return hlc_ms(stamp) - (uint64_t)(by < ahead ? by : ahead);
}

uint64_t own_time_clock(const struct shard *sh)
{
    return own_time_shown(sh->node, sh->wall_ms);
}
