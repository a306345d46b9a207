/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/mesh_i.h"

#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/rpc/publish_entry.h"

#include <stdlib.h>

/* Publishes from peers that may come again, by their uid.
 *
 * Of QoS 1 that had come when the link broke the peer may not have the answers. It does not wait for these
 * for ever: it owes what has none, and sends it again. Then it gets the answer of the first time.
 *
 * A doubt ends with the debt, of which the peer tells (settled.c), or when it owes nothing. */

enum { CLEAR_STEP = 4096 };

struct doubt {
    uint64_t uid;
    uint64_t since_ms;
    const struct rxframe *first; /* where it is still to be answered; not looked into */
    struct rxframe *again;       /* it has come again meanwhile, and waits for the answer of the first time */
    uint32_t again_index;
    uint32_t hash;
    uint32_t peer;
};

void doubts_init(struct mesh *m)
{
    ptrtab_init(&m->doubts, offsetof(struct doubt, hash), NULL);
}

static uint32_t uid_hash(uint64_t uid)
{
    return (uint32_t)hash_u64(uid, 5);
}

static struct doubt *doubt_find(const struct mesh *m, uint64_t uid)
{
    uint32_t at = 0;
    struct ptrslots *slots = ptrtab_slots(&m->doubts);
    struct doubt *d;
    while ((d = ptrslots_probe(slots, uid_hash(uid), &at)) && d->uid != uid)
        ;
    return d;
}

static void doubt_end(struct mesh *m, struct doubt *d, enum reason code)
{
    struct rxframe *again = d->again;
    uint32_t index = d->again_index;
    ptrtab_del(&m->doubts, d);
    free(d);
    if (again)
        forward_on_arrived_one(m, again, index, code);
}

void doubts_fini(struct mesh *m)
{
    uint32_t at = 0;
    struct doubt *d;
    while ((d = ptrtab_next(&m->doubts, &at)))
        free(d);
    ptrtab_fini(&m->doubts);
}

/* ---- a link has broken ------------------------------------------------------------------------------ */

static void frame_doubt(struct mesh *m, struct rxframe *rx)
{
    struct cursor c = cursor_of(bytes_of(rx->body, rx->body_n));
    struct publish_entry e;
    rx->is_doubted = true;
    for (uint32_t i = 0; i < rx->count && publish_entry_take(&c, &e); i++) {
        bool is_open = rx->left[i] > 0, has_failed = rx->codes[i] >= RC_UNSPECIFIED_ERROR;
        if (!publish_entry_may_be_owed(&e) || has_failed || doubt_find(m, e.uid))
            continue;
        struct doubt *d = mem_alloc(sizeof *d);
        *d = (struct doubt){.uid = e.uid,
                            .since_ms = m->now_ms,
                            .hash = uid_hash(e.uid),
                            .peer = rx->peer,
                            .first = is_open ? rx : NULL};
        ptrtab_add(&m->doubts, d);
    }
}

void doubts_begin(struct mesh *m, struct peer *p)
{
    list_each (l, &m->rxframes) {
        struct rxframe *rx = container_of(l, struct rxframe, link);
        if (rx->peer == p->number && !rx->is_doubted)
            frame_doubt(m, rx);
    }
    struct list *l;
    while ((l = list_pop(&p->rxtold))) {
        struct rxframe *rx = container_of(l, struct rxframe, link);
        frame_doubt(m, rx);
        rxframe_unref(rx);
    }
}

void doubts_on_answer(struct mesh *m, const struct rxframe *rx, uint32_t index, enum reason code)
{
    struct cursor c = cursor_of(bytes_of(rx->body, rx->body_n));
    struct publish_entry e;
    for (uint32_t i = 0; i <= index; i++)
        if (!publish_entry_take(&c, &e))
            return;
    struct doubt *d = doubt_find(m, e.uid);
    if (!d || d->first != rx)
        return;
    struct rxframe *again = d->again;
    d->first = NULL;
    if (code >= RC_UNSPECIFIED_ERROR) {
        doubt_end(m, d, code);
        return;
    }
    d->again = NULL;
    if (again) /* the peer may not wait for this answer either: the doubt stays */
        forward_on_arrived_one(m, again, d->again_index, code);
}

/* ---- it comes again --------------------------------------------------------------------------------- */

enum doubt_says doubts_ask(struct mesh *m, struct rxframe *rx, uint32_t index, uint64_t uid)
{
    struct doubt *d = m->doubts.n && uid ? doubt_find(m, uid) : NULL;
    if (!d || d->peer != rx->peer)
        return DOUBT_NONE;
    if (!d->first)
        return DOUBT_DONE;
    struct rxframe *before = d->again;
    uint32_t before_index = d->again_index;
    d->again = rx;
    d->again_index = index;
    if (before) /* the link has broken once more */
        forward_on_arrived_one(m, before, before_index, RC_IMPLEMENTATION_SPECIFIC);
    return DOUBT_OPEN;
}

/* ---- the end ---------------------------------------------------------------------------------------- */

void doubts_settle(struct mesh *m, const uint64_t *uids, uint32_t n)
{
    for (uint32_t i = 0; i < n && m->doubts.n; i++) {
        struct doubt *d = doubt_find(m, uids[i]);
        if (d)
            doubt_end(m, d, RC_SUCCESS);
    }
}

void doubts_clear(struct mesh *m, const struct peer *p, uint64_t before_ms)
{
    struct doubt *old[CLEAR_STEP], *d;
    uint32_t n, at;
    do {
        n = at = 0;
        while (n < CLEAR_STEP && m->doubts.n && (d = ptrtab_next(&m->doubts, &at)))
            if (d->peer == p->number && d->since_ms < before_ms && !d->first)
                old[n++] = d;
        for (uint32_t i = 0; i < n; i++)
            doubt_end(m, old[i], RC_SUCCESS);
    } while (n == CLEAR_STEP);
}
