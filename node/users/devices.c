/* SPDX-License-Identifier: Apache-2.0 */
#include "node/users/devices.h"

#include "node/admin/accounts/account_merge.h"
#include "node/admin/kit/ask.h"
#include "node/admin/replica/conflicts.h"
#include "node/core/access/review_walk.h"
#include "node/core/node.h"
#include "node/io/access/acl_file.h"
#include "node/io/devices/registry_merge.h"
#include "node/io/io.h"
#include "node/tables/tables.h"
#include "node/users/undo_log.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"

#include <event2/event.h>
#include <stdlib.h>

/* Rules are read as a whole when one changes: at once, but for no more than a part of the time. Each reading
 * is followed by a pause so much longer than itself, and a row of changes may run ahead of its pauses. */
enum { RULES_PAUSE = 3, RULES_PAUSE_MAX_MS = 500, RULES_AHEAD_MS = 2000 };

struct devices {
    struct devices_conf conf;
    struct changes changes;
    struct event *rules;  /* are to be read again */
    struct list awaiting; /* struct awaiting: them */
    uint64_t pauses_until_ms;
    bool is_stopped;
};

struct awaiting {
    struct list link;
    void (*fn)(void *arg);
    void *arg;
};

static const char kind[] = "device";

struct registry *devices_registry(const struct devices *d)
{
    return d->conf.registry;
}

bool devices_have_room(const struct devices *d, const struct registry_record *v, uint32_t n)
{
    uint32_t added[REGISTRY_KINDS] = {0};
    for (const struct registry_record *m = v; m < v + n; m++) {
        added[m->kind] += !registry_known(d->conf.registry, m->kind, m->name);
        if (registry_places(d->conf.registry, m->kind) + added[m->kind] > REGISTRY_RECORDS_MAX)
            return false;
    }
    return true;
}

bool devices_are_let_in(const struct devices *d)
{
    struct io_listener_info l;
    for (uint32_t i = 0; i < io_listeners(d->conf.io); i++) {
        io_listener_info(d->conf.io, i, &l);
        if (l.is_running && l.has_database)
            return true;
    }
    return false;
}

/* ---- rules ---------------------------------------------------------------------------------------- */

static void on_rules(evutil_socket_t fd, short what, void *arg)
{
    struct devices *d = arg;
    struct list *l;
    (void)fd;
    (void)what;
    uint64_t begin_ms = mono_ms();
    registry_rules_set(d->conf.registry, d->conf.acl_file, d->conf.log);
    uint64_t end_ms = mono_ms(), pause_ms = (end_ms - begin_ms) * RULES_PAUSE;
    if (d->pauses_until_ms < end_ms)
        d->pauses_until_ms = end_ms;
    d->pauses_until_ms += pause_ms < RULES_PAUSE_MAX_MS ? pause_ms : RULES_PAUSE_MAX_MS;
    while ((l = list_pop(&d->awaiting))) {
        struct awaiting *w = container_of(l, struct awaiting, link);
        w->fn(w->arg);
        free(w);
    }
}

/* At once, or as soon as it may be. */
static void rules_follow(struct devices *d)
{
    uint64_t now_ms = mono_ms();
    if (event_pending(d->rules, EV_TIMEOUT, NULL))
        return;
    if (d->is_stopped || d->pauses_until_ms <= now_ms + RULES_AHEAD_MS) {
        on_rules(-1, 0, d);
        return;
    }
    uint64_t ms = d->pauses_until_ms - now_ms - RULES_AHEAD_MS;
    struct timeval tv = {.tv_sec = (time_t)(ms / 1000), .tv_usec = (suseconds_t)(ms % 1000) * 1000};
    CHECK(event_add(d->rules, &tv) == 0);
}

void devices_settle(struct devices *d, void (*fn)(void *arg), void *arg)
{
    if (!event_pending(d->rules, EV_TIMEOUT, NULL)) {
        fn(arg);
        return;
    }
    struct awaiting *w = mem_alloc(sizeof *w);
    w->fn = fn;
    w->arg = arg;
    list_push(&d->awaiting, &w->link);
}

/* ---- items ---------------------------------------------------------------------------------------- */

