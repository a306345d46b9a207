/* SPDX-License-Identifier: Apache-2.0 */
#include "node/users/switch_table.h"

#include "node/admin/reload.h"
#include "node/kit/hlc.h"
#include "node/tables/legacy.h"
#include "node/users/module.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

#include <errno.h>
#include <stdlib.h>

struct switch_record {
    uint64_t on, off; /* see the header; both 0: the switch was never on */
};

struct switch_table {
    struct admin_env *env;
    struct changes changes;
    struct switch_record records[SWITCHES];
};

enum { KEY_MAX = 32, RECORD_N = 16 };

static bool record_is_on(struct switch_record r)
{
    return r.on > r.off;
}

static bool record_is_valid(struct switch_record r)
{
    return r.on && r.on < HLC_STAMP_MAX && r.off <= r.on;
}

static bool record_equals(struct switch_record a, struct switch_record b)
{
    return a.on == b.on && a.off == b.off;
}

static void record_merge(struct switch_table *t, enum device_switch s, struct switch_record other)
{
    struct switch_record *r = &t->records[s];
    node_stamp_see(t->env->conf.node, other.on);
    r->on = other.on > r->on ? other.on : r->on;
    r->off = other.off > r->off ? other.off : r->off;
}

/* ---- the store: be64 on | be64 off ------------------------------------------------------------------ */

static struct bytes key_of(char room[KEY_MAX], enum device_switch s)
{
    snprintf(room, KEY_MAX, "switches/%s", switch_name(s));
    return bytes_str(room);
}

static void record_store(struct store_batch *batch, enum device_switch s, struct switch_record r)
{
    char key[KEY_MAX];
    if (r.on)
        be64_put(be64_put(store_batch_reserve(batch, STORE_META, key_of(key, s), RECORD_N), r.on), r.off);
    else
        store_batch_del(batch, STORE_META, key_of(key, s));
}

void switch_table_store_all(const struct switch_table *t, struct store_batch *batch)
{
    for (enum device_switch s = 0; s < SWITCHES; s++)
        record_store(batch, s, t->records[s]);
}

/* A record that cannot be read counts as on, with a stamp that any record of another node outranks. */
static void record_load(struct switch_table *t, enum device_switch s)
{
    struct switch_record r = {0};
    struct store_reader *reader;
    struct bytes value;
    char key[KEY_MAX];
    enum err e = store_look_begin(&reader, t->env->conf.store);
    if (e == OK) {
        e = store_get(reader, STORE_META, key_of(key, s), &value);
        if (e == OK && value.n == RECORD_N)
            r = (struct switch_record){be64_get(value.p), be64_get(value.p + 8)};
        store_look_end(reader);
    }
    if (e == ERR_NOTFOUND)
        return;
    if (!record_is_valid(r)) {
        LOG(t->env->conf.log, LOG_ERROR, "device switch damaged name=%s", switch_name(s));
        r = (struct switch_record){.on = 1};
    }
    record_merge(t, s, r);
}

void switch_restore(struct store_batch *batch, enum device_switch s, uint64_t stamp)
{
    record_store(batch, s, (struct switch_record){.on = stamp});
}

static void turn_log(const struct switch_table *t, struct change *c, const char *id, uint64_t stamp,
                     const struct device_edit *e)
{
    struct undo_log *log = &users_state_of(t->env)->undo_log;
    undo_log_add(log, &c->batch, id, stamp, e);
    undo_log_flush(log, &c->batch);
}

void switch_table_load_imported(struct switch_table *t, struct device_change *change)
{
    struct change *c = change_new(&t->changes);
    for (enum device_switch s = 0; s < SWITCHES; s++) {
        const bool was_on = record_is_on(t->records[s]);
        record_load(t, s);
        const struct device_edit e = device_edit_of_switch(s, was_on, record_is_on(t->records[s]));
        if (device_change_note(change, &e))
            turn_log(t, c, change->id, node_stamp(t->env->conf.node, own_now_ms()), &e);
    }
    change_submit(c, NULL, NULL);
    switch_table_apply(t);
}

/* ---- items ---------------------------------------------------------------------------------------- */

static json_t *item_of(enum device_switch s, struct switch_record r)
{
    return json_pack("{ss ss sI sI}", "kind", "switch", "name", switch_name(s), "on", (json_int_t)r.on, "off",
                     (json_int_t)r.off);
}

/* Returns SWITCHES for an item that is no switch. */
static enum device_switch item_read(const json_t *item, struct switch_record *out)
{
    *out = (struct switch_record){(uint64_t)json_int(item, "on", 0), (uint64_t)json_int(item, "off", 0)};
    return bytes_eq(json_bytes(item, "kind"), bytes_str("switch")) ? switch_find(json_bytes(item, "name"))
                                                                   : SWITCHES;
}

static void items_get(void *table, const bool *buckets, json_t *out)
{
    const struct switch_table *t = table;
    (void)buckets;
    for (enum device_switch s = 0; s < SWITCHES; s++)
        if (t->records[s].on)
            json_push(out, item_of(s, t->records[s]));
}

static uint32_t items_count(void *table)
{
    const struct switch_table *t = table;
    uint32_t n = 0;
    for (enum device_switch s = 0; s < SWITCHES; s++)
        n += t->records[s].on != 0;
    return n;
}

/* ---- changes -------------------------------------------------------------------------------------- */

bool switch_is_on(const struct admin_env *env, enum device_switch s)
{
    return record_is_on(env->switches->records[s]);
}

uint64_t switch_version(const struct admin_env *env, enum device_switch s)
{
    return env->switches->records[s].on << 1 | switch_is_on(env, s);
}

