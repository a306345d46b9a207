/* SPDX-License-Identifier: Apache-2.0 */
/* The modules of the listeners, and of the configuration with the files that it names. */
#include "node/admin/command.h"
#include "node/admin/command/listings.h"
#include "node/admin/kit/route.h"
#include "node/admin/metrics/expiries.h"
#include "node/admin/module.h"
#include "node/admin/reload.h"
#include "node/admin/settings/setting_status.h"
#include "node/io/access/acl_file.h"
#include "node/io/access/authn.h"
#include "node/io/tls/certs.h"
#include "proto/base/textfile.h"

#include <string.h>

extern const struct api_route api_routes_listeners[], api_routes_configs[];
extern const struct command commands_listeners[], commands_reload[];

/* ---- listeners ---- */

#define CTL_LISTENER_COLUMNS "id bind status/running status/current_connections status/max_connections"

static const struct ctl_listing listener_listings[] = {
    {CTL_ARRAY("listeners", NULL, "/listeners", CTL_LISTENER_COLUMNS), .flags = LISTING_ON_REQUEST},
    {CTL_ARRAY("listeners", "list", "/listeners", CTL_LISTENER_COLUMNS), .flags = LISTING_ON_REQUEST},
    {0},
};

static const struct alarm_help listener_alarms[] = {
    {
        "Configuration and certificates",
        "listener_address/ID",
        LEVEL_WARNING,
        "A listener cannot open its address, after a start or after its cluster setting was removed. The "
        "node tries again every second.",
        "Read the cause in the alarm. Free the address, or give the listener another one.",
    },
    {0},
};

/* A listener that is a cluster setting has the alarm of that setting. */
static void listeners_tick(struct admin_env *env, uint64_t wall_ms)
{
    io_listeners_tend(env->conf.io);
    for (uint32_t i = 0; i < io_listeners(env->conf.io); i++) {
        char key[SETTING_KEY_MAX + 1];
        struct io_listener_info l;
        io_listener_info(env->conf.io, i, &l);
        const json_t *state = setting_state(env->stored_settings, setting_listener_key(key, l.name));
        if (l.bind_error && !setting_is_set(state))
            alarm_on(&env->alarms, wall_ms, listener_alarms, l.name, "%s", l.bind_fault);
    }
}

static void listeners_metrics_put(struct text *out, struct admin_env *env)
{
    expiries_put(out, &(struct expiries){env->conf.io, env->https_certs});
}

const struct admin_module listeners_module = {
    .routes = {api_routes_listeners},
    .commands = {commands_listeners},
    .help_groups = {[HELP_CONFIGURATION] = "listeners"},
    .listings = listener_listings,
    .alarms = {listener_alarms},
    .tick = listeners_tick,
    .metrics_put = listeners_metrics_put,
};

/* ---- the configuration and its files ---- */

enum { ALARM_CONFIGURATION, ALARM_PASSWORD_FILE, ALARM_AUTHORIZATION_FILE, ALARM_CERTIFICATES };
static const struct alarm_help file_alarms[] = {
    [ALARM_CONFIGURATION] =
        {
            "Configuration and certificates",
            "configuration",
            LEVEL_WARNING,
            "The last reload found an error. The previous configuration stays in force, but the node would "
            "not start again.",
            "Run `covey check-config`, correct the lines that it names, and run `covey ctl reload`.",
        },
    [ALARM_PASSWORD_FILE] =
        {
            "Configuration and certificates",
            "password_file",
            LEVEL_WARNING,
            "The password file is unreadable or has an error. The previous users stay in force.",
            "Correct the file or the line that the log names, and run `covey ctl auth reload`.",
        },
    [ALARM_AUTHORIZATION_FILE] =
        {
            "Configuration and certificates",
            "authorization_file",
            LEVEL_WARNING,
            "The ACL file is empty, unreadable or has an error. The previous ACL stays in force until a "
            "restart.",
            "Correct the line that the alarm names, and run `covey ctl acl reload`.",
        },
    [ALARM_CERTIFICATES] =
        {
            "Configuration and certificates",
            "certificates",
            LEVEL_WARNING,
            "The certificate files of a listener have changed and cannot be used. The previous certificates "
            "stay in use.",
            "Read the cause in the log. Check that the key matches the certificate, and that the node's user "
            "may read both.",
        },
    {0},
};

enum { ALARM_CERTIFICATE_OUT_OF_DATE };
static const struct alarm_help date_alarms[] = {
    [ALARM_CERTIFICATE_OUT_OF_DATE] =
        {
            "Configuration and certificates",
            "certificate_out_of_date",
            LEVEL_CRITICAL,
            "A certificate of a listener has expired or is not valid yet, so clients refuse the TLS "
            "handshake.",
            "Replace the certificate. If its dates are right, correct the machine's clock.",
        },
    {0},
};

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
        alarm_on(&env->alarms, wall_ms, &date_alarms[ALARM_CERTIFICATE_OUT_OF_DATE], NULL,
                 "Clients refuse the listener %s: %s", listener, fault.text);
}

static void config_look(struct admin_env *env, uint64_t wall_ms)
{
    const struct admin_reload *r = env->reload;
    if (r && !r->is_good)
        alarm_on(&env->alarms, wall_ms, &file_alarms[ALARM_CONFIGURATION], NULL,
                 "The configuration cannot be used, what was read before stays in force: %.*s",
                 (int)strcspn(r->fault, "\n"), r->fault);
}

static void acl_look(struct admin_env *env, uint64_t wall_ms)
{
    struct acl_fault fault;
    if (env->conf.acl_file && acl_file_is_stale(env->conf.acl_file, &fault))
        alarm_on(&env->alarms, wall_ms, &file_alarms[ALARM_AUTHORIZATION_FILE], NULL,
                 "The ACL file cannot be used, the ACL read before stays in force: line %u: %s",
                 (unsigned)fault.line, fault.what);
    else if (env->conf.acl_file && acl_file_is_empty(env->conf.acl_file))
        alarm_on(&env->alarms, wall_ms, &file_alarms[ALARM_AUTHORIZATION_FILE], NULL,
                 "The ACL file is empty: restore it, or write a line with # into it, and reload");
}

static void files_tick(struct admin_env *env, uint64_t wall_ms)
{
    config_look(env, wall_ms);
    acl_look(env, wall_ms);
    const char *listener = certs_look(env);
    dates_look(env, wall_ms);
    expiries_look(&(struct expiries){env->conf.io, env->https_certs}, &env->alarms, wall_ms);
    if (authn_is_stale(env->conf.authn))
        alarm_on(&env->alarms, wall_ms, &file_alarms[ALARM_PASSWORD_FILE], NULL,
                 "The password file cannot be used, the users read before stay in force; the log says why");
    if (listener)
        alarm_on(&env->alarms, wall_ms, &file_alarms[ALARM_CERTIFICATES], NULL,
                 "New certificates of the listener %s cannot be used, those read before stay in use; the log "
                 "says why",
                 listener);
}

const struct admin_module reload_module = {
    .routes = {api_routes_configs},
    .commands = {commands_reload},
    .help_groups = {[HELP_CONFIGURATION] = "reload conf"},
    .alarms = {file_alarms, expiry_alarms, date_alarms},
    .tick = files_tick,
};
