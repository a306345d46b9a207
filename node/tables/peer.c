/* SPDX-License-Identifier: Apache-2.0 */
#include "node/tables/tables_i.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

struct tables_peer *tables_peer_find(const struct tables *t, const char *name)
{
    list_each (l, &t->peers)
        if (strcmp(tables_peer_of(l)->name, name) == 0)
            return tables_peer_of(l);
    return NULL;
}

/* The next comparison finds the dropped changes. */
static void outbox_drop(struct tables_peer *p)
{
    json_array_clear(p->outbox);
    p->outbox_at = 0;
    p->in_flight = 0;
    p->settled = p->queued;
    p->wants_all = true;
    buckets_forget(&p->fetch);
}

bool tables_peer_is_paused(const struct tables_peer *p)
{
    return !p->is_linked || p->tables->view.now_ms < p->pause_until_ms;
}

void tables_peer_fail(struct tables_peer *p)
{
    const uint64_t pause_ms = p->failures < 5 ? (uint64_t)PEER_PAUSE_MS << p->failures : TABLES_COMPARE_MS;
    outbox_drop(p);
    p->failures++;
    p->pause_until_ms = p->tables->view.now_ms + pause_ms;
}

static struct tables_peer *peer_add(struct tables *t, const char *name)
{
    struct tables_peer *p = mem_zalloc(sizeof *p);
    p->tables = t;
    snprintf(p->name, sizeof p->name, "%s", name);
    p->outbox = json_array();
    list_push(&t->peers, &p->link);
    return p;
}

void tables_peer_free(struct tables_peer *p)
{
    list_del(&p->link);
    json_decref(p->outbox);
    json_decref(p->request);
    free(p);
}

/* The peer may have been upgraded, or have joined another cluster, since its last link. */
static void link_begin(struct tables_peer *p)
{
    p->is_request_stale = p->wants_all = true;
    p->is_legacy = p->is_fetched = p->is_met = false;
    buckets_forget(&p->fetch);
    p->failures = 0;
    p->pause_until_ms = p->compare_ms = p->fetch_until_ms = 0;
}

/* Of two nodes with one name, the linked one counts. */
static const struct tables_link *link_find(const struct tables_view *view, const char *name)
{
    const struct tables_link *found = NULL;
    for (uint32_t i = 0; i < view->links_n && !(found && found->is_linked); i++)
        if (strcmp(view->links[i].name, name) == 0)
            found = &view->links[i];
    return found;
}

void tables_peers_see(struct tables *t, const struct tables_view *view)
{
    for (uint32_t i = 0; i < view->links_n; i++)
        if (view->links[i].is_linked && !tables_peer_find(t, view->links[i].name))
            peer_add(t, view->links[i].name);
    list_each_safe (l, &t->peers) {
        struct tables_peer *p = tables_peer_of(l);
        const struct tables_link *link = link_find(view, p->name);
        if (link && link->is_linked && (!p->is_linked || p->linked_ms != link->since_ms))
            link_begin(p);
        p->linked_ms = link ? link->since_ms : 0;
        p->is_linked = link && link->is_linked;
        p->is_relinking = link && link->is_relinking;
        if (link)
            p->awaits_bans = link->awaits_bans;
        if (!p->is_linked && !p->is_relinking)
            outbox_drop(p);
        if (!link && !p->request)
            tables_peer_free(p);
    }
}

enum tables_peer_state tables_peer_state(const struct tables *t, const char *node)
{
    const struct tables_peer *p = tables_peer_find(t, node);
    if (!p || !p->is_linked || (p->failures && p->is_silent && tables_peer_is_paused(p)))
        return TABLES_PEER_SILENT;
    if (p->settled < p->queued)
        return TABLES_PEER_ASKED;
    if (!p->failures)
        return TABLES_PEER_CONFIRMED;
    return p->is_silent ? TABLES_PEER_SILENT : TABLES_PEER_NO_TABLES;
}
