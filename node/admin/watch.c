/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/watch.h"

#include "node/admin/api_parts.h"
#include "node/admin/backlog/backlogs.h"
#include "node/admin/backup/schedule.h"
#include "node/admin/damage/damage.h"
#include "node/admin/health/aside_alarm.h"
#include "node/admin/health/health.h"
#include "node/admin/health/login_alarm.h"
#include "node/admin/health/source_peers.h"
#include "node/admin/bridges/bridges.h"
#include "node/admin/bridges/bridges_cluster.h"
#include "node/admin/kit/numbers.h"
#include "node/admin/kit/process.h"
#include "node/admin/metrics/expiries.h"
#include "node/admin/plugins/watch_plugins.h"
#include "node/admin/rules/action_alarms.h"
#include "node/admin/reload.h"
#include "node/admin/rules/rule_health.h"
#include "node/admin/settings/drift.h"
#include "node/admin/settings/setting_status.h"
#include "node/admin/timeline/timeline.h"
#include "node/admin/tracing.h"
#include "node/core/access/bans_change.h"
#include "node/io/access/acl_file.h"
#include "node/io/access/authn.h"
#include "node/io/access/authz.h"
#include "node/io/tls/certs.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/textfile.h"

#include <event2/event.h>
#include <stdlib.h>
#include <string.h>

enum { NEARLY_PERCENT = 90 };

struct watch {
    struct admin_env *env;
    struct event *tick;
    struct login_alarm logins;
};

static bool is_nearly(uint64_t used, uint64_t max)
{
    return max && used / NEARLY_PERCENT >= max / 100;
}

static void health_look(struct admin_env *env, uint64_t wall_ms)
{
    struct health h;
    health_judge(env, &h);
    for (const struct health_finding *f = h.findings; f < h.findings + h.n; f++)
        if (f->alarm)
            alarm_on(&env->alarms, wall_ms, f->alarm, "%s", f->message);
}

static void process_look(struct admin_env *env, uint64_t wall_ms)
{
    struct process_info p;
    process_info(&p);
    if (is_nearly(p.fds, p.fds_max))
        alarm_on(&env->alarms, wall_ms, "descriptors_nearly_used",
                 "%llu of at most %llu descriptors are used", (unsigned long long)p.fds,
                 (unsigned long long)p.fds_max);
}

/* The listener whose certificates cannot be used; NULL: none. */
static const char *certs_look(struct admin_env *env)
{
    if (env->https_certs)
        certs_check(env->https_certs);
    return env->https_certs && certs_is_stale(env->https_certs) ? "https" : io_certs_stale(env->conf.io);
}

static void dates_look(struct admin_env *env, uint64_t wall_ms)
{
    struct file_fault fault;
    struct certs *certs = env->https_certs;
    const char *listener = "https";
    uint32_t at = 0;
    while (listener && !(certs && certs_is_out_of_date(certs, &fault)))
        listener = io_certs_next(env->conf.io, &at, &certs);
    if (listener)
        alarm_on(&env->alarms, wall_ms, "certificate_out_of_date", "Clients refuse the listener %s: %s",
                 listener, fault.text);
}

static void log_look(struct admin_env *env, uint64_t wall_ms)
{
    struct log_sink *log = env->conf.log;
    if (log && __atomic_load_n(&log->is_failing, __ATOMIC_RELAXED))
        alarm_on(&env->alarms, wall_ms, "log_failing", "The log cannot be written; %llu lines are lost",
                 (unsigned long long)__atomic_load_n(&log->lost, __ATOMIC_RELAXED));
}

static void user_sources_look(struct admin_env *env, uint64_t wall_ms)
{
    json_t *sources = authn_sources_list(env->conf.authn);
    const char *failing = NULL;
    for (size_t i = 0; i < json_array_size(sources); i++) {
        const json_t *source = json_array_get(sources, i);
        char name[ALARM_NAME_MAX];
        if (!failing && strcmp(json_str(source, "status"), "failing") == 0)
            failing = json_str(source, "name");
        snprintf(name, sizeof name, "user_source_row/%s", json_str(source, "name"));
        if (json_str(source, "unusable_row"))
            alarm_on(&env->alarms, wall_ms, name, "Covey cannot use a row: %s",
                     json_str(source, "unusable_row"));
    }
    if (failing)
        alarm_on(&env->alarms, wall_ms, "user_source",
                 "The user source %s does not answer, or its query fails; covey ctl auth sources says why",
                 failing);
    json_decref(sources);
}

