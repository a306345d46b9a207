/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/nodes/rebalance.h"

#include "node/admin/kit/ask.h"
#include "node/core/roam/drain.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <event2/event.h>
#include <stdlib.h>

enum { REBALANCE_STEP_MS = 100 };

struct rebalance {
    struct admin_env *env;
    struct event *timer;
    json_t *rows; /* "accept" counts down */
    uint32_t left, clients_per_s;
    uint32_t credit; /* thousandths of a client that may be disconnected */
    uint32_t next_shard;
};

/* ---- the plan ---- */

/* The fullest nodes keep the remainder of the division, so that the fewest clients move. */
static int64_t row_rank(const json_t *rows, size_t at)
{
    const int64_t own = json_int(json_array_get(rows, at), "connections", 0);
    int64_t rank = 0;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const int64_t other = json_int(row, "connections", 0);
        rank += !json_bool(row, "draining", false) && (other > own || (other == own && i < at));
    }
    return rank;
}

int64_t rebalance_plan(json_t *rows)
{
    int64_t total = 0, nodes = 0, moved = 0;
    size_t i;
    json_t *row;
    json_array_foreach (rows, i, row) {
        if (json_bool(row, "draining", false))
            continue;
        total += json_int(row, "connections", 0);
        nodes++;
    }
    json_array_foreach (rows, i, row) {
        int64_t excess = 0;
        if (nodes && !json_bool(row, "draining", false))
            excess = json_int(row, "connections", 0) - total / nodes - (row_rank(rows, i) < total % nodes);
        json_put(row, "disconnect", json_integer(excess > 0 ? excess : 0));
        json_put(row, "accept", json_integer(excess < 0 ? -excess : 0));
        moved += excess > 0 ? excess : 0;
    }
    return moved;
}

/* ---- this node's part ---- */

struct shedding {
    uint32_t clients; /* in: at most; out: disconnected */
    const char *reference;
};

static void shed_call(struct shard *sh, void *arg)
{
    struct shedding *s = arg;
    s->clients = clients_shed(sh, s->clients, s->reference);
}

static json_t *emptiest_row(const json_t *rows)
{
    json_t *best = json_array_get(rows, 0);
    for (size_t i = 1; i < json_array_size(rows); i++)
        if (json_int(json_array_get(rows, i), "accept", 0) > json_int(best, "accept", 0))
            best = json_array_get(rows, i);
    return best;
}

/* Returns how many clients the shard has disconnected. */
static uint32_t shard_shed(struct rebalance *r, uint32_t shard, uint32_t most)
{
    json_t *to = emptiest_row(r->rows);
    const int64_t room = json_int(to, "accept", 0);
    const char *address = room > 0 ? json_str(to, "address") : NULL;
    struct shedding s = {room > 0 && room < most ? (uint32_t)room : most, address ? address : ""};
    shard_ask(r->env->conf.io, shard, shed_call, &s);
    json_put(to, "accept", json_integer(room - s.clients));
    return s.clients;
}

static void on_rebalance_step(evutil_socket_t fd, short what, void *arg)
{
    struct rebalance *r = arg;
    const uint32_t shards = io_workers(r->env->conf.io);
    (void)fd;
    (void)what;
    CHECK(shards);
    r->credit += r->clients_per_s * REBALANCE_STEP_MS;
    const uint32_t due = r->credit / 1000 < r->left ? r->credit / 1000 : r->left;
    uint32_t done = 0;
    r->credit %= 1000;
    /* A second round makes up for the shards that had fewer clients than their share, or none. */
    for (uint32_t i = 0; i < 2 * shards && done < due; i++) {
        const uint32_t sharers = i < shards ? shards - i : 1;
        done += shard_shed(r, (r->next_shard + i) % shards, (due - done + sharers - 1) / sharers);
    }
    r->next_shard += due > 0;
    r->left = due && !done ? 0 : r->left - done;
    if (r->left)
        return;
    event_del(r->timer);
    LOG(r->env->conf.log, LOG_NOTICE, "cluster rebalance ends");
}

struct rebalance *rebalance_new(struct admin_env *env, const json_t *rows, uint32_t clients_per_s)
{
    static const struct timeval step = {0, REBALANCE_STEP_MS * 1000L};
    int64_t clients = 0;
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (bytes_eq(json_bytes(json_array_get(rows, i), "node"), bytes_str(node_conf(env->conf.node)->name)))
            clients = json_int(json_array_get(rows, i), "disconnect", 0);
    if (clients <= 0)
        return NULL;
    struct rebalance *r = mem_alloc(sizeof *r);
    *r = (struct rebalance){
        .env = env, .rows = json_deep_copy(rows), .left = (uint32_t)clients, .clients_per_s = clients_per_s};
    r->timer = event_new(env->base, -1, EV_PERSIST, on_rebalance_step, r);
    CHECK(r->timer && event_add(r->timer, &step) == 0);
    LOG(env->conf.log, LOG_NOTICE, "cluster rebalance begins clients=%u clients_per_s=%u", r->left,
        clients_per_s);
    return r;
}

void rebalance_free(struct rebalance *r)
{
    if (!r)
        return;
    event_free(r->timer);
    json_decref(r->rows);
    free(r);
}

uint32_t rebalance_left(const struct rebalance *r)
{
    return r ? r->left : 0;
}
