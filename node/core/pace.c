/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/pace.h"

#include "node/core/conn_i.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

#define NS_A_MS 1000000ull
#define NS_A_S  (1000 * NS_A_MS)

/* An allowance where no rate asks for a smaller one. */
enum { MESSAGES_ALLOWED_MAX = 1024, BYTES_ALLOWED_MAX = 1 << 20 };

/* The rates of a listener hold at the edge. */
static bool has_own_rates(const struct conn *c)
{
    return (c->settings->messages_rate_max || c->settings->bytes_rate_max) && !c->is_delegated;
}

void pace_init(struct conn *c)
{
    if (has_own_rates(c))
        pace_restart(c);
}

void pace_restart(struct conn *c)
{
    struct pace *p = c->pace;
    if (!p) {
        struct shard *sh = c->shard;
        p = c->pace = sh->pace_spares_n ? sh->pace_spares[--sh->pace_spares_n] : mem_alloc(sizeof *p);
        *p = (struct pace){.conn = c};
        list_init(&p->link);
    }
    p->messages_left = p->messages_allowed = p->bytes_left = p->bytes_allowed = 0;
    if (p->until_ms)
        p->until_ms = c->shard->now_ms;
}

static struct told_sent sent_of(struct conn *c)
{
    const struct pace *p = c->pace;
    return (struct told_sent){.conn = c,
                              .messages = (uint64_t)(p->messages_allowed - p->messages_left),
                              .bytes = (uint64_t)(p->bytes_allowed - p->bytes_left),
                              .messages_allowed = has_own_rates(c) ? 0 : MESSAGES_ALLOWED_MAX,
                              .bytes_allowed = has_own_rates(c) ? 0 : BYTES_ALLOWED_MAX};
}

void pace_end(struct conn *c)
{
    if (c->pace->bytes_left != c->pace->bytes_allowed && POINT_IS_ON(c->shard, sent) && !c->is_edge) {
        struct told_sent t = sent_of(c);
        t.is_last = true;
        points_ask_sent(c->shard, &t);
    }
    list_del(&c->pace->link);
    if (c->shard->pace_spares_n < PACE_SPARES_MAX)
        c->shard->pace_spares[c->shard->pace_spares_n++] = c->pace;
    else
        free(c->pace);
    c->pace = NULL;
}

void pace_spares_free(struct shard *sh)
{
    while (sh->pace_spares_n)
        free(sh->pace_spares[--sh->pace_spares_n]);
}

/* Moves the turn on by n of `rate` a second. How far it is ahead of what may come at once. */
static uint64_t ahead_ns(uint64_t *turn_ns, uint64_t now_ns, uint64_t n, uint64_t rate)
{
    if (!rate || !n)
        return 0;
    if (*turn_ns < now_ns)
        *turn_ns = now_ns;
    *turn_ns += n * NS_A_S / rate;
    uint64_t ahead = *turn_ns - now_ns;
    return ahead > NS_A_S ? ahead - NS_A_S : 0;
}

/* How long the rates of the listener make the connection wait. */
static uint64_t own_wait_ms(struct conn *c, uint64_t messages, uint64_t bytes)
{
    struct shard *sh = c->shard;
    struct pace *p = c->pace;
    uint64_t now_ns = sh->now_ms * NS_A_MS;
    uint64_t by_messages = ahead_ns(&p->message_ns, now_ns, messages, c->settings->messages_rate_max);
    uint64_t by_bytes = ahead_ns(&p->byte_ns, now_ns, bytes, c->settings->bytes_rate_max);
    uint64_t wait_ns = by_messages > by_bytes ? by_messages : by_bytes;
    if (wait_ns == 0)
        return 0;
    if (by_messages >= by_bytes)
        COUNT(sh, PACED_MESSAGES);
    else
        COUNT(sh, PACED_BYTES);
    return (wait_ns + NS_A_MS - 1) / NS_A_MS;
}

void pace_settle(struct conn *c)
{
    struct shard *sh = c->shard;
    struct pace *p = c->pace;
    struct told_sent t = sent_of(c);
    t.wait_ms = has_own_rates(c) ? own_wait_ms(c, t.messages, t.bytes) : 0;
    if (POINT_IS_ON(sh, sent) && !c->is_edge) /* quotas count where the session is */
        points_ask_sent(sh, &t);
    p->messages_left = p->messages_allowed = (int64_t)t.messages_allowed;
    p->bytes_left = p->bytes_allowed = (int64_t)t.bytes_allowed;
    if (t.wait_ms == 0)
        return;
    p->until_ms = sh->now_ms + t.wait_ms;
    list_push(&sh->paced, &p->link);
    conn_pace(c);
}

void pace_tick(struct shard *sh)
{
    list_each_safe (l, &sh->paced) {
        struct pace *p = container_of(l, struct pace, link);
        if (p->until_ms > sh->now_ms)
            continue;
        p->until_ms = 0;
        list_del(&p->link);
        p->conn->rx_ms = sh->now_ms; /* it was silent because nobody listened */
        conn_pace(p->conn);
    }
}
