/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/accounts/accounts.h"
#include "node/admin/command/api_request.h"

/* `covey ctl admins`: the users of the dashboard and the API, for who has lost a password. Passwords come as
 * hashes, which the command line makes. */

/* ---- checks --------------------------------------------------------------------------------------- */

/* NULL: said. */
static const json_t *user_wanted(struct call *c)
{
    const json_t *user = account_find(c->env->accounts, ACCOUNT_USER, c->args[0]);
    if (!user)
        call_fail(c, "There is no user of this name.");
    return user;
}

static bool is_hash(struct call *c)
{
    bool is = bytes_starts(bytes_str(c->args[1]), bytes_str("$argon2id$"));
    if (!is)
        call_fail(c, "A password is sent as its hash, which \"covey ctl admins\" makes.");
    return is;
}

/* ---- commands ------------------------------------------------------------------------------------- */

static void user_put(struct call *c, const json_t *row)
{
    text_printf(&c->out, "%s role=%s%s\n", json_str(row, "username"), json_str(row, "role"),
                json_bool(row, "must_change_password", false) ? " must_change=true" : "");
}

static void list(struct call *c)
{
    API_REQUEST(c, API_GET, "/users", .row_put = user_put);
}

static void add(struct call *c)
{
    static const struct api_wording wordings[] = {
        {"username: there is a user", "There is a user of this name."},
        {"username: ", "A name has at most 64 letters, digits and the signs ._@-"},
        {"role: ", "A role is administrator or viewer."},
        {0}};
    const char *description = c->args_n > 2 && strcmp(c->args[2], "-") != 0 ? c->args[2] : "";
    const char *role = c->args_n > 3 ? c->args[3] : "administrator";
    if (!is_hash(c))
        return;
    json_t *body =
        json_pack("{so so so so}", "username", json_of_str(c->args[0]), "password", json_of_str(c->args[1]),
                  "role", json_of_str(role), "description", json_of_str(description));
    API_REQUEST(c, API_POST, "/users", .body = body, .has_hashed_password = true, .wordings = wordings);
}

static void passwd(struct call *c)
{
    const json_t *user = is_hash(c) ? user_wanted(c) : NULL;
    if (!user)
        return;
    json_t *next = json_copy((json_t *)(uintptr_t)user);
    json_put(next, "hash", json_of_str(c->args[1]));
    json_put(next, "must_change", json_false());
    call_account_put(c, ACCOUNT_USER, c->args[0], next);
}

static void del(struct call *c)
{
    API_REQUEST(c, API_DELETE, "/users/{username}", .params = {c->args[0]});
}

static void logins_list(struct call *c)
{
    api_request_named(c, API_GET, "/dashboard_logins", NULL, NULL);
}

static void ended_logins_put(struct call *c, const json_t *answer)
{
    text_printf(&c->out, "%lld ended\n", (long long)json_int(answer, "ended", 0));
    if (!json_int(answer, "ended", 0))
        text_add(&c->out,
                 "Nobody is logged in under this name; \"covey ctl admins logins\" lists the names.\n");
}

static void logins_end(struct call *c)
{
    api_request_named(c, API_DELETE, "/dashboard_logins/{}", NULL, ended_logins_put);
}

const struct command commands_admins[] = {
    {"admins", "list", "", "List the users of the dashboard and the API", 0, 0, COMMAND_LOOKS, .run = list},
    {"admins", "add", "<name> [<password> [<description> [administrator|viewer]]]",
     "Add an administrator or viewer; without a password, or with -, it is asked for", 2, 4,
     COMMAND_SECRET | COMMAND_ADMIN_PASSWORD | COMMAND_REPLICATES, .run = add,
     .does = "add/Added {3} {0}|add/Added administrator {0}"},
    {"admins", "passwd", "<name> [<password>]", "Set a user's password, and end the user's logins", 2, 2,
     COMMAND_SECRET | COMMAND_ADMIN_PASSWORD | COMMAND_REPLICATES, .run = passwd,
     .does = "change/Changed the password of {0}"},
    {"admins", "del", "<name>", "Delete a user, and end the user's logins", 1, 1,
     COMMAND_CHANGES | COMMAND_REPLICATES, .run = del, .does = "delete/Deleted the dashboard user {0}",
     COMMAND_ASKS("Users of this name", "/users", "username", .is_whole = true)},
    {"admins", "logins", "", "List the people who are logged in, by password or by single sign-on", 0, 0,
     COMMAND_LOOKS, .run = logins_list},
    {"admins", "logout", "<name>", "End all logins of one person, such as anna or oidc:SUBJECT", 1, 1,
     COMMAND_CHANGES | COMMAND_REPLICATES, .run = logins_end, .does = "end all logins of {0}"},
    {0},
};
