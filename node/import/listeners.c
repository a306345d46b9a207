/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/database.h"

/* The listeners of the result. Only this file writes allow_anonymous. */

struct import_listener *import_listener_add(struct import *i, struct import_place place, const char *kind,
                                            const char *name)
{
    if (i->listeners_n == IMPORT_LISTENERS_MAX) {
        import_fail(i, place, "more than %d listeners", IMPORT_LISTENERS_MAX);
        return NULL;
    }
    struct import_listener *l = &i->listeners[i->listeners_n++];
    *l = (struct import_listener){.id = import_text(i, "%s:%s", kind, name),
                                  .under = import_text(i, "listeners.%s.%s", kind, name),
                                  .place = place};
    return l;
}

const char *import_listener_key(struct import *i, const struct import_listener *l, const char *name)
{
    return import_text(i, "%s.%s", l->under, name);
}

void import_listener_close(struct import *i, struct import_listener *l, struct import_place place,
                           const char *why)
{
    l->is_disabled = true;
    import_note_add(i, place, "the listener %s is disabled; %s", l->id, why);
    if (place.line)
        import_break(i, place, "no client can connect at the listener %s", l->id);
}

static bool is_open(const struct import *i, const struct import_listener *l)
{
    return l->admits_anonymous && !l->is_disabled && !i->is_in_doubt;
}

/* has_methods: the node checks clients in some way that not all listeners may use. */
static void methods_write(struct import *i, const struct import_listener *l, bool has_methods)
{
    if (!l->methods)
        return;
    const char *methods = l->is_disabled ? "" : l->methods;
    /* A closed listener stays ready for users whom the operator adds later. */
    if (*l->methods || has_methods || (is_open(i, l) && i->has_users))
        import_set(i, import_listener_key(i, l, "authentication"), "[%s]", methods);
}

static bool admits_somebody(const struct import *i, const struct import_listener *l)
{
    bool has_user = false;
    for (size_t n = 0; n < i->users_n && !has_user; n++)
        has_user = !i->users[n].is_gone;
    const bool has_method = has_user || i->has_other_logins || import_get(i, "authentication.http.url") ||
                            import_get(i, "plugins.exhook");
    if (l->is_disabled || is_open(i, l))
        return !l->is_disabled;
    return l->methods && import_is_among(l->methods, "certificate psk")
               ? true
               : has_method && (!l->methods || *l->methods);
}

static struct import_place main_place(const struct import *i)
{
    const char *file = i->listeners_n ? i->listeners[0].place.file : NULL;
    return (struct import_place){file && *file ? file : "covey.yaml", 0};
}

const char *import_bind_port(const char *bind)
{
    const char *colon = strrchr(bind, ':');
    return colon ? colon + 1 : bind;
}

/* From where clients reach a listener, from near to far. */
enum reach { REACH_NONE, REACH_LOOPBACK, REACH_NETWORK, REACH_PUBLISHED };

static enum reach reach_of(struct import *i, const struct import_listener *l)
{
    const char *bind = import_get(i, import_listener_key(i, l, "bind"));
    if (l->is_disabled)
        return REACH_NONE;
    if (!bind || import_is_among(bind, "127.* [::1]* localhost* /*"))
        return REACH_LOOPBACK;
    const char *port = import_bind_port(bind);
    return i->service.ports && import_is_among(port, i->service.ports) ? REACH_PUBLISHED : REACH_NETWORK;
}

/* An open listener for local programs is of no use to the devices at the others. */
static void logins_check(struct import *i)
{
    enum reach farthest = REACH_NONE, farthest_login = REACH_NONE;
    for (const struct import_listener *l = i->listeners; l < i->listeners + i->listeners_n; l++) {
        const enum reach reach = reach_of(i, l);
        if (reach > farthest)
            farthest = reach;
        if (reach > farthest_login && admits_somebody(i, l))
            farthest_login = reach;
        if (l->admits_anonymous && !l->is_disabled && i->is_in_doubt)
            import_break(i, l->place,
                         "the listener %s refuses anonymous clients, because a setting is not understood; if "
                         "that setting kept nobody out, remove it and import again",
                         l->id);
    }
    if (farthest_login == REACH_NONE)
        import_break(i, main_place(i), "nobody can log in at any listener");
    else if (farthest_login < farthest)
        import_break(i, main_place(i),
                     "nobody can log in at any listener that %s; give the users, or the settings of what "
                     "checked their logins",
                     farthest == REACH_PUBLISHED ? "has a published port" : "other machines reach");
}

/* Databases, tokens and servers may bring rights of their own. */
static void rights_check(struct import *i)
{
    const char *no_match = import_get(i, "authorization.no_match");
    bool has_rights = !i->has_acl || i->has_grant || (no_match && strcmp(no_match, "allow") == 0);
    for (size_t n = 0; n < i->settings_n; n++)
        has_rights |=
            import_is_among(i->settings[n].key, "user_sources authentication.jwt.* authentication.http.url "
                                                "authorization.http.url plugins.exhook");
    if (!has_rights)
        import_break(i, main_place(i), "the ACL allows nothing, so no client can publish or subscribe");
}

bool import_finish(struct import *i)
{
    import_database_finish(i);
    logins_check(i);
    rights_check(i);
    bool has_methods = i->has_users || i->has_other_logins || import_get(i, "authentication.http.url");
    bool has_open = false, has_closed = false;
    for (unsigned n = 0; n < i->listeners_n; n++) {
        has_open |= is_open(i, &i->listeners[n]);
        has_closed |= !is_open(i, &i->listeners[n]) && !i->listeners[n].is_disabled;
    }
    bool are_all_open = has_open && !has_closed;
    i->has_users |= !are_all_open;
    import_set(i, "mqtt.allow_anonymous", "%s", are_all_open ? "true" : "false");
    for (unsigned n = 0; n < i->listeners_n; n++) {
        const struct import_listener *l = &i->listeners[n];
        import_set(i, import_listener_key(i, l, "enable"), "%s", l->is_disabled ? "false" : "true");
        if (is_open(i, l) != are_all_open)
            import_set(i, import_listener_key(i, l, "allow_anonymous"), "%s",
                       are_all_open ? "false" : "true");
        methods_write(i, l, has_methods);
    }
    if (i->has_users)
        import_set(i, "authentication.password_file", "users");
    if (i->has_acl)
        import_set(i, "authorization.file", "acl.conf");
    return !i->failure;
}
