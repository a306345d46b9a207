/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/replica/replica.h"

#include "node/admin/replica/catch_up.h"
#include "node/admin/replica/first_contact.h"
#include "node/admin/replica/home.h"
#include "node/admin/replica/items.h"
#include "node/admin/replica/others.h"
#include "node/mesh/mesh.h"
#include "node/core/access/bans_change.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <event2/event.h>
#include <stdlib.h>

struct waiter {
    struct list link;
    uint64_t until_ms;
    void (*done)(void *arg);
    void *arg;
    uint32_t n; /* the number of peers that are waited for */
    struct {
        char name[MEMBER_NAME_MAX];
        uint64_t queued;
    } others[];
};

struct replica {
    struct admin_env *env;
    struct peers *peers;
    struct items_places places;
    struct home *home;
    struct newcomer newcomer;
    struct list others;
    struct list waiters;
    struct event *tick;
    struct event *wake;
    bool are_bans_judged;
    bool has_heard; /* a peer has answered since the start, or none is awaited */
    bool is_stopped;
};

static void requests_send(struct replica *r);

/* ---- the others ----------------------------------------------------------------------------------- */

static void links_look(struct replica *r)
{
    if (others_look(&r->others, r->env->conf.cluster, r))
        r->are_bans_judged = false;
}

/* Each node fetches what the others have: one that has been asked for other devices than it has goes and
 * asks. */
static void compare_soon(struct replica *r)
{
    uint64_t soon_ms = mono_ms() + OTHER_QUIET_MS;
    list_each_safe (l, &r->others) {
        struct other *o = container_of(l, struct other, link);
        o->compare_ms = o->compare_ms < soon_ms ? o->compare_ms : soon_ms;
    }
}

/* Whoever asks may be the one that had nobody to answer a moment ago. */
static void ask_again(struct replica *r)
{
    bool any = false;
    list_each_safe (l, &r->others) {
        struct other *o = container_of(l, struct other, link);
        any |= o->has_nobody;
        o->quiet_ms = o->has_nobody ? 0 : o->quiet_ms;
        o->has_nobody = false;
    }
    if (any)
        requests_send(r);
}

/* A node that joins a cluster saves its records, and drops its devices. False: they cannot be saved, so the
 * node takes nothing from the other one. */
static bool guest_prepare(struct replica *r, const json_t *said)
{
    if (!home_is_guest(r->home, said))
        return true;
    if (!home_save_own(r->home, said))
        return false;
    devices_forget(r->places.devices);
    switch_table_replace(r->places.switches, json_object_get(said, "switches"));
    return true;
}

static void switches_take(struct replica *r, const json_t *said)
{
    if (home_rank(r->home, said) == HOME_SAME)
        switch_table_merge(r->places.switches, json_object_get(said, "switches"));
}

json_t *replica_serve(struct replica *r, const json_t *request)
{
    const char *theirs = json_str(request, "digest");
    const struct items_places *places = &r->places;
    struct home *home = r->home;
    json_t *o = json_object(), *ours, *devices = json_object_get(request, "devices");
    bool may_meet = guest_prepare(r, request);
    bool is_of_home = home_rank(home, request) == HOME_SAME;
    if (may_meet && home_meet(home, request, HOME_ITEMS_SOME))
        items_take(places, json_object_get(request, "items"), is_of_home);
    home_look(home);
    switches_take(r, request);
    ours = items_digest(places);
    if (theirs && (!*theirs || strcmp(theirs, json_string_value(ours)) != 0))
        json_put(o, "items", items_all(places));
    if (devices)
        json_put(o, "devices", device_sync_serve(places->devices, devices));
    if (devices && is_of_home && device_sync_differs(places->devices, devices))
        compare_soon(r);
    json_put(o, "digest", ours);
    json_put(o, "home", home_item(home));
    json_put(o, "switches", switch_table_items(places->switches));
    if (r->newcomer.is_new)
        json_put(o, "newcomer", json_true());
    ask_again(r);
    return o;
}

/* ---- waiting -------------------------------------------------------------------------------------- */

