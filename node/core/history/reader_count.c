/* SPDX-License-Identifier: Apache-2.0 */
/* A counter has a hash of the history's name above its count, and is free while the count is 0. A history may
 * have several. */
#include "node/core/history/reader_count.h"

#include "node/core/history/state.h"
#include "proto/base/hash.h"

enum { COUNT_BITS = 16, COUNT_MASK = (1 << COUNT_BITS) - 1 };

static bool counter_try_add(uint64_t *counter, uint64_t hash)
{
    uint64_t old = __atomic_load_n(counter, __ATOMIC_SEQ_CST);
    while (old >> COUNT_BITS == hash || !(old & COUNT_MASK))
        if (__atomic_compare_exchange_n(counter, &old, (hash << COUNT_BITS) + (old & COUNT_MASK) + 1, false,
                                        __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST))
            return true;
    return false;
}

uint64_t *history_reader_count(struct node *n, struct bytes name)
{
    const uint64_t hash = hash_bytes(name.p, name.n, n->conf.seed) >> COUNT_BITS;
    uint64_t *own = NULL, readers = 0;
    for (size_t i = 0; i < array_len(n->history_readers); i++) {
        uint64_t *counter = &n->history_readers[(hash + i) % array_len(n->history_readers)];
        if (!own && counter_try_add(counter, hash))
            own = counter;
        const uint64_t value = __atomic_load_n(counter, __ATOMIC_SEQ_CST);
        readers += value >> COUNT_BITS == hash ? value & COUNT_MASK : 0;
    }
    if (!own || readers <= HISTORY_READERS_MAX)
        return own;
    history_reader_uncount(own);
    return NULL;
}

void history_reader_uncount(uint64_t *counter)
{
    __atomic_sub_fetch(counter, 1, __ATOMIC_SEQ_CST);
}
