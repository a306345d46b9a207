/* SPDX-License-Identifier: Apache-2.0 */
#include "node/fleet/judge/judge.h"

enum {
    LAG_S = 8,               /* the time in which another node's observation arrives */
    UNAVAILABLE_S = 30,      /* a failover or a restart takes less */
    SAMPLED_FAILING_MIN = 3, /* fewer devices of a sample may stand only for themselves */
};

struct view_count {
    uint64_t working, publishing, failing;
    uint64_t confirmed; /* devices that have failed after fleet_verdict.restored_s */
    uint32_t by_step[FLEET_STEPS];
};

/* After this silence a device counts as gone. */
static uint32_t device_patience_s(const struct known_device *d)
{
    return (d->interval_s ? 2 * d->interval_s : DEVICE_MINUTE_S) + LAG_S;
}

/* A refusal is the device's own only if the device is overdue. Otherwise it may be a stranger's. */
static bool device_is_locked_out(const struct known_device *d, enum fleet_step step, uint32_t now_s)
{
    const struct device_step *s = &d->steps[step];
    const uint32_t online_s = device_online_s(d), retry_s = device_patience_s(d) + DEVICE_BACKOFF_S;
    const uint32_t due_s = d->interval_s && d->interval_s < DEVICE_MINUTE_S ? d->interval_s : DEVICE_MINUTE_S;
    if (s->failed_s < online_s || now_s - online_s <= due_s + LAG_S)
        return false;
    if (step == FLEET_LOGIN)
        return true;
    if (now_s - s->failed_s > retry_s)
        return false;
    if (step == FLEET_SERVICE)
        return s->failed_s - online_s > due_s + UNAVAILABLE_S;
    /* The origin fails repeatedly, and has not worked since the device went missing. */
    return s->repeat_s && s->repeat_s <= retry_s && s->failed_s > s->worked_s &&
           s->worked_s <= online_s + device_patience_s(d);
}

static bool packets_are_denied(const struct device_step *s)
{
    return s->worked_s && s->worked_s <= s->failed_s + s->repeat_s;
}

/* Returns the step that the device cannot take any more, or FLEET_STEPS. */
static enum fleet_step device_failure(const struct known_device *d, uint32_t now_s)
{
    enum fleet_step step = 0;
    while (step < FLEET_STEPS && !(step <= FLEET_LOGIN ? device_is_locked_out(d, step, now_s)
                                                       : packets_are_denied(&d->steps[step])))
        step++;
    return step;
}

static bool device_is_retired(const struct known_device *d)
{
    return d->retired_s >= device_online_s(d);
}

/* A client id that was seen once may be a random one, and counts by its user. */
static bool device_is_stable(const struct known_device *d, enum fleet_view view)
{
    return d->interval_s || view == FLEET_BY_USER;
}

static bool device_is_working(const struct known_device *d, enum fleet_view view, uint32_t now_s)
{
    return device_is_stable(d, view) && !device_is_retired(d) &&
           now_s - device_online_s(d) <= device_patience_s(d) && device_failure(d, now_s) == FLEET_STEPS;
}

/* A device that fails and falls silent may be back with another id or address. So each device that has
 * appeared since then replaces one. */