static bool is_waiting(const struct replica *r, const struct waiter *w)
{
    for (uint32_t i = 0; i < w->n; i++) {
        const struct other *o = other_find(&r->others, w->others[i].name);
        if (o && o->known < w->others[i].queued)
            return true;
    }
    return false;
}

static void waiters_work(struct replica *r)
{
    uint64_t now_ms = mono_ms();
    list_each_safe (l, &r->waiters) {
        struct waiter *w = container_of(l, struct waiter, link);
        if (!r->is_stopped && now_ms < w->until_ms && is_waiting(r, w))
            continue;
        list_del(&w->link);
        w->done(w->arg);
        free(w);
    }
}

static void on_wake(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    waiters_work(arg);
}

static void wake(struct replica *r, uint32_t after_ms)
{
    struct timeval tv = {.tv_usec = (suseconds_t)(after_ms % 1000) * 1000, .tv_sec = after_ms / 1000};
    CHECK(event_add(r->wake, &tv) == 0);
}

/* ---- requests ------------------------------------------------------------------------------------- */

/* The peer has sent all its items, and gets those that it lacks. Logins and logouts are not in the digests,
 * and may have been in a request that was lost, so they are always sent. */
static void answer_take(struct other *o, const json_t *told, const json_t *items)
{
    const struct items_places *places = &o->replica->places;
    items_take(places, items, false);
    json_t *ours = items_digest(places), *all = items_all(places);
    const char *theirs = json_str(told, "digest");
    const bool differs = theirs && strcmp(theirs, json_string_value(ours)) != 0;
    for (size_t i = 0; o->is_linked && i < json_array_size(all); i++) {
        json_t *item = json_array_get(all, i);
        if (differs || bytes_eq(json_bytes(item, "kind"), bytes_str("token")))
            o->queued += json_array_append(o->outbox, item) == 0;
    }
    json_decref(ours);
    json_decref(all);
}

/* Bans wait (bans_hold()) until all that are linked have said whose count. */
static void bans_judge(struct replica *r)
{
    bool is_known = !r->are_bans_judged;
    list_each_safe (l, &r->others) {
        const struct other *o = container_of(l, struct other, link);
        is_known = is_known && (!o->is_linked || o->is_met);
    }
    if (!is_known || !others_are_seen(&r->others, r->env->conf.cluster))
        return;
    r->are_bans_judged = true;
    io_call(r->env->conf.io, 0, bans_let_go, NULL);
}

/* A newcomer without records counts as no node, so that a cluster that comes back keeps its records. An empty
 * node keeps that count while a peer of another home may be comparing it. */
static void nodes_count(struct replica *r)
{
    uint32_t n = 1;
    list_each_safe (l, &r->others) {
        const struct other *o = container_of(l, struct other, link);
        n += o->is_linked && o->is_of_home;
    }
    const bool is_empty = !registry_places_all(r->env->conf.registry);
    if (r->newcomer.is_new && is_empty)
        home_nodes_set(r->home, 0);
    else if (n > 1 || !is_empty || list_is_empty(&r->others))
        home_nodes_set(r->home, n);
}

static void catch_up(struct replica *r)
{
    catch_up_poll(&r->newcomer, &r->others, r->env, r->places.devices);
    first_contact_poll(&r->others, r->env);
    nodes_count(r);
}

static void told_take(struct other *o, const json_t *told)
{
    struct replica *r = o->replica;
    const json_t *items = json_object_get(told, "items");
    o->is_met = true;
    if (guest_prepare(r, told) && home_meet(r->home, told, items ? HOME_ITEMS_ALL : HOME_ITEMS_SOME) && items)
        answer_take(o, told, items);
    r->has_heard = true;
    bans_judge(r);
    home_look(r->home);
    o->is_of_home = home_rank(r->home, told) == HOME_SAME;
    if (!o->is_of_home) /* the peer soon joins, and then there are devices to compare */
        o->compare_ms = mono_ms() + OTHER_QUIET_MS;
    switches_take(r, told);
    device_sync_take(&o->devices, r->places.devices, json_object_get(told, "devices"), o->is_of_home);
    catch_up_on_answer(o, r->places.devices, told, home_rank(r->home, told));
}

