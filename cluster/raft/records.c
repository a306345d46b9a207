/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/records.h"

#include "cluster/raft/wire.h"
#include "proto/base/check.h"

enum { KEY_MAX = 9, PACKED_MAX = 1024 };

static struct bytes group_key(uint8_t key[KEY_MAX], uint32_t group)
{
    key[0] = 'g';
    key[1] = (uint8_t)group;
    return bytes_of(key, 2);
}

static struct bytes peer_key(uint8_t key[KEY_MAX], uint64_t id)
{
    key[0] = 'p';
    be64_put(key + 1, id);
    return bytes_of(key, 9);
}

static struct bytes damage_key(uint8_t key[KEY_MAX], uint32_t group)
{
    key[0] = 'd';
    key[1] = (uint8_t)group;
    return bytes_of(key, 2);
}

/* The key of a record's duplicate, and the other way round. */
static struct bytes other_key(uint8_t out[KEY_MAX], struct bytes key)
{
    bytes_put(out, key);
    out[0] ^= 'a' ^ 'A';
    return bytes_of(out, key.n);
}

static void value_put(struct store_batch *b, struct bytes key, struct bytes value)
{
    uint8_t other[KEY_MAX];
    store_batch_put(b, RECORDS_TABLE, key, value);
    store_batch_put(b, RECORDS_TABLE, other_key(other, key), value);
}

static void put(struct store_batch *b, struct bytes key, const ProtobufCMessage *record)
{
    uint8_t packed[PACKED_MAX];
    CHECK(protobuf_c_message_get_packed_size(record) <= sizeof packed);
    value_put(b, key, bytes_of(packed, protobuf_c_message_pack(record, packed)));
}

/* Whether the duplicates are up to date. They are not if an older release has written the file last. */
static bool has_duplicates(struct store_reader *reader)
{
    struct bytes value;
    if (store_get(reader, RECORDS_TABLE, bytes_str("n"), &value) != OK)
        return true; /* an outdated duplicate of this record has an old generation, which witness.h notices */
    RaftNodeRecord *w = raft_node_record__unpack(NULL, value.n, value.p);
    const bool has = w && w->has_duplicates;
    if (w)
        raft_node_record__free_unpacked(w, NULL);
    return has;
}

/* A record whose key is damaged is not found, so the duplicate is read in that case too. */
static enum err value_get(struct store_reader *reader, struct bytes key, struct bytes *value)
{
    uint8_t other[KEY_MAX];
    const enum err e = store_get(reader, RECORDS_TABLE, key, value);
    if (e != ERR_CORRUPT && e != ERR_NOTFOUND)
        return e;
    const enum err second = store_get(reader, RECORDS_TABLE, other_key(other, key), value);
    if (second == OK)
        return has_duplicates(reader) ? OK : ERR_CORRUPT;
    return second == ERR_NOTFOUND ? e : second;
}

/* Returns the unpacked record, which the caller frees, or NULL with the reason in *e. */
static void *get(struct store_reader *reader, struct bytes key, const ProtobufCMessageDescriptor *type,
                 enum err *e)
{
    struct bytes value;
    *e = value_get(reader, key, &value);
    if (*e != OK)
        return NULL;
    ProtobufCMessage *record = protobuf_c_message_unpack(type, NULL, value.n, value.p);
    *e = record ? OK : ERR_CORRUPT;
    return record;
}

enum err record_restore(struct store_batch *b, struct store_reader *reader, struct bytes key)
{
    uint8_t other[KEY_MAX];
    struct bytes value;
    const enum err e = key.n && key.n <= KEY_MAX
                           ? store_get(reader, RECORDS_TABLE, other_key(other, key), &value)
                           : ERR_NOTFOUND;
    if (e == OK)
        store_batch_put(b, RECORDS_TABLE, key, value);
    else if (e == ERR_NOTFOUND)
        store_batch_del(b, RECORDS_TABLE, key);
    return e == ERR_NOTFOUND ? OK : e;
}

