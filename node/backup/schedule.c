/* SPDX-License-Identifier: Apache-2.0 */
#include "node/backup/schedule.h"

#include "node/admin/api_parts.h"
#include "node/admin/fan.h"
#include "node/backup/archive.h"
#include "node/backup/backup_conf.h"
#include "node/backup/plan.h"
#include "node/core/partition/status.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum {
    SURVEY_EVERY_MS = 5000,
    MEETING_MS = 15000, /* after a start, a node that seems down may only be unlinked */
    RETRY_FIRST_S = 10,
    RETRY_MAX_S = 3600,
};

struct schedule {
    struct api *api;
    struct archive *archive;
    struct api_route route;
    struct api_call *survey; /* in flight; NULL: none */
    uint64_t survey_ms;      /* when the last one was begun */
    json_t *known;           /* the last report of each member */
    bool is_informed;        /* a survey has reached all nodes that run */
    uint64_t watched_s;      /* since when there is a schedule or a maximum age; 0: there is neither */
    uint64_t claimed_s;      /* the due time that this node is about to back up; 0: none */
    bool is_running;         /* a scheduled backup is */
    /* Of this node's last scheduled backups, if they have failed: */
    uint64_t failed_s, retry_s; /* the start of the last one, and the pause after it */
    uint64_t retry_ms;          /* monotonic: the end of that pause */
    char error[ALARM_MESSAGE_MAX];
    uint32_t deleting_n;
    int delete_error; /* of the last deletion */
};

static const struct backup_conf *conf_of_schedule(const struct schedule *s)
{
    return s->api->env->conf.backup;
}

static bool is_watching(const struct schedule *s)
{
    return conf_of_schedule(s)->interval_ms || conf_of_schedule(s)->max_age_ms;
}

static const char *own_node(const struct schedule *s)
{
    return node_conf(s->api->env->conf.node)->name;
}

/* ---- this node's report ---- */

/* A failure makes the node pause, so that another one takes the turn. */
static void outcome_note(struct schedule *s)
{
    const struct archive_attempt *a = archive_attempt(s->archive);
    if (!s->is_running || (a->is_running && a->kind == BACKUP_SCHEDULED))
        return;
    s->is_running = false;
    s->survey_ms = 0;
    if (!a->error[0]) {
        s->failed_s = s->retry_s = 0;
        return;
    }
    s->failed_s = a->started_s;
    s->retry_s = !s->retry_s ? RETRY_FIRST_S : 2 * s->retry_s < RETRY_MAX_S ? 2 * s->retry_s : RETRY_MAX_S;
    s->retry_ms = mono_ms() + s->retry_s * 1000;
    snprintf(s->error, sizeof s->error, "%.*s", (int)sizeof s->error - 1, a->error);
}

/* The smaller side of a network partition leaves the backup to the other. */
static bool reaches_all_leaders(const struct replication_ops *ops)
{
    struct replication_status *status = mem_zalloc(sizeof *status);
    if (ops)
        ops->status(ops->ctx, status);
    const bool reaches = !status->partitions_n || status->state <= REPLICATION_DEGRADED;
    free(status);
    return reaches;
}

static json_t *node_status(const struct schedule *s, const struct archive_attempt *a)
{
    const struct backup_conf *conf = conf_of_schedule(s);
    const char *error = archive_is_responsive(s->archive) ? a->error : "backup.dir does not respond";
    return json_pack("{so so sb ss* so* so*}", "node", json_of_str(own_node(s)), "directory",
                     json_of_str(conf->dir), "has_passphrase", *conf->passphrase_file != 0, "running",
                     a->is_running ? a->name : NULL, "running_bytes",
                     a->is_running ? json_of_u64(a->bytes) : NULL, "error",
                     *error ? json_of_str(error) : NULL);
}

json_t *schedule_report(struct schedule *s)
{
    struct archive *archive = s->archive;
    outcome_note(s);
    const struct archive_attempt *a = archive_attempt(archive);
    const bool is_responsive = archive_is_responsive(archive);
    const bool is_ready = is_responsive && s->is_informed && mono_ms() >= s->retry_ms &&
                          reaches_all_leaders(s->api->env->conf.replication);
    return json_pack("{so so sb sb so}", "rows", json_deep_copy(archive_rows(archive)), "due",
                     json_of_u64(plan_due_s(conf_of_schedule(s), wall_ms() / 1000)), "is_ready", is_ready,
                     "is_busy", is_responsive && (s->claimed_s || a->is_running), "status",
                     node_status(s, a));
}

