/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/retain/replay_i.h"
#include "node/core/session/persist.h"

/* A replay's position in the records of its subscriptions. The batch that has a position also has the queued
 * messages before it, so that a restart or a failover skips none. */

enum { PROBE_STEPS = 16 };

bool replay_is_resumable(const struct session *s)
{
    return session_is_persistent(s) && !client_id_is_bridge(session_id(s));
}

void replay_on_moved(struct replay *r, struct replay_item *it)
{
    if (it->is_durable && list_is_empty(&it->dirty_link))
        list_push(&r->dirty, &it->dirty_link);
}

void replay_touch(const struct replay *r)
{
    if (!list_is_empty(&r->dirty))
        persist_touch(r->items.session);
}

/* Packet ids are reserved in the commit of the subscription, so that the messages follow the SUBACK at once.
 */
static bool ids_reserve(void *ctx, struct subscription *sub, struct bytes record)
{
    struct session *s = ctx;
    struct publication p;
    if (!replay_read(sub, record, &p))
        return true;
    if (replay_qos(sub, &p)) {
        s->q = s->q ? s->q : sendq_new(1);
        persist_reserve(s);
    }
    return false;
}

void replay_probe(struct replay *r, struct replay_item *it)
{
    struct session *s = r->items.session;
    struct replay_scan scan = {
        .shard = s->shard, .steps = PROBE_STEPS, .is_preview = true, .fn = ids_reserve, .ctx = s};
    it->is_durable = it->is_durable || replay_item_scan(it, &scan) != RETAINED_SCAN_DONE;
    replay_on_moved(r, it);
}

static void position_put(const struct subscription *sub, struct store_batch *b, struct store_batch *keep)
{
    persist_sub_put(sub, b, keep);
    if (sub->session->q)
        sub->session->q->must_store = true;
}

void replay_finish(struct replay *r, struct replay_item *it)
{
    const struct subscription *sub = it->sub;
    struct persist *p = session_persist(sub->session);
    const bool was_stored = it->is_stored;
    replay_items_del(&r->items, it);
    if (!was_stored)
        return;
    position_put(sub, &p->ops, &p->keep);
    persist_touch(sub->session);
}

void replay_seal(struct session *s, struct store_batch *b)
{
    struct replay *r = replay_of(s);
    for (struct list *l; r && (l = list_pop(&r->dirty));) {
        struct replay_item *it = container_of(l, struct replay_item, dirty_link);
        it->is_stored = true;
        position_put(it->sub, b, &session_persist(s)->keep_sealed);
    }
}
