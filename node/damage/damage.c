/* SPDX-License-Identifier: Apache-2.0 */
#include "node/damage/damage.h"

#include "node/admin/api_parts.h"
#include "node/damage/damage_repair.h"
#include "node/damage/scrubber.h"
#include "node/admin/kit/ask.h"
#include "node/admin/kit/cluster_view.h"
#include "node/core/access/gate.h"
#include "node/mesh/mesh.h"
#include "node/users/devices.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/record/record.h"
#include "storage/damage.h"
#include "storage/walk.h"

#include <stdlib.h>

enum { DAMAGE_RETRY_MS = 30000 };

struct damage {
    struct admin_env *env;
    struct changes changes;
    struct scrubber scrubber;
    struct damage_list list;
    unsigned unlisted_closes; /* of what could not be read, or has found no room in the list */
    bool is_loading;          /* what is found now is not in memory */
    bool is_dirty;            /* the list has to be stored */
    uint64_t retry_ms;        /* monotonic: no round before, after a failed commit */
    struct damage_drop drop;
    /* Of the commit that is under way. */
    bool is_committing, is_dropping, compares_retained;
};

/* ---- finding ---- */

static char *damage_client_id(const struct damaged *m, struct store_reader *r)
{
    struct record_session session;
    struct bytes value;
    if (!damage_session(m->table, damaged_key(m)) ||
        store_get(r, STORE_SESSIONS, bytes_of(m->key, 8), &value) != OK ||
        !record_session_read(&session, value))
        return NULL;
    char *id = mem_dup(session.client_id.p, session.client_id.n);
    record_session_fini(&session);
    return id;
}

static void damage_log(const struct damage *d, const struct damaged *m, enum log_level level,
                       const char *what)
{
    char text[LOG_ESCAPED_MAX];
    LOG(d->env->conf.log, level, "store damage %s table=%s kind=%s subject=\"%s\"", what,
        store_table_name(m->table), m->kind->name,
        log_escape(text, m->client_id ? bytes_str(m->client_id) : damage_subject(m->kind, damaged_key(m))));
}

static struct damaged *damage_add(struct damage *d, enum store_table table, struct bytes key)
{
    struct store_reader *reader;
    struct damaged *m = damage_list_add(&d->list, table, key);
    if (!m)
        return NULL;
    m->found_ms = wall_ms();
    if (store_look_begin(&reader, d->env->conf.store) == OK) {
        m->client_id = damage_client_id(m, reader);
        if (m->kind->copy == COPY_SHARED || m->kind->copy == COPY_RETAINED)
            damage_version_note(m, reader);
        store_look_end(reader);
    }
    d->is_dirty |= key.n > 0;
    d->env->figures.damage_found++;
    damage_log(d, m, LOG_ERROR, "found");
    return m;
}

static void damage_on_note(void *ctx, enum store_table table, struct bytes key)
{
    struct damage *d = ctx;
    struct damaged *m = damage_list_find(&d->list, table, key);
    m = m ? m : damage_add(d, table, key);
    if (!d->is_loading)
        return;
    if (!m) {
        d->unlisted_closes |= damage_kind_of(table, key)->closes;
    } else if (!m->is_unloaded) {
        m->is_unloaded = true;
        d->is_dirty |= key.n > 0;
    }
}

static void damage_collect(struct damage *d)
{
    store_damage_take(d->env->conf.store, damage_on_note, d);
    d->env->figures.damaged = d->list.n;
}

/* A loader reads only the keys with its prefix, and so misses a record whose prefix is damaged. */
static void damage_access_scan(struct damage *d)
{
    static const enum store_table tables[] = {STORE_META, STORE_BANS};
    d->unlisted_closes = 0;
    for (size_t i = 0; i < array_len(tables); i++) {
        struct store_walk w = {.table = tables[i]};
        if (store_look_begin(&w.reader, d->env->conf.store) == OK) {
            while (store_walk_next(&w))
                if (w.result != OK)
                    damage_on_note(d, w.table, w.key);
            store_look_end(w.reader);
        }
        if (w.result != ERR_NOTFOUND)
            d->unlisted_closes = CLOSES_CLIENTS | CLOSES_API;
    }
}

