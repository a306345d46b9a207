/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ROAM_RUNS_H
#define COVEY_CORE_ROAM_RUNS_H

/* The last runs of a node, by which others notice that its store was restored from a snapshot. A *witness*
 * keeps one run, with the highest store_position() that it has heard. A store whose list lacks that run, or
 * has it with a lower position, is outdated. docs/internals/outdated-stores.md has the design.
 *
 *     a run              the five fields of struct node_run, each as be64
 *     STORE_META "runs"  the list, oldest first */

#include "proto/base/bytes.h"

struct store_batch;
struct store_reader;

#define RUNS_KEY "runs"

enum { NODE_RUNS_MAX = 16, NODE_RUN_BYTES = 40, NODE_RUNS_BYTES_MAX = NODE_RUNS_MAX * NODE_RUN_BYTES };

struct node_run {
    uint64_t id; /* random */
    uint64_t epoch;
    uint64_t own_ms, clock_ms; /* the start, by the node's own time and by the machine's clock */
    uint64_t position;         /* the highest of the run */
};

/* Nobody can judge a store with an empty list, so it counts as current. */
struct node_runs {
    uint32_t n;
    struct node_run v[NODE_RUNS_MAX];
};

struct bytes node_run_put(uint8_t out[NODE_RUN_BYTES], const struct node_run *run);
struct bytes node_runs_put(uint8_t out[NODE_RUNS_BYTES_MAX], const struct node_runs *runs);
/* These two readers return false for a wrong length. The list is empty then. */
bool node_run_read(struct node_run *out, struct bytes b);
bool node_runs_read(struct node_runs *out, struct bytes b);

/* Reads the stored list, adds this run, and puts the result into the batch. run->position is where the store
 * was opened, and `stored_epoch` the epoch that it had then. The list counts once the batch is synced. */
void node_runs_begin(struct node_runs *out, struct store_reader *r, struct store_batch *b,
                     const struct node_run *run, uint64_t stored_epoch);

/* Whether the store with this list lacks a commit of which a witness has heard. */
bool node_runs_lack(const struct node_runs *runs, const struct node_run *heard);
/* Returns the epoch of an outdated list's first run since the restore. UINT64_MAX: the last run itself was
 * set back, by a snapshot with memory. */
uint64_t node_runs_restored_epoch(const struct node_runs *runs, const struct node_run *heard);

#endif