json_t *device_item(const struct registry_record *m)
{
    json_t *o = json_object();
    json_put(o, "kind", json_of_str(kind));
    json_put(o, "table", json_integer(m->kind));
    json_put(o, "name", json_of_bytes(m->name));
    json_put(o, "value", json_of_bytes(m->value));
    if (m->is_superuser) /* all releases read a missing flag as false */
        json_put(o, "superuser", json_true());
    if (m->is_gone)
        json_put(o, "gone", json_true());
    json_put(o, "stamp", json_of_u64(m->stamp));
    json_put(o, "node", json_of_u64(m->node));
    if (m->lineage.n)
        json_put(o, "history", merge_lineage_to_json(m->lineage));
    return o;
}

/* Views into item and room. */
static bool item_read(const json_t *item, struct registry_record *m, struct merge_lineage *room)
{
    int64_t table = json_int(item, "table", -1);
    *m = (struct registry_record){.name = json_bytes(item, "name"),
                                  .value = json_bytes(item, "value"),
                                  .is_superuser = json_bool(item, "superuser", false),
                                  .is_gone = json_bool(item, "gone", false),
                                  .stamp = (uint64_t)json_int(item, "stamp", 0),
                                  .node = (uint64_t)json_int(item, "node", 0),
                                  .lineage = merge_lineage_from_json(json_object_get(item, "history"), room)};
    if (!json_str(item, "kind") || strcmp(json_str(item, "kind"), kind) != 0 || table < 0 ||
        table >= REGISTRY_KINDS)
        return false;
    m->kind = (enum registry_kind)table;
    return registry_judge(m) == NULL;
}

/* ---- changes -------------------------------------------------------------------------------------- */

static void on_revert(void *ctx, const json_t *now, const json_t *before)
{
    struct devices *d = ctx;
    struct registry_record m, past;
    struct merge_lineage lineage, past_lineage;
    bool had = json_is_object(before) && item_read(before, &past, &past_lineage);
    if (item_read(now, &m, &lineage))
        registry_revert(d->conf.registry, &m, had ? &past : NULL);
    rules_follow(d);
}

static void on_users_changed(struct shard *sh, void *unused)
{
    (void)unused;
    reviews_tick(sh);
}

/* The clients of a deleted user go at once, and not at their worker's next tick. */
static void clients_follow(const struct devices *d, uint32_t changes_before)
{
    if (registry_user_changes(d->conf.registry) == changes_before)
        return;
    for (uint32_t i = 0; i < io_workers(d->conf.io); i++)
        shard_ask(d->conf.io, i, on_users_changed, NULL);
}

/* As registry_merge(). */
static bool record_merge(const struct devices *d, const struct registry_record *m, struct change *c)
{
    static const char *const tables[REGISTRY_KINDS] = {"acl_of_client", "acl_of_user", "acl_of_all",
                                                       "device"};
    struct registry *r = d->conf.registry;
    enum registry_kind table = m->kind;
    uint8_t room[REGISTRY_NAME_MAX], *at = room;
    struct bytes name = bytes_keep(&at, m->name); /* m may point into the record that it replaces */
    struct merge_effect merged = registry_merge(r, m, &c->batch);
    const struct registry_record *now = registry_known(r, table, name);
    if (merged.is_conflict)
        conflicts_add(d->conf.conflicts, d->conf.log, tables[table], name);
    if (merged.is_combined && now) { /* the other nodes get it; a failure of the store does not revert it */
        node_stamp_see(d->conf.node, now->stamp);
        change_add(c, device_item(now), device_item(now));
    }
    return merged.is_changed;
}

/* A change made here, until whoever made it hears of its end. */
struct put {
    struct devices *devices;
    void (*done)(void *arg, enum err result);
    void *arg;
    enum err result;
};

static void put_end(void *arg)
{
    struct put *p = arg;
    p->done(p->arg, p->result);
    free(p);
}

static void on_put(void *arg, enum err result)
{
    struct put *p = arg;
    p->result = result;
    devices_settle(p->devices, put_end, p);
}

