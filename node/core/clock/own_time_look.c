/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/clock/correction.h"
#include "node/core/clock/date.h"
#include "node/core/clock/own_time.h"
#include "node/core/session/persist.h"

/* Reads the clock of the machine, and stores what the next start has to know about time. */

enum { STORE_EVERY_MS = 10000 /* in a batch that there is anyway */ };

/* Stamps are held back while the downtime is in doubt, and the next start does that anew. */
static int64_t lead_to_store(const struct node *n)
{
    const int64_t lead_ms = hlc_lead_ms(&n->hlc);
    return lead_ms > n->clock.lead_ms ? lead_ms : n->clock.lead_ms;
}

static void store(struct shard *sh)
{
    struct node_clock *t = &sh->node->clock;
    uint8_t record[OWN_TIME_RECORD_N], stamps[8];
    t->stored.at_ms = sh->wall_ms;
    t->stored.date_ahead_ms = own_time_ahead(sh->node);
    t->stored.lead_ms = lead_to_store(sh->node);
    own_time_record(record, sh->wall_ms, t->stored.date_ahead_ms);
    persist_put(sh, STORE_META, own_time_key(), bytes_of(record, sizeof record));
    be64_put(stamps, (uint64_t)t->stored.lead_ms);
    persist_put(sh, STORE_META, own_time_stamps_key(), bytes_of(stamps, sizeof stamps));
}

/* Returns whether the record has changed. */
static bool downtime_store(struct shard *sh)
{
    struct node_clock *t = &sh->node->clock;
    const struct time_correction *c = &sh->correction;
    const int64_t behind_ms = __atomic_load_n(&t->behind_ms, __ATOMIC_RELAXED);
    uint8_t record[DOWNTIME_RECORD_N];
    if (c->doubt_ms == t->stored.doubt_ms && c->back_ms == t->stored.back_ms &&
        behind_ms == t->stored.behind_ms)
        return false;
    t->stored.doubt_ms = c->doubt_ms;
    t->stored.back_ms = c->back_ms;
    t->stored.behind_ms = behind_ms;
    own_time_downtime_record(record, c, behind_ms);
    persist_put(sh, STORE_META, own_time_downtime_key(), bytes_of(record, sizeof record));
    return true;
}

void own_time_look(struct shard *sh, uint64_t machine_ms)
{
    struct node *n = sh->node;
    struct node_clock *t = &n->clock;
    const int64_t ahead_ms = (int64_t)(machine_ms - sh->wall_ms) - sh->correction.back_ms;
    if (date_distance(ahead_ms, t->machine_ahead_ms) >= DATE_SET_MS) {
        LOG(n->conf.log, LOG_NOTICE, "node clock of the machine was set by_ms=%lld",
            (long long)(ahead_ms - t->machine_ahead_ms));
        __atomic_store_n(&t->machine_ahead_ms, ahead_ms, __ATOMIC_RELAXED);
    }
    if (!n->conf.is_clustered)
        date_decide(n, sh->now_ms, (struct date_vote){.ahead_ms = own_time_machine_ahead(n)});
    correction_poll(sh);
    if (downtime_store(sh) || own_time_ahead(n) != t->stored.date_ahead_ms ||
        lead_to_store(n) - t->stored.lead_ms >= DATE_SET_MS) {
        store(sh);
        persist_hurry(sh);
    } else if (sh->persist.ops.ops && sh->wall_ms - t->stored.at_ms >= STORE_EVERY_MS) {
        store(sh);
    }
}

void own_time_on_stop(struct shard *sh)
{
    const struct node_clock *t = &sh->node->clock;
    uint8_t record[OWN_TIME_RECORD_N];
    if (!t->start.own_ms || sh->wall_ms < shard_start_ms(sh) + DATE_TOLERANCE_MS)
        return;
    own_time_record(record, sh->wall_ms, t->stored.date_ahead_ms);
    store_batch_put(&sh->persist.ops, STORE_META, own_time_key(), bytes_of(record, sizeof record));
}
