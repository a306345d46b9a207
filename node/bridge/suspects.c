/* SPDX-License-Identifier: Apache-2.0 */
#include "node/bridge/suspects.h"

#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <stdlib.h>

uint64_t suspect_key(const struct message_in *m)
{
    return hash_bytes(m->payload.n ? (const void *)m->payload.p : "", m->payload.n,
                      hash_bytes(m->topic.p, m->topic.n, m->retain));
}

const struct suspect *suspects_find(const struct suspects *all, uint64_t key)
{
    for (uint32_t i = 0; i < all->n; i++)
        if (all->v[i].key == key)
            return &all->v[i];
    return NULL;
}

void suspects_del(struct suspects *all, uint64_t key)
{
    const struct suspect *found = suspects_find(all, key);
    if (!found)
        return;
    const size_t i = (size_t)(found - all->v);
    memmove(&all->v[i], &all->v[i + 1], (--all->n - i) * sizeof *all->v);
}

void suspects_put(struct suspects *all, const struct suspect *one)
{
    suspects_del(all, one->key);
    if (all->n == SUSPECTS_MAX)
        suspects_del(all, all->v[0].key);
    all->v = mem_room(all->v, all->n, &all->cap, sizeof *all->v);
    all->v[all->n++] = *one;
}

void suspects_reset(struct suspects *all)
{
    free(all->v);
    *all = (struct suspects){0};
}

/* ---- barred topics ---------------------------------------------------------------------------------- */

enum { KEY_OF_CONTROLS = 1 };

/* U+0001 to U+001F and U+007F to U+009F. The topic is valid UTF-8. */
static bool has_control(struct bytes topic)
{
    for (uint32_t i = 0; i < topic.n; i++)
        if (topic.p[i] < 0x20 || topic.p[i] == 0x7f || (i && topic.p[i - 1] == 0xc2 && topic.p[i] < 0xa0))
            return true;
    return false;
}

struct topic_bar topic_bar_of(struct bytes topic, bool is_denied, uint64_t now_ms)
{
    if (is_denied) /* the denial of one topic says nothing about other topics with a control character */
        return (struct topic_bar){hash_bytes(topic.p, topic.n, 0), now_ms + BAR_DENIED_MS};
    return (struct topic_bar){KEY_OF_CONTROLS, has_control(topic) ? now_ms + BAR_CONTROL_MS : 0};
}

void topic_bars_put(struct topic_bars *all, struct topic_bar bar)
{
    struct topic_bar *first = all->v;
    for (struct topic_bar *b = all->v; b < all->v + BARS_MAX; b++)
        first = b->until_ms < first->until_ms ? b : first;
    if (bar.until_ms > first->until_ms)
        *first = bar;
    all->until_ms = bar.until_ms > all->until_ms ? bar.until_ms : all->until_ms;
}

bool topic_bars_has(const struct topic_bars *all, struct bytes topic, uint64_t now_ms)
{
    const uint64_t key = hash_bytes(topic.p, topic.n, 0);
    for (const struct topic_bar *b = all->v; b < all->v + BARS_MAX; b++)
        if (now_ms < b->until_ms && (b->key == key || (b->key == KEY_OF_CONTROLS && has_control(topic))))
            return true;
    return false;
}
