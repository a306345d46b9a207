/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/clock/correction.h"

#include "node/core/access/bans_change.h"
#include "node/core/clock/date.h"
#include "node/core/retain/delayed_dates.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"

/* Moves a moment since the node's start along with the own time. Returns whether it has. */
static bool moment_step(const struct shard *sh, uint64_t *ms, uint64_t step_ms)
{
    if (!step_ms || (*ms <= sh->wall_ms && *ms < shard_start_ms(sh) + step_ms))
        return false;
    *ms -= step_ms;
    return true;
}

static void sessions_correct(struct shard *sh, const struct ptrtab *sessions, uint64_t step_ms)
{
    uint32_t at = 0;
    for (struct session *s; (s = ptrtab_next(sessions, &at));) {
        moment_step(sh, &s->created_ms, step_ms);
        if (moment_step(sh, &s->since_ms, step_ms) && s->is_recorded && !s->conn)
            persist_session(s);
        if (!s->conn && !s->awaits_edge && wheel_timer_is_set(&s->timer))
            session_timer_start(s);
    }
}

void correction_apply(struct shard *sh)
{
    const struct time_correction was = sh->correction;
    sh->correction_version = date_correction(sh->node, &sh->correction);
    const uint64_t step_ms = (uint64_t)(sh->correction.back_ms - was.back_ms);
    sh->wall_ms -= step_ms;
    moment_step(sh, &sh->standstill.began_ms, step_ms);
    if (step_ms || was.doubt_ms != sh->correction.doubt_ms)
        sessions_correct(sh, &sh->sessions, step_ms);
    if (step_ms)
        sessions_correct(sh, &sh->proxies, step_ms);
    bans_correct(sh, step_ms, sh->correction.aged_ms - was.aged_ms);
    if (step_ms || was.aged_ms != sh->correction.aged_ms)
        delayed_dates_on_correction(sh);
}
