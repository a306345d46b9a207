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
    list_init(&all->assemblies);
}

static void shared_payload_free(struct payloads *all, struct shared_payload *p)
{
    for (struct cached_blob *c = all->cached; c < all->cached + CACHED_BLOBS_MAX; c++)
        if (c->owner == p->owner)
            c->owner = NULL;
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

/* Returns the message that owns the shard's copy of the payload, or NULL if there is no memory. offered:
 * NULL, or an owner of this payload, which saves making a copy. */
static struct msg *payload_owner_get(struct shard *sh, struct bytes payload, struct msg *offered)
{
    struct payloads *all = &sh->payloads;
    const uint32_t hash = (uint32_t)hash_bytes(payload.p, payload.n, sh->node->conf.seed);
    struct shared_payload *p;
    for (uint32_t at = 0; (p = ptrslots_probe(ptrtab_slots(&all->by_content), hash, &at));)
        if (bytes_eq(msg_payload(p->owner), payload))
            return p->owner;
    unused_payloads_free(all, CHECKS_PER_PAYLOAD);
    struct msg *owner = offered ? msg_ref(offered) : msg_new(&(struct message_in){.payload = payload}, 0, 0);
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
    struct msg *owner = payload_owner_get(sh, msg_payload(m), NULL);
    struct msg *sharing = owner ? msg_new_sharing(m, owner) : NULL;
    if (!sharing)
        return m;
    msg_unref(m);
    return sharing;
}

void publication_share_payload(struct shard *sh, struct publication *p)
{
    if (!payload_is_large(sh, p->m.payload.n))
        return;
    struct msg *owner = p->msg ? NULL : payload_owner_get(sh, p->m.payload, NULL);
    if (!(owner && publication_attach_payload(sh, p, owner)) && !publication_msg(sh, p))
        return;
    p->msg = payload_share(sh, p->msg);
    p->m.topic = msg_topic(p->msg); /* the views may have been those of the earlier message */
    p->m.props = msg_props(p->msg);
    p->m.payload = msg_payload(p->msg);
}

bool publication_attach_payload(struct shard *sh, struct publication *p, struct msg *owner)
{
    const struct bytes before = p->m.payload;
    p->m.payload.n = 0;
    struct msg *empty = publication_msg(sh, p);
    p->msg = empty ? msg_new_sharing(empty, owner) : NULL;
    msg_unref(empty);
    p->m.payload = p->msg ? msg_payload(p->msg) : before;
    return p->msg != NULL;
}

struct msg *payload_of_blob_add(struct shard *sh, const uint8_t *blob_id, struct msg *owner)
{
    struct msg *shared = msg_ref(payload_owner_get(sh, msg_payload(owner), owner));
    struct cached_blob *c = &sh->payloads.cached[sh->payloads.cached_next++ % CACHED_BLOBS_MAX];
    memcpy(c->id, blob_id, BLOB_ID_N);
    c->owner = shared;
    msg_unref(owner);
    return shared;
}

struct msg *payload_of_blob_find(struct shard *sh, const uint8_t *blob_id)
{
    const struct payloads *all = &sh->payloads;
    for (const struct cached_blob *c = all->cached; c < all->cached + CACHED_BLOBS_MAX; c++)
        if (c->owner && memcmp(c->id, blob_id, BLOB_ID_N) == 0)
            return msg_ref(c->owner);
    return NULL;
}
