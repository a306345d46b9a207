/* SPDX-License-Identifier: Apache-2.0 */
#include "node/replication/survey.h"

#include <stdio.h>

static_assert(sizeof((struct partition_status *)0)->copies >= CONFIG_SERVERS_MAX, "room for all voters");

/* members_n: there is no such member. */
static uint32_t member_index(const struct survey *s, uint64_t key)
{
    uint32_t i = 0;
    while (i < s->members_n && s->members[i].key != key)
        i++;
    return i;
}

static bool is_awaited(const struct survey_member *m)
{
    return m->is_linked || m->away_ms < PARTITIONS_RESTART_MS;
}

static bool is_upgrading(const struct survey *s)
{
    for (uint32_t i = 0; i < s->members_n && !s->is_founded; i++)
        if (s->members[i].is_old && is_awaited(&s->members[i]))
            return true;
    return false;
}

bool survey_is_small(const struct survey *s)
{
    for (uint32_t i = 0; s->is_founded && i < s->groups_n; i++)
        if (s->groups[i].voters_n >= REPLICATION_COPIES)
            return false;
    return s->members_n < REPLICATION_COPIES;
}

bool survey_may_found(const struct survey *s)
{
    for (uint32_t i = 0; i < s->members_n; i++)
        if ((s->members[i].is_old || !s->members[i].is_linked) && is_awaited(&s->members[i]))
            return false;
    return true;
}

/* ---- outages ---- */

static bool is_reached(const struct survey *s, uint64_t key)
{
    const uint32_t i = member_index(s, key);
    return i < s->members_n && s->members[i].is_linked;
}

static bool is_dead(const struct survey *s, uint64_t key)
{
    const uint32_t i = member_index(s, key);
    return i == s->members_n || s->members[i].is_dead;
}

/* Whether the nodes that are linked could found the groups now. */
static bool is_founding(const struct survey *s)
{
    uint32_t linked = 0;
    for (uint32_t i = 0; i < s->members_n; i++)
        linked += s->members[i].is_linked;
    return linked >= 2 && linked > s->expect / 2 && survey_may_found(s);
}

static void group_judge(const struct survey *s, uint32_t group, struct partition_outage *out)
{
    const struct multiraft_health *g = &s->groups[group];
    uint32_t reached = 0, living = 0;
    if (is_reached(s, g->leader))
        return;
    for (const struct multiraft_voter *v = g->voters; v < g->voters + g->voters_n; v++) {
        reached += !v->is_lost && is_reached(s, v->member);
        living += !v->is_lost && !is_dead(s, v->member);
    }
    out->spills |= (uint64_t)(2 * reached <= g->voters_n) << group;
    out->is_local |= (uint64_t)(2 * living <= g->voters_n) << group;
}

/* The longest wait of a client is a failover. That takes as long as four batches: the votes, the barrier, the
 * leader's first batch, and the client's. */
static uint32_t disk_wait_ms(const struct survey *s)
{
    enum { BATCHES = 4 };
    uint32_t ms = 0;
    for (uint32_t i = 0; i < s->groups_n; i++)
        ms = s->groups[i].batch_delay_ms > ms ? s->groups[i].batch_delay_ms : ms;
    return BATCHES * ms;
}

struct partition_outage survey_outage(const struct survey *s)
{
    const uint64_t all = UINT64_MAX >> (PARTITIONS_MAX - s->groups_n);
    const bool is_alone = s->expect <= 1 && s->members_n == 1;
    struct partition_outage out = {0};
    if (is_upgrading(s))
        return (struct partition_outage){.has_no_groups = true, .is_upgrading = true};
    if (!s->is_founded && is_alone)
        return (struct partition_outage){.is_local = all, .has_no_groups = true, .is_alone = true};
    if (s->up_ms < SURVEY_MEET_MS && !is_alone)
        return out;
    if (!s->is_founded)
        return !s->serves || is_founding(s) ? out
                                            : (struct partition_outage){.is_local = all,
                                                                        .has_no_groups = true,
                                                                        .is_alone = s->expect <= 1};
    for (uint32_t i = 0; i < s->groups_n; i++)
        group_judge(s, i, &out);
    if (!s->serves)
        out = (struct partition_outage){.is_unknown = out.spills & s->unknown};
    out.disk_wait_ms = disk_wait_ms(s);
    return out;
}

/* ---- the status ---- */

static void group_describe(const struct survey *s, uint32_t group, struct replication_status *out)
{
    const struct multiraft_health *g = &s->groups[group];
    struct partition_status *p = &out->partitions[group];
    p->leader = (uint8_t)member_index(s, g->leader);
    p->has_copy = g->voters_n > 0;
    if (p->leader < s->members_n)
        out->nodes[p->leader].leads++;
    uint32_t current = 0;
    for (const struct multiraft_voter *v = g->voters; v < g->voters + g->voters_n; v++) {
        const uint32_t i = member_index(s, v->member);
        struct partition_voter *voter = &p->voters[p->voters_n++];
        voter->node = (uint8_t)(v->is_lost ? s->members_n : i);
        if (!v->has_copy || i == s->members_n)
            continue;
        p->copies[p->copies_n++] = (uint8_t)i;
        out->nodes[i].copies++;
        voter->is_current = !v->is_behind && !s->members[i].has_left;
        current += voter->is_current;
    }
    if (!g->leader || g->identity.recoveries || current < 2 || 2 * current <= g->voters_n)
        out->lossless_since_ms = 0;
    else if (!group || (out->lossless_since_ms && g->identity.founded_ms > out->lossless_since_ms))
        out->lossless_since_ms = g->identity.founded_ms;
    const bool survives = current && 2 * (current - 1) > g->voters_n;
    /* A leader that has yet to announce its routes is of no use here: publishers wait, or get errors. */
    const bool is_led = p->leader < s->members_n && !(s->unknown >> group & 1);
    p->state = s->lost >> group & 1 ? REPLICATION_LOST
               : !is_led            ? REPLICATION_UNAVAILABLE
               : survives           ? REPLICATION_SAFE
                                    : REPLICATION_DEGRADED;
    out->state = p->state > out->state ? p->state : out->state;
}

void survey_status(const struct survey *s, struct replication_status *out)
{
    *out = (struct replication_status){.expect = s->expect, .refuses = !s->serves, .nodes_n = s->members_n};
    for (uint32_t i = 0; i < s->members_n; i++) {
        snprintf(out->nodes[i].name, sizeof out->nodes[i].name, "%s", s->members[i].name);
        out->nodes[i].is_up = s->members[i].is_linked && !s->members[i].has_left;
    }
    if (!s->is_founded) {
        out->state = is_upgrading(s) ? REPLICATION_UPGRADING : REPLICATION_UNFOUNDED;
        return;
    }
    out->partitions_n = s->groups_n;
    for (uint32_t i = 0; i < s->groups_n; i++)
        group_describe(s, i, out);
    for (uint32_t i = 0; i < s->members_n && out->state == REPLICATION_SAFE; i++) {
        out->nodes[i].imports_sessions = s->members[i].imports_sessions;
        out->nodes[i].fetches_retained = s->members[i].fetches_retained;
        if (s->members[i].imports_sessions || s->members[i].fetches_retained)
            out->state = REPLICATION_DEGRADED;
    }
}
