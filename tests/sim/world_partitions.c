/* SPDX-License-Identifier: Apache-2.0 */
/* The partitions of a simulated cluster, seen from outside: their rows, their leaders and their replicas. */
#include "cluster/raft/lead.h"
#include "cluster/raft/rows_view.h"
#include "node/core/partition/announce.h"
#include "node/core/session/session.h"
#include "proto/record/record.h"
#include "storage/walk.h"
#include "tests/sim/world_raft.h"

/* The rows of the replica that has applied the most; NULL: there is none. */
static struct store *rows_open(const struct world *w, uint32_t partition)
{
    struct store *newest = NULL, *rows = NULL;
    uint64_t applied = 0;
    for (const struct raft_node *r = w->raft->nodes; r < w->raft->nodes + w->nodes_n; r++) {
        struct store_reader *reader;
        struct group_record record;
        CHECK(store_look_begin(&reader, r->file) == OK && group_record_get(reader, partition, &record) == OK);
        store_look_end(reader);
        if (record.copy && record.applied > applied) {
            applied = record.applied;
            newest = r->file;
        }
    }
    CHECK(!newest || rows_view_new(&rows, newest, partition) == OK);
    return rows;
}

/* Counts the rows of a table whose value passes the test. */
static uint64_t rows_count(const struct world *w, enum store_table table,
                           bool (*passes)(struct bytes value, const void *arg), const void *arg)
{
    uint64_t n = 0;
    for (uint32_t i = 0; w->raft && i < w->partitions_n; i++) {
        struct store_walk all = {.table = table};
        struct store *rows = rows_open(w, i);
        if (!rows)
            continue;
        CHECK(store_look_begin(&all.reader, rows) == OK);
        while (store_walk_next(&all))
            n += !passes || passes(all.value, arg);
        store_look_end(all.reader);
        store_close(rows);
    }
    return n;
}

uint64_t world_rows(const struct world *w, enum store_table table)
{
    return rows_count(w, table, NULL, NULL);
}

uint64_t world_leaks(const struct world *w)
{
    uint64_t n = world_rows(w, STORE_BLOBS);
    for (uint32_t i = 0; i < w->nodes_n; i++)
        n += store_count(w->nodes[i].store, STORE_BLOBS);
    for (uint32_t i = 0; w->raft && i < w->partitions_n; i++) {
        struct store_walk pieces = {.table = STORE_PIECES};
        struct store *rows = rows_open(w, i);
        if (!rows)
            continue;
        CHECK(store_look_begin(&pieces.reader, rows) == OK);
        while (store_walk_next(&pieces)) {
            const uint64_t at = (uint64_t)be32_get(pieces.key.p + pieces.key.n - 4) * w->timers.piece_bytes;
            struct bytes row;
            n += store_get(pieces.reader, pieces.key.p[0], bytes_of(pieces.key.p + 1, pieces.key.n - 5),
                           &row) != OK ||
                 row.n <= 4 * w->timers.piece_bytes || row.n < at + pieces.value.n;
        }
        n += store_walk_next(&(struct store_walk){
            .reader = pieces.reader, .table = STORE_META, .prefix = bytes_str("broadcast/")});
        store_look_end(pieces.reader);
        store_close(rows);
    }
    return n;
}

static bool is_session_of(struct bytes value, const void *client_id)
{
    struct record_session r;
    CHECK(record_session_read(&r, value));
    const bool is_there = bytes_eq(r.client_id, bytes_str(client_id));
    record_session_fini(&r);
    return is_there;
}

bool world_has_stored(const struct world *w, const char *client_id)
{
    return rows_count(w, STORE_SESSIONS, is_session_of, client_id) > 0;
}

