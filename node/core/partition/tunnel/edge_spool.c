/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/tunnel/edge_spool.h"

#include <stdlib.h>

#include "node/core/partition/tunnel/edge.h"
#include "node/core/partition/tunnel/spool_ops.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

enum { SPOOL_CLEAN_MS = 1000, SPOOL_REQUESTS_MAX = 8192 /* leaders repeat the requests beyond it */ };

struct spool_request {
    uint64_t tunnel;
    uint8_t peer;
    bool wants_answer;
};

struct edge_spool {
    struct spool_request *requests;
    uint32_t requests_n, requests_cap;
    uint32_t taken_n;     /* the job is for so many of the first requests */
    struct spool_job job; /* its items are sorted by the address of their payloads */
    uint32_t items_cap;
    uint64_t submitted_ms;
};

void edge_spool_add(struct shard *sh, const struct shard_message *m)
{
    if (!sh->partitions->spool)
        sh->partitions->spool = mem_zalloc(sizeof *sh->partitions->spool);
    struct edge_spool *s = sh->partitions->spool;
    if (s->requests_n == SPOOL_REQUESTS_MAX)
        return;
    s->requests = mem_room(s->requests, s->requests_n, &s->requests_cap, sizeof *s->requests);
    s->requests[s->requests_n++] = (struct spool_request){m->id, m->peer, m->kind == MESSAGE_SPOOL};
}

/* NULL: the tunnel or its connection has ended. */
static struct edge *spool_request_edge(const struct shard *sh, const struct spool_request *r)
{
    struct endpoint *end =
        endpoint_find(&sh->partitions->edges, &(struct shard_message){.id = r->tunnel, .peer = r->peer});
    struct edge *e = end ? container_of(end, struct edge, end) : NULL;
    return e && e->conn ? e : NULL;
}

static int spool_items_compare(const void *a, const void *b)
{
    const uintptr_t x = (uintptr_t)msg_payload(((const struct spool_item *)a)->source).p;
    const uintptr_t y = (uintptr_t)msg_payload(((const struct spool_item *)b)->source).p;
    return (x > y) - (x < y);
}

static bool has_copies_to_spool(const struct outbuf *out)
{
    return out->len - out->off >= EDGE_CREDIT_BYTES;
}

static void spool_items_add(struct edge_spool *s, struct conn *c)
{
    if (has_copies_to_spool(&c->out))
        outbuf_make_segments(&c->out, &c->shard->outpool);
    for (uint32_t i = 0; i < c->out.segs_n; i++) {
        if (!outseg_has_msg(&c->out.segs[i]))
            continue;
        s->job.items = mem_room(s->job.items, s->job.n, &s->items_cap, sizeof *s->job.items);
        s->job.items[s->job.n++] = (struct spool_item){.source = c->out.segs[i].u.msg};
    }
}

/* A payload that many connections share becomes one item. */
static void spool_job_fill(struct shard *sh, struct edge_spool *s)
{
    for (; s->taken_n < s->requests_n; s->taken_n++) {
        const struct edge *e = spool_request_edge(sh, &s->requests[s->taken_n]);
        if (e)
            spool_items_add(s, e->conn);
    }
    struct spool_item *items = s->job.items;
    const uint32_t n = s->job.n;
    if (n)
        qsort(items, n, sizeof *items, spool_items_compare);
    s->job.n = 0;
    for (uint32_t i = 0; i < n; i++)
        if (!i || spool_items_compare(&items[s->job.n - 1], &items[i]))
            items[s->job.n++].source = msg_ref(items[i].source);
}

/* False: some of the output stays on the heap. */
static bool spool_job_apply(const struct spool_job *job, struct outbuf *out)
{
    bool is_whole = !has_copies_to_spool(out);
    for (uint32_t i = 0; i < out->segs_n; i++) {
        if (!outseg_has_msg(&out->segs[i]))
            continue;
        const struct spool_item key = {.source = out->segs[i].u.msg};
        const struct spool_item *item =
            job->n ? bsearch(&key, job->items, job->n, sizeof key, spool_items_compare) : NULL;
        if (item && item->file)
            outseg_move_to_file(&out->segs[i], item->file);
        else
            is_whole = false;
    }
    return is_whole;
}

static void spool_job_clear(struct spool_job *job)
{
    for (; job->n; job->n--) {
        msg_unref(job->items[job->n - 1].source);
        outfile_unref(job->items[job->n - 1].file);
    }
}

static void spool_job_finish(struct shard *sh, struct edge_spool *s)
{
    for (const struct spool_request *r = s->requests; r < s->requests + s->taken_n; r++) {
        const struct edge *e = spool_request_edge(sh, r);
        if (e && spool_job_apply(&s->job, &e->conn->out) && r->wants_answer && !edge_has_waiting(e))
            SEND(sh, &e->end, spooled, 0);
    }
    spool_job_clear(&s->job);
    s->requests_n -= s->taken_n;
    memmove(s->requests, s->requests + s->taken_n, s->requests_n * sizeof *s->requests);
    s->taken_n = 0;
}

void edge_spool_tick(struct shard *sh)
{
    struct spool_ops *ops = sh->node->conf.partitions.spool;
    struct edge_spool *s = sh->partitions->spool;
    if (!s || !ops || __atomic_load_n(&s->job.is_running, __ATOMIC_ACQUIRE))
        return;
    spool_job_finish(sh, s);
    spool_job_fill(sh, s);
    if (!s->job.n &&
        (!__atomic_load_n(&ops->bytes, __ATOMIC_RELAXED) || sh->now_ms < s->submitted_ms + SPOOL_CLEAN_MS))
        return;
    s->submitted_ms = sh->now_ms;
    s->job.is_running = true;
    ops->submit(ops, &s->job);
}

void edge_spool_fini(struct shard *sh)
{
    struct edge_spool *s = sh->partitions->spool;
    if (!s)
        return;
    spool_job_clear(&s->job);
    free(s->job.items);
    free(s->requests);
    free(s);
}