bool records_may_be_lost(struct store_reader *reader, uint32_t groups,
                         bool (*may_lack)(void *ctx, struct bytes prefix), void *ctx)
{
    uint8_t room[KEY_MAX], other[KEY_MAX];
    if (!has_duplicates(reader))
        return may_lack(ctx, bytes_of(NULL, 0));
    for (uint32_t i = 0; i < 2 * groups; i++) {
        const struct bytes key = i % 2 ? damage_key(room, i / 2) : group_key(room, i / 2);
        if (may_lack(ctx, key) && may_lack(ctx, other_key(other, key)))
            return true;
    }
    return may_lack(ctx, bytes_str("p")) && may_lack(ctx, bytes_str("P"));
}

void node_record_put(struct store_batch *b, const struct node_record *r)
{
    RaftNodeRecord w = RAFT_NODE_RECORD__INIT;
    w.format = RECORDS_FORMAT;
    w.id = r->id;
    w.groups = r->groups;
    w.generation = r->generation;
    w.last_copy = r->last_copy;
    w.is_founded = r->is_founded;
    w.has_duplicates = true;
    w.log_boot = r->log_boot;
    w.former_id = r->former_id;
    w.rolled_back = r->rolled_back;
    put(b, bytes_str("n"), &w.base);
}

enum err node_record_get(struct store_reader *reader, struct node_record *out)
{
    enum err e;
    RaftNodeRecord *w = get(reader, bytes_str("n"), &raft_node_record__descriptor, &e);
    if (!w)
        return e;
    *out = (struct node_record){w->id,         w->groups,   w->generation, w->last_copy,
                                w->is_founded, w->log_boot, w->former_id,  w->rolled_back};
    e = w->format > RECORDS_FORMAT ? ERR_VERSION : w->id ? OK : ERR_CORRUPT;
    raft_node_record__free_unpacked(w, NULL);
    return e;
}

void group_record_put(struct store_batch *b, uint32_t group, const struct group_record *r)
{
    uint8_t key[KEY_MAX], config[CONFIG_BYTES_MAX];
    uint64_t ended[GROUP_ENDED_MAX], terms[2 * GROUP_TERMS_MAX];
    RaftGroupRecord w = RAFT_GROUP_RECORD__INIT;
    w.group_id = r->identity.id;
    w.founded_ms = r->identity.founded_ms;
    w.recoveries = r->identity.recoveries;
    w.term = r->term;
    w.voted_for = r->voted_for;
    w.copy = r->copy;
    w.base_index = r->base;
    w.base_term = r->base_term;
    w.last_index = r->last_index;
    w.applied = r->applied;
    w.config = wire_data(group_config_encode(&r->config, config));
    w.config_index = r->config_index;
    w.ended = memcpy(ended, r->ended, sizeof ended);
    while (w.n_ended < GROUP_ENDED_MAX && ended[w.n_ended])
        w.n_ended++;
    w.terms = terms;
    for (const struct log_position *t = r->terms; t < r->terms + GROUP_TERMS_MAX && t->term; t++) {
        terms[w.n_terms++] = t->index;
        terms[w.n_terms++] = t->term;
    }
    w.promised_index = r->promised.index;
    w.promised_term = r->promised.term;
    w.is_salvaged = r->is_salvaged;
    put(b, group_key(key, group), &w.base);
}

