/* SPDX-License-Identifier: Apache-2.0 */
/* The table of entries, their schedule, and the newest record of each. */
#include "node/presence/presence_i.h"

#include "node/core/conn_i.h"
#include "node/core/session/persist.h"
#include "node/core/session/session_tenant.h"
#include "proto/base/hash.h"

static_assert((int)PRESENCE_TOPIC_MAX <= (int)RETAINED_PREFIX_MAX, "the key of a record is its topic");

struct bytes presence_conn_topic(uint8_t room[PRESENCE_TOPIC_MAX], const struct conn *c)
{
    const struct session *s = c->session;
    if (!s || c->is_tunnel || c->settings->is_internal || connect_id_is_assigned(session_own_id(s)))
        return bytes_of(room, 0);
    return presence_topic(room, session_tenant(s), session_own_id(s));
}

static uint32_t topic_hash(const struct presence *p, struct bytes topic)
{
    return (uint32_t)hash_bytes(topic.p, topic.n, p->shard->node->conf.seed);
}

struct presence_entry *presence_entry_find(const struct presence *p, struct bytes topic)
{
    const uint32_t hash = topic_hash(p, topic);
    struct presence_entry *e;
    for (uint32_t at = 0; (e = ptrslots_probe(ptrtab_slots(&p->entries), hash, &at));)
        if (bytes_eq(presence_entry_topic(e), topic))
            return e;
    return NULL;
}

struct presence_entry *presence_entry_get(struct presence *p, struct bytes topic)
{
    struct presence_entry *e = presence_entry_find(p, topic);
    if (e)
        return e;
    e = mem_alloc(sizeof *e + topic.n);
    *e = (struct presence_entry){.hash = topic_hash(p, topic), .topic_n = (uint16_t)topic.n};
    list_init(&e->link);
    bytes_put(e->topic, topic);
    ptrtab_add(&p->entries, e);
    return e;
}

void presence_entry_free(struct presence_entry *e)
{
    list_del(&e->link);
    free(e->end);
    free(e->unstored);
    free(e);
}

void presence_entry_hurry(struct presence *p, struct presence_entry *e)
{
    if (e->due_ms)
        list_del(&e->link);
    e->due_ms = 0;
    if (list_is_empty(&e->link))
        list_push(&p->ready, &e->link);
}

void presence_entry_hold(struct presence *p, struct presence_entry *e)
{
    if (!list_is_empty(&e->link))
        return;
    e->due_ms = p->shard->now_ms + PRESENCE_HOLD_MS;
    list_push(&p->held, &e->link);
}

void presence_entry_keep(struct presence *p, struct presence_entry *e, struct retained_change *c,
                         const struct presence_newest *before)
{
    struct shard *sh = p->shard;
    struct node *n = sh->node;
    e->failures = (uint32_t)sh->counters.v[C_STORE_FAILURES];
    free(e->unstored);
    e->unstored = c;
    e->given = n->retained_given[sh->number];
    if (c->record_n && !before->is_record && !e->is_added) {
        e->is_added = true;
        __atomic_add_fetch(&n->presence.records_max, 1, __ATOMIC_RELAXED);
    }
    presence_entry_hold(p, e);
}

/* Copies the stored message into p->row, because publishing reads the store too. */
static struct presence_newest stored_read(struct presence *p, struct bytes topic)
{
    struct store_reader *reader = p->shard->reader;
    struct retained_meta meta = {0};
    uint8_t room[RETAINED_META_KEY_MAX];
    struct bytes value;
    if (!reader || store_read_begin(reader) != OK)
        return (struct presence_newest){0};
    if (store_peek(reader, STORE_RETAINED, topic, &value) == OK)
        buffer_put(&p->row, value);
    const struct bytes key = retained_meta_key(room, topic);
    const bool has_meta = p->shard->node->conf.is_clustered &&
                          store_peek(reader, STORE_RETAINED_META, key, &value) == OK &&
                          retained_meta_read(&meta, key, value);
    store_read_end(reader);
    return has_meta ? (struct presence_newest){.stamp = meta.stamp, .writer = meta.node}
                    : (struct presence_newest){0};
}

/* A single node stores no stamps. */
static uint64_t stamp_of_json(struct bytes json)
{
    struct presence_record r;
    struct presence_room room;
    if (!presence_record_parse(json, &r, &room) || r.version >= HLC_STAMP_MAX >> (PRESENCE_VERSION_SHIFT + 1))
        return 0;
    return (r.version << PRESENCE_VERSION_SHIFT) + (r.is_online ? 0 : PRESENCE_RANK_PRESUMED);
}

struct presence_newest presence_newest(struct presence *p, const struct presence_entry *e)
{
    const struct retained_change *c = e->unstored;
    p->row.n = 0;
    if (c)
        buffer_put(&p->row, presence_change_row(c));
    struct presence_newest n = c ? (struct presence_newest){.stamp = c->stamp, .writer = c->node}
                                 : stored_read(p, presence_entry_topic(e));
    n.is_record = presence_head_read(buffer_bytes(&p->row), p->shard->wall_ms, &n.head);
    if (n.is_record && !n.stamp)
        n.stamp = stamp_of_json(n.head.json);
    return n;
}

/* The change itself spares a read, unless the store may not have it. */
struct presence_newest presence_entry_settle(struct presence *p, struct presence_entry *e)
{
    struct shard *sh = p->shard;
    const struct presence_newest n = presence_newest(p, e);
    if (sh->node->retained_done[sh->number] < e->given) {
        persist_hurry(sh);
        return n;
    }
    const bool is_in_doubt =
        e->unstored && (e->may_be_deleted || e->failures != (uint32_t)sh->counters.v[C_STORE_FAILURES]);
    free(e->unstored);
    e->unstored = NULL;
    if (e->is_added)
        __atomic_add_fetch(&sh->node->presence.added, 1, __ATOMIC_RELAXED);
    e->is_added = e->may_be_deleted = false;
    return is_in_doubt ? presence_newest(p, e) : n;
}
