/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/runs.h"

#include "storage/store.h"

struct bytes node_run_put(uint8_t out[NODE_RUN_BYTES], const struct node_run *run)
{
    uint8_t *at = be64_put(be64_put(out, run->id), run->epoch);
    be64_put(be64_put(be64_put(at, run->own_ms), run->clock_ms), run->position);
    return bytes_of(out, NODE_RUN_BYTES);
}

struct bytes node_runs_put(uint8_t out[NODE_RUNS_BYTES_MAX], const struct node_runs *runs)
{
    for (size_t i = 0; i < runs->n; i++)
        node_run_put(out + i * NODE_RUN_BYTES, &runs->v[i]);
    return bytes_of(out, (size_t)runs->n * NODE_RUN_BYTES);
}

bool node_run_read(struct node_run *out, struct bytes b)
{
    if (b.n != NODE_RUN_BYTES)
        return false;
    *out = (struct node_run){be64_get(b.p), be64_get(b.p + 8), be64_get(b.p + 16), be64_get(b.p + 24),
                             be64_get(b.p + 32)};
    return true;
}

bool node_runs_read(struct node_runs *out, struct bytes b)
{
    const bool is_sound = b.n % NODE_RUN_BYTES == 0 && b.n <= NODE_RUNS_BYTES_MAX;
    out->n = is_sound ? b.n / NODE_RUN_BYTES : 0;
    for (size_t i = 0; i < out->n; i++)
        node_run_read(&out->v[i], bytes_of(b.p + i * NODE_RUN_BYTES, NODE_RUN_BYTES));
    return is_sound;
}

void node_runs_begin(struct node_runs *out, struct store_reader *r, struct store_batch *b,
                     const struct node_run *run, uint64_t stored_epoch)
{
    uint8_t room[NODE_RUNS_BYTES_MAX];
    struct bytes stored;
    out->n = 0;
    if (store_get(r, STORE_META, bytes_str(RUNS_KEY), &stored) == OK && node_runs_read(out, stored) &&
        out->n) {
        struct node_run *last = &out->v[out->n - 1];
        /* An unlisted run may be of an earlier release, whose compaction lowers the position. */
        last->position = last->epoch == stored_epoch ? run->position : UINT64_MAX;
    }
    if (out->n == NODE_RUNS_MAX)
        memmove(out->v, out->v + 1, --out->n * sizeof *out->v);
    out->v[out->n++] = *run;
    store_batch_put(b, STORE_META, bytes_str(RUNS_KEY), node_runs_put(room, out));
}

static const struct node_run *node_runs_find(const struct node_runs *runs, uint64_t id)
{
    for (const struct node_run *run = runs->v; run < runs->v + runs->n; run++)
        if (run->id == id)
            return run;
    return NULL;
}

bool node_runs_lack(const struct node_runs *runs, const struct node_run *heard)
{
    const struct node_run *run = node_runs_find(runs, heard->id);
    return run ? run->position < heard->position : runs->n && runs->v[0].epoch <= heard->epoch;
}

/* Epochs repeat after a restore, so only the clock can order the listed runs and a missing one. */
uint64_t node_runs_restored_epoch(const struct node_runs *runs, const struct node_run *heard)
{
    const struct node_run *last = &runs->v[runs->n - 1], *run = node_runs_find(runs, heard->id);
    if (run)
        return run < last ? run[1].epoch : UINT64_MAX;
    run = last;
    while (run > runs->v && run[-1].clock_ms > heard->clock_ms)
        run--;
    return run->epoch;
}
