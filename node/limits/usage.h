/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_LIMITS_USAGE_H
#define COVEY_LIMITS_USAGE_H

/* The table of what each user, address and tenant uses. One table serves all threads of a node: the counts
 * are atomic, and a spin lock for each stripe guards the look-up. A key is the same on every node.
 *
 * An entry lives while somebody holds a reference, and afterwards until its rates have recovered. A stripe
 * with more than USAGE_STRIPE_ENTRIES entries forgets those rates early. Memory is therefore bounded by the
 * connections, sessions, retained messages and cache slots that hold references. */

#include "node/core/settings.h"
#include "node/kit/ptrtab.h"

enum { USAGE_STRIPES = 256, USAGE_STRIPE_ENTRIES = 512, LIMIT_RATES = LIMITS - LIMIT_GAUGES };
enum { USAGE_NAME_MAX = 128 /* bytes; a longer name is cut */ };

/* What a tenant's messages cost in deliveries, see usage_publish_wait_ms(). All fields are atomic. */
struct fan_out {
    uint64_t deliveries, messages; /* in the cluster, and from this node; both halve each second */
    uint64_t halved_s;
    uint64_t due_ns; /* GCRA, of the deliveries that this node's messages are expected to cause */
    uint64_t paced_until_ms;
};

struct usage {
    uint64_t key;
    uint32_t hash;
    uint32_t refs;
    enum limit_scope scope;
    uint32_t refused[LIMITS];      /* how often each limit has acted on this node */
    uint64_t local[LIMITS];        /* this node's part of a gauge; a rate's total since it was idle */
    uint64_t remote[LIMIT_GAUGES]; /* the sum of the other nodes, and unowned_bytes */
    uint64_t unowned_bytes;        /* of a tenant's retained messages, see unowned.h */
    uint64_t due_ns[LIMIT_RATES];  /* GCRA: the monotonic time at which all that was spent is paid for */
    uint64_t spent_ms;             /* when this node last added to a rate */
    char *name;                    /* of a user or tenant that this node has seen; else NULL. Atomic */
    struct fan_out fan_out[];      /* one for a tenant, else none */
};

struct usage_stripe {
    alignas(64) uint32_t lock;
    struct ptrtab entries;
};

struct usage_table {
    uint64_t seed;
    struct usage_stripe stripes[USAGE_STRIPES];
};

void usage_table_init(struct usage_table *t, uint64_t seed);
void usage_table_fini(struct usage_table *t);
/* Frees the entries of one stripe that nobody needs any more. */
void usage_table_sweep(struct usage_table *t, uint32_t stripe, uint64_t now_ms);
/* Calls fn for each entry, under the lock of its stripe. */
void usage_table_each(struct usage_table *t, void (*fn)(void *arg, const struct usage *u), void *arg);

/* A 64-bit digest of a user name or a topic. */
uint64_t usage_key_of_name(struct bytes name);
uint64_t usage_key_of_tenant_user(struct bytes tenant, struct bytes username);
/* An IPv4 address, or the /64 of an IPv6 address; ip as of ip_parse(). A mapped IPv4 address has an empty
 * prefix, and its lower half lies in 0:ffff::/32, which is reserved. */
static inline uint64_t usage_key_of_ip(const uint8_t ip[16])
{
    uint64_t prefix = be64_get(ip);
    return prefix ? prefix : be64_get(ip + 8);
}
/* The key of an address that is given as text; 0: the text is no address. */
uint64_t usage_key_of_text(struct bytes address);

/* A new reference to the entry, which is made if there is none. */
struct usage *usage_open(struct usage_table *t, enum limit_scope scope, uint64_t key);
/* Gives an entry its name, for people, unless it has one; a token is hidden. With a tenant, the name becomes
 * $tenant/TENANT/NAME. The caller holds a reference. */
void usage_name_set(struct usage *u, struct bytes tenant, struct bytes name);

static inline struct usage *usage_ref(struct usage *u) /* NULL is fine */
{
    if (u)
        __atomic_add_fetch(&u->refs, 1, __ATOMIC_RELAXED);
    return u;
}
static inline void usage_unref(struct usage *u) /* NULL is fine */
{
    if (u)
        __atomic_sub_fetch(&u->refs, 1, __ATOMIC_RELEASE);
}

static inline uint64_t usage_local(const struct usage *u, enum limit limit)
{
    return __atomic_load_n(&u->local[limit], __ATOMIC_RELAXED);
}

/* The cluster's sum of a gauge. */
static inline uint64_t usage_sum(const struct usage *u, enum limit gauge)
{
    return usage_local(u, gauge) + __atomic_load_n(&u->remote[gauge], __ATOMIC_RELAXED);
}

