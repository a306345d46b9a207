/* SPDX-License-Identifier: Apache-2.0 */
#include "bench/raft_node/raft_node.h"

#include "cluster/raft/io/volume.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { LOAD_ROW_BYTES = 1000, LOAD_ROWS_A_BATCH = 1024, RETRY_MS = 20, CURSORS = 8 };

/* Each group has one batch under way at a time. */
static struct writer {
    uint64_t group_id, epoch; /* epoch 0: this node does not lead */
    uint64_t number;          /* of the last batch in this epoch */
    uint64_t index;           /* of the batch under way; 0: none */
    uint64_t began_us;        /* 0: that batch is no numbered one */
    uint64_t rows_to_load;
    bool is_clear_due;
    struct event *timer;
} writers[MULTIRAFT_GROUPS_MAX];

static struct workload workload;
static struct store_batch batch;
static struct volume *single;
static uint32_t *latencies_us, latencies_n, latencies_cap;

/* A row that stays, under the batch's epoch and number; and a few rows that come and go. */
static void numbered_batch_make(const struct writer *w)
{
    uint8_t key[16], cursor = (uint8_t)(w->number % CURSORS),
                     old_cursor = (uint8_t)((w->number + 3) % CURSORS);
    be64_put(be64_put(key, w->epoch), w->number);
    memset(store_batch_reserve(&batch, STORE_QUEUE, bytes_of(key, sizeof key), workload.bytes),
           (int)w->number, workload.bytes);
    store_batch_put(&batch, STORE_STATE, bytes_of(&cursor, 1), bytes_of(key, sizeof key));
    store_batch_del(&batch, STORE_STATE, bytes_of(&old_cursor, 1));
}

static uint64_t load_batch_make(const struct writer *w)
{
    uint64_t rows = w->rows_to_load < LOAD_ROWS_A_BATCH ? w->rows_to_load : LOAD_ROWS_A_BATCH;
    for (uint64_t i = 0; i < rows; i++) {
        uint8_t key[8];
        be64_put(key, ~(w->rows_to_load - i));
        memset(store_batch_reserve(&batch, STORE_SESSIONS, bytes_of(key, sizeof key), LOAD_ROW_BYTES), (int)i,
               LOAD_ROW_BYTES);
    }
    return rows;
}

static void write_next(struct writer *w);

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    write_next(arg);
}

static void write_later(struct writer *w, uint32_t ms)
{
    if (!w->timer)
        w->timer = evtimer_new(node.base, on_timer, w);
    evtimer_add(w->timer, &((struct timeval){ms / 1000, ms % 1000 * 1000L}));
}

static enum err submit(struct writer *w)
{
    if (!single)
        return multiraft_submit(host_node(node.host), (uint32_t)(w - writers), w->epoch, &batch, &w->index);
    w->index = w->number;
    volume_commit(single, &batch, false, false);
    return OK;
}

static void write_next(struct writer *w)
{
    uint32_t group = (uint32_t)(w - writers);
    bool is_numbered = !w->is_clear_due && !w->rows_to_load;
    if (!w->epoch || w->index || (is_numbered && !(workload.bytes && workload.groups >> group & 1)))
        return;
    if (!w->is_clear_due && !single && !multiraft_has_room(host_node(node.host), group)) {
        write_later(w, RETRY_MS);
        return;
    }
    uint64_t loaded = 0;
    store_batch_reset(&batch);
    w->number++;
    if (w->is_clear_due)
        store_batch_del_prefix(&batch, STORE_QUEUE, bytes_of(NULL, 0));
    else if (is_numbered)
        numbered_batch_make(w);
    else
        loaded = load_batch_make(w);
    w->began_us = is_numbered ? clock_us(CLOCK_MONOTONIC) : 0;
    if (submit(w) != OK) {
        write_later(w, RETRY_MS);
        return;
    }
    w->rows_to_load -= loaded;
    w->is_clear_due = false;
}

static void on_applied(struct writer *w)
{
    uint64_t now_us = clock_us(CLOCK_MONOTONIC);
    w->index = 0;
    if (w->began_us) {
        latencies_us = mem_room(latencies_us, latencies_n, &latencies_cap, sizeof *latencies_us);
        latencies_us[latencies_n++] = (uint32_t)(now_us - w->began_us);
    }
    if (w->began_us && workload.is_reported)
        printf("applied %u %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 "\n", (unsigned)(w - writers),
               w->group_id, w->epoch, w->number, now_us);
    if (w->began_us && workload.pause_ms)
        write_later(w, workload.pause_ms);
    else
        write_next(w);
}

void workload_on_event(void *ctx, const struct multiraft_event *e)
{
    struct writer *w = &writers[e->group];
    (void)ctx;
    if (e->kind == MULTIRAFT_APPLIED && w->index && w->index <= e->index) {
        on_applied(w);
    } else if (e->kind == MULTIRAFT_LEAD) {
        *w = (struct writer){.group_id = e->group_id, .epoch = e->index, .timer = w->timer};
        write_next(w);
    } else if (e->kind == MULTIRAFT_STEP_DOWN) {
        *w = (struct writer){.timer = w->timer};
    }
}

void workload_set(struct workload w)
{
    workload = w;
    for (uint32_t group = 0; group < MULTIRAFT_GROUPS_MAX; group++)
        write_next(&writers[group]);
}

void workload_load(uint32_t group, uint64_t rows)
{
    writers[group].rows_to_load = rows;
    write_next(&writers[group]);
}

void workload_clear(void)
{
    for (struct writer *w = writers; w < writers + MULTIRAFT_GROUPS_MAX; w++) {
        w->is_clear_due = true;
        write_next(w);
    }
}

static void on_single_commit(void *ctx, enum err result)
{
    CHECK(result == OK);
    on_applied(ctx);
}

enum err workload_use_single_store(const char *dir)
{
    writers[0].epoch = 1;
    return volume_open(
        &single, &(struct volume_conf){node.base, node.conf.raft.log, dir, 0, on_single_commit, writers});
}

static int number_cmp(const void *a, const void *b)
{
    return (*(const uint32_t *)a > *(const uint32_t *)b) - (*(const uint32_t *)a < *(const uint32_t *)b);
}

void workload_print(void)
{
    uint64_t sum = 0, pending = 0;
    uint32_t n = latencies_n;
    for (const struct writer *w = writers; w < writers + MULTIRAFT_GROUPS_MAX; w++)
        pending += w->rows_to_load + (w->index != 0);
    for (uint32_t i = 0; i < n; i++)
        sum += latencies_us[i];
    if (n)
        qsort(latencies_us, n, sizeof *latencies_us, number_cmp);
    printf("{\"pending\": %" PRIu64 ", \"count\": %u, \"mean_us\": %" PRIu64
           ", \"p50_us\": %u, \"p99_us\": %u}\n",
           pending, n, n ? sum / n : 0, n ? latencies_us[n / 2] : 0, n ? latencies_us[n * 99ull / 100] : 0);
    latencies_n = 0;
}

void workload_fini(void)
{
    volume_close(single);
    for (const struct writer *w = writers; w < writers + MULTIRAFT_GROUPS_MAX; w++) {
        if (w->timer)
            event_free(w->timer);
    }
    store_batch_fini(&batch);
    free(latencies_us);
}