/* ---- closing ---- */

static unsigned damage_closes_due(const struct damage *d)
{
    unsigned closes = d->unlisted_closes;
    for (uint32_t i = 0; i < d->list.n; i++)
        closes |= d->list.v[i].is_unloaded ? d->list.v[i].kind->closes : 0;
    return closes;
}

static void damage_closes_apply(void *arg)
{
    struct admin_env *env = arg;
    struct damage *d = env->damage;
    if (!d)
        return;
    env->closes = damage_closes_due(d);
    gates_closed_set(env->conf.io, GATE_DAMAGE, env->closes & CLOSES_CLIENTS);
    d->drop.is_under_way &= !d->is_dropping;
    d->is_committing = d->is_dropping = false;
}

/* ---- a round: repairs, deletions and the list, in one commit ---- */

static void damage_on_committed(struct damage *d)
{
    const struct cluster_view_ops *cluster = d->env->conf.cluster;
    damage_collect(d); /* the round's own reads have noted the ending records again */
    for (uint32_t i = 0; i < d->list.n; i++) {
        if (!d->list.v[i].is_ending)
            continue;
        damage_log(d, &d->list.v[i], LOG_NOTICE, d->is_dropping ? "dropped" : "repaired");
        d->drop.records += d->is_dropping;
    }
    damage_list_sweep(&d->list);
    d->env->figures.damaged = d->list.n;
    if (d->unlisted_closes) {
        d->is_loading = true;
        damage_access_scan(d);
        d->is_loading = false;
    }
    if (d->compares_retained && cluster->ask(cluster->ctx, mesh_retained_compare, NULL) != OK)
        LOG(d->env->conf.log, LOG_INFO, "cluster retained messages not compared");
    if (d->is_dropping) /* a full list may have had no room for some */
        d->scrubber.began_ms = 0;
}

static void damage_on_commit(void *arg, enum err result)
{
    struct damage *d = arg;
    if (result == OK) {
        damage_on_committed(d);
    } else {
        for (uint32_t i = 0; i < d->list.n; i++)
            d->list.v[i].is_ending = d->list.v[i].is_treated = false;
        d->is_dirty = true;
        d->retry_ms = mono_ms() + DAMAGE_RETRY_MS;
    }
    d->drop.result = d->is_dropping ? result : d->drop.result;
    /* An ACL entry that has come back has to be in force before the node opens. */
    devices_settle(d->env->api->devices, damage_closes_apply, d->env);
}

/* Returns false if the record has to stay. The journal allows no gap, and a deletion next to a damaged page
 * would stop all commits. */
static bool damage_delete(const struct damage *d, struct damage_repair *r, const struct damaged *m)
{
    struct bytes value;
    const enum err e = store_get(r->reader, m->table, damaged_key(m), &value);
    if (e == OK || e == ERR_NOTFOUND)
        return true;
    if (e != ERR_CORRUPT || m->table == STORE_JOURNAL ||
        damage_list_find(&d->list, m->table, bytes_of(NULL, 0)))
        return false;
    store_batch_unless_whole(r->batch, m->table, damaged_key(m));
    store_batch_del(r->batch, m->table, damaged_key(m));
    return true;
}

static void damage_round_fill(struct damage *d, struct damage_repair *r)
{
    for (uint32_t i = 0; i < d->list.n; i++) {
        struct damaged *m = &d->list.v[i];
        if (!m->key_n)
            continue;
        if (!m->is_treated)
            damage_repair_begin(r, m);
        m->is_ending =
            (d->is_dropping || (m->is_treated && damage_is_repaired(r, m))) && damage_delete(d, r, m);
        d->is_dirty |= m->is_ending || !m->is_treated;
        m->is_treated = true;
        /* A damaged switch is on in memory, and has to stay so after the next start. */
        r->stores_shared |= d->is_dropping && m->kind->copy == COPY_SHARED;
    }
    damage_repair_finish(r);
}