/* A node of an earlier release does not know the call, and has no backups. */
json_t *schedule_reports_of(const json_t *parts)
{
    json_t *reports = json_object();
    for (size_t i = 0; i < json_array_size(parts); i++) {
        const json_t *part = json_array_get(parts, i);
        if (json_int(part, "status", 0) == 200)
            json_put(reports, json_str(part, "node"), json_incref(json_object_get(part, "answer")));
    }
    return reports;
}

/* ---- surveys ---- */

static void on_surplus_deleted(void *arg, int error, struct bytes data)
{
    struct schedule *s = arg;
    (void)data;
    s->deleting_n--;
    if (error && error != s->delete_error)
        LOG(s->api->env->conf.log, LOG_ERROR, "backup not deleted error=\"%s\"", strerror(error));
    s->delete_error = error;
}

/* Only the backups of nodes that answer count as newer ones. Few deletions wait at a time, so that downloads
 * go on; later surveys find the rest. */
static void surplus_delete(struct schedule *s, const json_t *reports, uint64_t now_s)
{
    enum { DELETING_MAX = 4 };
    json_t *names = plan_surplus(reports, own_node(s), conf_of_schedule(s), now_s);
    for (size_t i = json_array_size(names); i > 0 && s->deleting_n < DELETING_MAX; i--)
        s->deleting_n += archive_delete(s->archive, json_string_value(json_array_get(names, i - 1)),
                                        on_surplus_deleted, s);
    json_decref(names);
}

/* A node that runs and does not answer may be making the backup. */
static bool has_heard_all(const struct schedule *s)
{
    const bool is_meeting = admin_uptime_ms(s->api->env) < MEETING_MS && !s->is_informed;
    const char *node;
    json_t *why;
    json_object_foreach (s->survey->missing_why, node, why) {
        const char *reason = json_string_value(why);
        if (strcmp(reason, "no_answer") == 0 || (is_meeting && strcmp(reason, "down") == 0))
            return false;
    }
    return true;
}

static void reports_remember(struct schedule *s, json_t *reports)
{
    json_t *known = json_copy(reports), *why;
    const char *node;
    json_object_foreach (s->survey->missing_why, node, why)
        if (json_object_get(s->known, node))
            json_put(known, node, json_incref(json_object_get(s->known, node)));
    json_decref(s->known);
    s->known = known;
}

static bool is_backup_due(const struct schedule *s, uint64_t now_s)
{
    return plan_last_s(s->known, "scheduled", now_s) < plan_due_s(conf_of_schedule(s), now_s);
}

static void reports_act_on(struct schedule *s, json_t *reports)
{
    const struct backup_conf *conf = conf_of_schedule(s);
    const uint64_t now_s = wall_ms() / 1000, due_s = plan_due_s(conf, now_s), claimed_s = s->claimed_s;
    const bool has_heard = has_heard_all(s);
    reports_remember(s, reports);
    s->is_informed |=
        (has_heard && archive_is_responsive(s->archive)) || admin_uptime_ms(s->api->env) >= MEETING_MS;
    s->claimed_s = 0;
    if (due_s)
        surplus_delete(s, reports, now_s);
    if (!has_heard || archive_attempt(s->archive)->is_running || !is_backup_due(s, now_s) ||
        !plan_is_turn_of(reports, own_node(s), conf, now_s))
        return;
    if (claimed_s == due_s)
        s->is_running = archive_begin(s->archive, BACKUP_SCHEDULED, NULL);
    else
        s->claimed_s = due_s;
}

static void reports_merge(struct api_call *c)
{
    api_reply(c, 200, schedule_reports_of(c->parts));
}

static void survey_begin(struct schedule *s);

static void on_surveyed(void *arg, const json_t *missing)
{
    struct schedule *s = arg;
    const uint64_t claimed_s = s->claimed_s;
    (void)missing; /* the call has them too, with the reasons */
    if (!s->api->is_stopping)
        reports_act_on(s, s->survey->answer);
    api_call_free(s->survey);
    s->survey = NULL;
    if (s->claimed_s && s->claimed_s != claimed_s)
        survey_begin(s);
}

