/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/replica/home.h"

#include "node/admin/replica/left_out.h"
#include "node/core/access/bans_change.h"
#include "node/io/devices/registry.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

#include <stdio.h>
#include <stdlib.h>

enum { ID_N = 48 };

struct home {
    struct admin_env *env;
    struct accounts *accounts;
    char first[ID_N];                    /* the id of the first user that was seen last */
    char id[ID_N];                       /* in the store; "": nobody has chosen users yet */
    uint32_t nodes;                      /* the most that had it */
    bool is_newcomer;                    /* see home_nodes_set() */
    uint64_t started_ms;                 /* the node, by the wall clock; 0: not looked at yet */
    char joined[ID_N];                   /* the last one that counted more, and for which our bans went */
    char saved_for[ID_N];                /* the last one for which our records were saved */
    char saved_digest[ACCOUNT_DIGEST_N]; /* the accounts' digest at that time */
};

static const char key[] = "http/home";

/* ---- the store ------------------------------------------------------------------------------------ */

static void load(struct home *h)
{
    struct store_reader *r;
    struct bytes value;
    if (store_look_begin(&r, h->env->conf.store) != OK)
        return;
    json_t *o = store_get(r, STORE_META, bytes_str(key), &value) == OK
                    ? json_loadb((const char *)value.p, value.n, 0, NULL)
                    : NULL;
    const char *id = json_str(o, "id");
    snprintf(h->id, sizeof h->id, "%s", id ? id : "");
    h->nodes = (uint32_t)json_int(o, "nodes", 1);
    json_decref(o);
    store_look_end(r);
}

static void on_stored(void *ctx, struct store_batch *batch, enum err result)
{
    (void)ctx;
    (void)result; /* the next change stores the record again */
    store_batch_fini(batch);
    free(batch);
}

static void save(const struct home *h)
{
    struct store_batch *batch = mem_zalloc(sizeof *batch);
    size_t n;
    json_t *o = json_object();
    json_put(o, "id", json_of_str(h->id));
    json_put(o, "nodes", json_integer(h->nodes));
    char *text = json_text(o, &n);
    store_batch_init(batch);
    store_batch_put(batch, STORE_META, bytes_str(key), bytes_of(text, n));
    writer_submit(h->env->conf.writer, batch, on_stored, NULL);
    free(text);
    json_decref(o);
}

/* ---- which it is ---------------------------------------------------------------------------------- */

/* The id for a table from before homes: the oldest record is the same on all nodes of a cluster. */
static void id_of_oldest(const struct home *h, char id[ID_N])
{
    int64_t oldest = INT64_MAX;
    const char *name;
    json_t *record;
    for (int k = 0; k < ACCOUNT_KINDS; k++)
        json_object_foreach ((json_t *)(uintptr_t)accounts_all(h->accounts, (enum account_kind)k), name,
                             record) {
            int64_t made = json_int(record, "created_at", INT64_MAX);
            oldest = made < oldest ? made : oldest;
        }
    if (oldest != INT64_MAX)
        snprintf(id, ID_N, "since-%llx", (unsigned long long)oldest);
}

void home_look(struct home *h)
{
    const json_t *first = account_find(h->accounts, ACCOUNT_USER, "admin");
    if (json_bool(first, "first", false)) {
        snprintf(h->first, sizeof h->first, "%llx-%llx", (unsigned long long)json_int(first, "stamp", 0),
                 (unsigned long long)json_int(first, "node", 0));
        h->id[0] = 0;
        return;
    }
    if (h->id[0])
        return;
    if (h->first[0])
        memcpy(h->id, h->first, sizeof h->id);
    else
        id_of_oldest(h, h->id);
    if (h->id[0])
        save(h);
}

void home_nodes_set(struct home *h, uint32_t nodes)
{
    h->is_newcomer = nodes == 0;
    if (nodes <= h->nodes)
        return;
    h->nodes = nodes;
    if (h->id[0])
        save(h);
}

/* ---- two of them ---------------------------------------------------------------------------------- */

/* Looked at once, when there is another node, for both sides have to compare the same numbers; a clock that
 * the network sets is right by then. */
static uint64_t started_ms(struct home *h)
{
    if (!h->started_ms)
        h->started_ms = wall_ms() - admin_uptime_ms(h->env);
    return h->started_ms;
}

json_t *home_item(struct home *h)
{
    json_t *o = json_object();
    json_put(o, "id", json_of_str(h->id[0] ? h->id : h->first));
    json_put(o, "first", json_boolean(!h->id[0]));
    json_put(o, "nodes", json_integer(h->is_newcomer ? 0 : h->nodes));
    json_put(o, "started_at", json_of_u64(started_ms(h)));
    return o;
}

