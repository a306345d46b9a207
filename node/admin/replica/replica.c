/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/replica/replica.h"

#include "node/admin/api_parts.h"
#include "node/admin/kit/ask.h"
#include "node/admin/module.h"
#include "node/admin/replica/stored_state.h"
#include "node/admin/replica/table_list.h"
#include "node/core/access/bans_change.h"
#include "node/core/access/gate.h"
#include "node/core/roam/peers.h"
#include "node/io/access/acl_file.h"
#include "node/io/devices/registry.h"
#include "node/mesh/mesh.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <event2/event.h>
#include <stdlib.h>

/* Two nodes that dial each other at once replace their first link within this time. */
enum { RELINK_MS = 1000 };
/* Before the first contact, clients wait, and no event reports a call that has failed. */
static const struct timeval tick_before_contact = {0, 50000}, tick_usual = {1, 0};
_Static_assert((int)MEMBER_NAME_MAX <= TABLES_NAME_MAX, "the engine keeps whole names");

struct replica {
    struct api *api;
    struct admin_env *env;
    struct tables *tables;
    struct event *tick;
    struct event *settle;
    struct event *contact;
    uint64_t started_ms; /* later than the node's start, by the time that the store takes to load */
    bool has_id;         /* the store has the id of the cluster */
};

/* A request of the engine that is in flight. */
struct asking {
    struct replica *replica;
    struct tables_peer *peer;
};

/* ---- what the engine is told ---- */

static void peer_whole_tell(struct admin_env *env, const struct node_id *peer, bool is_last_peer)
{
    modules_each (m)
        if (m->tables.on_peer_whole)
            m->tables.on_peer_whole(env, peer, is_last_peer);
}

static void view_give(struct replica *r)
{
    const struct cluster_view_ops *cluster = r->env->conf.cluster;
    struct cluster_io_stats stats;
    struct mesh_info info = {0};
    const bool is_running = cluster_view_info(cluster, &info); /* first: by then the seeds are counted */
    cluster->io_stats(cluster->ctx, &stats);
    const uint32_t seeds = stats.seeds > info.seeds_own ? stats.seeds - info.seeds_own : 0;
    struct tables_link *links = mem_alloc((info.peers_n + 1) * sizeof *links);
    bool awaits_bans = bans_are_pending(r->env->conf.node); /* read after the info, so that none is missed */
    for (uint32_t i = 0; i < info.peers_n; i++) {
        const struct mesh_peer_info *p = &info.peers[i];
        awaits_bans |= p->is_linked && p->awaits_bans;
        const bool is_recent = llabs((long long)(wall_ms() - p->linked_since_ms)) < RELINK_MS;
        links[i] = (struct tables_link){p->member.name, p->linked_since_ms, p->is_linked,
                                        !p->is_linked && p->member.state != MEMBER_LEFT && is_recent,
                                        p->awaits_bans};
    }
    const bool has_unresolved_seed = stats.seeds > info.seeds_n;
    const uint32_t expected = seeds > info.peers_n ? seeds : info.peers_n;
    tables_see(r->tables, &(struct tables_view){.now_ms = mono_ms(),
                                                .uptime_ms = mono_ms() - r->started_ms,
                                                .wall_ms = wall_ms(),
                                                .is_ready = is_running && info.is_ready,
                                                .expected = is_running ? expected : UINT32_MAX,
                                                .links = links,
                                                .links_n = info.peers_n,
                                                .is_dialing = !is_running || !info.has_seeds_set ||
                                                              has_unresolved_seed || info.is_dialing,
                                                .is_damaged = r->env->closes & CLOSES_CLIENTS,
                                                .awaits_bans = awaits_bans});
    /* A member that has lost its disk briefly has two entries with one name. Only the new one is linked. */
    for (uint32_t i = 0, whole = 0; r->env->closes && !awaits_bans && i < info.peers_n; i++)
        if (info.peers[i].is_linked && tables_has_all_of(r->tables, info.peers[i].member.name))
            peer_whole_tell(r->env, &info.peers[i].member.id, ++whole == expected);
    free(links);
    free(info.peers);
}

/* A failure may be reported while the engine is sending, and must not change its peers. */
static void on_answer(void *arg, enum err e, struct bytes answer)
{
    const struct asking a = *(struct asking *)arg;
    free(arg);
    if (e == OK) {
        view_give(a.replica);
        tables_on_answer(a.peer, answer);
    } else {
        tables_on_silence(a.peer, e == ERR_CLOSED ? TABLES_NO_ANSWER : TABLES_NOT_SENT);
    }
    event_active(a.replica->settle, EV_TIMEOUT, 0);
}

/* ---- what the engine asks for ---- */

