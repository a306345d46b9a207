/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/replica/conflicts.h"

#include "proto/base/clock.h"

#include <stdio.h>

enum { ALARM_REPLICA_CONFLICT, ALARM_RECORDS_LEFT_OUT };
const struct alarm_help conflict_alarms[] = {
    [ALARM_REPLICA_CONFLICT] =
        {
            "Cluster",
            "replica_conflict",
            LEVEL_WARNING,
            "Nodes changed the same user, ACL entry, ban or rule independently, as on both sides of a "
            "network partition. The stricter change won. The alarm lasts for an hour.",
            "Check the records that the log names in its replica conflict lines. Repeat each change that you "
            "still want.",
        },
    [ALARM_RECORDS_LEFT_OUT] =
        {
            "Cluster",
            "records_left_out",
            LEVEL_WARNING,
            "When this node joined a cluster, it replaced its own users, ACL entries and rules with those of "
            "the cluster. It saved them in the file that the alarm names. The alarm lasts for an hour.",
            "If you need those records, run `covey ctl import FILE`. They replace records of the same name.",
        },
    {0},
};

static void count(struct conflicts *c, uint64_t n)
{
    uint64_t now_ms = mono_ms();
    c->n = now_ms < c->until_ms ? c->n + n : n;
    c->until_ms = now_ms + CONFLICTS_ALARM_MS;
}

void conflicts_add(struct conflicts *c, struct log_sink *log, const char *kind, struct bytes name)
{
    char text[LOG_ESCAPED_MAX];
    log_escape(text, name);
    LOG(log, LOG_WARNING, "replica conflict kind=%s name=\"%s\"", kind, text);
    snprintf(c->last, sizeof c->last, "%.16s %.64s", kind, text);
    count(c, 1);
}

void conflicts_alarms(struct conflicts *c, struct alarms *alarms, uint64_t bans_n, uint64_t wall_ms)
{
    if (bans_n != c->bans_n) {
        snprintf(c->last, sizeof c->last, "a ban");
        count(c, bans_n - c->bans_n);
        c->bans_n = bans_n;
    }
    if (mono_ms() < c->until_ms)
        alarm_on(alarms, wall_ms, &conflict_alarms[ALARM_REPLICA_CONFLICT], NULL,
                 "Nodes changed the same records independently; revocations were kept. Check those that the "
                 "log names. Conflicts: %llu; the last: %s",
                 (unsigned long long)c->n, c->last);
    if (mono_ms() < c->left_out_until_ms)
        alarm_on(alarms, wall_ms, &conflict_alarms[ALARM_RECORDS_LEFT_OUT], NULL, "%s", c->left_out);
}
