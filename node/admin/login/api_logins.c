/* SPDX-License-Identifier: Apache-2.0 */
/* The calls that list who is logged in to the dashboard, and end the logins of one person. */
#include "node/admin/api_parts.h"
#include "node/admin/front.h"
#include "node/admin/login/revoker.h"
#include "node/admin/routes.h"
#include "proto/base/clock.h"

#include <string.h>

/* Times in this format sort as strings do. */
static void latest_time_put(json_t *row, const char *field, int64_t ago_ms)
{
    json_t *time = json_of_time(wall_ms() - (uint64_t)ago_ms);
    const char *known = json_str(row, field);
    if (!known || strcmp(json_string_value(time), known) > 0)
        json_put(row, field, json_incref(time));
    json_decref(time);
}

/* A login by single sign-on that this node refuses is listed too, since another node may accept it. */
static void login_count(const struct api *a, json_t *people, const struct token_view *login)
{
    struct api_who who = {0};
    const bool is_accepted = front_login_accept(a, login->user, login->since, login->sso, &who);
    if (!is_accepted && !login->sso)
        return;
    json_t *row = json_object_get(people, login->user);
    if (!row) {
        row = json_pack("{so ss}", "username", json_of_str(login->user), "method",
                        sso_user_method(login->user));
        json_object_set_new_nocheck(people, login->user, row);
    }
    if (login->sso)
        json_put(row, "display_name", json_of_str(login->sso->name));
    if (is_accepted && (who.role == API_PERSON || !json_str(row, "role")))
        json_put(row, "role", json_of_str(who.role == API_PERSON ? "administrator" : "viewer"));
    json_put(row, "logins", json_integer(json_int(row, "logins", 0) + 1));
    latest_time_put(row, "last_login_at", login->age_ms);
    latest_time_put(row, "last_used_at", login->idle_ms);
}

/* Returns {USER: row}. */
static json_t *people_logged_in(const struct api *a)
{
    const uint64_t now_ms = mono_ms();
    const uint32_t n = tokens_count(a->tokens, now_ms);
    json_t *people = json_object();
    for (uint32_t i = 0; i < n; i++) {
        const struct token_view login = token_at(a->tokens, i, now_ms);
        login_count(a, people, &login);
    }
    return people;
}

static void people_list(struct api_call *c)
{
    json_t *people = people_logged_in(c->api), *rows = json_array(), *row;
    const char *user;
    json_object_foreach (people, user, row)
        json_push(rows, json_incref(row));
    json_decref(people);
    api_reply(c, 200, rows);
}

/* A name without logins is no error: a node that cannot be reached may know some. */
static void person_log_out(struct api_call *c)
{
    if (api_param_bytes(c, 0).n > TOKEN_USER_BYTES_MAX) {
        api_fail(c, 400, "BAD_REQUEST", "username: has more than %d bytes", TOKEN_USER_BYTES_MAX);
        return;
    }
    json_t *people = people_logged_in(c->api);
    const int64_t n = json_int(json_object_get(people, api_param(c, 0)), "logins", 0);
    json_decref(people);
    revoker_end_user(c->api->revoker, api_param(c, 0));
    c->is_replicated = true;
    api_reply(c, 200, json_pack("{sI}", "ended", (json_int_t)n));
}

API_SHAPE(person_shape, "dashboard_login",
          API_HAS("username", STRING, "Name of the user; with single sign-on oidc:SUBJECT or proxy:NAME"),
          API_MAY("display_name", STRING, "Only with single sign-on: the person's name"),
          API_HAS_WORD("method", "password|oidc|proxy", "How the person has logged in"),
          {"role", API_STRING, 0, 0, 0, "administrator|viewer", NULL,
           "Missing if the settings of this node do not admit the person"},
          API_HAS("logins", INT, "The number of the person's logins"),
          API_HAS("last_login_at", TIME, "When the newest one was made"),
          API_HAS("last_used_at", TIME,
                  "When one was last used; a use at another node may show a minute later"));
API_SHAPE(ended_shape, "dashboard_logins_ended",
          API_HAS("ended", INT, "The number of logins that this node knew"));

const struct api_route api_routes_logins[] = {
    {.method = API_GET,
     .path = "/dashboard_logins",
     .role = API_PERSON,
     .run = people_list,
     .answer = API_LIST,
     .shape = &person_shape,
     .tag = "Users",
     .summary = "The people who are logged in, by password or by single sign-on"},
    {.method = API_DELETE,
     .path = "/dashboard_logins/{username}",
     .role = API_PERSON,
     .run = person_log_out,
     .answer = API_ONE,
     .shape = &ended_shape,
     .tag = "Users",
     .summary = "End all logins of one person, on all nodes"},
    {0},
};