static void on_answer(void *arg, enum err e, struct bytes answer)
{
    struct other *o = arg;
    struct replica *r = o->replica;
    json_t *whole = e == OK && answer.n ? json_loadb((const char *)answer.p, answer.n, 0, NULL) : NULL;
    const json_t *told = json_object_get(whole, "answer");
    o->is_asked = false;
    o->is_silent = e == ERR_CLOSED;
    o->has_nobody = e == OK && !answer.n;
    o->known += o->under_way;
    o->under_way = 0;
    if (e != OK || json_int(whole, "status", 0) != 200)
        other_fail(o);
    else
        o->failures = 0;
    if (told && !o->is_asked_before_link) /* a new link begins with a comparison of its own */
        told_take(o, told);
    json_decref(whole);
    if (r->is_stopped)
        return;
    catch_up(r);
    wake(r, 0);
    if (e == OK)
        requests_send(r);
}

static void request_send(struct other *o, json_t *items, bool is_comparison)
{
    struct replica *r = o->replica;
    json_t *request = json_object(), *whole = json_object();
    size_t n;
    json_put(request, "items", items);
    json_put(request, "home", home_item(r->home));
    json_put(request, "switches", switch_table_items(r->places.switches));
    if (is_comparison)
        json_put(request, "digest", o->wants_all ? json_of_str("") : items_digest(&r->places));
    if (is_comparison || device_sync_is_open(&o->devices))
        json_put(request, "devices", device_sync_ask(&o->devices, r->places.devices));
    if (is_comparison)
        o->wants_all = false;
    json_put(whole, "replica", request);
    char *text = json_text(whole, &n);
    o->is_asked = true;
    o->is_asked_before_link = false;
    peers_ask(r->peers, o->name, bytes_of(text, n), PEERS_REPEATABLE, on_answer, o);
    free(text);
    json_decref(whole);
}

/* Takes as many items as fit into one frame. */
static json_t *outbox_take(struct other *o)
{
    json_t *items = json_array();
    size_t bytes = 0;
    while (o->outbox_at < json_array_size(o->outbox) && bytes < REPLICA_BYTES_MAX) {
        json_t *item = json_array_get(o->outbox, o->outbox_at++);
        bytes += json_dumpb(item, NULL, 0, JSON_COMPACT);
        json_push(items, json_incref(item));
        o->under_way++;
    }
    if (o->outbox_at == json_array_size(o->outbox)) {
        json_array_clear(o->outbox);
        o->outbox_at = 0;
    }
    return items;
}

static void requests_send(struct replica *r)
{
    uint64_t now_ms = mono_ms();
    list_each_safe (l, &r->others) {
        struct other *o = container_of(l, struct other, link);
        if (other_is_quiet(o) || o->is_asked)
            continue;
        bool is_comparison = now_ms >= o->compare_ms || o->wants_all;
        if (is_comparison)
            o->compare_ms = now_ms + REPLICA_COMPARE_MS;
        if (is_comparison || json_array_size(o->outbox) || device_sync_is_open(&o->devices))
            request_send(o, outbox_take(o), is_comparison);
    }
}

bool replica_has_heard(struct replica *r)
{
    struct mesh_info info = {0};
    if (!r || r->has_heard)
        return true;
    if (cluster_view_info(r->env->conf.cluster, &info))
        r->has_heard = info.is_ready && !info.peers_n;
    free(info.peers);
    r->has_heard = r->has_heard || admin_uptime_ms(r->env) >= REPLICA_HEAR_MS;
    return r->has_heard;
}

/* ---- telling -------------------------------------------------------------------------------------- */

static struct waiter *waiter_new(const struct replica *r)
{
    uint32_t n = 0;
    list_each_safe (l, &r->others)
        n++;
    struct waiter *w = mem_zalloc(sizeof *w + n * sizeof w->others[0]);
    list_each_safe (l, &r->others) {
        const struct other *o = container_of(l, struct other, link);
        if (o->known == o->queued)
            continue;
        memcpy(w->others[w->n].name, o->name, sizeof o->name);
        w->others[w->n++].queued = o->queued;
    }
    return w;
}