uint64_t world_queued(const struct world *w)
{
    uint64_t count = 0;
    for (const struct world_node *n = w->nodes; n < w->nodes + w->nodes_n; n++) {
        for (uint32_t i = 0; n->node && i < n->node->conf.shards; i++) {
            const struct session *s;
            for (uint32_t at = 0; (s = ptrtab_next(&n->node->shards[i]->sessions, &at));)
                count += s->q && (s->conn || s->is_backlog) ? s->q->queued : 0;
        }
    }
    return count;
}

uint64_t world_elections(const struct world *w)
{
    return w->raft ? w->raft->leaderships : 0;
}

/* The group at the node that serves it in the highest term; NULL: none does. */
static struct group *group_led(const struct world *w, uint32_t partition)
{
    struct group *led = NULL;
    for (const struct raft_node *r = w->raft->nodes; r < w->raft->nodes + w->nodes_n; r++) {
        struct group *g = r->raft ? &r->raft->groups[partition] : NULL;
        if (g && g->lead.state == LEAD_SERVING && (!led || g->lead.term > led->lead.term))
            led = g;
    }
    return led;
}

static void leader_end(struct world *w, uint32_t partition, bool is_abrupt)
{
    struct group *g = group_led(w, partition);
    const struct server *s = g ? &g->config.servers[world_random(w, g->config.n)] : NULL;
    if (!s || !s->is_voter || g->m->fault != OK || g->config_index > g->applied_synced || g->lead.successor)
        return;
    world_trace(w, "partition %u: its leader is DEPOSED", partition);
    if (s->id != multiraft_id(g->m) && lead_is_keeping_up(g, s))
        lead_hand_over(g, s->id);
    if (is_abrupt && g->lead.successor)
        multiraft_hand_over(g->m, partition, g->lead.epoch);
    else if (is_abrupt)
        multiraft_resign(g->m, partition, g->lead.epoch);
}

void world_depose(struct world *w, uint32_t partition)
{
    leader_end(w, partition, world_chance(w, 75));
}

void world_hand_over(struct world *w, uint32_t partition)
{
    leader_end(w, partition, false);
}

static bool runs(const struct world *w, uint64_t raft_id)
{
    for (const struct raft_node *r = w->raft->nodes; r < w->raft->nodes + w->nodes_n; r++)
        if (r->raft && multiraft_id(r->raft) == raft_id)
            return true;
    return false;
}

bool world_is_safe(const struct world *w)
{
    const uint32_t wanted = w->nodes_n < CONFIG_VOTERS ? w->nodes_n : CONFIG_VOTERS;
    for (uint32_t i = 0; i < w->partitions_n; i++) {
        const struct group *g = group_led(w, i);
        if (!g || g->config_index > g->applied_synced || g->config.n != wanted)
            return false;
        for (const struct server *s = g->config.servers; s < g->config.servers + wanted; s++)
            if (!s->is_voter || !runs(w, s->id))
                return false;
    }
    return true;
}

bool replicas_has_leaders(const struct world *w)
{
    for (const struct world_node *n = w->nodes; n < w->nodes + w->nodes_n; n++)
        if (!n->node || (!w->is_unfounded && n->node->peers.partitions_unknown))
            return false;
    return w->is_unfounded || world_is_safe(w);
}

uint64_t replicas_subscribe_timeouts(const struct world *w)
{
    uint64_t count = 0;
    for (const struct world_node *n = w->nodes; n < w->nodes + w->nodes_n; n++)
        for (uint32_t i = 0; n->node && i < n->node->conf.shards; i++)
            count += n->node->shards[i]->counters.v[C_SUBSCRIBE_TIMEOUTS];
    return count;
}

bool replicas_routes_are_confirmed(const struct world *w)
{
    for (const struct world_node *n = w->nodes; n < w->nodes + w->nodes_n; n++) {
        for (uint32_t i = 0; n->node && i < w->partitions_n; i++) {
            const struct partitions *all = n->node->shards[i % n->node->conf.shards]->partitions;
            if (all && all->led[i] && !announcer_is_settled(all->led[i]))
                return false;
        }
    }
    return true;
}
