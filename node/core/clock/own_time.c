/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/clock/own_time.h"

#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "storage/store.h"

static struct bytes machine_key(void)
{
    return bytes_str("machine");
}

/* By the clock of the machine, as far ahead as it was; before `last`, or no time at all: `last`. */
static uint64_t by_clock(struct bytes record, uint64_t clock_ms)
{
    uint64_t last = be64_get(record.p), own = clock_ms - be64_get(record.p + 8);
    return own < last || own - last > clock_ms ? last : own;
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

uint64_t own_time_begin(struct store_reader *r, struct store_batch *b, const struct own_time_machine *m,
                        int64_t *ahead_ms)
{
    uint8_t clock[OWN_TIME_RECORD_N], machine[8 + OWN_TIME_START_MAX];
    uint64_t own = m->clock_ms, last = 0, mono;
    struct bytes v;
    if (store_get(r, STORE_META, own_time_key(), &v) == OK && v.n == OWN_TIME_RECORD_N) {
        last = be64_get(v.p);
        own = by_clock(v, m->clock_ms);
    }
    if (store_get(r, STORE_META, machine_key(), &v) == OK && by_mono(v, m, last, &mono))
        own = mono;
    *ahead_ms = (int64_t)(m->clock_ms - own);
    own_time_record(clock, own, *ahead_ms);
    store_batch_put(b, STORE_META, own_time_key(), bytes_of(clock, sizeof clock));
    CHECK(m->start.n <= OWN_TIME_START_MAX);
    bytes_put(be64_put(machine, own - m->mono_ms), m->start);
    store_batch_put(b, STORE_META, machine_key(), bytes_of(machine, 8 + m->start.n));
    return own;
}

void own_time_record(uint8_t out[OWN_TIME_RECORD_N], uint64_t own_ms, int64_t ahead_ms)
{
    be64_put(be64_put(out, own_ms), (uint64_t)ahead_ms);
}

int64_t own_time_ahead(const struct node *n)
{
    return __atomic_load_n(&n->hlc.ahead_ms, __ATOMIC_RELAXED);
}

void own_time_ahead_set(struct node *n, int64_t ahead_ms)
{
    __atomic_store_n(&n->hlc.ahead_ms, ahead_ms, __ATOMIC_RELAXED);
}

void own_time_begun(struct node *n, int64_t ahead_ms)
{
    own_time_ahead_set(n, ahead_ms);
    n->hlc.lead_ms = ahead_ms > 0 ? ahead_ms : 0;
}

void own_time_stamps_begin(struct node *n, struct bytes record)
{
    if (record.n == 8)
        n->hlc.lead_ms = (int64_t)be64_get(record.p);
}

uint64_t own_time_shown(const struct node *n, uint64_t own_ms)
{
    return own_ms ? own_ms + (uint64_t)own_time_ahead(n) : 0;
}

uint64_t own_time_of(const struct node *n, uint64_t machine_ms)
{
    return machine_ms ? machine_ms - (uint64_t)own_time_ahead(n) : 0;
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
