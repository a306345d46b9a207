/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/health/login_alarm.h"

#include "node/core/access/login_order.h"
#include "node/io/access/authn_waits.h"
#include "proto/base/clock.h"

#include <stdio.h>

enum { LOGIN_ALARM_HOLD_MS = 2500 };

enum { ALARM_LOGINS_WAITING };
const struct alarm_help login_alarms[] = {
    [ALARM_LOGINS_WAITING] =
        {
            "Authentication servers",
            "logins_waiting",
            LEVEL_WARNING,
            "A login has waited for two seconds, or logins have queued for that long. The node serves the "
            "newest first, at the rate of the method that the alarm names.",
            "After many clients have reconnected at once, the alarm ends by itself. If it stays, make the "
            "server or its query faster, raise its pool_size, or add nodes. Password hashing needs more CPU.",
        },
    {0},
};

struct login_cause {
    uint32_t logins;
    const char *name;
};

static uint32_t pool_logins(struct pool_load load, const struct slow_logins *slow)
{
    return slow->methods || load.backlog_ms >= LOGIN_SLOW_MS ? load.jobs : 0;
}

/* The cause with the most logins; these are 0 if none is slow. */
static struct login_cause login_cause_find(struct admin_env *env)
{
    const struct slow_logins slow = logins_slow(env->conf.node);
    const struct authn_waits w = authn_waits(env->conf.authn);
    const struct login_cause causes[] = {
        {pool_logins(w.sources, &slow), "user_sources"},
        {pool_logins(w.http, &slow), "authentication.http"},
        {pool_logins(w.passwords, &slow), "password hashing"},
        {slow.methods ? w.jwks : 0, "authentication.jwt.jwks_url"},
        {(slow.methods ? w.plugins : 0) + slow.exchange, "plugins"},
        {slow.will, "will authorization"},
    };
    struct login_cause most = causes[0];
    for (size_t i = 1; i < array_len(causes); i++)
        most = causes[i].logins > most.logins ? causes[i] : most;
    return most;
}

void login_alarm_check(struct login_alarm *a, struct admin_env *env, uint64_t wall_ms)
{
    const struct login_cause cause = login_cause_find(env);
    if (cause.logins) {
        snprintf(a->message, sizeof a->message, "Logins wait for %s; %u are under way", cause.name,
                 (unsigned)cause.logins);
        a->until_ms = mono_ms() + LOGIN_ALARM_HOLD_MS;
    }
    if (mono_ms() < a->until_ms)
        alarm_on(&env->alarms, wall_ms, &login_alarms[ALARM_LOGINS_WAITING], NULL, "%s", a->message);
}
