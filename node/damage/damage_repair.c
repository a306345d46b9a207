/* SPDX-License-Identifier: Apache-2.0 */
#include "node/damage/damage_repair.h"

#include "node/admin/accounts/accounts.h"
#include "node/admin/accounts/account_store.h"
#include "node/admin/kit/ask.h"
#include "node/admin/settings/setting_table.h"
#include "node/core/access/bans_change.h"
#include "node/core/retain/retained_meta.h"
#include "node/core/session/session_damage.h"
#include "node/io/devices/registry_store.h"
#include "node/users/switch_table.h"
#include "proto/base/hash.h"

/* ---- retained messages ---- */

/* Nodes compare stamps, so the peers send a message only when its stamp is gone. */
static void retained_stamp_delete(struct damage_repair *r, struct bytes key)
{
    uint8_t room[RETAINED_META_KEY_MAX];
    struct bytes message, stamp;
    if (key.n > RETAINED_KEY_MAX || store_get(r->reader, STORE_RETAINED, key, &message) == OK)
        return;
    const struct bytes meta_key = retained_meta_key(room, key);
    if (store_get(r->reader, STORE_RETAINED_META, meta_key, &stamp) != OK)
        return;
    store_batch_if_starts(r->batch, STORE_RETAINED_META, meta_key, stamp);
    store_batch_del(r->batch, STORE_RETAINED_META, meta_key);
}

/* A message without a stamp would be sent to no peer. It gets the lowest one, so any other change wins. */
static void retained_stamp_restore(struct damage_repair *r, struct bytes meta_key)
{
    uint8_t room[RETAINED_META_KEY_MAX], stamp[RETAINED_META_N];
    struct bytes message, old;
    if (meta_key.n <= 2 || meta_key.n > RETAINED_META_KEY_MAX)
        return;
    struct retained_meta m = {.key = bytes_of(meta_key.p + 2, meta_key.n - 2), .stamp = 1};
    if (!bytes_eq(retained_meta_key(room, m.key), meta_key) ||
        store_get(r->reader, STORE_RETAINED, m.key, &message) != OK ||
        store_get(r->reader, STORE_RETAINED_META, meta_key, &old) == OK)
        return;
    m.node = hash_bytes(message.p, message.n, 0); /* ranks two messages that both have such a stamp */
    m.fades_ms = retained_fades_ms(0, message, 0);
    retained_meta_value(stamp, &m);
    store_batch_unless_whole(r->batch, STORE_RETAINED_META, meta_key);
    store_batch_put(r->batch, STORE_RETAINED_META, meta_key, bytes_of(stamp, sizeof stamp));
}

static void retained_repair_begin(struct damage_repair *r, const struct damaged *m)
{
    uint8_t room[STORE_KEY_MAX];
    r->compares_retained = true;
    void (*const treat)(struct damage_repair *, struct bytes) =
        m->table == STORE_RETAINED ? retained_stamp_delete : retained_stamp_restore;
    treat(r, damaged_key(m));
    for (uint32_t i = 0; i < 8 * m->key_n; i++)
        treat(r, damaged_neighbour(m, i, room));
}

/* ---- one record ---- */

void damage_repair_begin(struct damage_repair *r, const struct damaged *m)
{
    const struct admin_conf *conf = &r->env->conf;
    struct session_damage of_session = {damage_session(m->table, damaged_key(m)), m->table};
    r->stores_shared |= m->kind->copy == COPY_SHARED && !m->is_unloaded;
    if (m->kind->copy == COPY_RETAINED && conf->cluster)
        retained_repair_begin(r, m);
    if (of_session.number && (m->table == STORE_QUEUE || !m->is_unloaded))
        for (uint32_t i = 0; i < io_workers(conf->io); i++)
            shard_ask(conf->io, i, session_on_damage, &of_session);
}

/* ---- versions ---- */

/* Nodes may store one version of a ban or of a record in JSON with different bytes, so its stamp identifies
 * it. Returns 0 for other records, and if the stamp cannot be read. */
static uint64_t shared_stamp(enum store_table table, struct bytes value)
{
    if (table == STORE_BANS)
        return ban_stored_stamp(value);
    json_t *record = json_loadb((const char *)value.p, value.n, 0, NULL);
    const uint64_t stamp = (uint64_t)json_int(record, "stamp", 0);
    json_decref(record);
    return stamp;
}

static uint64_t retained_stamp(struct store_reader *reader, struct bytes key)
{
    uint8_t room[RETAINED_META_KEY_MAX];
    struct retained_meta m;
    struct bytes value;
    if (key.n > RETAINED_KEY_MAX)
        return 0;
    const struct bytes meta_key = retained_meta_key(room, key);
    return store_get(reader, STORE_RETAINED_META, meta_key, &value) == OK &&
                   retained_meta_read(&m, meta_key, value)
               ? m.stamp
               : 0;
}

/* The checksum tells which bit of the key is wrong. A retained message may be large, so only the keys that
 * have a stamp are tried. */
