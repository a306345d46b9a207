/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/config/config_build.h"

#include "node/app/config/config_membership.h"
#include "node/app/config/config_stored.h"
#include "node/app/machine/cpus.h"
#include "node/app/machine/memory_limit.h"
#include "node/io/sources/source_conf.h"
#include "node/tables/json_fields.h"
#include "node/users/switch_file.h"
#include "proto/base/check.h"

#include <stdlib.h>
#include <string.h>

static const char *env_find(struct config_build *b, const char *name)
{
    size_t n = strlen(name);
    for (const char *const *env = b->source->env; env && *env; env++) {
        if (strncmp(*env, name, n) == 0 && (*env)[n] == '=')
            return *env + n + 1;
    }
    return "";
}

static bool is_auto(struct config_build *b, const char *path)
{
    const struct config_item *item = config_build_item(b, path);
    CHECK(item != NULL);
    return item->is_auto;
}

/* Root's node is the one of this machine; anybody else's is his own (XDG Base Directory Specification). */
static const char *data_dir(struct config_build *b)
{
    const char *xdg = env_find(b, "XDG_DATA_HOME"), *home = env_find(b, "HOME");
    if (b->source->is_root)
        return "/var/lib/covey";
    if (*xdg == '/')
        return config_arena_printf(b->conf->arena, "%s/covey", xdg);
    if (*home == '/')
        return config_arena_printf(b->conf->arena, "%s/.local/share/covey", home);
    config_report_add(b->report, CONFIG_ERROR, "", "node.data_dir",
                      "must be given, since the environment has no HOME");
    return "/nonexistent";
}

static void node_resolve(struct config_build *b)
{
    struct config *conf = b->conf;
    if (is_auto(b, "node.data_dir") || *conf->node.data_dir == 0)
        conf->node.data_dir = data_dir(b);
    if (is_auto(b, "node.ctl_socket"))
        conf->node.ctl_socket = config_arena_printf(conf->arena, "%s/ctl.sock", conf->node.data_dir);
    if (is_auto(b, "node.pid_file"))
        conf->node.pid_file = config_arena_printf(conf->arena, "%s/covey.pid", conf->node.data_dir);
    if (is_auto(b, "log.file"))
        conf->log.file = config_arena_printf(conf->arena, "%s/log/covey.log", conf->node.data_dir);
    if (conf->node.workers == 0) {
        conf->node.workers = cpus_usable();
        config_build_item(b, "node.workers")->is_auto = true;
    }
}

static void overload_resolve(struct config_build *b)
{
    struct config_overload *o = &b->conf->overload;
    const uint64_t usable = memory_usable(), percent = usable / 100;
    if (is_auto(b, "node.memory_limit"))
        b->conf->node.memory_limit = usable;
    if (is_auto(b, "overload_protection.max_memory"))
        o->max_memory = 80 * percent;
    if (is_auto(b, "overload_protection.critical_memory"))
        o->critical_memory = 90 * percent;
}

static void backup_resolve(struct config_build *b)
{
    struct config *conf = b->conf;
    if (is_auto(b, "backup.dir") || !*conf->backup.dir)
        conf->backup.dir = config_arena_printf(conf->arena, "%s/backups", conf->node.data_dir);
    if (is_auto(b, "backup.max_age"))
        conf->backup.max_age_ms = 2 * conf->backup.interval_ms;
}

/* Methods by enum vet_step. */
static const char *const steps[] = {
    [VET_CERTIFICATE] = "certificate",
    [VET_PSK] = "psk",
    [VET_JWT] = "jwt",
    [VET_PASSWORD_FILE] = "password_file",
    [VET_DATABASE] = "built_in_database",
    [VET_SOURCES] = "user_sources",
    [VET_HTTP] = "http",
    [VET_PLUGINS] = "plugins",
};

bool config_has_jwt(const struct config *conf)
{
    return *conf->auth.jwt_secret_file || *conf->auth.jwt_public_key_file || *conf->auth.jwt_jwks_file ||
           *conf->auth.jwt_jwks_url || *conf->auth.jwt_secret || *conf->auth.jwt_public_key;
}

bool config_has_tls_identity(const struct config_ssl *ssl)
{
    return *ssl->certfile || *ssl->cert || *ssl->psk_file || ssl->has_psk_plugins;
}