static void damage_round(struct damage *d)
{
    struct damage_repair r = {.env = d->env};
    struct store_batch batch;
    d->is_dropping = d->drop.is_under_way;
    const enum err e = store_look_begin(&r.reader, d->env->conf.store);
    if (e != OK) {
        d->is_committing = true;
        damage_on_commit(d, e);
        return;
    }
    store_batch_init(r.batch = &batch);
    damage_round_fill(d, &r);
    store_look_end(r.reader);
    if (!d->is_dirty && !d->is_dropping) {
        store_batch_fini(&batch);
        return;
    }
    struct change *c = change_new(&d->changes);
    damage_list_store(&d->list, &batch);
    c->batch = batch;
    d->compares_retained = r.compares_retained;
    d->is_dirty = false;
    d->is_committing = true;
    change_submit(c, damage_on_commit, d);
}

void damage_tick(struct damage *d)
{
    scrubber_tick(&d->scrubber);
    if (!d->is_committing && (d->drop.is_under_way || (d->list.n && mono_ms() >= d->retry_ms)))
        damage_round(d);
}

void damage_drop_begin(struct damage *d)
{
    if (!d->drop.is_under_way)
        d->drop = (struct damage_drop){.is_under_way = true};
    damage_collect(d);
    if (!d->is_committing)
        damage_round(d);
}

static bool salvage_names(const struct damaged *m, const struct node_id *id)
{
    for (size_t at = sizeof DAMAGE_SALVAGE_KEY - 1; at + NODE_ID_N <= m->key_n; at += NODE_ID_N)
        if (memcmp(m->key + at, id->b, NODE_ID_N) == 0)
            return true;
    return false;
}

/* A node that has come since may be an empty one, whose tables prove nothing. */
void damage_on_tables(struct damage *d, const struct node_id *peer, bool is_last_peer)
{
    for (uint32_t i = 0; d && i < d->list.n; i++) {
        struct damaged *m = &d->list.v[i];
        if (m->kind->copy == COPY_MEMBERS)
            m->is_fetched |= m->key_n < sizeof DAMAGE_SALVAGE_KEY ? is_last_peer : salvage_names(m, peer);
    }
}

/* ---- looking ---- */

const struct damage_drop *damage_last_drop(const struct damage *d)
{
    return &d->drop;
}

uint32_t damage_count(struct damage *d)
{
    if (d)
        damage_collect(d);
    return d ? d->list.n : 0;
}

bool damage_restricts(struct damage *d)
{
    for (uint32_t i = damage_count(d); i--;)
        if (d->list.v[i].kind->closes || (d->list.v[i].table == STORE_META && !d->list.v[i].key_n))
            return true;
    return d && d->env->closes;
}

json_t *damage_rows(struct damage *d)
{
    struct store_reader *reader;
    if (!damage_count(d))
        return json_array();
    if (store_look_begin(&reader, d->env->conf.store) != OK)
        return NULL;
    json_t *rows = json_array();
    for (uint32_t i = 0; i < d->list.n; i++)
        json_push(rows, damaged_row(&d->list.v[i], reader));
    store_look_end(reader);
    return rows;
}

/* ---- life ---- */

struct damage *damage_new(struct admin_env *env)
{
    struct damage *d = mem_zalloc(sizeof *d);
    struct store_reader *reader;
    d->env = env;
    d->changes = (struct changes){.name = "damage",
                                  .log = env->conf.log,
                                  .writer = env->conf.writer,
                                  .offload = offload_new(env->base)};
    d->scrubber = (struct scrubber){.env = env, .offload = d->changes.offload};
    d->is_loading = true;
    if (store_look_begin(&reader, env->conf.store) == OK) {
        struct bytes stored;
        if (store_get(reader, STORE_META, bytes_str(DAMAGE_LIST_KEY), &stored) == OK)
            damage_list_load(&d->list, stored);
        store_look_end(reader);
    }
    damage_access_scan(d);
    env->closes = damage_closes_due(d);
    return d;
}

void damage_start(struct damage *d)
{
    damage_collect(d);
    d->is_loading = false;
    damage_closes_apply(d->env);
}

void damage_free(struct damage *d)
{
    if (!d)
        return;
    if (!d->is_loading && !d->is_committing && damage_count(d) && d->is_dirty)
        damage_round(d); /* stores what was found in the last second */
    offload_free(d->changes.offload);
    d->env->damage = NULL;
    damage_list_fini(&d->list);
    free(d);
}
