/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/clock/date.h"

#include "node/core/clock/own_time.h"
#include "node/core/shard_i.h"

static int64_t at_least_ms(int64_t ms, int64_t least_ms)
{
    return ms > least_ms ? ms : least_ms;
}

struct date_vote date_elect(const int64_t *clocks_ms, uint32_t n, int64_t current_ms)
{
    int64_t nearest_ms = clocks_ms[0];
    for (uint32_t i = 0; i < n; i++) {
        uint32_t agreeing = 0;
        for (uint32_t k = 0; k < n; k++)
            agreeing += dates_agree(clocks_ms[i], clocks_ms[k]);
        if (2 * agreeing > n)
            return (struct date_vote){.ahead_ms = clocks_ms[i], .has_majority = n > 1};
        if (date_distance(clocks_ms[i], current_ms) < date_distance(nearest_ms, current_ms))
            nearest_ms = clocks_ms[i];
    }
    return (struct date_vote){.ahead_ms = dates_agree(clocks_ms[0], nearest_ms) ? clocks_ms[0] : nearest_ms};
}

/* ---- the correction, under a sequence lock ---- */

uint32_t date_correction(const struct node *n, struct time_correction *out)
{
    const struct node_clock *t = &n->clock;
    uint32_t version;
    do {
        version = __atomic_load_n(&t->version, __ATOMIC_SEQ_CST);
        out->back_ms = __atomic_load_n(&t->correction.back_ms, __ATOMIC_SEQ_CST);
        out->aged_ms = __atomic_load_n(&t->correction.aged_ms, __ATOMIC_SEQ_CST);
        out->doubt_ms = __atomic_load_n(&t->correction.doubt_ms, __ATOMIC_SEQ_CST);
        out->is_open = __atomic_load_n(&t->correction.is_open, __ATOMIC_SEQ_CST);
    } while (version & 1 || version != __atomic_load_n(&t->version, __ATOMIC_SEQ_CST));
    return version;
}

static void correction_publish(struct node_clock *t, const struct time_correction *c)
{
    struct time_correction *shared = &t->correction;
    if (c->back_ms == shared->back_ms && c->aged_ms == shared->aged_ms && c->doubt_ms == shared->doubt_ms &&
        c->is_open == shared->is_open)
        return;
    __atomic_add_fetch(&t->version, 1, __ATOMIC_SEQ_CST);
    __atomic_store_n(&shared->back_ms, c->back_ms, __ATOMIC_SEQ_CST);
    __atomic_store_n(&shared->aged_ms, c->aged_ms, __ATOMIC_SEQ_CST);
    __atomic_store_n(&shared->doubt_ms, c->doubt_ms, __ATOMIC_SEQ_CST);
    __atomic_store_n(&shared->is_open, c->is_open, __ATOMIC_SEQ_CST);
    __atomic_add_fetch(&t->version, 1, __ATOMIC_SEQ_CST);
}

/* ---- the downtime ---- */

static int64_t downtime_of(const struct node_clock *t, const struct time_correction *c)
{
    return t->start.downtime_ms - c->back_ms + c->aged_ms;
}

/* How far the own time may still go back. */
static int64_t step_room_ms(const struct node_clock *t)
{
    return t->has_greeted ? 0 : t->start.downtime_ms - t->correction.back_ms - t->confirmed_ms;
}

/* Returns the length of the step, which is 0 within the tolerance. */
static int64_t step_back(struct node *n, struct time_correction *c, uint64_t now_ms, int64_t ms)
{
    struct node_clock *t = &n->clock;
    if (ms < DATE_TOLERANCE_MS)
        return 0;
    const uint64_t own_ms = t->start.own_ms + (now_ms - t->started_ms) - (uint64_t)c->back_ms;
    hlc_step_back(&n->hlc, own_ms - DATE_TOLERANCE_MS / 4, (uint64_t)ms);
    t->stepped_ms = now_ms;
    c->back_ms += ms;
    LOG(n->conf.log, LOG_WARNING, "node clock was ahead at the start seconds=%lld", (long long)(ms / 1000));
    return ms;
}

static void wait_end(struct node *n, struct time_correction *c)
{
    struct node_clock *t = &n->clock;
    t->is_waiting = false;
    t->confirmed_ms = downtime_of(t, c);
    c->doubt_ms = 0;
    hlc_lead(&n->hlc, t->lead_ms);
}