static void request_send(void *ctx, struct tables_peer *peer, const char *node, struct bytes request)
{
    struct asking *a = mem_alloc(sizeof *a);
    *a = (struct asking){ctx, peer};
    peers_ask(a->replica->api->peers, node, request, PEERS_REPEATABLE, on_answer, a);
}

static void peer_damage_apply(struct admin_env *env, bool is_closed)
{
    if (env->awaits_intact_peer != is_closed)
        gates_closed_set(env->conf.io, GATE_PEER_DAMAGE, is_closed);
    env->awaits_intact_peer = is_closed;
}

static void on_event(void *ctx, enum tables_event event)
{
    const struct replica *r = ctx;
    const struct admin_conf *conf = &r->env->conf;
    modules_each (m)
        if (m->tables.on_event)
            m->tables.on_event(r->env, event);
    switch (event) {
    case TABLES_FILL_BEGINS:
        break;
    case TABLES_PEER_IS_DAMAGED:
        peer_damage_apply(r->env, true);
        break;
    case TABLES_ARE_CURRENT:
        peer_damage_apply(r->env, false);
        LOG(conf->log, LOG_INFO, "cluster tables current");
        break;
    case TABLES_FIRST_CONTACT:
        event_active(r->contact, EV_TIMEOUT, 0);
        break;
    case TABLES_NEWCOMER_BEGINS:
        stored_newcomer_begin(conf->writer);
        break;
    case TABLES_NEWCOMER_ENDS:
        stored_newcomer_end(conf->writer);
        break;
    case TABLES_JOINED:
        io_call(conf->io, 0, bans_leave_out, NULL);
        break;
    }
}

static void met_tell(struct mesh *m, void *node)
{
    mesh_peer_met(m, *(const char **)node);
}

static void on_met(void *ctx, const char *node)
{
    const struct cluster_view_ops *cluster = ((const struct replica *)ctx)->env->conf.cluster;
    const enum err e = cluster->ask(cluster->ctx, met_tell, &node);
    (void)e; /* the mesh has stopped, and exchanges no more bans */
}

/* The oldest record is the same on all nodes of a cluster. */
static void oldest_name(const struct accounts *accounts, char out[TABLES_ID_N])
{
    int64_t oldest = INT64_MAX;
    const char *name;
    json_t *record;
    for (int k = 0; k < ACCOUNT_KINDS; k++)
        json_object_foreach (accounts_table(accounts)->all[k], name, record) {
            const int64_t made = json_int(record, "created_at", INT64_MAX);
            oldest = made < oldest ? made : oldest;
        }
    if (oldest != INT64_MAX)
        snprintf(out, TABLES_ID_N, "since-%llx", (unsigned long long)oldest);
}

static void origin_get(void *ctx, struct tables_origin *out)
{
    const struct replica *r = ctx;
    const json_t *admin = account_table_first(accounts_table(r->api->accounts));
    if (admin)
        snprintf(out->first_user, sizeof out->first_user, "%llx-%llx",
                 (unsigned long long)json_int(admin, "stamp", 0),
                 (unsigned long long)json_int(admin, "node", 0));
    else if (!r->has_id && json_object_size(accounts_all(r->api->accounts, ACCOUNT_USER)))
        oldest_name(r->api->accounts, out->oldest);
}

static void identity_write(void *ctx, const struct tables_identity *identity)
{
    struct replica *r = ctx;
    r->has_id = true;
    stored_identity_write(r->env->conf.writer, identity);
}

static bool records_save(void *ctx)
{
    const struct replica *r = ctx;
    modules_each (m)
        if (m->tables.records_save && !m->tables.records_save(r->env))
            return false;
    return true;
}

static bool needs_records(void *ctx)
{
    const struct replica *r = ctx;
    modules_each (m)
        if (m->tables.needs_records && m->tables.needs_records(r->env))
            return true;
    return false;
}

static void bans_count(struct shard *sh, void *count)
{
    struct rpc_arena *arena = rpc_arena_new();
    struct rpc_buf buf = {0};
    struct rpc_bans m;
    uint32_t place = 0;
    bans_list(sh, &place, &buf);
    *(uint32_t *)count = rpc_bans_read(&m, rpc_buf_bytes(&buf), arena) ? m.n : 0;
    rpc_buf_fini(&buf);
    rpc_arena_free(arena);
}

static bool has_bans(void *ctx)
{
    uint32_t count = 0;
    shard_ask(((struct replica *)ctx)->env->conf.io, 0, bans_count, &count);
    return count != 0;
}

/* ---- requests of other nodes ---- */

/* A node of 0.2.0 without HTTP has no tables, and polls for the text of the ACL entries: {"acl": the version
 * that it has}. The answer has no "text" if the version is the same. */
