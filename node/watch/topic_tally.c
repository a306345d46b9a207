/* SPDX-License-Identifier: Apache-2.0 */
#include "node/watch/topic_tally.h"

#include "node/core/shard_i.h"
#include "node/watch/topic_metrics.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { SLOTS = 2 * TOPIC_TALLY_TOPICS_MAX, WORDS = 3 << 20 };

/* A tally has a fixed size, so that the shard never allocates or rehashes. */
struct topic_tally {
    uint32_t topics_n, words_n;
    bool has_missed;
    uint32_t slots[SLOTS]; /* 1 + where the record begins in `words`; 0: free */
    uint32_t words[];      /* WORDS of them; untouched pages cost no memory */
};

static uint32_t words_of(uint32_t topic_n)
{
    return (uint32_t)(sizeof(struct tallied) + topic_n + 3) / 4;
}

/* NULL: the tally is full. */
static struct tallied *tallied_get(struct topic_tally *t, struct bytes topic, uint32_t hash)
{
    uint32_t at = hash % SLOTS;
    for (; t->slots[at]; at = (at + 1) % SLOTS) {
        struct tallied *r = (struct tallied *)&t->words[t->slots[at] - 1];
        if (r->hash == hash && bytes_eq(bytes_of(r->topic, r->topic_n), topic))
            return r;
    }
    if (t->topics_n == TOPIC_TALLY_TOPICS_MAX || WORDS - t->words_n < words_of(topic.n))
        return NULL;
    struct tallied *r = (struct tallied *)&t->words[t->words_n];
    t->slots[at] = 1 + t->words_n;
    t->words_n += words_of(topic.n);
    t->topics_n++;
    r->hash = hash;
    r->count = 0;
    r->topic_n = (uint16_t)topic.n;
    bytes_put(r->topic, topic);
    return r;
}

void topic_tally_count(const struct shard *sh, struct topic_tally *t, const struct message_in *m)
{
    struct tallied *r =
        tallied_get(t, m->topic, (uint32_t)hash_bytes(m->topic.p, m->topic.n, sh->node->conf.seed));
    t->has_missed |= !r;
    if (!r)
        return;
    r->count++;
    r->payload_size = m->payload.n;
    r->qos = m->qos;
    r->retain = m->retain;
    bytes_put(r->payload,
              bytes_of(m->payload.p, m->payload.n < sizeof r->payload ? m->payload.n : sizeof r->payload));
}

void topic_tally_swap(struct shard *sh, void *tally)
{
    struct topic_tally **next = tally, *previous = topic_metrics_loans(sh)->tally;
    topic_metrics_loans(sh)->tally = *next;
    topic_metrics_listen(sh);
    *next = previous;
}

struct topic_tally *topic_tally_new(void)
{
    struct topic_tally *t = mem_alloc(sizeof *t + WORDS * sizeof t->words[0]);
    memset(t, 0, sizeof *t);
    return t;
}

void topic_tally_free(struct topic_tally *t)
{
    free(t);
}

bool topic_tally_drain(struct topic_tally *t, void (*fn)(void *arg, const struct tallied *topic), void *arg)
{
    const bool is_complete = !t->has_missed;
    for (uint32_t at = 0; at < t->words_n;) {
        const struct tallied *r = (const struct tallied *)&t->words[at];
        fn(arg, r);
        at += words_of(r->topic_n);
    }
    if (t->words_n)
        memset(t, 0, sizeof *t);
    return is_complete;
}
