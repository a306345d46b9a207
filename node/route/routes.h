/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ROUTE_ROUTES_H
#define COVEY_ROUTE_ROUTES_H

/* The route table of a node: which destinations hold subscribers of a filter. One table, read by all shards
 * without locks (RCU: readers see a consistent old or new state, what is unlinked is freed when no reader can
 * still hold it), changed only when a destination's first subscriber of a filter comes or its last one goes.
 *
 * Filters without wildcards are in a hash table, so the common publish is one look-up; those with + or # are
 * in a trie whose edges are in a second hash table. A shared subscription is a route of its own (group,
 * filter); a third table has the first one of each filter, for few filters have any.
 *
 * Readers may keep what a match answered as long as routes_version() of its topic stays the same. */

#include "proto/base/bytes.h"
#include "proto/base/err.h"

struct routes;

/* There are as many as filters, so it has only what each of them needs; see route_share() and route_far(). */
struct route {
    uint64_t shards;  /* atomic: bit n: shard n of this node has subscribers */
    uint32_t id : 30; /* dense, below routes_id_max(); used again after the route is gone */
    uint32_t has_far : 1;
    uint32_t has_wildcard : 1;
    uint32_t hash; /* of the filter */
    uint16_t filter_n;
    uint16_t group_n;
    char text[]; /* filter, then group */
};

/* Members of a shared route by destination, for picking one (atomic). */
struct share {
    struct route *next;     /* atomic: another group's route of the same filter */
    uint64_t turn;          /* of round robin */
    uint32_t *peers_online; /* atomic: by peer slot, then by partition; NULL: none of them has members */
    uint32_t kept;          /* atomic: members on this node with a stored local session */
    uint8_t is_journaled;   /* that its members changed stands in the journal */
    uint32_t online[];      /* members with a connection, by shard */
};

static inline bool route_is_shared(const struct route *r)
{
    return r->group_n > 0;
}
/* Of a shared route: the pointer stands before it in memory. */
static inline struct share *route_share(const struct route *r)
{
    return ((struct share *const *)(const void *)r)[-1];
}

/* What other nodes have to do with a route. It stands before all that, and only where there are others. */
struct route_far {
    uint64_t peers;       /* atomic: bit n: peer slot n has subscribers */
    uint64_t peers_clean; /* bit n: at peer slot n no persistent session has it; under the lock */
    uint64_t kept;        /* bit n: a persistent session of shard n has it; under the lock */
    uint64_t partitions;  /* atomic: bit n: replicated partition n has subscribers */
    uint64_t confirmed;   /* bit n: it is in the set that partition n is announcing; under the lock */
    uint64_t announced;   /* atomic: number of the change that told the peers; 0: not yet */
};

/* NULL: there are no other nodes. */
static inline struct route_far *route_far(const struct route *r)
{
    uintptr_t end = (uintptr_t)r - (route_is_shared(r) ? sizeof(struct share *) : 0);
    return r->has_far ? (struct route_far *)end - 1 : NULL;
}
static inline uint64_t route_peers(const struct route *r)
{
    const struct route_far *f = route_far(r);
    return f ? __atomic_load_n(&f->peers, __ATOMIC_ACQUIRE) : 0;
}

static inline uint64_t route_partitions(const struct route *r)
{
    const struct route_far *f = route_far(r);
    return f ? __atomic_load_n(&f->partitions, __ATOMIC_ACQUIRE) : 0;
}

static inline uint64_t route_announced(const struct route *r)
{
    const struct route_far *f = route_far(r);
    return f ? __atomic_load_n(&f->announced, __ATOMIC_ACQUIRE) : 0;
}

static inline struct bytes route_filter(const struct route *r)
{
    return bytes_of(r->text, r->filter_n);
}
static inline struct bytes route_group(const struct route *r)
{
    return bytes_of(r->text + r->filter_n, r->group_n);
}

/* defer: see node.h; NULL: at once. shards: how many destinations a share counts. */
struct routes *routes_new(uint64_t seed, uint32_t shards, void (*defer)(void (*fn)(void *p), void *p));
/* One that other nodes have nothing to do with: what is below for them must not be called. */
struct routes *routes_new_alone(uint64_t seed, uint32_t shards, void (*defer)(void (*fn)(void *p), void *p));
void routes_free(struct routes *t);

/* Destination `shard` has subscribers of the filter (group empty: not shared). The filter is well formed.
 * Callers of add and del exclude each other by routes_lock(). The answer stays valid until the destination is
 * taken out. */
struct route *routes_add(struct routes *t, struct bytes filter, struct bytes group, uint32_t shard);
void routes_del(struct routes *t, struct route *r, uint32_t shard);
/* A persistent session of the shard has it, and somebody will have until the shard is taken out. */
void routes_keep(struct routes *t, struct route *r, uint32_t shard);
/* ---- other nodes ---------------------------------------------------------------------------------- */

enum { ROUTE_SLOTS = 64 };

/* A set of routes of another node is a slot, a destination like a shard. Callers hold the lock; both answer
 * whether the set changed. online: members with a connection, of a shared route. */
bool routes_peer_add(struct routes *t, struct bytes filter, struct bytes group, uint32_t slot,
                     uint32_t online, bool is_clean);