/* New users get only a part of the candidate's room, because they seldom concern a known client. */
static void candidate_add(const struct devices *d, struct device_change *change, struct registry_record *m)
{
    json_t *items = json_object_get(change->candidate, "devices");
    const struct device_edit e = device_edit_of(registry_find(d->conf.registry, m->kind, m->name), m);
    const bool is_new_user = m->kind == REGISTRY_USER && !e.before.exists;
    if (!device_change_note(change, &e))
        return;
    m->stamp = node_stamp(d->conf.node, own_now_ms());
    if (json_array_size(items) < (is_new_user ? DEVICES_CHANGES_MAX / 2 : DEVICES_CHANGES_MAX))
        json_push(items, device_item(m));
    else
        change->not_judged++;
}

static uint64_t live_stamp(const struct registry_record *m)
{
    return m && !m->is_gone ? m->stamp : 0;
}

/* A change of this node, with the batch that stores it. */
struct logging {
    struct undo_log *log;
    struct device_change *change;
    struct store_batch *batch;
};

static void own_edit_log(void *logging, const struct registry_record *before,
                         const struct registry_record *after)
{
    const struct logging *l = logging;
    const struct device_edit e = device_edit_of(before, after);
    if (!registry_is_mark(after) && device_change_note(l->change, &e))
        undo_log_add(l->log, l->batch, l->change->id, after->stamp, &e);
}

/* A node that has missed an earlier change has another old value than the sender, and must not restore it. */
static void sent_edit_log(const struct devices *d, const json_t *item, const struct registry_record *m,
                          struct store_batch *batch)
{
    const char *id = json_str(item, "change");
    if (!device_change_id_is_valid(id))
        return;
    const struct registry_record *known = registry_known(d->conf.registry, m->kind, m->name);
    const struct device_edit e = device_edit_of(known, m);
    if (live_stamp(known) == (uint64_t)json_int(item, "replaces", 0) && (!known || known->stamp < m->stamp) &&
        !device_state_equals(e.before, e.after))
        undo_log_add(d->conf.undo_log, batch, id, m->stamp, &e);
}

static void records_put(struct devices *d, struct device_change *change, struct registry_record *v,
                        uint32_t n, struct put *p)
{
    struct node *node = d->conf.node;
    struct change *c = change_new(&d->changes);
    const uint32_t user_changes = registry_user_changes(d->conf.registry);
    struct merge_lineage lineage;
    bool are_rules = false;
    for (uint32_t i = 0; i < n; i++) {
        const struct registry_record *before = registry_known(d->conf.registry, v[i].kind, v[i].name);
        v[i].stamp = node_stamp(node, own_now_ms());
        v[i].node = node_tag(node) >> 1;
        registry_lineage_make(&v[i], before, &lineage);
        are_rules |= v[i].kind != REGISTRY_USER;
        json_t *past = before ? device_item(before) : NULL;
        json_t *item = device_item(&v[i]); /* before the merge: v may look into what it replaces */
        own_edit_log(&(struct logging){d->conf.undo_log, change, &c->batch}, before, &v[i]);
        if (d->changes.tell)
            json_put(item, "change", json_of_str(change->id));
        if (live_stamp(before))
            json_put(item, "replaces", json_of_u64(before->stamp));
        if (record_merge(d, &v[i], c)) {
            change_add(c, item, past);
        } else { /* there are as many as there may be */
            json_decref(item);
            json_decref(past);
        }
        v[i].lineage = bytes_of(NULL, 0);
    }
    if (are_rules)
        rules_follow(d);
    clients_follow(d, user_changes);
    undo_log_flush(d->conf.undo_log, &c->batch);
    change_submit(c, on_put, p);
}

void devices_put(struct devices *d, struct device_change *change, struct registry_record *v, uint32_t n,
                 void (*done)(void *arg, enum err result), void *arg)
{
    struct put *p = mem_alloc(sizeof *p);
    *p = (struct put){d, done, arg, OK};
    if (!change->candidate) {
        records_put(d, change, v, n, p);
        return;
    }
    for (uint32_t i = 0; i < n; i++)
        candidate_add(d, change, &v[i]);
    offload_expect(d->conf.offload);
    offload_post(d->conf.offload, put_end, p);
}

