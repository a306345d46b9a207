/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/keep.h"

#include "node/core/backlog/backlog_base.h"
#include "node/core/backlog/job_end.h"
#include "node/core/mount.h"
#include "node/core/session/persist.h"

/* A backlog without a worker begins to be kept only after this time. A node that starts has the cluster's
 * settings by then, and a member whose job has overtaken its join has named its user. It is less than the
 * time for which jobs outlive their last member. */
enum { KEEP_DELAY_MS = 5000 };

bool group_keeps_all(const struct settings *set, struct bytes group)
{
    const struct group_settings *own = group_settings_find(set, group);
    return own && !own->kept_filters && !set->backlogs.keeps_listed_only;
}

/* A filter is listed as the workers subscribe to it, or with their mountpoint. `mount` may be NULL. */
static bool group_keeps(const struct settings *set, struct group_name name, const struct mount *mount)
{
    const struct group_settings *own = group_settings_find(set, name.group);
    for (uint32_t i = 0; own && i < own->kept_filters_n; i++) {
        const struct bytes listed = bytes_str(own->kept_filters[i]);
        if (bytes_eq(listed, name.filter) || bytes_eq(listed, mount_off(mount, name.filter)))
            return true;
    }
    return group_keeps_all(set, name.group);
}

bool group_is_subscribed(const struct shard *sh, struct group_name name)
{
    routes_lock(sh->node->routes);
    const bool is_there = routes_find(sh->node->routes, name.filter, name.group) != NULL;
    routes_unlock(sh->node->routes);
    return is_there;
}

bool group_abandons_jobs(const struct shard *sh, struct group_name name)
{
    return group_settings_find(sh->settings, name.group) && !group_keeps(sh->settings, name, NULL) &&
           !group_is_subscribed(sh, name);
}

static bool is_past_keep_for(const struct group_backlog *b)
{
    const struct group_settings *own = backlog_settings(b);
    return own && own->keep_ms && b->shard->now_ms - b->attended_ms >= own->keep_ms;
}

static bool should_be_kept(const struct group_backlog *b)
{
    const struct group_settings *own = backlog_settings(b);
    const uint64_t unattended_ms = b->shard->now_ms - b->attended_ms;
    const bool is_kept = b->session->subs_n > 0 || b->session->is_orphaned;
    if (!own || backlog_is_dead_letters(b) || !backlog_name(b).filter.n || is_past_keep_for(b))
        return false;
    if (group_keeps(b->shard->settings, backlog_name(b), b->session->mount))
        return is_kept || b->consumers_n || unattended_ms >= KEEP_DELAY_MS;
    return is_kept && !b->consumers_n && jobs_count(b); /* a change of the settings deletes no job */
}

static bool is_over_limit(const struct group_backlog *b)
{
    struct shard *sh = b->shard;
    return POINT_IS_ON(sh, keep_backlog) && group_keeps_all(sh->settings, backlog_name(b).group) &&
           points_ask_keep_backlog(sh, &(struct told_keep_backlog){b->session}) == ANSWER_REFUSED;
}

uint64_t backlog_orphan_left_ms(const struct group_backlog *b)
{
    const struct shard *sh = b->shard;
    const uint64_t end_ms =
        shard_ages_from(sh, b->session->since_ms) + sh->settings->orphan_expiry_s * 1000ull;
    return b->session->is_orphaned && end_ms > sh->wall_ms ? end_ms - sh->wall_ms : 0;
}

static void orphan_begin(struct group_backlog *b)
{
    char id[LOG_ESCAPED_MAX];
    struct session *s = b->session;
    s->is_orphaned = true;
    s->since_ms = b->shard->wall_ms;
    persist_session(s);
    LOG(b->shard->node->conf.log, LOG_WARNING, "backlog orphaned backlog=\"%s\" jobs=%llu expiry_s=%u",
        log_escape(id, backlog_id(b)), (unsigned long long)jobs_count(b),
        b->shard->settings->orphan_expiry_s);
}

static void orphan_end(struct group_backlog *b)
{
    b->session->is_orphaned = false;
    persist_session(b->session);
}

void backlog_keep_update(struct group_backlog *b)
{
    struct session *s = b->session;
    const struct group_name name = backlog_name(b);
    if (b->consumers_n || !b->attended_ms)
        b->attended_ms = b->shard->now_ms;
    const bool is_wanted = should_be_kept(b);
    if (is_wanted && !s->subs_n && !is_over_limit(b)) {
        struct subscription *sub =
            session_sub_add(s, &(struct topic_filter){.group = name.group, .filter = name.filter});
        sub->qos = 2;
        persist_sub(sub);
    } else if (!is_wanted && s->subs_n) {
        persist_sub_end(s->subs[0]);
        session_sub_del(s, s->subs[0]);
        if (!backlog_settings(b) && jobs_count(b))
            orphan_begin(b);
    }
    if (s->subs_n || b->consumers_n)
        b->expiry_reason = NULL;
    else if (s->is_orphaned && !backlog_orphan_left_ms(b))
        b->expiry_reason = "its group was removed, and mqtt.orphaned_queue_expiry has passed";
    else if (is_past_keep_for(b))
        b->expiry_reason = "no worker has come within the keep_for of its group";
    if (s->is_orphaned && (s->subs_n || !jobs_count(b) || !backlog_orphan_left_ms(b)))
        orphan_end(b);
}