enum err group_record_get(struct store_reader *reader, uint32_t group, struct group_record *out)
{
    uint8_t key[KEY_MAX];
    enum err e;
    *out = (struct group_record){0};
    RaftGroupRecord *w = get(reader, group_key(key, group), &raft_group_record__descriptor, &e);
    if (!w)
        return e == ERR_NOTFOUND ? OK : e;
    out->identity = (struct group_identity){w->group_id, w->founded_ms, w->recoveries};
    out->term = w->term;
    out->voted_for = w->voted_for;
    out->copy = w->copy;
    out->base = w->base_index;
    out->base_term = w->base_term;
    out->last_index = w->last_index;
    out->applied = w->applied;
    out->config_index = w->config_index;
    for (size_t i = 0; i < w->n_ended && i < GROUP_ENDED_MAX; i++)
        out->ended[i] = w->ended[i];
    for (size_t i = 0; i < w->n_terms / 2 && i < GROUP_TERMS_MAX; i++)
        out->terms[i] = (struct log_position){w->terms[2 * i], w->terms[2 * i + 1]};
    out->promised = (struct log_position){w->promised_index, w->promised_term};
    out->is_salvaged = w->is_salvaged;
    if (out->copy && !(group_config_decode(&out->config, wire_bytes(w->config)) && out->base &&
                       out->base <= out->applied && out->applied <= out->last_index))
        e = ERR_CORRUPT;
    raft_group_record__free_unpacked(w, NULL);
    return e;
}

uint64_t group_record_term(const struct group_record *r, uint64_t index)
{
    for (const struct log_position *t = r->terms; t < r->terms + GROUP_TERMS_MAX; t++) {
        if (t->index <= index)
            return t->term;
    }
    return 0;
}

bool is_peer_record_key(struct bytes key)
{
    return key.n == 9 && (key.p[0] == 'p' || key.p[0] == 'P');
}

void peer_record_put(struct store_batch *b, const struct peer_record *r)
{
    uint8_t key[KEY_MAX];
    uint64_t boots[EARLIER_BOOTS_MAX];
    RaftPeerRecord w = RAFT_PEER_RECORD__INIT;
    w.boot = r->boot;
    w.generation = r->generation;
    w.is_stale = r->is_stale;
    w.contact_generation = r->contact_generation;
    w.earlier_boots = memcpy(boots, r->earlier_boots, sizeof boots);
    while (w.n_earlier_boots < EARLIER_BOOTS_MAX && boots[w.n_earlier_boots])
        w.n_earlier_boots++;
    put(b, peer_key(key, r->id), &w.base);
}

enum err peer_record_get(struct store_reader *reader, uint64_t id, struct peer_record *out)
{
    uint8_t key[KEY_MAX];
    enum err e;
    RaftPeerRecord *w = get(reader, peer_key(key, id), &raft_peer_record__descriptor, &e);
    if (!w)
        return e;
    *out = (struct peer_record){id, w->boot, w->generation, w->is_stale, w->contact_generation, {0}};
    for (size_t i = 0; i < w->n_earlier_boots && i < EARLIER_BOOTS_MAX; i++)
        out->earlier_boots[i] = w->earlier_boots[i];
    raft_peer_record__free_unpacked(w, NULL);
    return OK;
}

void damage_record_put(struct store_batch *b, uint32_t group, uint32_t copy, struct bytes gaps)
{
    uint8_t key[KEY_MAX];
    struct buffer value = {0};
    be32_put(buffer_add(&value, COPY_PREFIX_BYTES), copy);
    buffer_put(&value, gaps);
    value_put(b, damage_key(key, group), buffer_bytes(&value));
    buffer_fini(&value);
}

void damage_record_del(struct store_batch *b, uint32_t group)
{
    uint8_t key[KEY_MAX], other[KEY_MAX];
    store_batch_del(b, RECORDS_TABLE, damage_key(key, group));
    store_batch_del(b, RECORDS_TABLE, other_key(other, damage_key(key, group)));
}

enum err damage_record_get(struct store_reader *reader, uint32_t group, uint32_t copy, struct buffer *gaps)
{
    uint8_t key[KEY_MAX];
    struct bytes value;
    const enum err e = value_get(reader, damage_key(key, group), &value);
    if (e != OK)
        return e;
    if (value.n < COPY_PREFIX_BYTES || be32_get(value.p) != copy)
        return ERR_NOTFOUND;
    buffer_put(gaps, bytes_of(value.p + COPY_PREFIX_BYTES, value.n - COPY_PREFIX_BYTES));
    return OK;
}
