/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_users_i.h"

#include "node/auth/users.h"
#include "node/import/emqx_i.h"

#include <jansson.h>
#include <sodium.h>

/* The data export of EMQX 4: its users and bans, and notes about its other parts. */

/* Reads a hash of EMQX 4: base64 of four bytes of salt and the hexadecimal digest of salt and password. */
static bool digest_of_4(struct pwdigest *d, const char *text)
{
    static const char *const names[] = {"md5", "sha1", "sha256", "sha512"};
    enum { SALT_N = 4 };
    uint8_t raw[SALT_N + 2 * PWDIGEST_N_MAX + 1];
    char hex[2 * PWDIGEST_N_MAX + 1] = "";
    const char *end;
    size_t n;
    if (!text ||
        sodium_base642bin(raw, sizeof raw, text, strlen(text), NULL, &n, &end,
                          sodium_base64_VARIANT_ORIGINAL) != 0 ||
        *end || n <= SALT_N || n - SALT_N >= sizeof hex)
        return false;
    *d = (struct pwdigest){.is_salt_first = true, .salt_n = SALT_N};
    memcpy(d->salt, raw, SALT_N);
    memcpy(hex, raw + SALT_N, n - SALT_N);
    if (!hex_read(hex, d->digest, sizeof d->digest, &d->digest_n))
        return false;
    for (size_t k = 0; k < sizeof names / sizeof *names; k++)
        if (pwdigest_bytes(names[k]) == d->digest_n)
            d->name = names[k];
    return d->name != NULL;
}

static void user_take_4(struct import *i, struct import_place at, const json_t *o, const char *name_as)
{
    const char *name = member(i, o, name_as), *type = member(i, o, "type"), *why = NULL;
    struct pwdigest digest = {0};
    if (type && strcmp(type, "username") != 0)
        why = "its name is a client id, and Covey asks for user names";
    else if (!digest_of_4(&digest, member(i, o, "password")))
        why = "its hash is not of a kind that EMQX 4 exports";
    else
        why = user_name_judge(bytes_str(name ? name : ""));
    if (why)
        import_break(i, at, "the user \"%s\" is left out; %s; covey passwd add gives a password",
                     name ? name : "", why);
    else
        import_user_add(i, at, bytes_str(name))->digest = digest;
}

/* "who" is {"username": "anna"}, or the name beside "as". */
static void ban_take(struct emqx *e, struct import_place at, json_t *ban)
{
    json_t *who = json_object_get(ban, "who");
    const char *kind =
        json_is_object(who) ? json_object_iter_key(json_object_iter(who)) : member(e->i, ban, "as");
    const char *name = !kind                 ? NULL
                       : json_is_object(who) ? member(e->i, who, kind)
                                             : member(e->i, ban, "who");
    emqx_ban_take(e, at, name ? kind : "", name ? name : "");
}

/* The file of API keys has no expiry. */
static void applications_take(struct emqx *e, struct import_place at, const json_t *list)
{
    e->has_applications = true;
    for (size_t n = 0; n < json_array_size(list); n++) {
        const json_t *app = json_array_get(list, n);
        const char *id = member(e->i, app, "id"), *secret = member(e->i, app, "secret");
        if (!id || !secret || !json_is_true(json_object_get(app, "status")))
            import_leave_out(e->i, at, "an application", "it is off; nothing to do");
        else if (json_is_number(json_object_get(app, "expired")))
            import_lose(e->i, at, import_text(e->i, "the application %s", id),
                        "it expires; create an API key in the dashboard");
        else
            emqx_api_key_add(e, at, id, secret, "administrator");
    }
}

void emqx_data_export_take(struct emqx *e, struct import_place at, const char *name, json_t *part)
{
    bool is_users = import_is_among(name, "auth_mnesia auth_username"),
         is_bans = strcmp(name, "blacklist") == 0;
    if (import_is_among(name, "version date") || (json_is_array(part) && !json_array_size(part)))
        return;
    for (size_t n = 0; n < json_array_size(part); n++) {
        if (is_users)
            user_take_4(e->i, at, json_array_get(part, n),
                        strcmp(name, "auth_mnesia") == 0 ? "login" : "username");
        else if (is_bans)
            ban_take(e, at, json_array_get(part, n));
    }
    if ((is_users || is_bans) && json_is_array(part))
        return;
    name = import_text(e->i, "%s", name);
    if (strcmp(name, "acl_mnesia") == 0)
        e->other_acl = at;
    if (import_is_among(name, "acl_mnesia auth_clientid"))
        import_lose(e->i, at, name, "set it up anew; see docs/guide/authorization.md");
    else if (import_is_among(name, "rules resources schemas"))
        import_lose(e->i, at, name, "set them up anew; see docs/guide/rules.md");
    else if (strcmp(name, "users") == 0)
        import_leave_out(e->i, at, name, "add the users of the dashboard with covey ctl admins add");
    else if (strcmp(name, "apps") == 0)
        applications_take(e, at, part);
    else
        import_doubt(e->i, at, name);
}