/* Above 0: a counts. Both sides come to the same. */
static int compare(const json_t *a, const json_t *b)
{
    int64_t more = json_int(a, "nodes", 0) - json_int(b, "nodes", 0);
    int64_t older = json_int(b, "started_at", 0) - json_int(a, "started_at", 0);
    int by = (int)json_bool(b, "first", false) - (int)json_bool(a, "first", false);
    if (!by)
        by = (more > 0) - (more < 0);
    if (!by)
        by = (older > 0) - (older < 0);
    return by ? by : strcmp(json_str(a, "id"), json_str(b, "id"));
}

enum home_rank home_rank(struct home *h, const json_t *said)
{
    const json_t *theirs = json_object_get(said, "home");
    const char *id = json_str(theirs, "id");
    if (!id || !*id)
        return HOME_SAME;
    json_t *ours = home_item(h);
    int by = strcmp(json_str(ours, "id"), id) == 0 ? 0 : compare(ours, theirs);
    json_decref(ours);
    return by > 0 ? HOME_OURS : by < 0 ? HOME_THEIRS : HOME_SAME;
}

static bool is_here(const struct home *h, const json_t *item)
{
    const char *name = json_str(item, "name");
    enum account_kind kind;
    return name && account_kind_parse(&kind, json_str(item, "kind")) &&
           json_equal(account_table_get(accounts_table(h->accounts), kind, name),
                      json_object_get(item, "record"));
}

/* A change that both know was made when they were together. */
static bool were_together(const struct home *h, const json_t *said)
{
    const char *theirs = json_str(said, "digest");
    char ours[ACCOUNT_DIGEST_N];
    size_t i;
    json_t *item;
    account_table_digest(accounts_table(h->accounts), ours);
    if (theirs && strcmp(theirs, ours) == 0)
        return true;
    json_array_foreach (json_object_get(said, "items"), i, item)
        if (is_here(h, item))
            return true;
    return false;
}

bool home_is_guest(struct home *h, const json_t *said)
{
    home_look(h);
    /* Nodes that share the first user have the same id, also after that user has changed. */
    bool can_tell = !h->id[0] || json_object_get(said, "items");
    return can_tell && home_rank(h, said) == HOME_THEIRS && !were_together(h, said);
}

/* Several requests may arrive before the node has dropped all. It saves again only what has changed. */
bool home_save_own(struct home *h, const json_t *said)
{
    const char *id = json_str(json_object_get(said, "home"), "id");
    char digest[ACCOUNT_DIGEST_N] = "";
    if (h->id[0])
        account_table_digest(accounts_table(h->accounts), digest);
    bool is_saved = strcmp(h->saved_for, id) == 0 && strcmp(h->saved_digest, digest) == 0;
    for (int k = 0; k < REGISTRY_KINDS; k++)
        is_saved = is_saved && !registry_count(h->env->conf.registry, (enum registry_kind)k);
    if (!is_saved && !left_out_save(h->env))
        return false;
    snprintf(h->saved_for, sizeof h->saved_for, "%s", id);
    memcpy(h->saved_digest, digest, sizeof digest);
    return true;
}

static void adopt(struct home *h, const json_t *theirs)
{
    if (json_bool(theirs, "first", true))
        return;
    snprintf(h->id, sizeof h->id, "%s", json_str(theirs, "id"));
    h->nodes = (uint32_t)json_int(theirs, "nodes", 1);
    save(h);
}

/* Drops the bans from before the join, once for each cluster: later bans are the cluster's. */
static void bans_give_up(struct home *h, const json_t *theirs)
{
    const char *id = json_str(theirs, "id");
    if (strcmp(h->joined, id) == 0)
        return;
    snprintf(h->joined, sizeof h->joined, "%s", id);
    io_call(h->env->conf.io, 0, bans_leave_out, NULL);
}

bool home_meet(struct home *h, const json_t *said, enum home_items items)
{
    const json_t *theirs = json_object_get(said, "home");
    home_look(h);
    enum home_rank rank = home_rank(h, said);
    if (rank == HOME_SAME)
        return true;
    bool is_chosen = !json_bool(theirs, "first", true), are_strangers = !were_together(h, said);
    if (h->id[0] && is_chosen && are_strangers) {
        if (rank == HOME_OURS || items != HOME_ITEMS_ALL)
            return false;
        accounts_forget(h->accounts);
    }
    if (rank == HOME_THEIRS && are_strangers && (is_chosen || items == HOME_ITEMS_ALL))
        bans_give_up(h, theirs);
    if (rank == HOME_THEIRS)
        adopt(h, theirs);
    return true;
}

/* ---- life ----------------------------------------------------------------------------------------- */

struct home *home_new(struct admin_env *env, struct accounts *accounts)
{
    struct home *h = mem_zalloc(sizeof *h);
    h->env = env;
    h->accounts = accounts;
    h->nodes = 1;
    load(h);
    home_look(h);
    return h;
}

void home_free(struct home *h)
{
    free(h);
}
