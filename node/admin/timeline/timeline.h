/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_TIMELINE_TIMELINE_H
#define COVEY_ADMIN_TIMELINE_TIMELINE_H

/* This node's timeline of events: logins, changes, bans, reloads, starts and alarms. When a kind has too
 * many, an event pushes out only one of its own group, so that repeating one call erases no other. They are
 * also appended to the file `timeline` of the data directory, one JSON object a line, and so survive a
 * restart. Admin thread only. */

#include "node/admin/kit/json.h"
#include "proto/base/log.h"

struct admin_reload;
struct alarm;
struct api_call;
struct cluster_view_ops;
struct timeline;

enum timeline_kind {
    TIMELINE_LOGIN,
    TIMELINE_CHANGE,
    TIMELINE_BAN,
    TIMELINE_RELOAD,
    TIMELINE_NODE,
    TIMELINE_ALARM,
    TIMELINE_KINDS
};
#define TIMELINE_KIND_NAMES "login|change|ban|reload|node|alarm"
enum {
    TIMELINE_EVENTS_MAX = 2000, /* of each kind, unless that would leave a group with too few */
    TIMELINE_GROUP_MIN = 500,
    TIMELINE_TEXT_MAX = 400,
    TIMELINE_CHANGES_MAX = 16384,
};

/* Texts may be NULL. Longer ones than TIMELINE_TEXT_MAX are cut. Events are of one group if they have the
 * same `event` and `route`, and agree in whether they have a subject and a text. */
struct timeline_event {
    enum timeline_kind kind;
    const char *event; /* "alarm_on" */
    const char *route; /* the call or command without its arguments: "PUT /users/{username}", "config set" */
    const char *by, *address, *subject, *text;
    bool has_changes; /* subject or text lists them, and is cut at TIMELINE_CHANGES_MAX */
};

/* Reads the file, skipping damaged lines, and records the start. The arguments outlive the timeline. */
struct timeline *timeline_new(const char *data_dir, const char *node, const char *version,
                              struct log_sink *log);
/* Returns the version of the last start that the file records, from malloc(), or NULL. Changes nothing. */
char *timeline_last_version(const char *data_dir);
/* Records the stop. Accepts NULL. */
void timeline_free(struct timeline *t);
/* Returns the time of this start (wall clock) if it follows a crash, and else 0. Accepts NULL. */
uint64_t timeline_crash_end_ms(const struct timeline *t);
/* Does nothing if t is NULL. */
void timeline_add(struct timeline *t, const struct timeline_event *e);
/* A new array with the rows of one kind, the oldest first. */
json_t *timeline_rows(const struct timeline *t, enum timeline_kind kind);
const char *timeline_kind_name(enum timeline_kind kind);
/* True at most once a minute: anybody can fail to log in, and must not push out the logins of others. */
bool timeline_takes_failed_login(struct timeline *t);

/* ---- timeline_events.c: what is recorded ---- */

/* A call of the HTTP API that is a download or no GET, and has been answered. Of its body, only a name and
 * the changed fields are recorded. */
void timeline_add_call(const struct api_call *c);
void timeline_add_alarm(struct timeline *t, const struct alarm *m);
/* The join tokens that this node has accepted since the last call. `cluster` may be NULL. */
void timeline_add_joins(struct timeline *t, const struct cluster_view_ops *cluster);
void timeline_add_reload(struct timeline *t, const struct admin_reload *r);

#endif
