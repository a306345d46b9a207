/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/payloads.h"

#include "node/core/publication.h"
#include "node/core/shard_i.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

/* Each new payload has two older ones checked, so that unused ones do not pile up between two ticks. */
enum { CHECKS_PER_PAYLOAD = 2, CHECKS_PER_TICK = 256 };

struct shared_payload {
    struct list link;
    struct msg *owner;
    uint32_t hash;
};

void payloads_init(struct payloads *all)
{
    ptrtab_init(&all->by_content, offsetof(struct shared_payload, hash), NULL);
    list_init(&all->all);
}

static void shared_payload_free(struct payloads *all, struct shared_payload *p)
{
    ptrtab_del(&all->by_content, p);
    msg_unref(p->owner);
    free(p);
}

void payloads_fini(struct payloads *all)
{
    for (struct list *l; (l = list_pop(&all->all));)
        shared_payload_free(all, container_of(l, struct shared_payload, link));
    ptrtab_fini(&all->by_content);
}

static void unused_payloads_free(struct payloads *all, uint32_t checks_max)
{
    for (uint32_t n = all->by_content.n < checks_max ? all->by_content.n : checks_max; n; n--) {
        struct shared_payload *p = container_of(list_pop(&all->all), struct shared_payload, link);
        if (__atomic_load_n(&p->owner->refs, __ATOMIC_RELAXED) == 1)
            shared_payload_free(all, p);
        else
            list_push(&all->all, &p->link);
    }
}

void payloads_tick(struct payloads *all)
{
    unused_payloads_free(all, CHECKS_PER_TICK);
}

/* Returns the message that owns the shard's copy of the payload, or NULL if there is no memory. */
static struct msg *payload_owner_get(struct shard *sh, struct bytes payload)
{
    struct payloads *all = &sh->payloads;
    const uint32_t hash = (uint32_t)hash_bytes(payload.p, payload.n, sh->node->conf.seed);
    struct shared_payload *p;
    for (uint32_t at = 0; (p = ptrslots_probe(ptrtab_slots(&all->by_content), hash, &at));)
        if (bytes_eq(msg_payload(p->owner), payload))
            return p->owner;
    unused_payloads_free(all, CHECKS_PER_PAYLOAD);
    struct msg *owner = msg_new(&(struct message_in){.payload = payload}, 0, 0);
    if (!owner)
        return NULL;
    p = mem_alloc(sizeof *p);
    *p = (struct shared_payload){.owner = owner, .hash = hash};
    list_push(&all->all, &p->link);
    ptrtab_add(&all->by_content, p);
    return owner;
}

static bool payload_is_large(const struct shard *sh, uint32_t bytes)
{
    return bytes >= sh->node->conf.blob_bytes && sh->node->conf.blob_bytes;
}

struct msg *payload_share(struct shard *sh, struct msg *m)
{
    if (m->shares_payload || !payload_is_large(sh, m->payload_n))
        return m;
    struct msg *owner = payload_owner_get(sh, msg_payload(m));
    struct msg *sharing = owner ? msg_new_sharing(m, owner) : NULL;
    if (!sharing)
        return m;
    msg_unref(m);
    return sharing;
}

void publication_share_payload(struct shard *sh, struct publication *p)
{
    if (!payload_is_large(sh, p->m.payload.n) || !publication_msg(sh, p))
        return;
    p->msg = payload_share(sh, p->msg);
    p->m.topic = msg_topic(p->msg); /* the views may have been those of the earlier message */
    p->m.props = msg_props(p->msg);
    p->m.payload = msg_payload(p->msg);
}

bool publication_attach_payload(struct shard *sh, struct publication *p, struct bytes payload)
{
    struct msg *owner = payload_owner_get(sh, payload);
    struct msg *empty = owner ? publication_msg(sh, p) : NULL;
    p->msg = empty ? msg_new_sharing(empty, owner) : NULL;
    msg_unref(empty);
    if (!p->msg)
        return false;
    p->m.payload = msg_payload(p->msg);
    return true;
}