static bool step_is_configured(const struct config *conf, const struct config_listener *l, enum vet_step step)
{
    switch (step) {
    case VET_CERTIFICATE:
        return l->ssl.peer_cert_as_username != CERT_NAME_DISABLED;
    case VET_PSK:
        return l->ssl.has_psk_plugins || (l->ssl.psk_file && *l->ssl.psk_file);
    case VET_JWT:
        return config_has_jwt(conf);
    case VET_PASSWORD_FILE:
        return conf->auth.password_files.n || *l->password_file;
    case VET_DATABASE:
        return conf->auth.database == CONFIG_AUTO ? conf->auth.password_files.n != 0
                                                  : conf->auth.database == CONFIG_YES;
    case VET_SOURCES:
        return conf->has_source_users;
    case VET_HTTP:
        return *conf->auth.http.url != 0;
    case VET_PLUGINS:
        return *conf->plugins || *conf->exhook;
    }
    return false;
}

static void step_add(struct vet_chain *chain, size_t step)
{
    for (uint32_t i = 0; i < chain->n; i++) {
        if (chain->step[i] == step)
            return;
    }
    chain->step[chain->n++] = (uint8_t)step;
}

static void step_resolve(struct config_build *b, size_t at, const char *name)
{
    struct config_listener *l = &b->conf->listeners[at];
    struct config_item *item = config_build_listener_item(b, at, "authentication");
    bool is_auto = strcmp(name, "auto") == 0, found = is_auto;
    for (size_t i = 0; i < array_len(steps); i++) {
        bool is_this = strcmp(name, steps[i]) == 0;
        found |= is_this;
        if (step_is_configured(b->conf, l, (enum vet_step)i) && (is_this || is_auto))
            step_add(&l->vet, i);
        else if (is_this)
            config_stored_need(b, item, config_arena_printf(b->conf->arena, "%s is not configured", name));
    }
    if (!found)
        config_build_note(b, CONFIG_ERROR, item,
                          config_arena_printf(b->conf->arena, "no such method: %s", name));
}

/* A plugin may have to do with clients or not: naming one turns nobody away. */
static bool has_method(const struct vet_chain *chain)
{
    return chain->n > 1 || (chain->n == 1 && chain->step[0] != VET_PLUGINS);
}

static void unix_resolve(struct config_listener *l)
{
    l->is_loopback = true;
    l->bind_text = l->path;
    l->mode = (unsigned)strtoul(l->mode_text, NULL, 8);
}

static void origins_resolve(struct config_listener *l)
{
    const struct config_list *origins = &l->ws.allowed_origins;
    for (size_t i = 0; i < origins->n; i++)
        l->ws.has_all_origins |=
            strcmp(origins->v[i], "all") == 0 || (strcmp(origins->v[i], "auto") == 0 && !l->allow_anonymous);
}

/* Clients that try only the first address of "localhost" may try ::1. Where somebody has a listener of his
 * own for that, it is his. */
static void localhost_resolve(struct config_build *b, size_t at)
{
    struct config_listener *l = &b->conf->listeners[at];
    l->is_localhost =
        !l->path && config_build_listener_item(b, at, "bind")->origin == CONFIG_FROM_DEFAULT && l->bind.len;
    for (size_t i = 0; i < b->conf->listeners_n; i++) {
        const struct config_addr *other = &b->conf->listeners[i].bind;
        if (other->len && other->u.sa.sa_family == AF_INET6 &&
            config_addr_port(other) == config_addr_port(&l->bind))
            l->is_localhost = false;
    }
}

/* The password file of a disabled listener is not read. If a command starts that listener, the node's file
 * must not take its place. */
static void unread_passwords_refuse(struct config_listener *l)
{
    uint8_t *step = memchr(l->vet.step, VET_PASSWORD_FILE, l->vet.n);
    if (l->enable || !*l->password_file || !step)
        return;
    l->vet.n--;
    memmove(step, step + 1, (size_t)(l->vet.step + l->vet.n - step));
    l->allow_anonymous = false;
}