/* Changes a gauge whatever its limit is. u may be NULL. */
static inline void usage_add(struct usage *u, enum limit gauge, int64_t n)
{
    if (u)
        __atomic_add_fetch(&u->local[gauge], (uint64_t)n, __ATOMIC_RELAXED);
}

/* Adds n to a gauge unless the cluster's sum would then exceed max (0: no limit). */
static inline bool usage_try_add(struct usage *u, enum limit gauge, uint64_t n, uint64_t max)
{
    uint64_t here = __atomic_add_fetch(&u->local[gauge], n, __ATOMIC_RELAXED);
    if (!max || here + __atomic_load_n(&u->remote[gauge], __ATOMIC_RELAXED) <= max)
        return true;
    usage_add(u, gauge, -(int64_t)n);
    return false;
}

/* Counts retained messages that no node has an owner for. */
void usage_unowned_add(struct usage *u, uint64_t bytes);
/* Stops counting up to so many of those bytes, and returns how many. */
uint64_t usage_unowned_take(struct usage *u, uint64_t bytes);
static inline uint64_t usage_unowned(const struct usage *u)
{
    return __atomic_load_n(&u->unowned_bytes, __ATOMIC_RELAXED);
}

/* Rates are `max` a second, and one second's worth may come at once. max is not 0. */

#define USAGE_NS_A_S    1000000000ull
#define USAGE_SPENT_MAX (1ull << 33) /* in one step, so that its nanoseconds fit into 64 bits */

/* Moves the due time on by the cost of n, unless it would then lie more than ahead_max_ns ahead. */
static inline bool usage_due_advance(uint64_t *due_ns, uint64_t n, uint64_t max, uint64_t now_ms,
                                     uint64_t ahead_max_ns)
{
    uint64_t now_ns = now_ms * 1000000,
             cost_ns = (n < USAGE_SPENT_MAX ? n : USAGE_SPENT_MAX) * USAGE_NS_A_S / max;
    uint64_t before = __atomic_load_n(due_ns, __ATOMIC_RELAXED), after;
    do {
        after = (before > now_ns ? before : now_ns) + cost_ns;
        if (after - now_ns > ahead_max_ns)
            return false;
    } while (!__atomic_compare_exchange_n(due_ns, &before, after, true, __ATOMIC_RELAXED, __ATOMIC_RELAXED));
    return true;
}

static inline void usage_total_add(struct usage *u, enum limit rate, uint64_t n, uint64_t now_ms)
{
    __atomic_store_n(&u->spent_ms, now_ms, __ATOMIC_RELAXED);
    __atomic_add_fetch(&u->local[rate], n, __ATOMIC_RELAXED);
}

/* Spends one, unless that would exceed the rate. */
static inline bool usage_try_spend(struct usage *u, enum limit rate, uint64_t max, uint64_t now_ms)
{
    if (!usage_due_advance(&u->due_ns[rate - LIMIT_GAUGES], 1, max, now_ms, USAGE_NS_A_S))
        return false;
    usage_total_add(u, rate, 1, now_ms);
    return true;
}

/* Whether messages or bytes that were spent are not paid for yet. */
static inline bool usage_owes_traffic(const struct usage *u, uint64_t now_ms)
{
    const uint64_t now_ns = now_ms * 1000000;
    return __atomic_load_n(&u->due_ns[LIMIT_MESSAGES_RATE - LIMIT_GAUGES], __ATOMIC_RELAXED) > now_ns ||
           __atomic_load_n(&u->due_ns[LIMIT_BYTES_RATE - LIMIT_GAUGES], __ATOMIC_RELAXED) > now_ns;
}

/* Counts n that this node's clients have spent. Returns the milliseconds that they have to wait now. */
uint64_t usage_spend(struct usage *u, enum limit rate, uint64_t n, uint64_t max, uint64_t now_ms);
/* Counts n that the clients of another node have spent. */
void usage_spend_remote(struct usage *u, enum limit rate, uint64_t n, uint64_t max, uint64_t now_ms);
/* The milliseconds until the rate is no longer exceeded. */
uint64_t usage_wait_ms(const struct usage *u, enum limit rate, uint64_t now_ms);

/* Back ends cause deliveries too, so a tenant never owes more of them than this pause pays for. */
enum { DELIVERIES_WAIT_MS_MAX = 2000 };
/* Counts n messages of a tenant's client, and returns how long it has to wait for `max` deliveries a second.
 * Other workers and nodes count the deliveries later, and a publisher could send its whole window meanwhile.
 * So once the rate was exceeded, messages are paced by the recent fan-out, until nobody has to wait. */
uint64_t usage_publish_wait_ms(struct usage *tenant, uint64_t n, uint64_t max, uint64_t now_ms);

#endif
