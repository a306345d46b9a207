/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/identity.h"

#include "node/mesh/own_store.h"
#include "node/mesh/peer_stores.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

enum { MET_MS = 30000 /* a node that is refused calls again more often than this */ };
enum { OUTDATED_NOTICE_MS = 24 * 3600 * 1000 };

static const struct partition_key *own_key(const struct mesh *m)
{
    return &node_conf(m->node)->partitions.key;
}

static bool is_recent(const struct mesh *m, uint64_t met_ms)
{
    return met_ms && m->now_ms - met_ms < MET_MS;
}

static void restart(const struct mesh *m, const struct mesh_restart *how)
{
    if (m->conf.restart)
        m->conf.restart(m->conf.restart_ctx, how);
}

void identity_init(struct mesh *m)
{
    m->start = hash_u64(m->conf.seed, 13) | 1;
    m->cluster_id = m->conf.cluster_id;
    m->merging_met_ms = m->cluster_id.has_moved ? m->now_ms : 0; /* its former peers may have yet to follow */
    members_tag_merge(m->members, m->cluster_id.tag);
}

struct bytes identity_hello_put(struct mesh *m, struct rpc_hello h)
{
    uint8_t room[NODE_RUNS_BYTES_MAX];
    struct node_runs runs;
    node_runs_get(m->node, &runs);
    h.runs = node_runs_put(room, &runs);
    h.partition_key = bytes_of(own_key(m)->b, sizeof own_key(m)->b);
    h.is_key_stored = peers_get(&m->view->is_key_stored);
    h.tag = members_tag(m->members);
    h.merged_id = m->cluster_id.merged_id;
    h.start = m->start;
    h.up_ms = m->now_ms - m->start_ms;
    rpc_buf_reset(&m->scratch);
    rpc_hello_put(&m->scratch, &h);
    return rpc_buf_bytes(&m->scratch);
}

void mesh_tag_merge(struct mesh *m, struct cluster_tag tag)
{
    members_tag_merge(m->members, tag);
}

void identity_tick(struct mesh *m)
{
    const struct cluster_tag tag = members_tag(m->members);
    if (tag.id == m->cluster_id.tag.id && tag.has_sessions == m->cluster_id.tag.has_sessions)
        return;
    m->cluster_id.tag = tag;
    mesh_call(m, 0, cluster_id_store, free, mem_dup(&m->cluster_id, sizeof m->cluster_id));
}

/* ---- other clusters ---- */

/* MESH_STRANGERS_MAX: none has the address. */
static uint32_t stranger_index(const struct mesh *m, const struct net_addr *at)
{
    uint32_t i = 0;
    while (i < MESH_STRANGERS_MAX && !(m->strangers[i].met_ms && net_addr_eq(&m->strangers[i].at, at)))
        i++;
    return i;
}

static void stranger_note(struct mesh *m, const struct stranger *s)
{
    const uint32_t known = stranger_index(m, &s->at);
    uint32_t oldest = 0;
    for (uint32_t i = 1; i < MESH_STRANGERS_MAX; i++)
        oldest = m->strangers[i].met_ms < m->strangers[oldest].met_ms ? i : oldest;
    m->strangers[known < MESH_STRANGERS_MAX ? known : oldest] = *s;
}

static void strangers_forget(struct mesh *m, uint64_t cluster)
{
    for (struct stranger *s = m->strangers; s < m->strangers + MESH_STRANGERS_MAX; s++)
        s->met_ms = s->tag.id == cluster ? 0 : s->met_ms;
}

bool identity_is_stranger(const struct mesh *m, const struct net_addr *at)
{
    const uint32_t i = stranger_index(m, at);
    return i < MESH_STRANGERS_MAX && is_recent(m, m->strangers[i].met_ms);
}

/* The stranger is stored as a member, so that the node finds its new cluster without a seed. */
static void cluster_move(struct mesh *m, const struct stranger *s, uint64_t merged_id, bool has_backup)
{
    struct peer *p = m->conf.restart ? peer_get(m, &s->id) : NULL;
    if (!p)
        return;
    p->addr = s->addr;
    memcpy(p->name, s->name, sizeof p->name);
    peer_note(m, p);
    restart(m, &(struct mesh_restart){.key = s->key,
                                      .cluster = {.tag = s->tag,
                                                  .merged_id = merged_id,
                                                  .has_moved = true,
                                                  .is_moving = true,
                                                  .has_backup = has_backup}});
}