static void listener_resolve(struct config_build *b, size_t at)
{
    struct config_listener *l = &b->conf->listeners[at];
    enum config_auto anonymous = b->conf->mqtt.allow_anonymous;
    if (l->kind == LISTENER_UNIX)
        unix_resolve(l);
    else
        l->bind_text = l->bind.len ? config_addr_text(&l->bind, b->conf->arena) : "";
    l->is_loopback |= l->bind.len != 0 && config_addr_is_loopback(&l->bind);
    if (config_build_listener_item(b, at, "enable")->is_auto)
        l->enable = l->path ? *l->path != 0 : config_has_tls_identity(&l->ssl);
    if (config_build_listener_item(b, at, "max_packet_size")->is_auto)
        l->max_packet_size = b->conf->mqtt.max_packet_size;
    if (config_build_listener_item(b, at, "use_username_as_clientid")->is_auto)
        l->use_username_as_clientid = b->conf->mqtt.use_username_as_clientid;
    l->vet.has_sources = b->conf->has_user_sources;
    for (size_t i = 0; i < l->authentication.n; i++)
        step_resolve(b, at, l->authentication.v[i]);
    if (config_build_listener_item(b, at, "allow_anonymous")->is_auto) {
        l->anonymous_is_near = anonymous == CONFIG_AUTO;
        l->allow_anonymous =
            anonymous == CONFIG_AUTO ? l->is_loopback && !has_method(&l->vet) : anonymous == CONFIG_YES;
    }
    origins_resolve(l);
    unread_passwords_refuse(l);
}

static void own_files_resolve(struct config_build *b)
{
    struct config *conf = b->conf;
    const char **v = config_arena_alloc(conf->arena, (2 * conf->listeners_n + 1) * sizeof *v);
    size_t n = 0;
    for (size_t i = 0; i < conf->listeners_n; i++) {
        const struct config_listener *l = &conf->listeners[i];
        if (!l->enable || !*l->password_file)
            continue;
        v[n++] = l->id;
        v[n++] = l->password_file;
    }
    conf->auth.own_files = (struct config_list){v, n};
}

static void switches_resolve(struct config_build *b)
{
    const enum config_auto given[SWITCHES] = {b->conf->auth.database, b->conf->authorization.database};
    bool is_on[SWITCHES];
    switch_file_read(b->conf->node.data_dir, is_on);
    for (enum device_switch s = 0; s < SWITCHES; s++)
        if (json_bool(b->source->switches, switch_name(s), is_on[s]) && given[s] == CONFIG_AUTO)
            config_build_set(b, CONFIG_FROM_SWITCH, SWITCH_ORIGIN, switch_key(s), "true");
}

/* The problems of the records are reported later, by config_records_check(). */
static void user_sources_resolve(struct config *conf)
{
    struct source_confs confs;
    conf->user_sources = config_section_find(conf, "user_sources")->text;
    source_confs_read(&confs, conf->user_sources, &(struct schema_report){.refuses_from = SCHEMA_FATAL});
    conf->has_user_sources = confs.n > 0;
    for (uint32_t i = 0; i < confs.n; i++)
        conf->has_source_users |= confs.v[i].has_users;
    source_confs_fini(&confs);
}

void config_resolve(struct config_build *b)
{
    node_resolve(b);
    config_membership_apply(b);
    config_stored_apply(b);
    config_access_copy_apply(b);
    switches_resolve(b);
    config_cluster_resolve(b);
    overload_resolve(b);
    backup_resolve(b);
    config_hooks_resolve(b);
    config_attrs_resolve(b);
    user_sources_resolve(b->conf);
    b->conf->http.bind_text = config_addr_text(&b->conf->http.bind, b->conf->arena);
    b->conf->https.bind_text = config_addr_text(&b->conf->https.bind, b->conf->arena);
    b->conf->api_v4.enable = b->conf->api_v4.bind.len != 0;
    if (b->conf->api_v4.enable)
        b->conf->api_v4.bind_text = config_addr_text(&b->conf->api_v4.bind, b->conf->arena);
    for (size_t i = 0; i < b->conf->listeners_n; i++)
        listener_resolve(b, i), localhost_resolve(b, i);
    own_files_resolve(b);
    for (size_t i = 0; i < b->conf->items_n; i++) {
        struct config_item *item = &b->conf->items[i];
        struct config_value v;
        item->is_dynamic = item->listener != SIZE_MAX && b->conf->listeners[item->listener].is_stored;
        config_value_fetch(item->key, &v, config_build_base(b, item));
        if (item->key->type == CONFIG_ADDR && v.addr.len == 0 && !(item->key->flags & CONFIG_F_DISABLED))
            continue;
        /* The store and the cluster thread make their own choice. */
        v.is_auto = item->is_auto && ((item->key->type == CONFIG_SIZE && v.u == 0) ||
                                      (item->key->type == CONFIG_STRING && *v.s == 0));
        item->text = config_value_text(item->key, &v, b->conf->arena);
    }
}
