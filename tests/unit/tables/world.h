/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TESTS_TABLES_WORLD_H
#define COVEY_TESTS_TABLES_WORLD_H

/* Nodes that run the engine of the shared tables in one thread. Each has two tables of API keys with the
 * product's merge: one that is compared by digest, and one in buckets. The test delivers their messages. */

#include "node/admin/accounts/account_table.h"
#include "node/tables/legacy.h"
#include "node/tables/tables.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

enum { WORLD_NODES = 4, SMALL = 0, BULK, WORLD_TABLES };

struct world_table {
    struct account_table records;
    enum account_kind kind;
};

/* A request, and then its answer. */
struct world_call {
    struct tables_peer *peer; /* NULL: there is none */
    char *text;
    bool is_answer;
};

struct world_node {
    char name[8];
    struct tables *engine;
    struct world_table tables[WORLD_TABLES];
    struct world_call calls[WORLD_NODES]; /* by the node that is asked */
    uint64_t started_ms;
    bool is_legacy; /* refuses this release's requests, and so do its peers */
    bool is_current, has_contact;
    bool holds_bans; /* its peers have not got its list */
    uint32_t saves;
};

static struct world {
    struct world_node nodes[WORLD_NODES];
    uint64_t links[WORLD_NODES][WORLD_NODES]; /* since when; 0: down */
    bool is_relinking, is_dialing, awaits_bans;
    bool had_members;
    bool needs_records; /* the nodes check clients against the shared records */
    uint64_t now_ms, stamp;
} world;

static inline uint32_t world_bucket(const char *name)
{
    return (uint32_t)(merge_hash(bytes_str(name)) % 16);
}

static inline void world_items(void *ctx, const bool *buckets, json_t *out)
{
    json_t *all = json_array();
    account_table_items(&((struct world_table *)ctx)->records, all);
    for (size_t i = 0; i < json_array_size(all); i++)
        if (!buckets || buckets[world_bucket(json_str(json_array_get(all, i), "name"))])
            json_push(out, json_incref(json_array_get(all, i)));
    json_decref(all);
}

static inline void world_merge(void *ctx, const json_t *items)
{
    struct world_table *t = ctx;
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);
        enum account_kind kind;
        if (account_kind_parse(&kind, json_str(item, "kind")) && json_str(item, "name") &&
            (kind == t->kind || (kind == ACCOUNT_USER && t->kind == ACCOUNT_KEY)) &&
            account_is_whole(kind, json_object_get(item, "record")))
            account_table_merge(&t->records, kind, json_str(item, "name"), account_item_version(item));
    }
}

static inline void world_digest(void *ctx, char out[TABLE_DIGEST_N])
{
    account_table_digest(&((struct world_table *)ctx)->records, out);
}

static inline uint64_t world_bucket_digest(void *ctx, uint32_t bucket)
{
    const struct world_table *t = ctx;
    const char *name;
    json_t *record, *both[] = {t->records.all[t->kind], t->records.gone[t->kind]};
    uint64_t sum = 0;
    for (size_t i = 0; bucket < 16 && i < array_len(both); i++)
        json_object_foreach (both[i], name, record)
            if (world_bucket(name) == bucket)
                sum += merge_hash(bytes_str(name)) *
                       ((uint64_t)json_int(record, "stamp", 0) * 31 + (uint64_t)json_int(record, "node", 0));
    return sum;
}

static inline uint32_t world_count(void *ctx)
{
    const struct world_table *t = ctx;
    return (uint32_t)(json_object_size(t->records.all[t->kind]) + json_object_size(t->records.gone[t->kind]));
}

static inline void world_give_up(void *ctx, const json_t *theirs)
{
    (void)theirs;
    account_table_fini(&((struct world_table *)ctx)->records);
    account_table_init(&((struct world_table *)ctx)->records);
}

static inline bool world_has(void *ctx, const json_t *item)
{
    enum account_kind kind;
    return account_kind_parse(&kind, json_str(item, "kind")) && json_str(item, "name") &&
           json_equal(account_table_get(&((struct world_table *)ctx)->records, kind, json_str(item, "name")),
                      json_object_get(item, "record"));
}

static inline void world_send(void *ctx, struct tables_peer *peer, const char *node, struct bytes request)
{
    struct world_call *call = &((struct world_node *)ctx)->calls[node[1] - '0'];
    CHECK(!call->peer);
    *call = (struct world_call){peer, mem_dup(request.p, request.n), false};
}

static inline void world_on_event(void *ctx, enum tables_event event)
{
    ((struct world_node *)ctx)->has_contact |= event == TABLES_FIRST_CONTACT;
    if (event == TABLES_ARE_CURRENT || event == TABLES_FILL_BEGINS)
        ((struct world_node *)ctx)->is_current = event == TABLES_ARE_CURRENT;
}

static inline void world_on_met(void *ctx, const char *node)
{
    (void)ctx, (void)node;
}

static inline void world_origin(void *ctx, struct tables_origin *out)
{
    const json_t *user =
        account_table_get(&((struct world_node *)ctx)->tables[SMALL].records, ACCOUNT_USER, "admin");
    if (user)
        snprintf(out->first_user, sizeof out->first_user, "%llx",
                 (unsigned long long)json_int(user, "stamp", 0));
}