enum err mesh_merge(struct mesh *m, const struct net_addr *stranger)
{
    const uint32_t i = stranger_index(m, stranger);
    if (i == MESH_STRANGERS_MAX)
        return ERR_NOTFOUND;
    if (!m->hold_until_ms)
        return ERR_AGAIN;
    cluster_move(m, &m->strangers[i], members_tag(m->members).id, true);
    return OK;
}

/* Whether the nodes of cluster a move to b by themselves. */
static bool gives_way(struct cluster_tag a, struct cluster_tag b)
{
    return !a.has_sessions && (b.has_sessions || b.id < a.id);
}

static const char *stranger_meet(const struct wire *w, const struct rpc_hello *h,
                                 const struct partition_key *key)
{
    struct mesh *m = w->mesh;
    const struct cluster_tag own = members_tag(m->members);
    struct stranger s = {.at = w->side == WIRE_DIALED ? w->addr : h->address,
                         .id = h->node_id,
                         .addr = h->address,
                         .tag = h->tag,
                         .key = *key,
                         .met_ms = m->now_ms};
    snprintf(s.name, sizeof s.name, "%.*s", (int)h->name.n, (const char *)h->name.p);
    if (h->merged_id == own.id || gives_way(own, h->tag)) {
        cluster_move(m, &s, h->merged_id == own.id ? own.id : 0, false);
        return "this node starts again as a member of its cluster";
    }
    if (m->cluster_id.merged_id == h->tag.id || gives_way(h->tag, own)) {
        m->merging_met_ms = m->now_ms;
        return "it has yet to start again as a member of this cluster";
    }
    stranger_note(m, &s);
    return "its sessions were stored by another cluster";
}

static const char *key_conflict(struct mesh *m, const struct rpc_hello *h, const struct partition_key *key)
{
    if (!(h->features & RPC_FEATURE_PARTITIONS) || !node_conf(m->node)->partitions.count ||
        !memcmp(key, own_key(m), sizeof *key))
        return NULL;
    if (!h->is_key_stored)
        return "it has yet to adopt the partition key, which release 0.2.0 cannot do after a change of "
               "cluster.name";
    if (peers_get(&m->view->is_key_stored))
        return "its sessions were stored by another cluster";
    restart(m, &(struct mesh_restart){.key = *key});
    return "this node starts again with its partition key";
}

const char *identity_cluster_conflict(const struct wire *w, const struct rpc_hello *h)
{
    struct mesh *m = w->mesh;
    struct partition_key key = partition_key_of_name(m->conf.cluster);
    if (!bytes_eq(h->cluster, bytes_str(m->conf.cluster)))
        return "it belongs to another cluster";
    if (h->partition_key.n == sizeof key.b)
        bytes_put(key.b, h->partition_key);
    const char *conflict = cluster_tags_differ(members_tag(m->members), h->tag) ? stranger_meet(w, h, &key)
                                                                                : key_conflict(m, h, &key);
    if (conflict)
        return conflict;
    members_tag_merge(m->members, h->tag);
    strangers_forget(m, h->merged_id);
    return NULL;
}

/* ---- other nodes with one id ---- */

const char *identity_node_conflict(struct mesh *m, const struct rpc_hello *h)
{
    static const struct peer unknown;
    const struct peer *found = peer_find(m, &h->node_id), *p = found ? found : &unknown;
    const struct member *mb = members_find(m->members, &h->node_id);
    struct rpc_bye bye = {.epoch = mb && mb->epoch > p->epoch ? mb->epoch : p->epoch,
                          .address = found ? p->addr : h->address};
    const bool is_clone = p->wire && !net_addr_eq(&p->addr, &h->address);
    /* Of two connections with one run, a PING on the first may overtake the HELLO on the second. */
    const struct node_run *lacked =
        is_clone || (p->wire && p->start == h->start) ? NULL : peer_stores_judge(m, h);
    uint8_t run[NODE_RUN_BYTES];
    const char *conflict = NULL;
    if (is_clone) {
        bye.reason = RPC_BYE_CLONE;
        conflict = "another node that runs has its id";
    } else if (lacked) {
        bye.reason = RPC_BYE_RESTORED;
        bye.run = node_run_put(run, lacked);
        conflict = "its data directory is from a snapshot";
    } else if (h->epoch < bye.epoch || (h->epoch == p->epoch && h->start != p->start)) {
        bye.reason = RPC_BYE_OUTDATED;
        conflict = "a node that has started anew since";
    }
    rpc_buf_reset(&m->scratch);
    rpc_bye_put(&m->scratch, &bye);
    return conflict;
}