bool routes_peer_del(struct routes *t, struct bytes filter, struct bytes group, uint32_t slot);
/* Whether a persistent session has one of the slot's routes. For the thread that changes them. */
bool routes_peer_has_persistent(const struct routes *t, uint32_t slot);
/* Takes a slot out of at most `max` routes from id *at on; takes the lock. True: that was the last of them.
 */
enum routes_swept { ROUTES_ALL, ROUTES_OF_CLEAN_SESSIONS };
bool routes_sweep(struct routes *t, uint32_t slot, uint32_t *at, uint32_t max, enum routes_swept which);
/* Members with a connection: of a slot; of this node's shards. */
static inline uint32_t share_online_peer(const struct route *r, uint32_t slot)
{
    const uint32_t *v = __atomic_load_n(&route_share(r)->peers_online, __ATOMIC_ACQUIRE);
    return v ? __atomic_load_n(&v[slot], __ATOMIC_RELAXED) : 0;
}
static inline uint32_t share_online_partition(const struct route *r, uint32_t partition)
{
    return share_online_peer(r, ROUTE_SLOTS + partition);
}

uint32_t routes_online_here(const struct routes *t, const struct route *r);

/* The journal: what changes in the set of filters that this node's own shards subscribe to, for telling the
 * other nodes. Nothing is written until it is enabled. */
struct route_change {
    struct bytes filter; /* views while the callback runs */
    struct bytes group;
    bool is_gone;
    bool is_clean;   /* no persistent session has it */
    bool is_known;   /* the set is as it was: a shared route's number of members has changed, or is_clean */
    bool is_awaited; /* SUBACKs may wait for it: routes_announced_set() is due */
    uint32_t online; /* as it is now */
};
/* The routes of a replicated partition, for one thread; the first two take the lock. To replace the set,
 * confirm each route of the new one, and then sweep out the others. Meanwhile both sets count. An added route
 * is confirmed if its id is not below confirm_from. */
void routes_partition_change(struct routes *t, uint32_t partition, const struct route_change *c,
                             uint32_t confirm_from);
/* Resets the confirmations from id *at on, at the cost of about `work` changes. True: that was the last id.
 */
enum routes_unconfirmed { UNCONFIRMED_STAY, UNCONFIRMED_GO };
bool routes_partition_sweep(struct routes *t, uint32_t partition, uint32_t *at, uint32_t work,
                            enum routes_unconfirmed unconfirmed);
/* A hash of a set of routes that is the same on all nodes, and 0 for the empty set: of a partition's routes,
 * and of those with subscribers in the table's own shards. */
uint64_t routes_partition_digest(const struct routes *t, uint32_t partition);
uint64_t routes_own_digest(const struct routes *t);

/* The journal begins with the routes that the table has. */
void routes_journal_enable(struct routes *t);
/* For a table of one thread: the journal gets only the changes between these calls. */
void routes_journal_start(struct routes *t);
void routes_journal_stop(struct routes *t);
bool routes_journal_pending(const struct routes *t); /* any thread */
/* Empties it: fn gets each change in order. One thread, without the lock. */
void routes_journal_each(struct routes *t, void (*fn)(void *ctx, const struct route_change *c), void *ctx);
/* The number that the change got; takes the lock. A route that is gone again is no error. */
void routes_announced_set(struct routes *t, struct bytes filter, struct bytes group, uint64_t seq);
/* A member of a shared route of this node got or lost its connection. */
void routes_online_changed(struct routes *t, struct route *r);
/* Goes through at most `max` ids from *at on and calls fn for each route with subscribers on this node; holds
 * the lock meanwhile. True: that was the last. */
bool routes_page(struct routes *t, uint32_t *at, uint32_t max,
                 void (*fn)(void *ctx, const struct route *r, uint32_t online), void *ctx);
/* For a table of one thread: calls fn for each shared route. False: it has stopped after `max` of them. */
bool routes_shared_each(struct routes *t, uint32_t max,
                        void (*fn)(void *ctx, const struct route *r, uint32_t online), void *ctx);

/* ---- look-ups ------------------------------------------------------------------------------------- */

/* The route, or NULL. */
struct route *routes_find(struct routes *t, struct bytes filter, struct bytes group);
/* The shared routes of a filter, one after the other: the first one after the plain route. NULL: no more. */
struct route *routes_shared_next(const struct routes *t, const struct route *r);

/* Changes when the answer for this topic may have changed. */
uint64_t routes_version(const struct routes *t, uint64_t topic_hash);
/* The hash that routes_version() and routes_match() want. */
uint64_t routes_hash(const struct routes *t, struct bytes topic);

/* A growing list of plain routes whose filter matches (each once), reused from call to call. */
struct route_list {
    struct route **v;
    uint32_t n;
    uint32_t cap;
    struct tnode **front[2]; /* the walk's own */
    uint32_t front_cap[2];
};
void route_list_fini(struct route_list *l);
/* Plain routes for `topic`, those with only shared subscribers included. */
void routes_match(const struct routes *t, struct bytes topic, uint64_t topic_hash, struct route_list *out);

uint64_t routes_count(const struct routes *t);
/* False: no topic below $SYS has a route, since wildcards do not match that level. */
bool routes_have_sys(const struct routes *t);
uint32_t routes_id_max(const struct routes *t);

/* A spin lock for the rare writers; readers never take it. */
void routes_lock(struct routes *t);
void routes_unlock(struct routes *t);

#endif
