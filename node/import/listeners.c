/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/import.h"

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

static void logins_check(struct import *i)
{
    for (unsigned n = 0; n < i->listeners_n; n++)
        if (admits_somebody(i, &i->listeners[n]))
            return;
    const char *file = i->listeners_n ? i->listeners[0].place.file : NULL;
    import_break(i, (struct import_place){file && *file ? file : "covey.yaml", 0},
                 "nobody can log in at any listener");
}

bool import_finish(struct import *i)
{
    logins_check(i);
    bool has_methods = i->has_users || i->has_other_logins, has_open = false, has_closed = false;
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
