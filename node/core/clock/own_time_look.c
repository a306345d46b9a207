/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/clock/own_time.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"

/* Has somebody set the clock of the machine, or are stamps further ahead than at the last look? The store has
 * to know. */

enum {
    SET_MS = 1000,         /* a smaller difference is no set clock */
    STORE_EVERY_MS = 10000 /* in a batch that there is anyway */
};

static void store(struct shard *sh, int64_t ahead_ms, int64_t lead_ms)
{
    struct hlc *h = &sh->node->hlc;
    uint8_t record[OWN_TIME_RECORD_N], stamps[8];
    own_time_record(record, sh->wall_ms, ahead_ms);
    persist_put(sh, STORE_META, own_time_key(), bytes_of(record, sizeof record));
    be64_put(stamps, (uint64_t)lead_ms);
    persist_put(sh, STORE_META, own_time_stamps_key(), bytes_of(stamps, sizeof stamps));
    h->stored_ms = sh->wall_ms;
    h->stored_lead_ms = lead_ms;
}

void own_time_look(struct shard *sh, uint64_t machine_ms)
{
    struct node *n = sh->node;
    int64_t was = own_time_ahead(n), is = (int64_t)(machine_ms - sh->wall_ms), by = is - was;
    bool is_set = by >= SET_MS || by <= -SET_MS;
    if (is_set) {
        own_time_ahead_set(n, is);
        if (!hlc_has_met(&n->hlc))
            hlc_lead(&n->hlc, is);
        LOG(n->conf.log, LOG_NOTICE, "node clock of the machine was set by_ms=%lld", (long long)by);
    }
    int64_t lead = hlc_lead_ms(&n->hlc);
    if (is_set || lead - n->hlc.stored_lead_ms >= SET_MS) {
        store(sh, is_set ? is : was, lead);
        persist_hurry(sh);
    } else if (sh->persist.ops.ops && sh->wall_ms - n->hlc.stored_ms >= STORE_EVERY_MS) {
        store(sh, was, lead);
    }
}
