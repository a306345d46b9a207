/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/key_order.h"

#include <stdlib.h>

#include "node/core/backlog/lease.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

static struct lease *waiting_at(struct list *link)
{
    return container_of(link, struct lease, key_link);
}

static struct key_jobs *key_get(struct group_backlog *b, uint64_t id)
{
    struct ptrtab *keys = &b->affinity.keys;
    const uint32_t hash = (uint32_t)hash_u64(id, b->shard->node->conf.seed);
    struct key_jobs *k;
    if (!keys->slots)
        ptrtab_init(keys, offsetof(struct key_jobs, hash), NULL);
    for (uint32_t at = 0; (k = ptrslots_probe(ptrtab_slots(keys), hash, &at));)
        if (k->id == id)
            return k;
    k = mem_alloc(sizeof *k);
    *k = (struct key_jobs){.id = id, .hash = hash};
    list_init(&k->waiting);
    ptrtab_add(keys, k);
    return k;
}

/* A job is either the newest of its key, or has been sent before and is among the oldest. */
static void waiting_insert(struct lease *l)
{
    struct list *head = &l->key->waiting, *next = head;
    if (!list_is_empty(head) && waiting_at(head->prev)->seq > l->seq)
        for (next = head->next; waiting_at(next)->seq < l->seq;)
            next = next->next;
    list_push(next, &l->key_link);
}

static void oldest_unblock(struct group_backlog *b, const struct key_jobs *k)
{
    if (!list_is_empty(&k->waiting) && waiting_at(k->waiting.next)->is_blocked)
        lease_retry(b, waiting_at(k->waiting.next));
}

void key_enter(struct group_backlog *b, struct lease *l, uint64_t id)
{
    CHECK(!l->key && !l->holder);
    l->key = key_get(b, id);
    waiting_insert(l);
}

void key_leave(struct group_backlog *b, struct lease *l)
{
    struct key_jobs *k = l->key;
    CHECK(!l->holder && !l->is_moved); /* it would hold its key for ever */
    list_del(&l->key_link);
    l->key = NULL;
    if (k->held)
        return;
    oldest_unblock(b, k);
    if (list_is_empty(&k->waiting)) {
        ptrtab_del(&b->affinity.keys, k);
        free(k);
    }
}

/* A worker holds the jobs of a key with one QoS at a time. A QoS 2 job reaches it later than one with QoS 1,
 * and stays in its session when an older one with QoS 1 goes back to the backlog. */
bool key_allows(const struct lease *l, const struct consumer *c, unsigned qos)
{
    const struct key_jobs *k = l->key;
    return k->waiting.next == &l->key_link &&
           (!k->held || (k->holder == c->number && k->has_moved == (qos == 2)));
}

void key_hold(struct group_backlog *b, struct lease *l)
{
    struct key_jobs *k = l->key;
    CHECK(k->waiting.next == &l->key_link && (!k->held || k->holder == l->holder->number));
    list_del(&l->key_link);
    k->held++;
    k->holder = l->holder->number;
    k->has_moved = l->is_moved;
    oldest_unblock(b, k);
}

void key_release(struct group_backlog *b, struct lease *l)
{
    CHECK(l->key->held && list_is_empty(&l->key_link));
    waiting_insert(l);
    if (!--l->key->held)
        oldest_unblock(b, l->key);
}
