/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rights/acl_i.h"

#include "node/kit/spin.h"
#include "proto/base/hash.h"

/* The ACLs of clients by their text, so that a fleet with equal rights has one copy. The table holds no
 * reference, and changes no verdict, so simulated nodes may share it. A lock covers only the walk along one
 * bucket: texts are parsed and compared outside of it, and the table never grows. */

enum { BUCKETS = 16384 };

static struct bucket {
    uint32_t lock;
    struct acl *first;
} buckets[BUCKETS];

/* Returns false if the last reference is gone: then its thread is about to remove the ACL. */
static bool acl_try_ref(struct acl *a)
{
    uint32_t refs = __atomic_load_n(&a->refs, __ATOMIC_RELAXED);
    while (refs)
        if (__atomic_compare_exchange_n(&a->refs, &refs, refs + 1, true, __ATOMIC_RELAXED, __ATOMIC_RELAXED))
            return true;
    return false;
}

/* Returns a reference to the ACL with this text, or NULL. Adds `fresh`, which may be NULL, unless the digest
 * is taken. So of two texts with one digest, only the first is shared. */
static struct acl *find_or_add(struct bytes text, uint64_t digest, bool is_partial, struct acl *fresh)
{
    struct bucket *b = &buckets[digest % BUCKETS];
    spin_lock(&b->lock);
    struct acl *a = b->first;
    while (a && !(a->digests.of_bytes == digest && a->is_partial == is_partial && acl_try_ref(a)))
        a = a->next_shared;
    if (!a && fresh) {
        fresh->is_shared = true;
        fresh->next_shared = b->first;
        b->first = fresh;
    }
    spin_unlock(&b->lock);
    if (!a || bytes_eq(acl_text(a), text))
        return a;
    acl_unref(a);
    return NULL;
}

struct acl *acl_shared_find(struct bytes text, bool is_partial)
{
    return find_or_add(text, hash_bytes(text.p, text.n, ACL_DENY), is_partial, NULL);
}

struct acl *acl_shared_add(struct acl *a)
{
    struct acl *equal = find_or_add(acl_text(a), a->digests.of_bytes, a->is_partial, a);
    if (!equal)
        return a;
    acl_unref(a);
    return equal;
}

void acl_shared_del(const struct acl *a)
{
    struct bucket *b = &buckets[a->digests.of_bytes % BUCKETS];
    spin_lock(&b->lock);
    struct acl **link = &b->first;
    while (*link != a)
        link = &(*link)->next_shared;
    *link = a->next_shared;
    spin_unlock(&b->lock);
}