static void key_bit_find(struct damaged *m, struct store_reader *reader, struct bytes value)
{
    uint8_t room[STORE_KEY_MAX];
    for (uint32_t i = 0; !m->key_bit && i < 8 * m->key_n; i++) {
        const struct bytes key = damaged_neighbour(m, i, room);
        if ((m->table != STORE_RETAINED || retained_stamp(reader, key)) &&
            damage_sums_match(m->sums, m->table, key, value))
            m->key_bit = i + 1;
    }
}

void damage_version_note(struct damaged *m, struct store_reader *reader)
{
    uint8_t room[STORE_KEY_MAX];
    struct bytes value;
    if (store_damaged_get(reader, m->table, damaged_key(m), &value)) {
        m->sums = damage_sums_take(m->table, damaged_key(m), &value);
        key_bit_find(m, reader, value);
    }
    if (m->table == STORE_RETAINED)
        m->stamp = retained_stamp(reader, damaged_true_key(m, room));
    else if (m->kind->copy == COPY_SHARED && value.n)
        m->stamp = shared_stamp(m->table, value);
}

static bool has_same_version(const struct damage_repair *r, const struct damaged *m, struct bytes key,
                             uint64_t stamp)
{
    struct bytes value;
    return store_get(r->reader, m->table, key, &value) == OK &&
           (damage_sums_match(m->sums, m->table, key, value) ||
            (stamp && shared_stamp(m->table, value) == stamp));
}

/* An older version comes from a node that has missed the change. A newer one may have been made from an older
 * one, or from none. So only the same version counts. */
static bool is_shared_back(const struct damage_repair *r, const struct damaged *m)
{
    uint8_t room[STORE_KEY_MAX];
    bool is_back = has_same_version(r, m, damaged_key(m), m->stamp);
    /* Records with similar names may have one stamp. The key of a ban is a hash. */
    const uint64_t stamp = m->table == STORE_BANS ? m->stamp : 0;
    for (uint32_t i = 0; !is_back && i < 8 * m->key_n; i++)
        is_back = has_same_version(r, m, damaged_neighbour(m, i, room), stamp);
    return is_back;
}

/* Only the record itself proves a repair: a peer that has answered may lack it too. Where no copy can come
 * from, a whole record under the key is a new one, and the old one is lost. */
bool damage_is_repaired(const struct damage_repair *r, const struct damaged *m)
{
    const bool has_peers = r->env->conf.cluster != NULL;
    const enum damage_copy copy = m->kind->copy;
    uint8_t room[STORE_KEY_MAX];
    const struct bytes key = damaged_true_key(m, room);
    struct bytes value;
    if (copy == COPY_MEMBERS)
        return m->is_fetched;
    if (copy == COPY_NONE || (copy == COPY_RETAINED && !has_peers) ||
        (copy == COPY_SHARED && !has_peers && m->is_unloaded) || (copy == COPY_SESSION && m->is_unloaded))
        return false;
    if (copy == COPY_SHARED && m->is_unloaded)
        return is_shared_back(r, m);
    const enum err e = store_get(r->reader, m->table, key, &value);
    if (m->table == STORE_RETAINED && m->stamp)
        return has_same_version(r, m, key, 0) ||
               (retained_stamp(r->reader, key) >= m->stamp && e != ERR_CORRUPT);
    return e == OK || (copy == COPY_JOURNAL && e == ERR_NOTFOUND);
}

/* ---- the shared tables ---- */

static void accounts_store_all(const struct accounts *accounts, struct store_batch *batch)
{
    json_t *items = json_array(), *item;
    enum account_kind kind;
    size_t i;
    account_table_items(accounts_table(accounts), items);
    json_array_foreach (items, i, item) {
        const struct account_version v = account_item_version(item);
        if (!account_kind_parse(&kind, json_str(item, "kind")))
            continue;
        account_record_store(batch, kind, json_str(item, "name"), v.record);
        account_lineage_store(batch, kind, json_str(item, "name"), v);
    }
    json_decref(items);
}

/* Moves the records that the store lacks from `all` to the batch of the round, and empties `all`. */
static void missing_move(struct damage_repair *r, struct store_batch *all)
{
    struct store_op op;
    struct bytes value;
    for (size_t at = 0; store_batch_next(all, &at, &op);) {
        if (op.kind != STORE_PUT || store_get(r->reader, op.table, op.key, &value) == OK)
            continue;
        store_batch_unless_whole(r->batch, op.table, op.key);
        store_batch_add(r->batch, &op);
    }
    store_batch_reset(all);
}

void damage_repair_finish(struct damage_repair *r)
{
    const struct admin_env *env = r->env;
    struct store_batch all;
    if (!r->stores_shared)
        return;
    store_batch_init(&all);
    for (enum registry_kind k = 0; k < REGISTRY_KINDS; k++)
        for (uint32_t at = 0; at < registry_places(env->conf.registry, k); at++) {
            registry_record_store(&all, registry_at(env->conf.registry, k, at));
            missing_move(r, &all);
        }
    accounts_store_all(env->accounts, &all);
    switch_table_store_all(env->switches, &all);
    setting_table_store_all(env->stored_settings, &all);
    shard_ask(env->conf.io, 0, bans_store_all, &all);
    missing_move(r, &all);
    store_batch_fini(&all);
}
