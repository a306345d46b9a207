/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/base/check.h"
#include "proto/record/record.h"
#include "storage/walk.h"
#include "tests/sim/world_i.h"

#include <stdio.h>

/* What the nodes' disks hold when everything has come to rest. */

static const struct {
    enum store_table table;
    const char *what;
} passing[] = {
    {STORE_QUEUE, "queued messages"},
    {STORE_HANDOFF, "messages for other shards"},
};

/* Whose queue the first record is about. */
static void owner_put(char *out, size_t n, struct store *store)
{
    struct store_walk queue = {.table = STORE_QUEUE};
    struct bytes value;
    struct record_session rec;
    snprintf(out, n, "nobody");
    CHECK(store_look_begin(&queue.reader, store) == OK);
    if (store_walk_next(&queue) &&
        store_get(queue.reader, STORE_SESSIONS, bytes_of(queue.key.p, 8), &value) == OK &&
        record_session_read(&rec, value)) {
        snprintf(out, n, "%.*s", (int)rec.client_id.n, (const char *)rec.client_id.p);
        record_session_fini(&rec);
    }
    store_look_end(queue.reader);
}

const char *world_left_over(struct world *w)
{
    if (world_rows(w, STORE_QUEUE) || world_rows(w, STORE_HANDOFF))
        return "at rest a partition still has rows of a queue or of its outbox";
    for (uint32_t i = 0; i < w->nodes_n; i++) {
        for (size_t t = 0; t < sizeof passing / sizeof passing[0]; t++) {
            uint64_t n = store_count(w->nodes[i].store, passing[t].table);
            if (!n)
                continue;
            char owner[32] = "";
            if (passing[t].table == STORE_QUEUE)
                owner_put(owner, sizeof owner, w->nodes[i].store);
            snprintf(w->disagreement, sizeof w->disagreement,
                     "at rest node %u still has %s: %llu records%s%s", i, passing[t].what,
                     (unsigned long long)n, owner[0] ? ", the first of " : "", owner);
            return w->disagreement;
        }
    }
    return NULL;
}
