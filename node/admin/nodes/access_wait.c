/* SPDX-License-Identifier: Apache-2.0 */
/* The module that keeps a node closed after a join by token, until it has the access control of the members
 * (decision 106). The node compares itself with them again and again, and copies what can be copied.
 * After a restore, the node stays closed until it has the access control that the backup names. */
#include "node/admin/api_parts.h"
#include "node/admin/fan.h"
#include "node/admin/health/health.h"
#include "node/admin/kit/ask.h"
#include "node/admin/module.h"
#include "node/admin/nodes/access_copy.h"
#include "node/admin/nodes/command_cluster.h"
#include "node/admin/settings/drift.h"
#include "node/backup/missing_access.h"
#include "node/core/access/gate.h"
#include "node/file/file_replace.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <event2/event.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

extern const struct admin_module access_wait_module;

enum {
    ACCESS_ROUND_MS = 100,
    ACCESS_SLOW_ROUND_MS = 1000,
    ACCESS_PATIENCE_MS = 3000, /* cluster settings come within this time, so it raises no alarm */
    ACCESS_COPY_AGAIN_MS = 10000,
};

struct access_wait {
    struct api *api;
    struct event *timer;
    struct api_call *comparison; /* in flight; NULL: none */
    json_t *lacks;               /* by the last one, see drift_access_lacks() */
    const char *asked;           /* the member whose offer is on its way; a string of `lacks` */
    uint64_t alarm_ms, copy_ms;  /* monotonic; no alarm and no further copy before these times */
    char path[PATH_MAX];         /* of ACCESS_AWAITED_FILE */
    bool is_joining;
    json_t *unrestored; /* see missing_access_check() */
};

enum { ALARM_ACCESS_MISSING, ALARM_ACCESS_NOT_RESTORED };
static const struct alarm_help access_alarms[] = {
    [ALARM_ACCESS_MISSING] =
        {
            "Cluster",
            ACCESS_MISSING_ALARM,
            LEVEL_CRITICAL,
            "This node has joined by a token, and lacks access control that the members have, such as a "
            "login method in their configuration files. It refuses all clients, and /readyz answers 503.",
            "Run `covey ctl config diff`. Give this node the members' values of the keys that the alarm "
            "names, and run `covey ctl reload`. If no member answers, start one.",
        },
    [ALARM_ACCESS_NOT_RESTORED] =
        {
            "Configuration and certificates",
            "access_not_restored",
            LEVEL_CRITICAL,
            "This node was restored, and its configuration lacks access control that the backup's node had, "
            "such as an ACL file. It refuses all clients, and /readyz answers 503.",
            "Set the keys that the alarm names, and run `covey ctl reload`. To admit clients without them, "
            "delete the file " RESTORED_ACCESS_FILE " in the data directory.",
        },
    {0},
};

static void access_closed_set(struct admin_env *env, bool is_closed)
{
    env->awaits_access = is_closed;
    gates_closed_set(env->conf.io, GATE_JOIN, is_closed);
    LOG(env->conf.log, LOG_NOTICE, "cluster access control %s", is_closed ? "awaited" : "complete");
}

static void access_round_plan(const struct access_wait *w)
{
    const long ms = mono_ms() < w->alarm_ms || !w->lacks ? ACCESS_ROUND_MS : ACCESS_SLOW_ROUND_MS;
    const struct timeval pause = {.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000};
    CHECK(evtimer_add(w->timer, &pause) == 0);
}

/* Closes or opens the node, and returns whether it is closed. */
static bool access_update(struct access_wait *w)
{
    struct admin_env *env = w->api->env;
    json_decref(w->unrestored);
    w->unrestored = missing_access_check(env);
    const bool is_closed = w->is_joining || w->unrestored;
    if (is_closed != env->awaits_access)
        access_closed_set(env, is_closed);
    return is_closed;
}

static void on_access_offer(void *arg, enum err e, struct bytes answer)
{
    struct access_wait *w = arg;
    json_t *o = e == OK && answer.n ? json_loadb((const char *)answer.p, answer.n, 0, NULL) : NULL;
    if (json_object_size(json_object_get(o, "offer")) && !w->api->is_stopping)
        access_copy_take(w->api->env, w->asked, json_object_get(o, "offer"), w->lacks);
    json_decref(o);
    if (w->alarm_ms == UINT64_MAX)
        w->alarm_ms = mono_ms() + ACCESS_PATIENCE_MS;
    access_round_plan(w);
}

/* Returns false if there is nothing to ask for. */
static bool access_offer_ask(struct access_wait *w)
{
    const char *key;
    json_t *member;
    json_object_foreach (w->lacks, key, member) {
        if (mono_ms() < w->copy_ms || !access_copy_wants(w->api->env, key))
            continue;
        if (!w->copy_ms) /* the patience begins anew after the first copy, however slow the member is */
            w->alarm_ms = UINT64_MAX;
        w->copy_ms = mono_ms() + ACCESS_COPY_AGAIN_MS;
        w->asked = json_string_value(member);
        peers_ask(w->api->peers, w->asked, bytes_str("{\"access_copy\":true}"), PEERS_REPEATABLE,
                  on_access_offer, w);
        return true;
    }
    return false;
}

