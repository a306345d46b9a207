/* SPDX-License-Identifier: Apache-2.0 */
#include "node/tables/tables_i.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Waits until each of some peers has confirmed its changes up to `queued`. */
struct waiter {
    struct list link;
    uint64_t until_ms;
    void (*done)(void *arg);
    void *arg;
    uint32_t n;
    struct {
        char name[TABLES_NAME_MAX];
        uint64_t queued;
    } peers[];
};

static bool waiter_add(struct tables *t, void (*done)(void *arg), void *arg)
{
    uint32_t n = 0;
    list_each (l, &t->peers)
        n += tables_peer_of(l)->settled != tables_peer_of(l)->queued;
    if (!n)
        return false;
    struct waiter *w = mem_zalloc(sizeof *w + n * sizeof w->peers[0]);
    list_each (l, &t->peers) {
        const struct tables_peer *p = tables_peer_of(l);
        if (p->settled == p->queued)
            continue;
        memcpy(w->peers[w->n].name, p->name, sizeof p->name);
        w->peers[w->n++].queued = p->queued;
    }
    w->done = done;
    w->arg = arg;
    w->until_ms = t->view.now_ms + TABLES_WAIT_MS;
    list_push(&t->waiters, &w->link);
    return true;
}

static bool waiter_is_done(const struct tables *t, const struct waiter *w)
{
    if (t->is_stopped || t->view.now_ms >= w->until_ms)
        return true;
    for (uint32_t i = 0; i < w->n; i++) {
        const struct tables_peer *p = tables_peer_find(t, w->peers[i].name);
        if (p && p->settled < w->peers[i].queued)
            return false;
    }
    return true;
}

void tables_settle(struct tables *t)
{
    list_each_safe (l, &t->waiters) {
        struct waiter *w = container_of(l, struct waiter, link);
        if (!waiter_is_done(t, w))
            continue;
        list_del(&w->link);
        w->done(w->arg);
        free(w);
    }
}

bool tables_tell(struct tables *t, json_t *items, void (*done)(void *arg), void *arg)
{
    if (t->is_stopped)
        return false;
    list_each (l, &t->peers) {
        struct tables_peer *p = tables_peer_of(l);
        if (!(p->is_linked || p->is_relinking) || (p->is_silent && tables_peer_is_paused(p)))
            continue;
        p->pause_until_ms = 0; /* a peer that was still starting may answer now */
        if (json_array_size(items) > TABLES_ITEMS_MAX)
            p->compare_ms = 0;
        else if (json_array_extend(p->outbox, items) == 0)
            p->queued += json_array_size(items);
    }
    exchange_send(t);
    return done && waiter_add(t, done, arg);
}

void tables_compare(struct tables *t)
{
    list_each (l, &t->peers)
        tables_peer_of(l)->compare_ms = 0;
    exchange_send(t);
}

bool tables_has_heard(const struct tables *t)
{
    return t->startup.has_heard;
}

bool tables_has_contact(const struct tables *t)
{
    return t->startup.has_contact;
}

bool tables_awaits_first_peer(const struct tables *t)
{
    return !t->conf.had_members && t->view.expected && !t->startup.has_met_peer;
}

/* The node's own records are counted before a new link is known: see identity_update(). */
void tables_see(struct tables *t, const struct tables_view *view)
{
    t->view = *view;
    t->view.links = NULL;
    t->startup.has_heard |= (view->is_ready && !view->links_n) || view->uptime_ms >= TABLES_HEAR_MS;
    identity_update(t);
    tables_peers_see(t, view);
}

void tables_poll(struct tables *t)
{
    if (t->is_stopped)
        return;
    startup_poll(t);
    exchange_send(t);
}

void tables_stop(struct tables *t)
{
    t->is_stopped = true;
    tables_settle(t);
}

struct tables *tables_new(const struct tables_conf *conf)
{
    struct tables *t = mem_zalloc(sizeof *t);
    CHECK(conf->tables_n <= TABLES_MAX && conf->tables[0].sync == TABLE_SYNC_DIGEST && conf->tables[0].has);
    t->conf = *conf;
    list_init(&t->peers);
    list_init(&t->waiters);
    tables_each (table, t) {
        CHECK(table->sync != TABLE_SYNC_BUCKETS || !t->bulk);
        t->bulk = table->sync == TABLE_SYNC_BUCKETS ? table : t->bulk;
    }
    t->identity = (struct identity){.stored = conf->identity, .is_empty = true};
    identity_update(t);
    startup_init(t);
    return t;
}

void tables_free(struct tables *t)
{
    if (!t)
        return;
    CHECK(list_is_empty(&t->waiters));
    list_each_safe (l, &t->peers)
        tables_peer_free(tables_peer_of(l));
    free(t);
}