void switch_table_apply(struct switch_table *t)
{
    const struct admin_conf *conf = &t->env->conf;
    bool in_file[SWITCHES], in_table[SWITCHES];
    switch_file_read(conf->data_dir, in_file);
    for (enum device_switch s = 0; s < SWITCHES; s++)
        in_table[s] = record_is_on(t->records[s]);
    if (memcmp(in_file, in_table, sizeof in_file) == 0 || !t->env->switches)
        return;
    if (!switch_file_write(conf->data_dir, in_table))
        LOG(conf->log, LOG_ERROR, "device switches file not written error=\"%s\"", strerror(errno));
    admin_reload(t->env);
}

static void on_revert(void *ctx, const json_t *now, const json_t *before)
{
    struct switch_table *t = ctx;
    struct switch_record r;
    const enum device_switch s = item_read(now, &r);
    if (s == SWITCHES || !record_equals(r, t->records[s]))
        return;
    item_read(before, &t->records[s]);
    switch_table_apply(t);
}

void switch_turn(struct switch_table *t, struct device_change *change, enum device_switch s, bool is_on,
                 void (*done)(void *arg, enum err result), void *arg)
{
    struct change *c = change_new(&t->changes);
    const struct switch_record before = t->records[s];
    const struct device_edit e = device_edit_of_switch(s, record_is_on(before), is_on);
    const bool is_edit = device_change_note(change, &e);
    if (change->candidate) {
        json_put(json_object_get(change->candidate, "switches"), switch_name(s), json_boolean(is_on));
        change_submit(c, done, arg);
        return;
    }
    const uint64_t stamp = node_stamp(t->env->conf.node, own_now_ms());
    if (is_on)
        t->records[s].on = stamp;
    else
        t->records[s].off = before.on;
    json_t *item = item_of(s, t->records[s]);
    if (is_edit) {
        json_put(item, "change", json_of_str(change->id));
        json_put(item, "edit", json_of_u64(stamp));
        turn_log(t, c, change->id, stamp, &e);
    }
    change_add(c, item, item_of(s, before));
    record_store(&c->batch, s, t->records[s]);
    switch_table_apply(t);
    change_submit(c, done, arg);
}

static void sent_turn_log(struct switch_table *t, const json_t *item, enum device_switch s, bool is_on)
{
    const uint64_t stamp = (uint64_t)json_int(item, "edit", 0);
    if (!device_change_id_is_valid(json_str(item, "change")) || stamp >= HLC_STAMP_MAX)
        return;
    const struct device_edit e = device_edit_of_switch(s, !is_on, is_on);
    struct change *c = change_new(&t->changes);
    node_stamp_see(t->env->conf.node, stamp);
    turn_log(t, c, json_str(item, "change"), stamp, &e);
    change_submit(c, NULL, NULL);
}

static void records_merge(struct switch_table *t, const json_t *items)
{
    for (size_t i = 0; i < json_array_size(items); i++) {
        struct switch_record r;
        const enum device_switch s = item_read(json_array_get(items, i), &r);
        if (s == SWITCHES || !record_is_valid(r))
            continue;
        record_merge(t, s, r);
        sent_turn_log(t, json_array_get(items, i), s, record_is_on(r));
    }
}

/* Stores the records that differ from `stored`, and brings them into force. */
static void records_commit(struct switch_table *t, const struct switch_record stored[SWITCHES])
{
    if (memcmp(stored, t->records, sizeof t->records) == 0)
        return;
    struct change *c = change_new(&t->changes);
    for (enum device_switch s = 0; s < SWITCHES; s++)
        if (!record_equals(stored[s], t->records[s]))
            record_store(&c->batch, s, t->records[s]);
    switch_table_apply(t);
    change_submit(c, NULL, NULL);
}

static void items_merge(void *table, const json_t *items)
{
    struct switch_table *t = table;
    const struct switch_table before = *t;
    records_merge(t, items);
    records_commit(t, before.records);
}

/* The stamps of two clusters say nothing about each other. So the node takes the other cluster's switches,
 * and turns those on again that it had on: a join never turns a switch off. */
static void cluster_join(void *table, const json_t *theirs)
{
    struct switch_table *t = table;
    const struct switch_table before = *t;
    memset(t->records, 0, sizeof t->records);
    records_merge(t, theirs);
    for (enum device_switch s = 0; s < SWITCHES; s++)
        if (record_is_on(before.records[s]) && !record_is_on(t->records[s]))
            t->records[s].on = node_stamp(t->env->conf.node, own_now_ms());
    records_commit(t, before.records);
}

struct table switch_table_shared(struct switch_table *t)
{
    return (struct table){.name = TABLE_SWITCHES,
                          .sync = TABLE_SYNC_ALWAYS,
                          .ctx = t,
                          .items = items_get,
                          .merge = items_merge,
                          .count = items_count,
                          .give_up = cluster_join};
}

/* ---- life ----------------------------------------------------------------------------------------- */

struct switch_table *switch_table_new(struct admin_env *env, struct offload *offload)
{
    struct switch_table *t = mem_zalloc(sizeof *t);
    t->env = env;
    t->changes = (struct changes){.name = "device switch",
                                  .log = env->conf.log,
                                  .writer = env->conf.writer,
                                  .offload = offload,
                                  .revert = on_revert,
                                  .ctx = t};
    for (enum device_switch s = 0; s < SWITCHES; s++)
        record_load(t, s);
    if (env->conf.cluster && !env->conf.had_members) /* a node without an id is never told that it joins */
        cluster_join(t, NULL);
    return t;
}

void switch_table_teller_set(struct switch_table *t, change_teller_fn *tell, void *ctx)
{
    t->changes.tell = tell;
    t->changes.tell_ctx = ctx;
}

void switch_table_free(struct switch_table *t)
{
    free(t);
}