bool replica_tell(struct replica *r, json_t *item, void (*done)(void *arg), void *arg)
{
    json_t *items = json_array();
    json_push(items, item);
    return replica_tell_all(r, items, done, arg);
}

bool replica_tell_all(void *ctx, json_t *items, void (*done)(void *arg), void *arg)
{
    struct replica *r = ctx;
    if (!r || r->is_stopped) {
        json_decref(items);
        return false;
    }
    links_look(r);
    list_each_safe (l, &r->others) {
        struct other *o = container_of(l, struct other, link);
        if (!(o->is_linked || o->is_relinking) || (o->is_silent && other_is_quiet(o)))
            continue;
        o->quiet_ms = 0; /* where nobody answered for it a moment ago, somebody may now */
        if (json_array_size(items) > REPLICA_ITEMS_MAX)
            o->compare_ms = 0; /* the digest shows that there is something to fetch */
        else if (json_array_extend(o->outbox, items) == 0)
            o->queued += json_array_size(items);
    }
    json_decref(items);
    requests_send(r);
    struct waiter *w = waiter_new(r);
    if (!done || !w->n) {
        free(w);
        return false;
    }
    w->done = done;
    w->arg = arg;
    w->until_ms = mono_ms() + REPLICA_WAIT_MS;
    list_push(&r->waiters, &w->link);
    if (!event_pending(r->wake, EV_TIMEOUT, NULL))
        wake(r, REPLICA_WAIT_MS);
    return true;
}

void replica_compare(struct replica *r)
{
    if (!r || r->is_stopped)
        return;
    list_each_safe (l, &r->others)
        container_of(l, struct other, link)->compare_ms = 0;
    requests_send(r);
}

bool replica_probe(struct replica *r, void (*done)(void *arg), void *arg)
{
    json_t *item = json_object();
    json_put(item, "kind", json_of_str("probe"));
    return replica_tell(r, item, done, arg);
}

enum replica_peer replica_peer_state(const struct replica *r, const char *name)
{
    const struct other *o = other_find(&r->others, name);
    if (!o || !o->is_linked || (o->failures && o->is_silent && other_is_quiet(o)))
        return REPLICA_PEER_SILENT;
    if (o->known < o->queued)
        return REPLICA_PEER_ASKED;
    if (!o->failures)
        return REPLICA_PEER_CONFIRMED;
    return o->is_silent ? REPLICA_PEER_SILENT : REPLICA_PEER_NO_TABLES;
}

/* ---- life ----------------------------------------------------------------------------------------- */

void replica_look(struct replica *r)
{
    home_look(r->home);
    links_look(r);
    requests_send(r);
    catch_up(r);
    waiters_work(r);
}

static void on_tick(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    replica_look(arg);
}

struct replica *replica_new(struct admin_env *env, struct peers *peers, const struct items_places *places)
{
    static const struct timeval every = {1, 0};
    struct replica *r = mem_zalloc(sizeof *r);
    r->env = env;
    r->peers = peers;
    r->places = *places;
    r->home = home_new(env, places->accounts);
    list_init(&r->others);
    list_init(&r->waiters);
    r->tick = event_new(env->base, -1, EV_PERSIST, on_tick, r);
    r->wake = evtimer_new(env->base, on_wake, r);
    CHECK(r->tick && r->wake && event_add(r->tick, &every) == 0);
    accounts_teller_set(places->accounts, replica_tell_all, r);
    devices_teller_set(places->devices, replica_tell_all, r);
    switch_table_teller_set(places->switches, replica_tell_all, r);
    newcomer_init(&r->newcomer, env, places->devices);
    catch_up(r);
    return r;
}

void replica_stop(struct replica *r)
{
    if (!r)
        return;
    r->is_stopped = true;
    event_del(r->tick);
    event_del(r->wake);
    waiters_work(r);
}

void replica_free(struct replica *r)
{
    if (!r)
        return;
    while (!list_is_empty(&r->others))
        other_free(container_of(r->others.next, struct other, link));
    event_free(r->tick);
    event_free(r->wake);
    home_free(r->home);
    free(r);
}