/* A source that has lost its data, or a query with a wrong condition, looks like many deleted users. */
static void deletions_look(struct admin_env *env, uint64_t wall_ms)
{
    enum { MANY = 5, SHARE = 4 /* one in so many */ };
    const struct authn_deletions d = authn_deletions(env->conf.authn);
    struct figures *f = &env->figures;
    const uint32_t least = d.follow_new_query ? 1 : MANY;
    if (d.connections < least && d.sessions < least && d.acls < least)
        return;
    figures_gather(f);
    const uint64_t connected = d.connections + numbers_find(f->stats, f->stats_n, "live_connections.count");
    if ((d.connections >= least && d.connections >= connected / SHARE) ||
        (d.sessions >= least && d.sessions >= numbers_find(f->stats, f->stats_n, "sessions.count") / SHARE))
        alarm_on(&env->alarms, wall_ms, "users_deleted",
                 "A user source no longer has the users of %u connections and %u offline sessions",
                 (unsigned)d.connections, (unsigned)d.sessions);
    if (d.acls >= least && d.acls >= connected / SHARE)
        alarm_on(&env->alarms, wall_ms, "acl_entries_deleted",
                 "A user source no longer has any ACL entry for %u connections", (unsigned)d.acls);
}

static void responses_look(struct admin_env *env, uint64_t wall_ms)
{
    char why[HOOK_FAULT_N];
    if (authn_server_has_fault(env->conf.authn, why))
        alarm_on(&env->alarms, wall_ms, "authentication_response",
                 "The server of authentication.http has given no usable response: %s", why);
    if (authz_has_fault(env->conf.authz, why))
        alarm_on(&env->alarms, wall_ms, "authorization_response",
                 "The server of authorization.http has given no usable response: %s", why);
}

static void secrets_look(struct admin_env *env, uint64_t wall_ms)
{
    const struct admin_conf *conf = &env->conf;
    const char *listener = certs_look(env);
    dates_look(env, wall_ms);
    expiries_look(&(struct expiries){env->conf.io, env->https_certs}, &env->alarms, wall_ms);
    plugins_alarms(&env->alarms, conf->supervisor, wall_ms);
    user_sources_look(env, wall_ms);
    deletions_look(env, wall_ms);
    responses_look(env, wall_ms);
    if (authn_is_server_down(conf->authn))
        alarm_on(&env->alarms, wall_ms, "authentication_server",
                 "The server of authentication.http does not answer; the log says why");
    if (authn_is_jwks_failing(conf->authn))
        alarm_on(&env->alarms, wall_ms, "jwks_server",
                 "The keys at authentication.jwt.jwks_url cannot be fetched, those fetched before stay in "
                 "force; the log says why");
    if (authn_admits_strangers(conf->authn))
        alarm_on(&env->alarms, wall_ms, "jwt_claims",
                 "Every token that the keys at authentication.jwt.jwks_url have signed gets in, also one for "
                 "another service or tenant; set iss and aud in authentication.jwt.verify_claims");
    if (authz_is_down(conf->authz))
        alarm_on(&env->alarms, wall_ms, "authorization_server",
                 "The server of authorization.http does not answer; the log says why");
    if (authn_is_stale(conf->authn))
        alarm_on(&env->alarms, wall_ms, "password_file",
                 "The password file cannot be used, the users read before stay in force; the log says why");
    if (listener)
        alarm_on(&env->alarms, wall_ms, "certificates",
                 "New certificates of the listener %s cannot be used, those read before stay in use; the log "
                 "says why",
                 listener);
}

static void config_look(struct admin_env *env, uint64_t wall_ms)
{
    const struct admin_reload *r = env->reload;
    if (r && !r->is_good)
        alarm_on(&env->alarms, wall_ms, "configuration",
                 "The configuration cannot be used, what was read before stays in force: %.*s",
                 (int)strcspn(r->fault, "\n"), r->fault);
}

static void acl_look(struct admin_env *env, uint64_t wall_ms)
{
    struct acl_fault fault;
    if (env->conf.acl_file && acl_file_is_stale(env->conf.acl_file, &fault))
        alarm_on(&env->alarms, wall_ms, "authorization_file",
                 "The ACL file cannot be used, the ACL read before stays in force: line %u: %s",
                 (unsigned)fault.line, fault.what);
}

/* Living nodes of this name, with this one. */
static uint32_t living_named(const struct mesh_info *info, const char *name)
{
    uint32_t n = strcmp(info->self.name, name) == 0;
    for (uint32_t i = 0; i < info->peers_n; i++)
        n += info->peers[i].member.state <= MEMBER_SUSPECT && strcmp(info->peers[i].member.name, name) == 0;
    return n;
}