bool mesh_has_other_start(struct mesh *m, const struct node_id *id, uint64_t epoch)
{
    const struct peer *p = peer_find(m, id);
    return p && p->wire && p->epoch != epoch;
}

static void clone_note(struct mesh *m, const struct net_addr *addr, bool is_first)
{
    char text[NET_ADDR_TEXT_N];
    const bool was_met = is_recent(m, m->clone_met_ms);
    if (!was_met)
        LOG(m->conf.log, LOG_ERROR,
            "cluster another node has the id of this one address=%s what=\"stop the node whose data "
            "directory "
            "is a copy, and start it with an empty one\"",
            net_addr_text(text, addr));
    m->clone = (struct mesh_clone_info){*addr, is_first || (was_met && m->clone.is_first)};
    m->clone_met_ms = m->now_ms;
    /* One refusal proves nothing: a node that has moved is refused until its former link is found silent. */
    const bool is_proven = m->has_met_original || m->now_ms - m->clone_refused_ms > 3ull * m->conf.silent_ms;
    if (m->is_clone || m->had_contact || !m->clone_refused_ms || !is_proven)
        return;
    m->is_clone = true;
    LOG(m->conf.log, LOG_ERROR,
        "cluster node stays out what=\"it is a clone, and calls no node before its next start\"");
}

bool identity_on_own_id(struct mesh *m, const struct rpc_hello *h)
{
    if (h->start == m->start)
        return false;
    const bool is_older = h->up_ms > m->now_ms - m->start_ms;
    m->has_met_original |= is_older;
    clone_note(m, &h->address, is_older);
    return true;
}

void identity_on_bye(struct mesh *m, const struct rpc_bye *bye)
{
    if (identity_is_void(m))
        return;
    if (bye->reason == RPC_BYE_CLONE) {
        m->clone_refused_ms = m->clone_refused_ms ? m->clone_refused_ms : m->now_ms;
        clone_note(m, &bye->address, true);
    }
    if (bye->reason == RPC_BYE_RESTORED)
        own_store_on_refusal(m, bye->run);
    if (bye->reason != RPC_BYE_OUTDATED || bye->epoch < m->conf.epoch || bye->epoch > UINT32_MAX)
        return;
    LOG(m->conf.log, LOG_WARNING,
        "cluster data directory is older than the last start boot=%llu known=%llu what=\"the node starts "
        "again\"",
        (unsigned long long)m->conf.epoch, (unsigned long long)bye->epoch);
    restart(m, &(struct mesh_restart){.epoch_above = bye->epoch, .key = *own_key(m)});
}

bool identity_is_taken(const struct mesh *m)
{
    for (uint32_t i = 0; i < m->peers_end; i++)
        if (peer_is_reachable(m->peers[i]))
            return false;
    return m->is_clone || (m->clone.is_first && is_recent(m, m->clone_met_ms));
}

bool identity_is_void(const struct mesh *m)
{
    return m->is_clone || m->is_outdated;
}

void identity_info(const struct mesh *m, struct mesh_info *out)
{
    out->tag = members_tag(m->members);
    out->awaits_merge = is_recent(m, m->merging_met_ms);
    for (const struct stranger *s = m->strangers; s < m->strangers + MESH_STRANGERS_MAX; s++)
        if (is_recent(m, s->met_ms))
            out->strangers[out->strangers_n++] = s->at;
    out->was_outdated = !node_id_is_zero(&m->conf.former_id) && m->now_ms - m->start_ms < OUTDATED_NOTICE_MS;
    if (m->is_clone || is_recent(m, m->clone_met_ms))
        out->clone = (struct mesh_clone_info){m->clone.addr, identity_is_taken(m)};
}

const char *identity_release_conflict(const struct wire *w, const struct rpc_hello *h)
{
    if (w->version < RPC_VERSION_MIN || w->version < h->version_min)
        return "no protocol version in common";
    if (!rpc_features_have_0_4(w->features) && peers_need_0_4(w->mesh->view))
        return "it runs a release without histories and client attributes: upgrade it, or stop using them";
    return NULL;
}
