/* SPDX-License-Identifier: Apache-2.0 */
#include "node/fleet/judge/known_devices.h"

#include "proto/base/mem.h"

#include <stdlib.h>

enum {
    SAMPLE_SHIFT_MAX = 20,
    SAMPLE_SPARSE = KNOWN_DEVICES_MAX / 4,
    CROWDED_FORGET_S = 2 * 3600,
    INTERVAL_S_MAX = 24 * 3600,
    TABLE_FORMAT = 1,
    TABLE_HEAD_BYTES = 1 + 5 * FLEET_VIEWS,
    DEVICE_WORDS = sizeof(struct known_device) / sizeof(uint32_t),
};
static_assert(DEVICE_WORDS == 24, "another struct known_device needs another TABLE_FORMAT");

static uint32_t greater(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

static uint32_t lesser(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

uint32_t device_heard_s(const struct known_device *d)
{
    return greater(device_online_s(d),
                   greater(d->steps[FLEET_LOGIN].failed_s, d->steps[FLEET_SERVICE].failed_s));
}

/* ---- the sample ---- */

static uint32_t sample_place(const struct device_sample *s, uint32_t key)
{
    uint32_t low = 0, high = s->n;
    while (low < high) {
        const uint32_t middle = (low + high) / 2;
        if (s->v[middle].key < key)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct known_device *sample_find(const struct device_sample *s, uint32_t key)
{
    const uint32_t at = sample_place(s, key);
    return at < s->n && s->v[at].key == key ? &s->v[at] : NULL;
}

static void sample_halve(struct device_sample *s)
{
    s->shift++;
    s->n = sample_place(s, (UINT32_MAX >> s->shift) + 1);
}

/* Finds or adds a device. Returns NULL if its key is not sampled. */
static struct known_device *sample_add(struct device_sample *s, uint32_t key, uint32_t first_s)
{
    struct known_device *d = sample_find(s, key);
    if (d || !fleet_key_is_sampled(key, s->shift))
        return d;
    if (s->n == KNOWN_DEVICES_MAX && s->shift < SAMPLE_SHIFT_MAX)
        sample_halve(s);
    if (s->n == KNOWN_DEVICES_MAX || !fleet_key_is_sampled(key, s->shift))
        return NULL;
    const uint32_t at = sample_place(s, key);
    s->v = mem_room(s->v, s->n, &s->cap, sizeof *s->v);
    memmove(s->v + at + 1, s->v + at, (s->n++ - at) * sizeof *s->v);
    s->v[at] = (struct known_device){.key = key, .first_s = first_s};
    return &s->v[at];
}

void known_devices_reset(struct known_devices *k)
{
    for (enum fleet_view v = 0; v < FLEET_VIEWS; v++)
        free(k->views[v].v);
    *k = (struct known_devices){0};
}

/* A clock may be set back, and that of a peer may be a little ahead. */
static void device_clamp(struct known_device *d, uint32_t now_s)
{
    d->first_s = lesser(d->first_s, now_s);
    d->retired_s = lesser(d->retired_s, now_s);
    d->unlisted_s = lesser(d->unlisted_s, now_s);
    d->interval_s = lesser(d->interval_s, INTERVAL_S_MAX);
    for (struct device_step *s = d->steps; s < d->steps + FLEET_STEPS; s++)
        *s = (struct device_step){lesser(s->worked_s, now_s), lesser(s->failed_s, now_s),
                                  lesser(s->repeat_s, INTERVAL_S_MAX)};
}

/* A device that stays connected may never try a denied packet again. */
static void denials_expire(struct known_device *d, uint32_t forget_s, uint32_t now_s)
{
    for (struct device_step *s = &d->steps[FLEET_PUBLISH]; s < d->steps + FLEET_STEPS; s++)
        if (now_s - s->failed_s > forget_s)
            s->failed_s = s->repeat_s = 0;
}

static void sample_expire(struct device_sample *s, uint32_t forget_s, uint32_t now_s)
{
    uint32_t kept = 0, newest_s = 0;
    for (uint32_t i = 0; i < s->n; i++) {
        device_clamp(&s->v[i], now_s);
        denials_expire(&s->v[i], forget_s, now_s);
        newest_s = greater(newest_s, device_online_s(&s->v[i]));
    }
    for (uint32_t i = 0; i < s->n; i++) {
        const struct known_device *d = &s->v[i];
        const struct device_step *connect = &d->steps[FLEET_CONNECT];
        const uint32_t last_s =
            greater(device_heard_s(d), connect->failed_s > connect->worked_s ? connect->failed_s : 0);
        const bool has_left =
            last_s == device_online_s(d) && newest_s - last_s > CROWDED_FORGET_S + 2 * d->interval_s;
        if (now_s - last_s <= forget_s && !(s->shift && has_left))
            s->v[kept++] = *d;
    }
    s->n = kept;
    if (s->shift && s->n < SAMPLE_SPARSE)
        s->shift--;
}

void known_devices_expire(struct known_devices *k, uint32_t forget_s, uint32_t now_s)
{
    for (enum fleet_view v = 0; v < FLEET_VIEWS; v++)
        sample_expire(&k->views[v], forget_s, now_s);
}

/* ---- observations ---- */

/* The interval follows a longer absence at once, and shorter ones slowly. */
static void device_on_online(struct known_device *d, uint32_t origin, uint32_t now_s)
{
    const uint32_t last_s = device_online_s(d), absence_s = last_s && now_s > last_s ? now_s - last_s : 0;
    d->interval_s = greater(absence_s, d->interval_s - lesser(d->interval_s, (absence_s + 3) / 4));
    d->steps[FLEET_LOGIN].worked_s = now_s;
    d->origin = origin;
}

static void packet_on_failed(struct device_step *s, uint32_t now_s)
{
    if (now_s == s->failed_s)
        return;
    const bool alternates = s->worked_s >= s->failed_s && now_s - s->failed_s <= DEVICE_MINUTE_S;
    s->repeat_s = alternates ? now_s - s->failed_s : 0;
    s->failed_s = now_s;
}

/* A step has never worked while some of its packets have been denied from the start. */
static void packet_on_worked(struct device_step *s, uint32_t now_s)
{
    if (s->worked_s || now_s - s->failed_s > DEVICE_MINUTE_S)
        s->worked_s = now_s;
}

static void device_observe(struct known_device *d, const struct fleet_observation *o, uint32_t now_s)
{
    if (o->worked & 1u << FLEET_LOGIN)
        device_on_online(d, o->origin, now_s);
    for (enum fleet_step step = FLEET_PUBLISH; step < FLEET_STEPS; step++) {
        if (o->failed & 1u << step)
            packet_on_failed(&d->steps[step], now_s);
        if (o->worked & 1u << step)
            packet_on_worked(&d->steps[step], now_s);
    }
    if (o->origin != d->origin) /* a stranger may know the device's names */
        return;
    for (enum fleet_step step = FLEET_SERVICE; step <= FLEET_LOGIN; step++)
        if (o->failed & 1u << step)
            d->steps[step].failed_s = now_s;
    if (o->is_retired)
        d->retired_s = now_s;
    if (o->is_unlisted)
        d->unlisted_s = now_s;
}

static int origin_compare(const void *a, const void *b)
{
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

/* Before its CONNECT a client has no name, so FLEET_CONNECT holds for all devices of an origin. */
static void origins_mark(struct known_devices *k, uint32_t *origins, size_t n, bool has_worked,
                         uint32_t now_s)
{
    qsort(origins, n, sizeof *origins, origin_compare);
    for (const struct device_sample *s = k->views; n && s < k->views + FLEET_VIEWS; s++) {
        for (uint32_t i = 0; i < s->n; i++) {
            struct device_step *step = &s->v[i].steps[FLEET_CONNECT];
            if (!bsearch(&s->v[i].origin, origins, n, sizeof *origins, origin_compare))
                continue;
            if (has_worked)
                step->worked_s = now_s;
            else if (now_s > step->failed_s)
                *step = (struct device_step){step->worked_s, now_s,
                                             step->failed_s > step->worked_s ? now_s - step->failed_s : 0};
        }
    }
}

void known_devices_observe(struct known_devices *k, const struct fleet_observation *v, uint32_t n,
                           uint32_t now_s)
{
    uint32_t *origins = mem_alloc(((size_t)n + 1) * sizeof *origins), worked = 0, failed = 0;
    for (uint32_t i = 0; i < n; i++) {
        const struct fleet_observation *o = &v[i];
        for (enum fleet_view view = 0; view < FLEET_VIEWS; view++) {
            struct device_sample *s = &k->views[view];
            struct known_device *d = o->worked & 1u << FLEET_LOGIN ? sample_add(s, o->keys[view], now_s)
                                                                   : sample_find(s, o->keys[view]);
            if (d)
                device_observe(d, o, now_s);
        }
        if (o->worked & 1u << FLEET_CONNECT)
            origins[worked++] = o->origin;
        else if (o->failed & 1u << FLEET_CONNECT)
            origins[n - ++failed] = o->origin;
    }
    origins_mark(k, origins, worked, true, now_s);
    origins_mark(k, origins + n - failed, failed, false, now_s);
    free(origins);
}

/* ---- as bytes: format | for each view: shift, be32 count | the devices, each field as be32 ---- */

void known_devices_write(const struct known_devices *k, struct buffer *out)
{
    uint32_t words[DEVICE_WORDS];
    *buffer_add(out, 1) = TABLE_FORMAT;
    for (enum fleet_view v = 0; v < FLEET_VIEWS; v++) {
        *buffer_add(out, 1) = k->views[v].shift;
        be32_put(buffer_add(out, 4), k->views[v].n);
    }
    for (const struct device_sample *s = k->views; s < k->views + FLEET_VIEWS; s++) {
        for (uint32_t i = 0; i < s->n; i++) {
            uint8_t *p = buffer_add(out, sizeof words);
            memcpy(words, &s->v[i], sizeof words);
            for (size_t w = 0; w < DEVICE_WORDS; w++)
                be32_put(p + 4 * w, words[w]);
        }
    }
}

static void device_merge(struct device_sample *sample, const uint8_t *p, uint32_t now_s)
{
    uint32_t words[DEVICE_WORDS];
    struct known_device other;
    for (size_t w = 0; w < DEVICE_WORDS; w++)
        words[w] = be32_get(p + 4 * w);
    memcpy(&other, words, sizeof other);
    device_clamp(&other, now_s);
    struct known_device *d = sample_add(sample, other.key, other.first_s);
    if (!d)
        return;
    if (device_online_s(&other) > device_online_s(d)) {
        d->origin = other.origin;
        d->interval_s = other.interval_s ? other.interval_s : d->interval_s;
    }
    d->first_s = lesser(d->first_s, other.first_s);
    d->retired_s = greater(d->retired_s, other.retired_s);
    d->unlisted_s = greater(d->unlisted_s, other.unlisted_s);
    for (enum fleet_step step = 0; step < FLEET_STEPS; step++) {
        const uint32_t worked_s = greater(d->steps[step].worked_s, other.steps[step].worked_s);
        if (other.steps[step].failed_s > d->steps[step].failed_s)
            d->steps[step] = other.steps[step];
        d->steps[step].worked_s = worked_s;
    }
}

bool known_devices_merge(struct known_devices *k, struct bytes in, uint32_t now_s)
{
    uint32_t counts[FLEET_VIEWS];
    uint8_t shifts[FLEET_VIEWS];
    size_t size = TABLE_HEAD_BYTES;
    if (in.n < size || in.p[0] != TABLE_FORMAT)
        return false;
    for (size_t v = 0; v < FLEET_VIEWS; v++) {
        shifts[v] = in.p[1 + 5 * v];
        counts[v] = be32_get(in.p + 2 + 5 * v);
        if (shifts[v] > SAMPLE_SHIFT_MAX || counts[v] > KNOWN_DEVICES_MAX)
            return false;
        size += counts[v] * sizeof(struct known_device);
    }
    if (in.n != size)
        return false;
    const uint8_t *p = in.p + TABLE_HEAD_BYTES;
    for (enum fleet_view v = 0; v < FLEET_VIEWS; v++) {
        while (counts[v] >= SAMPLE_SPARSE && k->views[v].shift < shifts[v])
            sample_halve(&k->views[v]);
        for (uint32_t i = 0; i < counts[v]; i++, p += sizeof(struct known_device))
            device_merge(&k->views[v], p, now_s);
    }
    return true;
}
