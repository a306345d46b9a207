/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/memory/pressure.h"

enum {
    MEMORY_SHARED_PERCENT = 80, /* the large queues and buffers stop here, before the memory is full */
    MEMORY_RESERVE_PARTS = 256, /* each may also have one of so many parts of what is left until exhaustion */
    MEMORY_ALARM_MS = 3000,
    CONNECT_SMALL_BYTES = 8 << 10,
    CONNECT_COPIES = 1024, /* many CONNECTs come at once, and each is copied after it was admitted */
};

static const uint8_t memory_level_percents[] = {
    [MEMORY_HALF] = 50, [MEMORY_LOW] = 75, [MEMORY_FULL] = 85, [MEMORY_EXHAUSTED] = 95};

struct memory_use *node_memory(struct node *n)
{
    return &n->memory;
}

static uint64_t memory_left_below(const struct memory_use *m, unsigned percent)
{
    const uint64_t mark = m->limit_bytes * percent / 100, used = m->used_bytes;
    return mark > used ? mark - used : 0;
}

void memory_use_set(struct memory_use *m, uint64_t used_bytes)
{
    int level = m->limit_bytes ? MEMORY_EXHAUSTED : MEMORY_AMPLE;
    m->used_bytes = used_bytes;
    m->loaded_bytes = 0;
    while (level > MEMORY_AMPLE && memory_left_below(m, memory_level_percents[level]))
        level--;
    m->level = level;
}

void memory_alarm_raise(const struct shard *sh)
{
    if (sh->node->memory.alarm_until_ms < sh->now_ms + MEMORY_ALARM_MS)
        sh->node->memory.alarm_until_ms = sh->now_ms + MEMORY_ALARM_MS;
}

uint64_t memory_share(const struct shard *sh)
{
    const struct memory_use *m = &sh->node->memory;
    return memory_left_below(m, MEMORY_SHARED_PERCENT) +
           memory_left_below(m, memory_level_percents[MEMORY_EXHAUSTED]) / MEMORY_RESERVE_PARTS;
}

bool memory_admits_connect(const struct shard *sh, uint32_t bytes)
{
    return bytes <= CONNECT_SMALL_BYTES || memory_admits(sh, (uint64_t)bytes * CONNECT_COPIES);
}