void devices_merge(struct devices *d, const json_t *items)
{
    struct change *c = change_new(&d->changes);
    struct registry_record m;
    struct merge_lineage lineage;
    bool are_rules = false;
    size_t i;
    json_t *item;
    const uint32_t user_changes = registry_user_changes(d->conf.registry);
    json_array_foreach ((json_t *)(uintptr_t)items, i, item) {
        if (!item_read(item, &m, &lineage))
            continue;
        node_stamp_see(d->conf.node, m.stamp);
        sent_edit_log(d, item, &m, &c->batch);
        are_rules |= record_merge(d, &m, c) && m.kind != REGISTRY_USER;
    }
    if (are_rules && registry_state(d->conf.registry) != REGISTRY_FILLING)
        rules_follow(d);
    clients_follow(d, user_changes);
    undo_log_flush(d->conf.undo_log, &c->batch);
    change_submit(c, NULL, NULL);
}

struct importing {
    struct logging logging;
    json_t *items; /* for the other nodes, which fetch the records beyond TABLES_ITEMS_MAX */
};

static void on_imported(void *importing, const struct registry_record *before,
                        const struct registry_record *after)
{
    struct importing *i = importing;
    own_edit_log(&i->logging, before, after);
    if (json_array_size(i->items) < TABLES_ITEMS_MAX)
        json_push(i->items, device_item(after));
}

void devices_load_imported(struct devices *d, struct device_change *change, struct store *store)
{
    struct change *c = change_new(&d->changes);
    struct importing importing = {{d->conf.undo_log, change, &c->batch}, json_array()};
    if (registry_load_imported(d->conf.registry, store,
                               &(struct registry_import){&c->batch, on_imported, &importing}) == OK)
        registry_rules_set(d->conf.registry, d->conf.acl_file, d->conf.log);
    if (d->changes.tell)
        d->changes.tell(d->changes.tell_ctx, json_incref(importing.items), NULL, NULL);
    json_decref(importing.items);
    undo_log_flush(d->conf.undo_log, &c->batch);
    change_submit(c, NULL, NULL);
}

void devices_fill_begin(struct devices *d)
{
    acl_made_incomplete_set(d->conf.acl_file, true);
    registry_state_set(d->conf.registry, REGISTRY_FILLING);
}

void devices_catch_up_end(struct devices *d)
{
    if (registry_state(d->conf.registry) == REGISTRY_FILLING || event_pending(d->rules, EV_TIMEOUT, NULL)) {
        event_del(d->rules);
        on_rules(-1, 0, d);
    }
    acl_made_incomplete_set(d->conf.acl_file, false);
    registry_state_set(d->conf.registry, REGISTRY_CURRENT);
}

void devices_forget(struct devices *d)
{
    if (!registry_places_all(d->conf.registry))
        return;
    LOG(d->conf.log, LOG_NOTICE, "devices left out users=%u why=\"made before the node joined\"",
        registry_count(d->conf.registry, REGISTRY_USER));
    struct change *c = change_new(&d->changes);
    registry_forget(d->conf.registry, &c->batch);
    store_batch_del_prefix(&c->batch, STORE_META, bytes_str(UNDO_LOG_PREFIX));
    change_submit(c, NULL, NULL);
}

/* ---- life ----------------------------------------------------------------------------------------- */

void devices_teller_set(struct devices *d, change_teller_fn *tell, void *ctx)
{
    d->changes.tell = tell;
    d->changes.tell_ctx = ctx;
}

struct devices *devices_new(const struct devices_conf *conf)
{
    struct devices *d = mem_zalloc(sizeof *d);
    d->conf = *conf;
    d->changes = (struct changes){.name = "devices",
                                  .log = conf->log,
                                  .writer = conf->writer,
                                  .offload = conf->offload,
                                  .revert = on_revert,
                                  .ctx = d};
    list_init(&d->awaiting);
    d->rules = evtimer_new(conf->base, on_rules, d);
    CHECK(d->rules);
    if (registry_stamp_max(d->conf.registry))
        node_stamp_see(conf->node, registry_stamp_max(d->conf.registry));
    return d;
}

void devices_stop(struct devices *d)
{
    d->is_stopped = true;
    if (event_pending(d->rules, EV_TIMEOUT, NULL)) {
        event_del(d->rules);
        on_rules(-1, 0, d);
    }
}

void devices_free(struct devices *d)
{
    if (!d)
        return;
    event_free(d->rules);
    free(d);
}