static void survey_begin(struct schedule *s)
{
    s->survey_ms = mono_ms();
    s->survey = api_call_new(s->api, &s->route);
    fan_run(s->survey, on_surveyed, s);
}

/* ---- alarms ---- */

uint64_t schedule_last_s(const struct schedule *s, uint64_t now_s)
{
    return plan_last_s(s->known, NULL, now_s);
}

/* Without a backup, it counts from when one was first wanted. */
static uint64_t backup_age_s(const struct schedule *s, uint64_t now_s)
{
    const uint64_t last_s = schedule_last_s(s, now_s), since_s = last_s ? last_s : s->watched_s;
    return s->is_informed && since_s && now_s > since_s ? now_s - since_s : 0;
}

enum { ALARM_BACKUP_FAILED, ALARM_BACKUP_OLD };
const struct alarm_help backup_alarms[] = {
    [ALARM_BACKUP_FAILED] =
        {
            "Backups",
            "backup_failed",
            "This node's scheduled backup has failed, and there is no newer one. No older backup was deleted "
            "for it.",
            "Read the cause in the alarm. If the disk lacks space, free some, lower backup.keep, or move "
            "backup.dir. The nodes try again by themselves; `covey ctl backups create` tries now.",
        },
    [ALARM_BACKUP_OLD] =
        {
            "Backups",
            "backup_old",
            "The newest backup of the cluster is older than backup.max_age, or there is none.",
            "Run `covey ctl backups status`, which shows the schedule and each node's last failure. Check "
            "that most nodes run, and make a backup with `covey ctl backups create`.",
        },
    {0},
};

static void backup_alarms_check(const struct schedule *s, uint64_t wall_ms)
{
    const struct backup_conf *conf = conf_of_schedule(s);
    struct alarms *alarms = &s->api->env->alarms;
    const uint64_t last_s = schedule_last_s(s, wall_ms / 1000);
    const bool is_old = conf->max_age_ms && backup_age_s(s, wall_ms / 1000) > conf->max_age_ms / 1000;
    char time[TEXT_TIME_N];
    if (conf->interval_ms && s->failed_s > last_s)
        alarm_on(alarms, wall_ms, &backup_alarms[ALARM_BACKUP_FAILED], NULL,
                 "The scheduled backup has failed: %s", s->error);
    if (is_old && last_s)
        alarm_on(alarms, wall_ms, &backup_alarms[ALARM_BACKUP_OLD], NULL, "The last backup is from %s",
                 text_time(time, last_s * 1000));
    else if (is_old)
        alarm_on(alarms, wall_ms, &backup_alarms[ALARM_BACKUP_OLD], NULL, "There is no backup");
}

bool schedule_age_get(const struct schedule *s, uint64_t now_s, uint64_t *age_s)
{
    *age_s = backup_age_s(s, now_s);
    return is_watching(s);
}

/* ---- life ---- */

void schedule_tick(struct schedule *s, uint64_t wall_ms)
{
    const uint64_t now_s = wall_ms / 1000;
    archive_tick(s->archive);
    outcome_note(s);
    if (!is_watching(s)) {
        s->watched_s = s->claimed_s = s->failed_s = s->retry_s = s->retry_ms = 0;
        s->is_informed = false;
        json_object_clear(s->known);
        return;
    }
    s->watched_s = s->watched_s ? s->watched_s : now_s;
    if (!s->survey && (s->claimed_s || !s->is_informed || is_backup_due(s, now_s) ||
                       mono_ms() - s->survey_ms >= SURVEY_EVERY_MS))
        survey_begin(s);
    backup_alarms_check(s, wall_ms);
}

struct schedule *schedule_new(struct api *api, struct archive *archive, const struct api_route *route)
{
    struct schedule *s = mem_zalloc(sizeof *s);
    *s = (struct schedule){.api = api, .archive = archive, .route = *route, .known = json_object()};
    s->route.merge = reports_merge;
    return s;
}

void schedule_free(struct schedule *s)
{
    json_decref(s->known);
    free(s);
}
