/* SPDX-License-Identifier: Apache-2.0 */
#include "node/damage/damage_list.h"

#include "proto/base/mem.h"

#include <sodium.h>
#include <stdlib.h>

/* The stored list is [{"table", "key": in hex, "client_id", "found", "key_bit", "stored_sum",
 * "computed_sum", "stamp", "unloaded"}]. */

/* ---- one record ---- */

struct bytes damaged_neighbour(const struct damaged *m, uint32_t number, uint8_t room[STORE_KEY_MAX])
{
    memcpy(room, m->key, m->key_n);
    room[number / 8] ^= (uint8_t)(1u << number % 8);
    return bytes_of(room, m->key_n);
}

struct bytes damaged_true_key(const struct damaged *m, uint8_t room[STORE_KEY_MAX])
{
    return m->key_bit && m->key_bit <= 8 * m->key_n ? damaged_neighbour(m, m->key_bit - 1, room)
                                                    : damaged_key(m);
}

static json_t *damaged_key_hex(const struct damaged *m)
{
    char hex[2 * STORE_KEY_MAX + 1];
    return json_string(sodium_bin2hex(hex, sizeof hex, m->key, m->key_n));
}

json_t *damaged_row(const struct damaged *m, struct store_reader *r)
{
    struct bytes value;
    const struct bytes subject =
        m->client_id ? bytes_str(m->client_id) : damage_subject(m->kind, damaged_key(m));
    const bool is_stored = !m->key_n || store_get(r, m->table, damaged_key(m), &value) == ERR_CORRUPT;
    return json_pack("{ss ss so* so so sb sb}", "table", store_table_name(m->table), "kind", m->kind->name,
                     "subject", subject.n ? json_of_bytes(subject) : NULL, "key", damaged_key_hex(m),
                     "found_at", json_of_time(m->found_ms), "in_store", is_stored, "restricts_access",
                     m->kind->closes != 0);
}

/* ---- the list ---- */

struct damaged *damage_list_find(const struct damage_list *l, enum store_table table, struct bytes key)
{
    for (uint32_t i = 0; i < l->n; i++)
        if (l->v[i].table == table && bytes_eq(damaged_key(&l->v[i]), key))
            return &l->v[i];
    return NULL;
}

struct damaged *damage_list_add(struct damage_list *l, enum store_table table, struct bytes key)
{
    const struct damage_kind *kind = damage_kind_of(table, key);
    if (key.n && l->n >= (kind->closes ? 2u : 1u) * DAMAGE_LIST_MAX)
        return NULL;
    l->v = mem_room(l->v, l->n, &l->cap, sizeof *l->v);
    struct damaged *m = &l->v[l->n++];
    *m = (struct damaged){.table = table, .key_n = key.n, .kind = kind};
    bytes_put(m->key, key);
    return m;
}

void damage_list_sweep(struct damage_list *l)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < l->n; i++) {
        if (l->v[i].is_ending)
            free(l->v[i].client_id);
        else
            memmove(&l->v[kept++], &l->v[i], sizeof *l->v);
    }
    l->n = kept;
}

void damage_list_fini(struct damage_list *l)
{
    for (uint32_t i = 0; i < l->n; i++)
        free(l->v[i].client_id);
    free(l->v);
}

/* ---- the store ---- */

static void damaged_load(struct damage_list *l, const json_t *o)
{
    uint8_t key[STORE_KEY_MAX];
    size_t n = 0;
    const struct bytes hex = json_bytes(o, "key");
    const int64_t table = json_int(o, "table", -1);
    if (table < 0 || table >= STORE_TABLES || !hex.n ||
        sodium_hex2bin(key, sizeof key, (const char *)hex.p, hex.n, NULL, &n, NULL) != 0)
        return;
    struct damaged *m = damage_list_add(l, (enum store_table)table, bytes_of(key, n));
    if (!m)
        return;
    m->client_id = json_str(o, "client_id") ? mem_text(json_str(o, "client_id")) : NULL;
    m->found_ms = (uint64_t)json_int(o, "found", 0);
    m->key_bit = (uint32_t)json_int(o, "key_bit", 0);
    m->sums = (struct damage_sums){(uint32_t)json_int(o, "stored_sum", 0),
                                   (uint32_t)json_int(o, "computed_sum", 0)};
    m->stamp = (uint64_t)json_int(o, "stamp", 0);
    m->is_unloaded = json_bool(o, "unloaded", true);
}

void damage_list_load(struct damage_list *l, struct bytes value)
{
    json_t *all = json_loadb((const char *)value.p, value.n, 0, NULL);
    for (size_t i = 0; i < json_array_size(all); i++)
        damaged_load(l, json_array_get(all, i));
    json_decref(all);
}

void damage_list_store(const struct damage_list *l, struct store_batch *batch)
{
    json_t *all = json_array();
    size_t n;
    for (uint32_t i = 0; i < l->n; i++) {
        const struct damaged *m = &l->v[i];
        if (m->key_n && !m->is_ending)
            json_push(all,
                      json_pack("{si so so* sI si sI sI sI sb}", "table", m->table, "key", damaged_key_hex(m),
                                "client_id", m->client_id ? json_of_str(m->client_id) : NULL, "found",
                                (json_int_t)m->found_ms, "key_bit", m->key_bit, "stored_sum",
                                (json_int_t)m->sums.stored, "computed_sum", (json_int_t)m->sums.computed,
                                "stamp", (json_int_t)m->stamp, "unloaded", m->is_unloaded));
    }
    char *text = json_text(all, &n);
    if (json_array_size(all))
        store_batch_put(batch, STORE_META, bytes_str(DAMAGE_LIST_KEY), bytes_of(text, n));
    else
        store_batch_del(batch, STORE_META, bytes_str(DAMAGE_LIST_KEY));
    free(text);
    json_decref(all);
}
