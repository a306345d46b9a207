/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/node.h"

#include "node/core/access/bans_change.h"
#include "node/core/retain/delayed.h"
#include "node/core/retain/retained.h"
#include "node/core/roam/handoff.h"
#include "node/core/session/persist.h"
#include "node/core/session/queue_disk.h"
#include "node/core/session/session_record.h"
#include "node/core/session/will.h"
#include "node/core/shard_i.h"
#include "proto/record/record.h"
#include "storage/walk.h"

/* What a node finds in its store when it starts. */

enum { SESSIONS_SHIFT = 32 /* sessions that a shard makes between two starts, as a power of two */ };

struct loader {
    struct node *node;
    struct store_reader *sessions;
    struct store_reader *rest; /* a reader has one position, and subscriptions are read amid sessions */
    uint64_t number_max;
    uint64_t loaded;
    uint64_t damaged;
};

static void load_subs(struct loader *l, struct session *s)
{
    uint8_t number[8];
    be64_put(number, s->number);
    struct store_walk w = {.reader = l->rest, .table = STORE_SUBS, .prefix = bytes_of(number, sizeof number)};
    while (store_walk_next(&w)) {
        struct record_sub r;
        struct topic_filter f;
        if (w.result != OK || !record_sub_read(&r, w.value)) {
            l->damaged++;
            continue;
        }
        f = (struct topic_filter){.group = r.group, .filter = r.filter};
        struct subscription *sub = session_sub_add(s, &f);
        subscription_restore(sub, &r);
        persist_sub_loaded(sub);
        record_sub_fini(&r);
    }
    l->damaged += w.result == ERR_CORRUPT; /* what stood in damaged pages is not known */
}

static void load_state(struct loader *l, struct session *s)
{
    uint8_t key[8];
    struct bytes value;
    be64_put(key, s->number);
    enum err e = store_get(l->rest, STORE_STATE, bytes_of(key, sizeof key), &value);
    if (e == ERR_NOTFOUND || (e == OK && queue_load_state(s, value)))
        return;
    l->damaged++;
    queue_recover(s, l->rest);
}

/* Whether it was offline, and since when. One that was online counts from now, and so does one that was
 * leaving: what other nodes have kept for it is to reach its new home. A record without a stamp may name the
 * time before its client's last connection, and rather too long than too short is kept what was promised. */
static void load_times(struct session *s, const struct record_session *r)
{
    bool was_offline = r->stamp && r->offline_since_ms;
    s->since_ms = was_offline ? r->offline_since_ms : s->shard->wall_ms;
    const uint64_t boot_ms = s->shard->node->conf.boot_wall_ms;
    if (s->created_ms >= boot_ms) /* the machine has begun with a clock that is behind */
        s->created_ms = boot_ms - 1;
    /* Whoever has claimed the client id since has the newer stamp. */
    s->stamp = r->stamp ? r->stamp : r->created_ms << HLC_SHIFT;
}

static void load_session(struct loader *l, uint64_t number, const struct record_session *r)
{
    struct shard *sh = l->node->shards[node_home(l->node, r->client_id)];
    struct session *older = session_find(sh, r->client_id);
    if (older) { /* its end was not stored in time: the newer one counts */
        will_drop(older);
        session_end(older);
    }
    struct session *s = session_new(sh, r->client_id, number);
    session_restore(s, r);
    s->is_recorded = 1;
    load_times(s, r);
    load_subs(l, s);
    load_state(l, s);
    session_timer_start(s);
    l->loaded++;
}

/* False: pages of the table are damaged. Which sessions there were cannot be told, and a new one might get
 * the number, and with it the subscriptions, of one that cannot be read. */
static bool load_all(struct loader *l)
{
    struct store_walk w = {.reader = l->sessions, .table = STORE_SESSIONS};
    while (store_walk_next(&w)) {
        struct record_session r;
        uint64_t number = w.key.n == 8 ? be64_get(w.key.p) : 0;
        l->number_max = number > l->number_max ? number : l->number_max;
        if (!number || w.result != OK || !record_session_read(&r, w.value)) {
            l->damaged++;
            continue;
        }
        load_session(l, number, &r);
        record_session_fini(&r);
    }
    return w.result == ERR_NOTFOUND;
}

/* No session gets the number of one that was here before: other nodes, and what is noted of messages, go by
 * it. */
static uint64_t numbers_first(const struct node *n, uint64_t number_max)
{
    const uint64_t next = number_max / NODE_SHARDS_MAX + 1, of_this_start = n->conf.epoch << SESSIONS_SHIFT;
    return next > of_this_start ? next : of_this_start;
}

enum err node_load(struct node *n)
{
    struct loader l = {.node = n};
    enum err e = store_look_begin(&l.sessions, n->conf.store);
    if (e == OK) {
        e = store_look_begin(&l.rest, n->conf.store);
        if (e == OK) {
            if (!load_all(&l))
                e = ERR_CORRUPT;
            store_look_end(l.rest);
        }
        store_look_end(l.sessions);
    }
    uint64_t first = numbers_first(n, l.number_max);
    for (uint32_t i = 0; i < n->conf.shards; i++)
        n->shards[i]->session_next = first;
    if (l.damaged)
        LOG(n->conf.log, LOG_ERROR, "store damaged records skipped=%llu", (unsigned long long)l.damaged);
    if (e == ERR_CORRUPT)
        LOG(n->conf.log, LOG_ERROR, "store damaged: which sessions there are cannot be read");
    LOG(n->conf.log, LOG_INFO, "store loaded sessions=%llu", (unsigned long long)l.loaded);
    if (e == OK)
        e = bans_load(n);
    delayed_load(n);
    if (e == OK)
        e = retained_load(n);
    return e == OK ? handoff_load(n) : e;
}