/* Old records keep their dates. The own time takes as much of the change as it may, and aged_ms the rest. */
static void date_set(struct node *n, struct time_correction *c, uint64_t now_ms, int64_t ahead_ms)
{
    struct node_clock *t = &n->clock;
    const int64_t by_ms = ahead_ms - t->date_ahead_ms, early_ms = t->start.date_ahead_ms - ahead_ms;
    int64_t behind_ms = t->behind_ms ? t->behind_ms - by_ms : 0;
    ahead_ms += step_back(n, c, now_ms, early_ms < step_room_ms(t) ? early_ms : step_room_ms(t));
    if (c->is_open && t->start.is_after_boot) {
        c->aged_ms = at_least_ms(ahead_ms - t->start.date_ahead_ms, c->back_ms - t->start.downtime_ms);
        behind_ms = t->start.date_ahead_ms + c->aged_ms - ahead_ms;
    }
    if (by_ms - t->behind_ms >= DATE_TOLERANCE_MS) {
        t->is_waiting = true;
        t->wait_until_ms = now_ms + DATE_WAIT_MS;
    }
    __atomic_store_n(&t->date_ahead_ms, ahead_ms, __ATOMIC_RELAXED);
    __atomic_store_n(&t->behind_ms, at_least_ms(behind_ms, 0), __ATOMIC_RELAXED);
}

static void date_timers_start(struct node_clock *t, uint64_t now_ms)
{
    if (t->started_ms)
        return;
    t->started_ms = now_ms;
    t->wait_until_ms = t->start.is_upgrade ? now_ms : now_ms + DATE_WAIT_MS;
}

void date_decide(struct node *n, uint64_t now_ms, struct date_vote vote)
{
    struct node_clock *t = &n->clock;
    struct time_correction c = t->correction;
    date_timers_start(t, now_ms);
    const bool is_set = date_distance(vote.ahead_ms, t->date_ahead_ms) >= DATE_SET_MS;
    if (is_set)
        date_set(n, &c, now_ms, vote.ahead_ms);
    const int64_t doubt_ms = downtime_of(t, &c) - t->confirmed_ms;
    const bool is_corrected = c.doubt_ms && doubt_ms < DATE_TOLERANCE_MS;
    if (t->is_waiting && !vote.has_majority && !is_corrected &&
        (vote.awaits_members || now_ms < t->wait_until_ms)) {
        c.doubt_ms = doubt_ms < DATE_TOLERANCE_MS ? 0 : doubt_ms;
    } else if (t->is_waiting || is_set) {
        wait_end(n, &c);
        if (!hlc_has_met(&n->hlc))
            hlc_lead(&n->hlc, t->date_ahead_ms);
    }
    if (vote.has_majority && t->behind_ms)
        __atomic_store_n(&t->behind_ms, 0, __ATOMIC_RELAXED);
    c.is_open &= t->is_waiting || (!vote.is_final && now_ms < t->started_ms + DATE_BOOT_MS);
    correction_publish(t, &c);
    if (t->stepped_ms && now_ms >= t->stepped_ms + DATE_TOLERANCE_MS / 2) {
        t->stepped_ms = 0;
        hlc_step_back(&n->hlc, 0, 0);
    }
}

bool date_is_unproven(const struct node *n)
{
    return n->clock.start.is_first && !n->clock.has_greeted;
}

/* Of two dates the earlier one counts: a later majority can still make records older, but nothing brings
 * back what has expired. */
void date_on_greeting(struct node *n, uint64_t now_ms, struct date_vote peer)
{
    struct node_clock *t = &n->clock;
    struct time_correction c = t->correction;
    const int64_t early_ms = t->date_ahead_ms - peer.ahead_ms;
    if (t->has_greeted)
        return;
    date_timers_start(t, now_ms);
    if (t->start.is_first && peer.has_majority && now_ms < t->started_ms + DATE_WAIT_MS) {
        if (step_back(n, &c, now_ms, early_ms))
            hlc_forget(&n->hlc);
    } else if (c.doubt_ms && early_ms >= DATE_TOLERANCE_MS) {
        date_set(n, &c, now_ms, t->date_ahead_ms - (early_ms < c.doubt_ms ? early_ms : c.doubt_ms));
    }
    t->has_greeted = true;
    wait_end(n, &c);
    correction_publish(t, &c);
}
