/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/shard.h"

#include "node/core/shard_i.h"

uint64_t shard_uid(struct shard *sh, bool hold)
{
    uint64_t count = ++sh->uid_next & ((1ull << UID_COUNT_BITS) - 1);
    return sh->node->tag << UID_LIFE_SHIFT | (uint64_t)sh->number << UID_SHARD_SHIFT |
           (uint64_t)hold << UID_COUNT_BITS | count;
}

void shard_sample(struct shard *sh, uint64_t now_us)
{
    sh->sample_us = now_us;
}

uint64_t shard_acked_from(struct shard *sh)
{
    uint64_t us = sh->acked_from_us;
    sh->acked_from_us = 0;
    return us;
}

uint64_t shard_packets(const struct shard *sh)
{
    return sh->counters.v[C_PACKETS_RECEIVED];
}

uint32_t shard_number(const struct shard *sh)
{
    return sh->number;
}
struct outpool *shard_outpool(struct shard *sh)
{
    return &sh->outpool;
}
uint32_t shard_conns(const struct shard *sh)
{
    return sh->conns_n;
}

const struct settings *shard_settings(const struct shard *sh)
{
    return sh->settings;
}

void shard_set_time(struct shard *sh, uint64_t mono_ms, uint64_t wall_ms)
{
    if (unlikely(mono_ms > sh->now_ms + 4 * WHEEL_TICK_MS) && sh->now_ms)
        sh->standstill = (struct standstill){
            .began_ms = sh->wall_ms, .ended_ms = mono_ms, .count = sh->standstill.count + 1};
    sh->now_ms = mono_ms;
    sh->wall_ms = wall_ms - (uint64_t)sh->correction.back_ms;
}

void shard_note_load(struct shard *sh, uint64_t lag_ms, uint64_t memory_bytes)
{
    const struct overload_limits *limits = &sh->settings->overload;
    struct overload *o = &sh->overload;
    uint8_t before = o->level;
    if (!limits->is_on || !overload_step(o, limits, lag_ms, memory_bytes, sh->now_ms))
        return;
    o->since_ms = sh->wall_ms;
    if (o->level > before)
        COUNT(sh, OVERLOADS);
    LOG(sh->node->conf.log, LOG_WARNING, "worker load worker=%u level=%s before=%s lag_ms=%llu memory=%llu",
        sh->number, overload_level_name((enum overload_level)o->level),
        overload_level_name((enum overload_level)before), (unsigned long long)o->lag_ms,
        (unsigned long long)o->memory_bytes);
}

void shard_load(const struct shard *sh, struct overload *out)
{
    *out = sh->overload;
}
