/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_QUEUE_DISK_I_H
#define COVEY_CORE_QUEUE_DISK_I_H

/* Functions that the writing of a queue (queue_disk.c) and its reading (queue_load.c) share. */

#include "node/core/session/queue_disk.h"
#include "node/kit/sendq.h"
#include "proto/base/mem.h"

enum { KEY_N = 16 };

static inline struct bytes queue_key(uint8_t buf[KEY_N], const struct session *s, uint64_t seq)
{
    be64_put(be64_put(buf, s->number), seq);
    return bytes_of(buf, KEY_N);
}

static inline bool is_chunk_of(const struct session *s, struct bytes key)
{
    return key.n == KEY_N && be64_get(key.p) == s->number;
}

/* The known chunk whose range has seq, or NULL. */
static inline const struct chunk *chunk_find(const struct sendq *q, uint64_t seq)
{
    for (uint32_t i = q->chunks_n; i > 0 && q->chunks[i - 1].last >= seq; i--)
        if (q->chunks[i - 1].first <= seq)
            return &q->chunks[i - 1];
    return NULL;
}

static inline void chunk_add(struct sendq *q, uint64_t first, uint64_t last)
{
    q->chunks = mem_room(q->chunks, q->chunks_n, &q->chunks_cap, sizeof *q->chunks);
    uint32_t at = q->chunks_n;
    while (at > 0 && q->chunks[at - 1].first > first)
        at--;
    if (at > 0 && q->chunks[at - 1].first == first) { /* written once more, after a failure */
        q->chunks[at - 1].last = last > q->chunks[at - 1].last ? last : q->chunks[at - 1].last;
        return;
    }
    memmove(q->chunks + at + 1, q->chunks + at, sizeof *q->chunks * (q->chunks_n - at));
    q->chunks[at] = (struct chunk){first, last};
    q->chunks_n++;
}

#endif
