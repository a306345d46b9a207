/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/kit/ask.h"

#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "node/mail/latch.h"

#include <time.h>

struct ask {
    void (*fn)(struct shard *sh, void *arg);
    void *arg;
    enum reason code;
    struct latch latch;
};

static void ask_done(struct ask *a, enum reason code)
{
    a->code = code;
    latch_done(&a->latch);
}

static uint64_t us_max; /* atomic */

uint64_t shard_ask_us_max(void)
{
    return __atomic_load_n(&us_max, __ATOMIC_RELAXED);
}

static uint64_t thread_cpu_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

static void ask_run(struct shard *sh, void *arg)
{
    struct ask *a = arg;
    const uint64_t begin_us = thread_cpu_us();
    a->fn(sh, a->arg);
    const uint64_t us = thread_cpu_us() - begin_us;
    uint64_t seen = shard_ask_us_max();
    while (us > seen &&
           !__atomic_compare_exchange_n(&us_max, &seen, us, true, __ATOMIC_RELAXED, __ATOMIC_RELAXED))
        ;
    ask_done(a, RC_SUCCESS);
}

static void on_stored(struct shard *sh, void *arg, enum reason code)
{
    (void)sh;
    ask_done(arg, code);
}

static void on_never(void *arg)
{
    ask_done(arg, RC_UNSPECIFIED_ERROR);
}

static void ask_run_stored(struct shard *sh, void *arg)
{
    struct ask *a = arg;
    a->fn(sh, a->arg);
    persist_await(sh, pending_new_call(on_stored, on_never, a));
    persist_hurry(sh);
}

static enum reason ask(struct io *io, uint32_t worker, void (*run)(struct shard *sh, void *arg),
                       struct ask *a)
{
    latch_init(&a->latch, 1);
    io_call(io, worker, run, a);
    latch_wait(&a->latch);
    return a->code;
}

void shard_ask(struct io *io, uint32_t worker, void (*fn)(struct shard *sh, void *arg), void *arg)
{
    ask(io, worker, ask_run, &(struct ask){.fn = fn, .arg = arg});
}

enum reason shard_ask_stored(struct io *io, uint32_t worker, void (*fn)(struct shard *sh, void *arg),
                             void *arg)
{
    return ask(io, worker, ask_run_stored, &(struct ask){.fn = fn, .arg = arg});
}

void shards_ask_if(struct io *io, const struct node *node,
                   bool (*applies)(const struct node *n, uint32_t shard),
                   void (*fn)(struct shard *sh, void *arg), void *arg)
{
    for (uint32_t i = 0; i < io_workers(io); i++)
        if (applies(node, i))
            shard_ask(io, i, fn, arg);
}

struct session_search {
    struct bytes client_id;
    bool is_found;
};

static void session_search_run(struct shard *sh, void *arg)
{
    struct session_search *search = arg;
    search->is_found = session_find_any(sh, search->client_id) != NULL;
}

uint32_t session_worker(struct io *io, const struct node *node, struct bytes client_id)
{
    const uint32_t workers[] = {node_home(node, client_id), node_partition_shard(node, client_id)};
    const uint32_t last = node_former_partition_shard(node, client_id);
    struct session_search search = {.client_id = client_id};
    for (size_t i = 0; i < array_len(workers) && (workers[i] != last || workers[1] != last); i++) {
        shard_ask(io, workers[i], session_search_run, &search);
        if (search.is_found)
            return workers[i];
    }
    return last;
}

struct queue_visit {
    void (*fn)(void *ctx, const struct bridge_queue_info *info);
    void *ctx;
};

static void queues_visit(struct shard *sh, void *arg)
{
    const struct queue_visit *v = arg;
    bridge_queues_each(sh, v->fn, v->ctx);
}

void bridge_queues_ask(struct io *io, const struct node *node,
                       void (*fn)(void *ctx, const struct bridge_queue_info *info), void *ctx)
{
    shards_ask_if(io, node, bridge_queues_exist, queues_visit, &(struct queue_visit){fn, ctx});
}

struct gate_change {
    enum gate_closer by;
    bool is_closed;
};

static void gate_change_apply(struct shard *sh, void *arg)
{
    const struct gate_change *change = arg;
    gate_closed_set(sh, change->by, change->is_closed);
}

void gates_closed_set(struct io *io, enum gate_closer by, bool is_closed)
{
    for (uint32_t i = 0; i < io_workers(io); i++)
        shard_ask(io, i, gate_change_apply, &(struct gate_change){by, is_closed});
}