/* A member that runs and has not answered may be the only one with some control. */
static void access_compare(struct api_call *c)
{
    const char *node;
    json_t *why;
    json_object_foreach (c->missing_why, node, why)
        if (strcmp(json_string_value(why), "no_answer") == 0) {
            api_reply(c, 204, NULL);
            return;
        }
    json_t *lacks = drift_access_lacks(c);
    api_reply(c, lacks ? 200 : 204, lacks);
}

static void on_access_compared(void *arg, const json_t *missing)
{
    struct access_wait *w = arg;
    json_t *lacks = w->comparison->status == 200 ? json_incref(w->comparison->answer) : NULL;
    (void)missing;
    api_call_free(w->comparison);
    w->comparison = NULL;
    if (lacks && !w->lacks)
        w->alarm_ms = mono_ms() + ACCESS_PATIENCE_MS;
    json_decref(w->lacks);
    w->lacks = lacks;
    if (w->api->is_stopping)
        return;
    if (lacks && !json_object_size(lacks)) {
        /* If the file stays, the node only compares again after its next start. */
        if (unlink(w->path) == 0)
            (void)file_folder_sync(w->path);
        w->is_joining = false;
        if (access_update(w))
            access_round_plan(w);
    } else if (!access_offer_ask(w)) {
        access_round_plan(w);
    }
}

static bool access_is_awaited(const struct access_wait *w)
{
    return access(w->path, F_OK) == 0 || errno != ENOENT;
}

/* The comparison waits for the shared tables, since the cluster settings among them remove differences. */
static void on_access_timer(evutil_socket_t fd, short what, void *arg)
{
    static const struct api_route route = {.method = API_GET,
                                           .path = "/configs/diff",
                                           .scope = API_ALL,
                                           .run = drift_digests_list,
                                           .merge = access_compare,
                                           .answer = API_ONE};
    struct access_wait *w = arg;
    (void)fd, (void)what;
    w->is_joining = w->is_joining && access_is_awaited(w);
    if (!access_update(w))
        return;
    if (!w->is_joining || !replica_has_heard(w->api->replica)) {
        access_round_plan(w);
    } else {
        w->comparison = api_call_new(w->api, &route);
        fan_run(w->comparison, on_access_compared, w);
    }
}

/* ---- the module ---- */

static void access_join_judge(const struct access_wait *w, struct health *h)
{
    struct text keys = {0};
    const char *key;
    json_t *member;
    json_object_foreach (w->lacks, key, member)
        text_printf(&keys, "%s%s", keys.n ? ", " : "", key);
    const struct health_finding f = {.alarm = mono_ms() >= w->alarm_ms ? &access_alarms[ALARM_ACCESS_MISSING]
                                                                       : NULL,
                                     .not_ready = "it lacks the access control of its cluster"};
    if (keys.n)
        health_add(h, f, "This node admits no client until it agrees with the members in %.*s", (int)keys.n,
                   keys.p);
    else
        health_add(h, f, "This node admits no client until the members have told it their access control");
    text_fini(&keys);
}

static void access_restore_judge(const json_t *unrestored, struct health *h)
{
    const struct health_finding f = {.alarm = &access_alarms[ALARM_ACCESS_NOT_RESTORED],
                                     .not_ready = "it lacks the access control that its backup names"};
    struct text keys = {0};
    json_names_put(&keys, unrestored);
    if (keys.n)
        health_add(h, f, "This restored node admits no client until its configuration sets %.*s", (int)keys.n,
                   keys.p);
    else
        health_add(h, f, "This restored node admits no client while it cannot read %s", RESTORED_ACCESS_FILE);
    text_fini(&keys);
}

static void access_judge(struct admin_env *env, struct health *h)
{
    if (!env->awaits_access)
        return;
    const struct access_wait *w = module_state(env, &access_wait_module);
    if (w->is_joining)
        access_join_judge(w, h);
    if (w->unrestored)
        access_restore_judge(w->unrestored, h);
}

static bool access_serve(struct admin_env *env, const struct peer_request *r)
{
    size_t n;
    if (!json_object_get(r->json, "access_copy"))
        return false;
    json_t *answer = json_pack("{so}", "offer", access_copy_offer(env));
    char *text = json_text(answer, &n);
    json_decref(answer);
    r->done(r->arg, bytes_of(text, n));
    free(text);
    return true;
}

static void *access_start(struct admin_env *env)
{
    struct access_wait *w = mem_zalloc(sizeof *w);
    w->api = env->api;
    w->alarm_ms = mono_ms() + ACCESS_COPY_AGAIN_MS;
    w->timer = evtimer_new(env->base, on_access_timer, w);
    CHECK(w->timer);
    snprintf(w->path, sizeof w->path, "%s/" ACCESS_AWAITED_FILE,
             env->conf.data_dir ? env->conf.data_dir : "");
    return w;
}

static void access_ready(struct admin_env *env)
{
    struct access_wait *w = module_state(env, &access_wait_module);
    w->is_joining = env->conf.cluster && access_is_awaited(w);
    if (access_update(w))
        access_round_plan(w);
}

static void access_free(struct admin_env *env)
{
    struct access_wait *w = module_state(env, &access_wait_module);
    event_free(w->timer);
    json_decref(w->lacks);
    json_decref(w->unrestored);
    free(w);
}

const struct admin_module access_wait_module = {
    .alarms = {access_alarms},
    .judge = access_judge,
    .serve = access_serve,
    .start = access_start,
    .ready = access_ready,
    .free = access_free,
};