static void name_look(struct admin_env *env, uint64_t wall_ms, const struct mesh_info *info,
                      const struct member *m)
{
    char name[ALARM_NAME_MAX];
    if (living_named(info, m->name) < 2)
        return;
    snprintf(name, sizeof name, "node_name/%s", m->name);
    alarm_on(
        &env->alarms, wall_ms, name,
        "Two nodes have this name, and only one of them is asked: node.name must be another one for each");
}

static void stopped_look(struct admin_env *env, uint64_t wall_ms, const struct mesh_info *info,
                         const struct member *m)
{
    char name[ALARM_NAME_MAX];
    if (living_named(info, m->name)) /* it has lost its disk, or another one is in its place */
        return;
    snprintf(name, sizeof name, "node_stopped/%s", m->name);
    alarm_note(&env->alarms, wall_ms, name,
               "The node was stopped. If it will not come back: covey ctl cluster forget");
}

static void peer_look(struct admin_env *env, uint64_t wall_ms, const struct mesh_info *info,
                      const struct mesh_peer_info *p)
{
    char name[ALARM_NAME_MAX];
    if (p->member.state == MEMBER_LEFT) {
        stopped_look(env, wall_ms, info, &p->member);
        return;
    }
    bool is_alive = p->member.state <= MEMBER_SUSPECT;
    if (is_alive)
        name_look(env, wall_ms, info, &p->member);
    if (is_alive && (p->is_linked || !p->linked_since_ms))
        return;
    snprintf(name, sizeof name, "%s/%s", is_alive ? "node_unlinked" : "node_down", p->member.name);
    alarm_on(&env->alarms, wall_ms, name, is_alive ? "No connection to the node%s%s" : "The node is down%s%s",
             p->link_why[0] ? ": " : "", p->link_why);
}

static void cluster_look(struct admin_env *env, uint64_t wall_ms)
{
    struct mesh_info info;
    if (cluster_view_info(env->conf.cluster, &info))
        for (uint32_t i = 0; i < info.peers_n; i++)
            peer_look(env, wall_ms, &info, &info.peers[i]);
    free(info.peers);
}

static void on_tick(evutil_socket_t fd, short what, void *arg)
{
    struct watch *w = arg;
    struct admin_env *env = w->env;
    uint64_t now_ms = wall_ms();
    (void)fd;
    (void)what;
    alarms_begin(&env->alarms);
    health_look(env, now_ms);
    process_look(env, now_ms);
    aside_alarms_check(env, now_ms);
    config_look(env, now_ms);
    io_listeners_tend(env->conf.io);
    authn_sources_sweep(env->conf.authn);
    source_peers_tick(env->api->source_peers);
    setting_alarms_check(env, now_ms);
    drift_alarms_check(env->api->drift, now_ms);
    log_look(env, now_ms);
    acl_look(env, now_ms);
    secrets_look(env, now_ms);
    login_alarm_check(&w->logins, env, now_ms);
    cluster_look(env, now_ms);
    timeline_add_joins(env->timeline, env->conf.cluster);
    bridges_cluster_tick(env);
    conflicts_alarms(&env->conflicts, &env->alarms, bans_conflicts(env->conf.node), now_ms);
    action_alarms_check(&env->alarms, env->conf.rule_registry, now_ms);
    bridges_alarms_check(&env->alarms, env->conf.bridges, now_ms);
    backlogs_alarms_check(env, now_ms);
    schedule_tick(env->api->schedule, now_ms);
    alarms_end(&env->alarms, now_ms);
    damage_tick(env->damage);
    tracing_tick(env);
    rule_registry_listeners_expire(env->conf.rule_registry);
    rule_health_log(env->conf.rule_registry, env->conf.log, mono_ms());
}

static void on_alarm(void *ctx, const struct alarm *m)
{
    const struct admin_env *env = ctx;
    rule_registry_on_alarm(env->conf.rule_registry, m);
    timeline_add_alarm(env->timeline, m);
}

struct watch *watch_new(struct admin_env *env)
{
    static const struct timeval every = {1, 0};
    struct watch *w = mem_zalloc(sizeof *w);
    w->env = env;
    env->alarms.log = env->conf.log;
    env->alarms.tell = on_alarm;
    env->alarms.tell_ctx = env;
    w->tick = event_new(env->base, -1, EV_PERSIST, on_tick, w);
    CHECK(w->tick && event_add(w->tick, &every) == 0);
    return w;
}

void watch_free(struct watch *w)
{
    if (!w)
        return;
    event_free(w->tick);
    free(w);
}