static json_t *acl_text_serve(const struct admin_conf *conf, const json_t *request, int *status)
{
    json_t *answer = json_object();
    uint64_t version = (uint64_t)json_int(request, "acl", 0);
    size_t n;
    if (registry_state(conf->registry) != REGISTRY_CURRENT) {
        *status = 503;
        return answer;
    }
    char *text = acl_made_get(conf->acl_file, &version, &n);
    json_put(answer, "version", json_integer((json_int_t)version));
    if (text)
        json_put(answer, "text", json_of_bytes(bytes_of(text, n)));
    free(text);
    return answer;
}

json_t *replica_serve(struct replica *r, const json_t *request, int *status)
{
    *status = 200;
    if (json_object_get(request, "acl"))
        return acl_text_serve(&r->env->conf, request, status);
    if (!tables_is_request(request))
        return NULL;
    view_give(r);
    return tables_serve(r->tables, request);
}

void replica_when_in_force(const struct replica *r, void (*done)(void *arg), void *arg)
{
    modules_each (m) {
        if (m->tables.settle) {
            m->tables.settle(r->env, done, arg);
            return;
        }
    }
    done(arg);
}

/* ---- changes ---- */

bool replica_tell_all(void *ctx, json_t *items, void (*done)(void *arg), void *arg)
{
    struct replica *r = ctx;
    if (r)
        view_give(r);
    const bool waits = r && tables_tell(r->tables, items, done, arg);
    json_decref(items);
    return waits;
}

bool replica_tell(struct replica *r, json_t *item, void (*done)(void *arg), void *arg)
{
    json_t *items = json_array();
    json_push(items, item);
    return replica_tell_all(r, items, done, arg);
}

bool replica_probe(struct replica *r, void (*done)(void *arg), void *arg)
{
    return replica_tell(r, json_pack("{ss}", "kind", "probe"), done, arg);
}

void replica_compare(struct replica *r)
{
    if (r)
        tables_compare(r->tables);
}

enum tables_peer_state replica_peer_state(const struct replica *r, const char *name)
{
    return tables_peer_state(r->tables, name);
}

bool replica_may_be_behind(const struct replica *r)
{
    return r && r->env->conf.had_members && mono_ms() - r->started_ms < TABLES_HEAR_MS &&
           (!tables_has_contact(r->tables) || peers_doubt_store(node_peers(r->env->conf.node)));
}

bool replica_has_heard(struct replica *r)
{
    if (r && !tables_has_heard(r->tables))
        view_give(r);
    return !r || tables_has_heard(r->tables);
}

bool replica_knows_users(struct replica *r)
{
    return !r || (replica_has_heard(r) && !tables_awaits_first_peer(r->tables));
}

/* ---- life ---- */

void replica_look(struct replica *r)
{
    view_give(r);
    tables_poll(r->tables);
    tables_settle(r->tables);
}

static void on_tick(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    replica_look(arg);
}

static void on_settle(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    tables_settle(((struct replica *)arg)->tables);
}

/* Runs in the loop, which begins when the node's stored settings are in force. */
static void on_contact(evutil_socket_t fd, short what, void *arg)
{
    const struct replica *r = arg;
    (void)fd, (void)what;
    io_accept_begin(r->env->conf.io);
    CHECK(event_add(r->tick, &tick_usual) == 0);
}

struct replica *replica_new(struct api *api)
{
    static const struct tables_ops ops = {request_send, on_event,      origin_get, identity_write,
                                          records_save, needs_records, has_bans,   on_met};
    struct replica *r = mem_zalloc(sizeof *r);
    struct admin_env *env = api->env;
    struct tables_conf conf = {.ops = &ops,
                               .ctx = r,
                               .had_members = env->conf.had_members,
                               .waits_for_absent_peers = env->conf.may_lack_switches,
                               .log = env->conf.log};
    table_list_fill(&conf, api, r);
    stored_state_load(&conf, env->conf.store);
    *r =
        (struct replica){.api = api, .env = env, .started_ms = mono_ms(), .has_id = conf.identity.id[0] != 0};
    r->tick = event_new(env->base, -1, EV_PERSIST, on_tick, r);
    r->settle = evtimer_new(env->base, on_settle, r);
    r->contact = evtimer_new(env->base, on_contact, r);
    CHECK(r->tick && r->settle && r->contact && event_add(r->tick, &tick_before_contact) == 0);
    LOG(env->conf.log, LOG_INFO, "cluster tables awaited");
    r->tables = tables_new(&conf);
    accounts_teller_set(api->accounts, replica_tell_all, r);
    replica_look(r);
    return r;
}

void replica_stop(struct replica *r)
{
    if (!r)
        return;
    event_del(r->tick);
    event_del(r->settle);
    event_del(r->contact);
    tables_stop(r->tables);
}

void replica_free(struct replica *r)
{
    if (!r)
        return;
    tables_free(r->tables);
    event_free(r->tick);
    event_free(r->settle);
    event_free(r->contact);
    free(r);
}
