/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/boot.h"

#include "node/app/machine/start.h"
#include "node/core/clock/own_time.h"
#include "proto/base/clock.h"
#include "storage/walk.h"

#include <sodium.h>

/* Random bytes that are made at the first start and stay. */
static void lasting_load(struct store_reader *r, struct store_batch *b, const char *name, uint8_t *out,
                         size_t n)
{
    struct bytes v;
    if (store_get(r, STORE_META, bytes_str(name), &v) == OK && v.n == n) {
        memcpy(out, v.p, n);
        return;
    }
    randombytes_buf(out, n);
    store_batch_put(b, STORE_META, bytes_str(name), bytes_of(out, n));
}

static uint64_t epoch_load(struct store_reader *r)
{
    struct bytes v;
    return store_get(r, STORE_META, bytes_str("boot_epoch"), &v) == OK && v.n == 8 ? be64_get(v.p) : 0;
}

/* A store that has an id but has lost its epoch lists no run, because the epochs would not be in order. */
static void run_add(struct boot *boot, struct store_reader *r, struct store_batch *b)
{
    struct node_run run = {
        .epoch = boot->epoch, .own_ms = boot->time.own_ms, .clock_ms = wall_ms(), .position = boot->position};
    struct bytes v;
    const uint64_t stored_epoch = epoch_load(r);
    randombytes_buf(&run.id, sizeof run.id);
    if (boot->position && (stored_epoch || store_get(r, STORE_META, bytes_str("node_id"), &v) != OK))
        node_runs_begin(&boot->runs, r, b, &run, stored_epoch);
}

enum err boot_load(struct boot *boot, struct store *store, struct log_sink *log)
{
    struct store_reader *r;
    struct bytes v;
    uint8_t epoch[8];
    char start[OWN_TIME_START_MAX + 1];
    struct store_batch b;
    const struct store_batch *batches[1] = {&b};
    enum err e = store_look_begin(&r, store);
    if (e != OK)
        return e;
    store_batch_init(&b);
    lasting_load(r, &b, "node_id", boot->id.b, sizeof boot->id.b);
    lasting_load(r, &b, "home_key", boot->home_key, sizeof boot->home_key);
    if (epoch_load(r) > boot->epoch)
        boot->epoch = epoch_load(r);
    struct own_time_machine m = {clock_ms(CLOCK_REALTIME), mono_ms(), machine_start(start, sizeof start)};
    boot->time = own_time_begin(r, &b, &m); /* opening the store took its time */
    own_ms_begin(boot->time.own_ms);
    be64_put(epoch, ++boot->epoch);
    store_batch_put(&b, STORE_META, bytes_str("boot_epoch"), bytes_of(epoch, sizeof epoch));
    run_add(boot, r, &b);
    if (store_get(r, STORE_META, bytes_str("workers"), &v) == OK && v.n == 4)
        boot->workers_before = be32_get(v.p);
    boot->had_even_homes = store_get(r, STORE_META, bytes_str("even_homes"), &v) == OK;
    store_look_end(r);
    e = store_commit(store, batches, 1);
    store_batch_fini(&b);
    if (boot->runs.n && (e != OK || store_sync_now(store) != OK))
        boot->runs.n = 0;
    /* A full disk must not keep a node from serving what it has. */
    if (e != OK)
        LOG(log, LOG_WARNING, "node boot epoch not stored error=\"%s\"", err_name(e));
    return OK;
}

void boot_workers_store(const struct boot *boot, uint32_t count, struct store *store, struct log_sink *log)
{
    uint8_t workers[4];
    struct store_batch b;
    const struct store_batch *batches[1] = {&b};
    if (boot->workers_before == count && boot->had_even_homes)
        return;
    be32_put(workers, count);
    store_batch_init(&b);
    store_batch_put(&b, STORE_META, bytes_str("workers"), bytes_of(workers, sizeof workers));
    store_batch_put(&b, STORE_META, bytes_str("even_homes"), bytes_str(""));
    enum err e = store_commit(store, batches, 1);
    store_batch_fini(&b);
    if (e != OK)
        LOG(log, LOG_WARNING, "node number of workers not stored error=\"%s\"", err_name(e));
}
