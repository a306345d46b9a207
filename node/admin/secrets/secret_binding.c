/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/secrets/secret_binding.h"

#include "node/admin/secrets/json_diff.h"
#include "node/admin/secrets/redact.h"

#include <fnmatch.h>
#include <stdio.h>

/* clang-format off */
static const char *const not_addresses[] = {
    /* of all kinds */
    "enable", "name", "description", "created_at", "modified_at", "stamp", "node",
    "*_timeout", "*_interval", "*_ttl", "*_size", "max_*", "keepalive", "tcp_keepalive.*",
    "connection_max_*",
    /* credentials */
    "*username", "*password", "token", "clientid*", "ssl.cert", "ssl.certfile", "ssl.key", "ssl.keyfile", "ssl.psk*",
    /* connectors, actions and sources */
    "database", "org", "bucket", "headers", "headers.*", "parameters.*", "resource_opts.*", "fallback_actions",
    /* bridges */
    "in", "out", "both", "qos", "*_prefix", "proto_ver", "bridge_mode", "no_local", "*clean_start", "unsubscribe",
    "round_robin", "start_type", "threshold", "receive_maximum", "retain", "resend_retained", "loop_detection",
    "state_*", "paused",
    /* user sources */
    "dialect", "authenticate", "authorize", "superusers", "acl_after_file", "*_query", "password_hash*",
    "hasher_salt_encoding", "method", "*_dn", "*filter", "*_attribute", "wildcards_match_sys",
    "acl_skips_dollar_users",
    /* HTTP servers and OpenID Connect */
    "*body", "response_mode", "on_failure", "strict", "client_id", "dashboard_url", "scope", "*_claim", NULL};
/* clang-format on */

/* The node only verifies others with these secrets. */
static const char *const never_sent[] = {"listeners.*", "authentication.jwt.secret*",
                                         "dashboard.proxy_login.*", NULL};
static const char *const urls[] = {"*url", "*proxy", NULL};
static const char *const proxies[] = {"*proxy", NULL};
static const char *const files[] = {"*file", "*path", "*dir", "*_env", NULL};

static bool is_one_of(const char *path, const char *const *patterns)
{
    while (*patterns && fnmatch(*patterns, path, 0) != 0)
        patterns++;
    return *patterns != NULL;
}

bool binding_is_address(const char *path)
{
    return !is_one_of(path, not_addresses);
}

bool binding_is_url(const char *path)
{
    return is_one_of(path, urls);
}

/* A secret within a URL goes to that URL, so only a proxy can come between. */
bool binding_binds(const char *section, const char *secret, const char *path)
{
    char whole[2 * JSON_DIFF_PATH_MAX];
    snprintf(whole, sizeof whole, "%s.%s", section, secret);
    if (is_one_of(whole, never_sent) || strcmp(secret, path) == 0)
        return false;
    return binding_is_url(secret) ? is_one_of(path, proxies) : binding_is_address(path);
}

/* ---- changes ---- */

static bool is_nothing(const json_t *value)
{
    return !value || (json_is_array(value) && !json_array_size(value));
}

/* Returns the changed field of the address, a proxy before any other, or NULL. */
static const char *moved_field(const json_t *diff)
{
    const char *found = NULL;
    for (size_t i = 0; i < json_array_size(diff); i++) {
        const struct json_diff_field f = json_diff_at(diff, i);
        if (is_nothing(f.before) && is_nothing(f.after))
            continue;
        if (is_one_of(f.path, proxies) || (!found && binding_is_address(f.path)))
            found = f.path;
    }
    return found;
}

bool binding_has_moved(const json_t *before, const json_t *after)
{
    json_t *diff = json_diff("", before, after);
    const bool has_moved = moved_field(diff) != NULL;
    json_decref(diff);
    return has_moved;
}

static json_t *resolved(const struct schema *schema, const json_t *record)
{
    return schema ? schema_resolve(schema, record) : json_deep_copy(record);
}

bool binding_check(const char *section, const struct schema *schema, const json_t *before,
                   const json_t *request, const json_t *after, struct text *why)
{
    json_t *old = resolved(schema, before), *now = resolved(schema, after);
    json_t *changed = json_diff("", old, now), *kept = json_diff("", request, now);
    const char *moved = moved_field(changed);
    bool is_bound = false;
    for (size_t i = 0; moved && i < json_array_size(kept); i++) {
        const struct json_diff_field f = json_diff_at(kept, i);
        if (!f.after || !json_is_string(f.before) || strcmp(json_string_value(f.before), MASK) != 0 ||
            !binding_binds(section, f.path, moved))
            continue;
        if (is_bound)
            text_printf(why, ", %s", f.path);
        else
            text_printf(why, "%s: has changed, so enter these secrets again: %s", moved, f.path);
        is_bound = true;
    }
    json_decref(kept);
    json_decref(changed);
    json_decref(now);
    json_decref(old);
    return !is_bound;
}

/* ---- files ---- */

/* Looks at the new values of a diff. `except` ends with NULL. */
static const char *file_field(const struct schema *schema, const json_t *diff, const char *const *except)
{
    for (size_t i = 0; i < json_array_size(diff); i++) {
        const struct json_diff_field f = json_diff_at(diff, i);
        if (!json_string_length(f.after) || !is_one_of(f.path, files) || is_one_of(f.path, except))
            continue;
        const struct schema_key *key = schema_find(schema, f.path);
        if (key && key->type == SCHEMA_STRING) /* not a header, nor the template of a URL's path */
            return key->path;
    }
    return NULL;
}

const char *binding_file_find(const struct schema *schema, const json_t *record, const json_t *before,
                              bool may_name_ca)
{
    static const char *const none[] = {NULL}, *const cas[] = {"ssl.cacertfile", NULL};
    json_t *old = before ? schema_resolve(schema, before) : NULL, *now = schema_resolve(schema, record);
    json_t *changed = json_diff("", old, now), *all = json_diff("", NULL, now);
    const char *found = file_field(schema, changed, may_name_ca ? cas : none);
    if (!found && moved_field(changed))
        found = file_field(schema, all, cas);
    json_decref(all);
    json_decref(changed);
    json_decref(now);
    json_decref(old);
    return found;
}