static inline void world_identity_store(void *ctx, const struct tables_identity *identity)
{
    (void)ctx, (void)identity;
}

static inline bool world_save(void *ctx)
{
    struct world_node *n = ctx;
    n->saves += world_count(&n->tables[BULK]) != 0;
    return true;
}

static inline bool world_needs_records(void *ctx)
{
    (void)ctx;
    return world.needs_records;
}

static inline bool world_no(void *ctx)
{
    (void)ctx;
    return false;
}

static inline struct tables *world_see(int i)
{
    struct tables_link links[WORLD_NODES];
    struct world_node *n = &world.nodes[i];
    uint32_t count = 0;
    for (int k = 0; k < WORLD_NODES; k++)
        if (k != i)
            links[count++] =
                (struct tables_link){world.nodes[k].name, world.links[i][k], world.links[i][k] != 0,
                                     !world.links[i][k] && world.is_relinking, world.nodes[k].holds_bans};
    tables_see(n->engine,
               &(struct tables_view){world.now_ms, world.now_ms - n->started_ms, world.now_ms, true, count,
                                     links, count, world.is_dialing, false, world.awaits_bans});
    return n->engine;
}

/* first_user: the stamp of the node's first user; 0: the node has no HTTP. */
static inline void world_node_start(int i, uint64_t first_user, uint64_t started_ms)
{
    static const struct tables_ops ops = {world_send, world_on_event,      world_origin, world_identity_store,
                                          world_save, world_needs_records, world_no,     world_on_met};
    struct world_node *n = &world.nodes[i];
    struct tables_conf conf = {.tables_n = WORLD_TABLES, .ops = &ops, .ctx = n, .identity.nodes = 1};
    conf.had_members = world.had_members;
    conf.waits_for_absent_peers = !world.had_members;
    n->started_ms = started_ms;
    for (int k = 0; k < WORLD_TABLES; k++) {
        n->tables[k].kind = k == SMALL ? ACCOUNT_KEY : ACCOUNT_RULE;
        account_table_init(&n->tables[k].records);
        conf.tables[k] = (struct table){k == SMALL ? TABLE_ACCOUNTS : TABLE_DEVICES,
                                        k == SMALL ? TABLE_SYNC_DIGEST : TABLE_SYNC_BUCKETS,
                                        .crosses_clusters = k == SMALL,
                                        .ctx = &n->tables[k],
                                        world_items,
                                        world_merge,
                                        world_digest,
                                        world_bucket_digest,
                                        world_count,
                                        world_give_up,
                                        world_has};
    }
    if (first_user)
        account_table_put(
            &n->tables[SMALL].records, ACCOUNT_USER, "admin",
            (struct account_version){json_pack("{ss ss sb sI}", "hash", "h", "role", "administrator", "first",
                                               1, "stamp", (json_int_t)first_user),
                                     NULL});
    n->engine = tables_new(&conf);
}

static inline void world_begin(void)
{
    world = (struct world){.now_ms = 1000000, .stamp = 1000};
    for (int i = 0; i < WORLD_NODES; i++)
        snprintf(world.nodes[i].name, sizeof world.nodes[i].name, "n%c", '0' + i);
}

/* Ends the call that node i has made to node k with this answer; NULL: with none. */
static inline void world_answer(int i, int k, const char *text)
{
    const struct world_call call = world.nodes[i].calls[k];
    CHECK(call.peer);
    world.nodes[i].calls[k] = (struct world_call){0};
    world_see(i);
    if (text)
        tables_on_answer(call.peer, bytes_str(text));
    else
        tables_on_silence(call.peer, TABLES_NO_ANSWER);
    free(call.text);
    tables_settle(world.nodes[i].engine);
}

/* Takes the call that node i has made to node k, if there is one, one step further. */
static inline void world_deliver(int i, int k)
{
    struct world_call *call = &world.nodes[i].calls[k];
    size_t n;
    if (!call->peer)
        return;
    if (call->is_answer || !world.links[i][k]) {
        world_answer(i, k, world.links[i][k] ? call->text : NULL);
        return;
    }
    json_t *request = json_loads(call->text, 0, NULL);
    const bool is_refused =
        (world.nodes[i].is_legacy || world.nodes[k].is_legacy) && json_object_get(request, "tables");
    json_t *whole = is_refused
                        ? json_pack("{si}", "status", 501)
                        : json_pack("{si so}", "status", 200, "answer", tables_serve(world_see(k), request));
    free(call->text);
    call->text = json_text(whole, &n);
    call->is_answer = true;
    json_decref(whole);
    json_decref(request);
}

static inline void world_link_set(int i, int k, bool is_up)
{
    world.links[i][k] = world.links[k][i] = is_up ? ++world.now_ms : 0;
    tables_poll(world_see(i));
    tables_poll(world_see(k));
}

static inline void world_end(void)
{
    for (int i = 0; i < WORLD_NODES; i++) {
        struct world_node *n = &world.nodes[i];
        if (!n->engine)
            continue;
        tables_stop(n->engine);
        tables_free(n->engine);
        for (int k = 0; k < WORLD_NODES; k++)
            free(n->calls[k].text);
        for (int k = 0; k < WORLD_TABLES; k++)
            account_table_fini(&n->tables[k].records);
    }
}

#endif
