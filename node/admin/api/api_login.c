/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api/api_login.h"

#include "node/admin/api_parts.h"
#include "node/admin/login/revoker.h"
#include "node/admin/login/logins.h"
#include "node/admin/routes.h"
#include "node/admin/secret.h"
#include "proto/base/clock.h"

/* Logging in and out. */

/* ---- login ---------------------------------------------------------------------------------------- */

/* The answer of a call is ready, and is given when the other nodes know what it is about, or the disk does.
 */
static bool is_told(struct api_call *c)
{
    (void)c;
    return false;
}

static void on_told(void *call)
{
    api_call_wake(call);
}

/* Returns is_waiting: the call then goes on with on_told(). */
static bool told_await(struct api_call *c, bool is_waiting)
{
    if (is_waiting) {
        c->step = is_told;
        c->is_waiting = true;
    }
    return is_waiting;
}

/* Keeps a new login on the other nodes, or without a cluster on the disk. True: the call goes on. */
static bool token_tell(struct api_call *c, const char *token)
{
    struct api *a = c->api;
    return told_await(c, a->replica
                             ? replica_tell(a->replica, token_item(a->tokens, token, mono_ms()), on_told, c)
                             : logins_write(a->logins, on_told, c));
}

static json_t *user_describe(const struct api_who *who)
{
    json_t *o = json_object();
    json_put(o, "username", json_of_str(who->name));
    if (*who->display_name)
        json_put(o, "display_name", json_of_str(who->display_name));
    json_put(o, "role", json_of_str(who->role == API_PERSON ? "administrator" : "viewer"));
    json_put(o, "must_change_password", json_boolean(who->must_change));
    return o;
}

bool login_reply(struct api_call *c, const char *token)
{
    json_t *o = user_describe(&c->who), *license = json_object();
    json_put(license, "edition", json_of_str("opensource"));
    json_put(o, "token", json_of_str(token));
    json_put(o, "version", json_of_str(node_conf(c->env->conf.node)->version));
    json_put(o, "license", license);
    api_reply(c, 200, o);
    token_stamp_set(c->api->tokens, token, revoker_login_stamp(c->api->revoker));
    return token_tell(c, token);
}

static bool passwords_are_on(struct api_call *c)
{
    if (c->env->conf.sso.is_only)
        api_fail(c, 403, "SSO_ONLY", "Passwords are switched off: use single sign-on.");
    return !c->env->conf.sso.is_only;
}

/* The password was compared; the user may have gone meanwhile, or have got another one. */
static bool login_finish(struct api_call *c)
{
    const struct secret *s = c->state;
    const json_t *record = account_find(c->api->accounts, ACCOUNT_USER, c->who.name);
    const char *hash = json_str(record, "hash");
    char token[TOKEN_TEXT_N];
    if (!passwords_are_on(c))
        return false;
    if (!s->is_right || !hash || strcmp(hash, s->hash) != 0) {
        secret_refuse(c, 401, "BAD_USERNAME_OR_PWD", "Wrong user name or password.");
        return false;
    }
    secret_accept(c);
    c->who.role = account_is_admin(record) ? API_PERSON : API_VIEWER;
    c->who.must_change = json_bool(record, "must_change", false);
    token_make(c->api->tokens, c->who.name, json_int(record, "since", 0), mono_ms(), token);
    return login_reply(c, token);
}

/* A node with a new disk has dashboard.default_password again, which the cluster may have replaced. */
static bool user_is_current(struct api_call *c, const json_t *record)
{
    if (!account_configured_name(record) || replica_knows_users(c->api->replica))
        return true;
    c->retry_s = 1;
    api_fail(c, 503, "STARTING",
             "This node is new, and no other node has told it the cluster's users yet: try again.");
    return false;
}

static void login(struct api_call *c)
{
    const char *user = json_str(c->body, "username");
    const json_t *record = account_find(c->api->accounts, ACCOUNT_USER, user);
    snprintf(c->who.name, sizeof c->who.name, "%s", user);
    c->who.is_person = true;
    if (passwords_are_on(c) && user_is_current(c, record) && secret_may_try(c, user))
        secret_run(c, json_str(c->body, "password"), json_str(record, "hash"), NULL, login_finish);
}

static void logout(struct api_call *c)
{
    const char *user = json_str(c->body, "username");
    if (user && strcmp(user, c->who.name) != 0) {
        api_fail(c, 400, "BAD_REQUEST", "username: the token is of another user");
        return;
    }
    token_end(c->api->tokens, c->who.token, mono_ms());
    api_reply(c, 204, NULL);
    c->is_replicated = true;
    replica_tell(c->api->replica, token_item(c->api->tokens, c->who.token, mono_ms()), NULL, NULL);
    told_await(c, logins_write(c->api->logins, on_told, c));
}

static void current_user(struct api_call *c)
{
    api_reply(c, 200, user_describe(&c->who));
}

/* ---- the table ------------------------------------------------------------------------------------ */

API_SHAPE(login_body, "login",
          {"username", API_STRING, API_REQUIRED, 1, ACCOUNT_NAME_MAX, NULL, NULL, "Name of the user"},
          {"password", API_STRING, API_REQUIRED, 1, 1024, NULL, NULL, "Password of the user"});
API_SHAPE(license_shape, "license", API_HAS("edition", STRING, "Always opensource"));
#define USER_FIELDS                                                                                  \
    API_HAS("username", STRING, "Name of the user; with single sign-on oidc:SUBJECT or proxy:NAME"), \
        API_MAY("display_name", STRING, "Only with single sign-on: the person's name"),              \
        API_HAS_WORD("role", "administrator|viewer", "What the user may do"),                        \
        API_HAS("must_change_password", BOOL, "Nothing else is permitted before the password is changed")
static const struct api_field session_fields[] = {
    API_HAS("token", STRING, "For the header Authorization: Bearer TOKEN"),
    API_HAS("version", STRING, "Version of the node"),
    API_HAS_OF("license", OBJECT, license_shape, "For clients that look for it"),
    USER_FIELDS,
    {0},
};
const struct api_shape api_login_shape = {"session", session_fields, API_CLOSED, API_ANY};
API_SHAPE(logout_body, "logout",
          {"username", API_STRING, 0, 1, ACCOUNT_NAME_MAX, NULL, NULL, "The user that the token is of"});
API_SHAPE(current_shape, "current_user", USER_FIELDS);

const struct api_route api_routes_login[] = {
    {.method = API_POST,
     .path = "/login",
     .role = API_OPEN,
     .run = login,
     .body = &login_body,
     .body_form = API_ONE,
     .answer = API_ONE,
     .shape = &api_login_shape,
     .tag = "Login",
     .summary = "Log in: a token for further calls",
     .refusals = "401 BAD_USERNAME_OR_PWD, 403 SSO_ONLY, 429 TOO_MANY_REQUESTS, 503 BUSY, 503 STARTING"},
    {.method = API_POST,
     .path = "/logout",
     .role = API_SELF,
     .run = logout,
     .body = &logout_body,
     .body_form = API_ONE,
     .tag = "Login",
     .summary = "End the token of this request"},
    {.method = API_GET,
     .path = "/current_user",
     .role = API_SELF,
     .run = current_user,
     .answer = API_ONE,
     .shape = &current_shape,
     .tag = "Login",
     .summary = "Who has logged in"},
    {0},
};
