/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/publication.h"
#include "node/plugins/hooks/plugins_i.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

/* Gives a message one id in all calls of an ExHook server. The id is the message's uid, which goes with it to
 * other shards and nodes, and into stored queues.
 *
 * OnMessagePublish needs the id before the message is routed, but in a cluster uids must grow in the order of
 * routing. There the message gets a later uid, and carries the distance between the two, its id_age. Stored
 * messages have no such field, so the publisher's shard also keeps an alias from the uid to the id. */

enum { ALIASES = 1 << 16 }; /* for each shard; an alias has the lower halves of a uid and of its id */

uint64_t message_id_new(struct shard *sh)
{
    return shard_uid(sh, false);
}

void message_id_resume(struct shard *sh, const void *publisher, uint64_t id)
{
    plugins_state(sh)->resumed.publisher = publisher;
    plugins_state(sh)->resumed.id = id;
}

/* The id_age by the aliases of this node; 0: there is none. */
static uint32_t age_find(const struct shard *sh, uint64_t uid)
{
    const uint32_t shard = (uint32_t)(uid >> UID_SHARD_SHIFT) % (1u << (UID_LIFE_SHIFT - UID_SHARD_SHIFT));
    const struct node *n = sh->node;
    if (!n->conf.is_clustered || (uid ^ n->tag << UID_LIFE_SHIFT) >> UID_LIFE_SHIFT ||
        shard >= n->conf.shards)
        return 0;
    const struct plugins_state *home = plugins_state(n->shards[shard]);
    const uint64_t *aliases = home ? __atomic_load_n(&home->id_aliases, __ATOMIC_ACQUIRE) : NULL;
    const uint64_t alias = aliases ? __atomic_load_n(&aliases[uid % ALIASES], __ATOMIC_RELAXED) : 0;
    return alias && alias >> 32 == (uint32_t)uid ? (uint32_t)uid - (uint32_t)alias : 0;
}

static uint64_t id_of_uid(const struct shard *sh, uint64_t uid, uint32_t age)
{
    const uint64_t count_mask = (1ull << UID_COUNT_BITS) - 1;
    age = age ? age : age_find(sh, uid);
    return age ? uid >> UID_SHARD_SHIFT << UID_SHARD_SHIFT | ((uid - age) & count_mask) : uid;
}

uint64_t message_id_of(const struct shard *sh, const struct publication *p)
{
    const struct message_in *m = &p->m;
    if (p->msg ? p->msg->uid : p->uid)
        return p->msg ? id_of_uid(sh, p->msg->uid, p->msg->id_age) : id_of_uid(sh, p->uid, p->id_age);
    /* The stored form of a retained message has no uid. */
    return hash_bytes(m->payload.p, m->payload.n, hash_bytes(m->topic.p, m->topic.n, p->origin));
}

/* Gives the message a uid. id: under which the server knows it already; 0: none. */
static void uid_assign(struct shard *sh, struct publication *p, uint64_t id)
{
    struct plugins_state *state = plugins_state(sh);
    p->uid = id && !sh->node->conf.is_clustered ? id : shard_uid(sh, p->hold);
    p->id_age = id ? (uint32_t)p->uid - (uint32_t)id : 0;
    if (!p->id_age)
        return;
    if (!state->id_aliases)
        __atomic_store_n(&state->id_aliases, mem_zalloc(ALIASES * sizeof(uint64_t)), __ATOMIC_RELEASE);
    __atomic_store_n(&state->id_aliases[p->uid % ALIASES], p->uid << 32 | (uint32_t)id, __ATOMIC_RELAXED);
}

static enum answer on_publish(struct shard *sh, struct told_publish *t)
{
    struct publication *p = t->message;
    const struct plugins_state *state = plugins_state(sh);
    const void *publisher = p->conn ? (const void *)p->conn : p->by;
    const bool is_resumed = publisher && publisher == state->resumed.publisher;
    if (!p->uid && !p->msg)
        uid_assign(sh, p, is_resumed ? state->resumed.id : 0);
    if (is_resumed)
        message_id_resume(sh, NULL, 0);
    return ANSWER_GO_ON;
}

/* Rules may have published other messages, which are routed before this one. */
static void on_watched(struct shard *sh, const struct told_watched *t)
{
    const uint64_t id = id_of_uid(sh, t->message->uid, t->message->id_age);
    if (t->message->uid && !t->message->msg)
        uid_assign(sh, t->message, id != t->message->uid ? id : 0);
}

void message_id_listen(struct shard *sh, bool is_on)
{
    points_on_publish(sh, FEATURE_HOOKS, is_on ? on_publish : NULL);
    points_on_watched(sh, FEATURE_HOOKS, is_on && sh->node->conf.is_clustered ? on_watched : NULL);
}
