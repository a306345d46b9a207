/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/own_store.h"

#include "node/core/clock/own_time.h"
#include "node/mesh/identity.h"

enum {
    VERDICT_SILENT_MS = 3000, /* the wait for a verdict if all peers are down */
    VERDICT_MS_MAX = 10000,
};

static void verdict_set(struct mesh *m, enum store_verdict verdict)
{
    __atomic_store_n(&m->view->store_verdict, verdict, __ATOMIC_RELEASE);
}

static bool are_all_silent(const struct mesh *m)
{
    for (uint32_t i = 0; i < m->peers_end; i++)
        if (m->peers[i] && !m->peers[i]->was_silent)
            return false;
    return true;
}

void own_store_init(struct mesh *m)
{
    /* The node then finds its former self replaced, and takes over that mirror if it leads the partition. */
    if (!node_id_is_zero(&m->conf.former_id))
        members_remember(m->members, &m->conf.former_id, m->conf.epoch, &m->conf.advertise, m->conf.name);
    if (node_conf(m->node)->runs.n && peers_members(m->view))
        verdict_set(m, VERDICT_AWAITED);
}

void own_store_on_link(struct mesh *m, struct peer *p)
{
    p->position_told = 0;
    if (!m->is_outdated)
        verdict_set(m, VERDICT_ACCEPTED);
}

void own_store_tell(struct mesh *m, struct peer *p)
{
    uint8_t body[NODE_RUN_BYTES];
    const struct node_conf *conf = node_conf(m->node);
    if (!conf->runs.n || !peer_is_reachable(p) || !rpc_features_have_0_5(p->features) || m->is_outdated)
        return;
    struct node_run run = conf->runs.v[conf->runs.n - 1];
    run.position = store_position(conf->store);
    if (run.position <= p->position_told)
        return;
    p->position_told = run.position;
    link_push_control(&p->link, RPC_PING, node_run_put(body, &run));
    peer_mark_dirty(m, p);
}

static void outdated_restart(struct mesh *m, uint64_t restored_epoch, struct outdated o)
{
    const struct node_runs *runs = &node_conf(m->node)->runs;
    if (m->is_outdated || !m->conf.restart)
        return;
    m->is_outdated = o.is_found = true;
    verdict_set(m, restored_epoch == UINT64_MAX ? VERDICT_SET_BACK : VERDICT_AWAITED);
    o.id = m->conf.id;
    o.restored_ms = m->heard_ms;
    for (uint32_t i = runs->n; i-- > 0 && runs->v[i].epoch >= restored_epoch;) {
        o.epochs[o.epochs_n++] = runs->v[i].epoch;
        o.restored_ms = runs->v[i].own_ms;
    }
    const uint64_t started_ms =
        m->wall_ms - (m->now_ms - m->start_ms); /* the time may have gone back since */
    if (o.epochs_n && started_ms < o.restored_ms)
        o.restored_ms = started_ms;
    o.clock_ms = own_time_shown(m->node, o.restored_ms);
    LOG(m->conf.log, LOG_WARNING,
        "cluster store outdated witness=%s what=\"the data directory is from a snapshot; the node starts "
        "again with a new id\"",
        o.is_by_peer ? "peer" : "partition");
    m->conf.restart(m->conf.restart_ctx,
                    &(struct mesh_restart){.key = node_conf(m->node)->partitions.key, .outdated = o});
}

/* The peer may have judged a HELLO that a PING on another connection has overtaken, so this checks again. */
void own_store_on_refusal(struct mesh *m, struct bytes run)
{
    struct node_runs runs;
    struct node_run heard;
    node_runs_get(m->node, &runs);
    if (!node_run_read(&heard, run) || !node_runs_lack(&runs, &heard))
        return;
    const uint64_t epoch = node_runs_restored_epoch(&runs, &heard);
    const struct outdated o = {
        .is_by_peer = true,
        .is_replicated = node_conf(m->node)->partitions.count && members_tag(m->members).id,
        .is_unused = epoch == m->conf.epoch && peers_doubt_store(m->view) && !are_all_silent(m)};
    outdated_restart(m, epoch, o);
}

void own_store_tick(struct mesh *m)
{
    const uint64_t restored_epoch = peers_get(&m->view->restored_epoch);
    if (restored_epoch)
        outdated_restart(m, restored_epoch, (struct outdated){.is_replicated = true});
    if (peers_doubt_store(m->view) && !identity_is_void(m) &&
        m->now_ms - m->start_ms >= (are_all_silent(m) ? VERDICT_SILENT_MS : VERDICT_MS_MAX))
        verdict_set(m, VERDICT_ACCEPTED);
    for (uint32_t i = 0; i < m->peers_end; i++) {
        struct peer *p = m->peers[i];
        if (!peer_is_reachable(p))
            continue;
        const uint64_t heard_ms = m->wall_ms - (m->now_ms - p->wire->rx_ms);
        m->heard_ms = heard_ms > m->heard_ms ? heard_ms : m->heard_ms;
        own_store_tell(m, p);
    }
}
