/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/timeline/timeline.h"

#include "node/admin/accounts/accounts.h"
#include "node/admin/api_call.h"
#include "node/admin/reload.h"
#include "node/admin/timeline/change_list.h"
#include "proto/base/check.h"

/* The path with its parameters decoded, and the name that the body gives. */
static void call_write(struct text *out, const struct api_call *c)
{
    static const char *const names[] = {"as", "who", "username", "user_id", "id", "name", "topic"};
    uint32_t param = 0;
    text_printf(out, "%s ", api_method_name(c->route->method));
    for (const char *p = c->route->path; *p; p++) {
        text_append(out, *p == '{' ? api_param_bytes(c, param++) : bytes_of(p, 1));
        p += *p == '{' ? strcspn(p, "}") : 0;
    }
    for (size_t i = 0; i < array_len(names); i++)
        if (json_str(c->body, names[i]))
            text_printf(out, " %s", json_str(c->body, names[i]));
    if (json_is_boolean(json_object_get(c->body, "enable")))
        text_printf(out, " enable=%s", json_bool(c->body, "enable", false) ? "true" : "false");
    text_printf(out, "%c", 0);
}

void timeline_add_call(const struct api_call *c)
{
    struct timeline *t = c->env->timeline;
    const char *path = c->route->path;
    bool is_login = bytes_starts(bytes_str(path), bytes_str("/login")), is_sso = *c->who.display_name != 0;
    char person[sizeof c->who.display_name + sizeof c->who.name + 2];
    snprintf(person, sizeof person, "%s (%s)", c->who.display_name, c->who.name);
    struct timeline_event e = {.kind = TIMELINE_LOGIN,
                               .event = is_login ? "login" : path + 1,
                               .by = is_sso ? person : c->who.name,
                               .address = c->who.address};
    struct text subject = {0}, changes = {0};
    char route[TIMELINE_TEXT_MAX];
    bool has_failed = is_sso ? is_login && c->status == 403 : strcmp(path, "/login") == 0 && c->status == 401;
    if (has_failed && timeline_takes_failed_login(t)) {
        e.event = "login_failed";
        if (!is_sso && !account_find(c->env->accounts, ACCOUNT_USER, e.by))
            e.by = NULL; /* it may be a password */
    } else if (c->status >= 300) {
        return;
    } else if (!is_login && strcmp(path, "/logout") != 0) {
        call_write(&subject, c);
        change_list_write(&changes, c->changes);
        snprintf(route, sizeof route, "%s %s", api_method_name(c->route->method), path);
        e.kind = bytes_starts(bytes_str(path), bytes_str("/banned")) ? TIMELINE_BAN : TIMELINE_CHANGE;
        e.event = "api";
        e.subject = subject.p;
        e.route = route;
        e.has_changes = json_array_size(c->changes) > 0;
        e.text = e.kind == TIMELINE_BAN ? json_str(c->body, "reason") : changes.p;
    }
    timeline_add(t, &e);
    text_fini(&subject);
    text_fini(&changes);
}

void timeline_add_alarm(struct timeline *t, const struct alarm *m)
{
    timeline_add(t, &(struct timeline_event){.kind = bytes_starts(bytes_str(m->name), bytes_str("node_"))
                                                         ? TIMELINE_NODE
                                                         : TIMELINE_ALARM,
                                             .event = m->until_ms ? "alarm_off" : "alarm_on",
                                             .subject = m->name,
                                             .text = m->until_ms ? NULL : m->message});
}

void timeline_add_joins(struct timeline *t, const struct cluster_view_ops *cluster)
{
    struct cluster_joins joins = {0};
    char address[NET_ADDR_TEXT_N];
    if (cluster && cluster->joins_take)
        cluster->joins_take(cluster->ctx, &joins);
    for (uint32_t i = 0; i < joins.n; i++)
        timeline_add(t, &(struct timeline_event){.kind = TIMELINE_NODE,
                                                 .event = "join_token_used",
                                                 .address = net_addr_text(address, &joins.from[i])});
}

void timeline_add_reload(struct timeline *t, const struct admin_reload *r)
{
    struct text changes = {0};
    change_list_write(&changes, r->fields);
    timeline_add(t, &(struct timeline_event){.kind = TIMELINE_RELOAD,
                                             .event = r->is_good ? "reloaded" : "reload_failed",
                                             .subject = changes.p,
                                             .text = r->is_good ? NULL : r->fault,
                                             .has_changes = r->is_good});
    text_fini(&changes);
}