static struct view_count view_count(const struct device_sample *s, enum fleet_view view, uint32_t restored_s,
                                    uint32_t now_s)
{
    struct view_count c = {0};
    uint32_t unlisted = 0, silent = 0, silent_s = UINT32_MAX;
    for (uint32_t i = 0; i < s->n; i++) {
        const struct known_device *d = &s->v[i];
        const enum fleet_step step = device_failure(d, now_s);
        if (step == FLEET_STEPS || device_is_retired(d) ||
            (step != FLEET_LOGIN && !device_is_stable(d, view)))
            continue;
        c.confirmed += d->steps[step].failed_s > restored_s;
        if (d->unlisted_s >= device_online_s(d)) {
            unlisted++;
            continue;
        }
        c.failing++;
        c.by_step[step]++;
        if (step != FLEET_CONNECT && now_s - device_heard_s(d) > device_patience_s(d)) {
            silent++;
            silent_s = device_heard_s(d) < silent_s ? device_heard_s(d) : silent_s;
        }
    }
    for (uint32_t i = 0; i < s->n; i++) {
        const struct known_device *d = &s->v[i];
        const bool is_working = device_is_working(d, view, now_s);
        c.working += is_working;
        c.publishing += is_working && d->steps[FLEET_PUBLISH].worked_s;
        if (silent && d->first_s >= silent_s && device_is_stable(d, view) &&
            (is_working || device_failure(d, now_s) != FLEET_STEPS)) {
            silent--;
            c.failing--;
        }
    }
    if (unlisted > c.working) { /* a file that has lost most users is probably the wrong one */
        c.failing += unlisted;
        c.by_step[FLEET_LOGIN] += unlisted;
    }
    c.confirmed <<= s->shift;
    c.working <<= s->shift;
    c.publishing <<= s->shift;
    c.failing <<= c.failing >= SAMPLED_FAILING_MIN ? s->shift : 0;
    return c;
}

/* Each view takes some devices for one, so the larger number is the better one. Returns the number of
 * confirmed failures. */
static uint64_t devices_count(struct fleet_verdict *v, const struct known_devices *k, uint32_t now_s)
{
    uint64_t confirmed = 0;
    v->working = v->publishing = v->failing = 0;
    v->is_estimate = false;
    for (enum fleet_view view = 0; view < FLEET_VIEWS; view++) {
        const struct view_count c = view_count(&k->views[view], view, v->restored_s, now_s);
        confirmed = c.confirmed > confirmed ? c.confirmed : confirmed;
        v->is_estimate |= k->views[view].shift && (c.working || c.failing);
        v->working = c.working > v->working ? c.working : v->working;
        v->publishing = c.publishing > v->publishing ? c.publishing : v->publishing;
        if (c.failing <= v->failing)
            continue;
        v->failing = c.failing;
        for (enum fleet_step step = 0; step < FLEET_STEPS; step++)
            v->step = c.by_step[step] > c.by_step[v->step] ? step : v->step;
    }
    return confirmed;
}

/* Starts a timer, unless it runs. Returns true if it has run for the delay. */
static bool delay_is_over(uint32_t *since_s, const struct fleet_conf *conf, uint32_t now_s)
{
    if (!*since_s || *since_s > now_s)
        *since_s = now_s;
    return now_s - *since_s >= conf->delay_ms / 1000;
}

static bool share_is_large(uint64_t n, const struct fleet_verdict *v, const struct fleet_conf *conf)
{
    const uint64_t weight = v->is_alarm ? 200 : 100; /* an alarm lasts down to half of the percentage */
    return n && n * weight >= conf->min_percent * (v->failing + v->working);
}

static bool failures_are_many(uint64_t n, const struct fleet_verdict *v, const struct fleet_conf *conf)
{
    return n >= conf->min_devices && share_is_large(n, v, conf);
}

void fleet_judge(struct fleet_verdict *v, const struct known_devices *k, const struct fleet_conf *conf,
                 uint32_t now_s)
{
    bool may_raise = now_s - v->restored_s > DEVICE_MINUTE_S;
    if (failures_are_many(devices_count(v, k, now_s), v, conf))
        may_raise |= delay_is_over(&v->confirmed_s, conf, now_s);
    else
        v->confirmed_s = 0;
    if (failures_are_many(v->failing, v, conf)) {
        v->better_s = 0;
        v->is_alarm |= delay_is_over(&v->trouble_s, conf, now_s) && may_raise;
    } else if (!v->is_alarm || delay_is_over(&v->better_s, conf, now_s)) {
        v->is_alarm = false;
        v->trouble_s = v->better_s = 0;
    }
    v->is_degraded = v->failing > v->working || share_is_large(v->failing, v, conf);
}
