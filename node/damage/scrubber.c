/* SPDX-License-Identifier: Apache-2.0 */
#include "node/damage/scrubber.h"

#include "proto/base/clock.h"
#include "storage/walk.h"

enum {
    SCRUB_STEP_BYTES = 64 << 10,   /* of one snapshot */
    SCRUB_MAPPED_BYTES = 16 << 20, /* that may stay in the resident set */
    SCRUB_READ_MS = 250,           /* of each second at most, so that the node can stop */
    /* Small records cost more processor time than their bytes say. With this, 2 MB a second take at most 1 %
     * of a core. */
    SCRUB_BYTES_A_CPU_US = 220,
};

static void scrubber_on_damage(void *ctx, enum store_table table, struct bytes key)
{
    (void)ctx, (void)table, (void)key;
}

static bool scrubber_step(struct scrubber *s)
{
    struct scrub_step step = {.bytes_max =
                                  (uint64_t)(s->credit < SCRUB_STEP_BYTES ? s->credit : SCRUB_STEP_BYTES),
                              .on_damage = scrubber_on_damage,
                              .is_of_file = true};
    struct store_reader *reader;
    const uint64_t cpu_us = clock_us(CLOCK_THREAD_CPUTIME_ID);
    if (store_look_begin(&reader, s->env->conf.store) != OK)
        return false;
    const enum err e = scrub_step(&s->place, reader, &step);
    s->is_in_pass = !step.is_pass_done;
    s->bytes += step.bytes;
    s->mapped_bytes += step.bytes;
    if (s->mapped_bytes >= (step.is_pass_done ? SCRUB_STEP_BYTES : SCRUB_MAPPED_BYTES)) {
        scrub_release(reader);
        s->mapped_bytes = 0;
    }
    store_look_end(reader);
    const uint64_t cpu_bytes = (clock_us(CLOCK_THREAD_CPUTIME_ID) - cpu_us) * SCRUB_BYTES_A_CPU_US;
    s->credit -= (int64_t)(cpu_bytes > step.bytes ? cpu_bytes : step.bytes);
    return e == OK && s->is_in_pass;
}

static void scrubber_read(void *arg)
{
    struct scrubber *s = arg;
    const uint64_t until_ms = mono_ms() + SCRUB_READ_MS;
    while (s->credit > 0 && mono_ms() < until_ms && scrubber_step(s))
        continue;
}

static void scrubber_on_read(void *arg)
{
    struct scrubber *s = arg;
    s->is_reading = false;
    s->env->figures.scrub_bytes += s->bytes;
    s->env->figures.scrub_passes += !s->is_in_pass;
    s->bytes = 0;
}

void scrubber_tick(struct scrubber *s)
{
    const struct scrub_conf *conf = s->env->conf.scrub;
    const int64_t rate = conf ? (int64_t)conf->rate : 0;
    if (!rate || s->is_reading)
        return;
    if (!s->is_in_pass) {
        if (s->began_ms && mono_ms() - s->began_ms < conf->interval_ms)
            return;
        s->began_ms = mono_ms();
        s->is_in_pass = true;
    }
    s->credit = s->credit < 0 ? s->credit + rate : rate;
    s->is_reading = offload_run(s->offload, scrubber_read, scrubber_on_read, s);
}
