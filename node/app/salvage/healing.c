/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/salvage/healing.h"

#include "node/app/salvage/node_salvage.h"
#include "node/core/node.h"
#include "node/core/roam/peers.h"
#include "proto/base/clock.h"
#include "storage/damage.h"
#include "storage/disk_read.h"

/* A disk that has failed as a whole has to work for so long before the parts stop, since they need it to
 * start.
 */
enum { HEALING_AFTER_OUTAGE_MS = 60000 };

/* A salvaged node admits no client before it has heard a peer, so without one it goes on as it is. */
static bool healing_is_due(const struct parts *p)
{
    const struct peers *peers = node_peers(p->node);
    const uint64_t outage_ms = disk_errors_get().outage_ms;
    return store_has_damaged_pages(p->store) && peers_get(&peers->live) & ~peers_get(&peers->absent) &&
           (!outage_ms || mono_ms() - outage_ms >= HEALING_AFTER_OUTAGE_MS);
}

int healing_signal_await(struct parts *p, const sigset_t *set)
{
    if (!p->conf->cluster.enable || p->healing == HEALING_FAILED)
        return sigwaitinfo(set, NULL);
    const int number = sigtimedwait(set, NULL, &(struct timespec){.tv_sec = 1});
    if (number > 0 || !healing_is_due(p))
        return number;
    LOG(p->log, LOG_ERROR, "store has a damaged page what=\"the node restarts to salvage it\"");
    p->is_damaged = p->has_damaged_pages = p->may_heal = true;
    return 0;
}

void healing_run(struct parts *p, const struct config *conf)
{
    if (!p->is_damaged || !p->may_heal)
        return;
    if (!p->restarts) /* the start has failed, and the next one takes its place */
        p->next_restart = p->restart;
    const enum err e = node_heal(conf, p->log);
    p->healing = e == OK ? HEALING_DONE : HEALING_FAILED;
    p->restarts = e == OK || p->has_damaged_pages;
    p->is_damaged = e == ERR_CORRUPT;
}

void healing_refusal_log(const struct config *conf, struct log_sink *log)
{
    char shown[LOG_ESCAPED_MAX];
    const struct disk_errors errors = disk_errors_get();
    if (errors.bad_blocks)
        LOG(log, LOG_ERROR, "storage disk_read_error bad_blocks=%u path=\"%s\"", errors.bad_blocks,
            log_escape(shown, bytes_str(errors.path)));
    LOG(log, LOG_ERROR,
        "node store is damaged dir=\"%s\" what=\"to save what can be read, run: covey%s%s salvage\"",
        conf->node.data_dir, conf->file ? " --config " : "", conf->file ? conf->file : "");
}
