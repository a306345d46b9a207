/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/roster.h"

#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "storage/walk.h"

#include <stdlib.h>

enum {
    VERSION = 1,
    FLAG_BARE = 1,
    FLAG_FORMAT_2 = 2,
    FLAG_RUNS_0_4 = 4,
    FLAG_MAY_RUN_0_4 = 8,
    FLAG_OWNER_KINDS = 16,
    FLAG_OTHER_ACL = 32,
    HEAD_N = 3 + 8 + NET_ADDR_N,
    KEY_MAX = 32
};

static const char prefix[] = "member/";

static struct bytes key_put(uint8_t buf[KEY_MAX], const struct node_id *id)
{
    uint8_t *end = bytes_put(bytes_put(buf, bytes_str(prefix)), node_id_bytes(id));
    return bytes_of(buf, (uint32_t)(end - buf));
}

/* Into a batch: both lists, since it has to hold in the end. */
static void record_put(struct shard *sh, const struct roster_entry *e)
{
    uint8_t key[KEY_MAX], value[HEAD_N + MEMBER_NAME_MAX], *p = value;
    *p++ = VERSION;
    *p++ = (uint8_t)e->number;
    *p++ = (e->is_bare ? FLAG_BARE : 0) | (e->reads_format_2 ? FLAG_FORMAT_2 : 0) |
           (e->runs_0_4 ? FLAG_RUNS_0_4 : 0) | (e->is_seen_before_0_4 ? 0 : FLAG_MAY_RUN_0_4) |
           (e->has_owner_kinds ? FLAG_OWNER_KINDS : 0) | (e->has_other_acl ? FLAG_OTHER_ACL : 0);
    p = bytes_put(net_addr_put(be64_put(p, e->epoch), &e->addr), bytes_str(e->name));
    struct bytes k = key_put(key, &e->id), v = bytes_of(value, (uint32_t)(p - value));
    persist_put(sh, STORE_META, k, v);
}

void roster_put(struct shard *sh, void *arg)
{
    record_put(sh, arg);
    persist_hurry(sh);
    free(arg);
}

void roster_del(struct shard *sh, void *arg)
{
    const struct roster_entry *e = arg;
    uint8_t key[KEY_MAX];
    persist_del(sh, STORE_META, key_put(key, &e->id));
    persist_hurry(sh);
    free(arg);
}

const struct roster_entry *node_roster(const struct node *n, uint32_t number)
{
    return &n->roster[number];
}

uint32_t roster_number(struct node *n, const struct node_id *id)
{
    uint32_t vacant = PEERS_MAX;
    for (uint32_t i = PEERS_MAX; i-- > 0;) {
        if (node_id_eq(&n->roster[i].id, id))
            return i;
        if (node_id_is_zero(&n->roster[i].id))
            vacant = i;
    }
    if (vacant == PEERS_MAX)
        return PEERS_MAX;
    n->roster[vacant] = (struct roster_entry){.id = *id, .number = vacant};
    n->peers.ids[vacant] = *id;
    record_put(n->shards[0], &n->roster[vacant]);
    return vacant;
}

/* One record; false: it is damaged, or of a later version of the program. */
static bool entry_take(struct node *n, struct bytes key, struct bytes value)
{
    struct roster_entry e = {0};
    const uint32_t prefix_n = sizeof prefix - 1;
    if (value.n < HEAD_N || value.n >= HEAD_N + MEMBER_NAME_MAX || value.p[0] != VERSION ||
        value.p[1] >= PEERS_MAX || !node_id_read(&e.id, bytes_of(key.p + prefix_n, key.n - prefix_n)) ||
        !net_addr_read(&e.addr, bytes_of(value.p + 3 + 8, NET_ADDR_N)))
        return false;
    e.number = value.p[1];
    e.is_bare = value.p[2] & FLAG_BARE;
    e.reads_format_2 = value.p[2] & FLAG_FORMAT_2;
    e.runs_0_4 = value.p[2] & FLAG_RUNS_0_4;
    e.is_seen_before_0_4 = !(value.p[2] & FLAG_MAY_RUN_0_4);
    e.has_owner_kinds = value.p[2] & FLAG_OWNER_KINDS;
    e.has_other_acl = value.p[2] & FLAG_OTHER_ACL;
    e.epoch = be64_get(value.p + 3);
    memcpy(e.name, value.p + HEAD_N, value.n - HEAD_N);
    if (!node_id_is_zero(&n->roster[e.number].id))
        return false;
    n->roster[e.number] = e;
    n->peers.ids[e.number] = e.id;
    peers_set_formats(&n->peers, e.number, e.reads_format_2, e.runs_0_4);
    peers_bit_set(&n->peers.seen_before_0_4, e.number, e.is_seen_before_0_4);
    peers_bit_set(&n->peers.other_acl, e.number, e.has_other_acl);
    peers_bit_set(&n->peers.never_linked, e.number, !e.epoch);
    peers_bit_set(&n->peers.trusting_prefixes, e.number, roster_entry_may_trust_prefixes(&e));
    return true;
}

enum err roster_load(struct node *n)
{
    struct store_walk w = {.table = STORE_META, .prefix = bytes_str(prefix)};
    enum err e = store_look_begin(&w.reader, n->conf.store);
    if (e != OK)
        return e;
    while (store_walk_next(&w))
        if (w.result != OK || !entry_take(n, w.key, w.value))
            LOG(n->conf.log, LOG_ERROR, "store damaged member skipped");
    store_look_end(w.reader);
    return OK;
}
