/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/hook_dialect.h"

#include "proto/base/check.h"

#include <jansson.h>
#include <strings.h>

/* ---- requests ------------------------------------------------------------------------------------- */

const char *hook_dialect_body(enum hook_dialect d, enum hook_request request, enum hook_encoding encoding)
{
    static const struct body_forms {
        const char *form, *json;
    } emqx4[] = {
        [REQUEST_LOGIN] = {"clientid=${clientid}&username=${username}&password=${password}",
                           "{\"clientid\":\"${clientid}\",\"username\":\"${username}\","
                           "\"password\":\"${password}\"}"},
        [REQUEST_SUPERUSER] = {"clientid=${clientid}&username=${username}",
                               "{\"clientid\":\"${clientid}\",\"username\":\"${username}\"}"},
        [REQUEST_ACL] =
            {"access=${access}&username=${username}&clientid=${clientid}&ipaddr=${peerhost}"
             "&topic=${topic}&mountpoint=${mountpoint}",
             "{\"access\":\"${access}\",\"username\":\"${username}\",\"clientid\":\"${clientid}\","
             "\"ipaddr\":\"${peerhost}\",\"topic\":\"${topic}\",\"mountpoint\":\"${mountpoint}\"}"},
    };
    static const struct body_forms go_auth_superuser = {"username=${username}",
                                                        "{\"username\":\"${username}\"}"};
    static const struct body_forms go_auth_acl = {
        "acc=${access}&clientid=${clientid}&topic=${topic}&username=${username}",
        "{\"acc\":${access},\"clientid\":\"${clientid}\",\"topic\":\"${topic}\",\"username\":\"${username}"
        "\"}"};
    CHECK(hook_dialect_is_by_status(d));
    const struct body_forms *forms = &emqx4[request];
    if (d == HOOK_DIALECT_GO_AUTH && request != REQUEST_LOGIN)
        forms = request == REQUEST_ACL ? &go_auth_acl : &go_auth_superuser;
    return encoding == HOOK_URL ? forms->form : forms->json;
}

/* EMQX 4 sends the name of Erlang's atom for a value that is missing. */
static struct bytes or_undefined(struct bytes value)
{
    return value.p ? value : bytes_str("undefined");
}

struct hook_values hook_dialect_values(enum hook_dialect d, const struct hook_values *v)
{
    struct hook_values out = *v;
    bool is_publish = bytes_eq(v->action, bytes_str("publish"));
    out.access = bytes_str(is_publish ? "2" : d == HOOK_DIALECT_GO_AUTH ? "4" : "1");
    if (d == HOOK_DIALECT_EMQX4) {
        out.username = or_undefined(v->username);
        out.password = or_undefined(v->password);
        out.mountpoint = or_undefined(v->mountpoint);
    }
    return out;
}

/* The servers of go-auth never see a missing name or password, and may take an empty one for right. */
bool hook_dialect_asks(enum hook_dialect d, const struct hook_values *v, enum hook_outcome *outcome)
{
    bool is_login = !v->action.p;
    if (d != HOOK_DIALECT_GO_AUTH || (v->username.p && (!is_login || v->password.p)))
        return true;
    *outcome = is_login && !v->username.p ? HOOK_NOT_ASKED : HOOK_SAID_DENY;
    return false;
}

/* ---- responses ------------------------------------------------------------------------------------ */

bool hook_dialect_is_failure(enum hook_dialect d, long status)
{
    return d != HOOK_DIALECT_NONE && status >= 500;
}

static struct hook_reply not_understood(const char *fault)
{
    return (struct hook_reply){.answer = HOOK_DENY, .fault = fault};
}

static bool form_has(struct bytes form, const char *field)
{
    for (uint32_t at = 0, end = 0; at < form.n; at = ++end) {
        while (end < form.n && form.p[end] != '&')
            end++;
        if (bytes_eq(bytes_of(form.p + at, end - at), bytes_str(field)))
            return true;
    }
    return false;
}

/* EMQX 5 also takes a response that is a form. */
static struct hook_reply emqx5_reply(long status, struct bytes body)
{
    struct hook_reply r = hook_reply_read(status, body);
    if (!r.is_malformed || (body.n && memchr(body.p, '{', body.n)))
        return r;
    if (form_has(body, "result=deny"))
        return (struct hook_reply){.answer = HOOK_DENY};
    if (form_has(body, "result=allow"))
        return (struct hook_reply){.answer = HOOK_ALLOW, .is_superuser = form_has(body, "is_superuser=true")};
    r.is_malformed = !form_has(body, "result=ignore");
    return r;
}

static struct hook_reply emqx4_reply(long status, struct bytes body)
{
    if (status != 200)
        return (struct hook_reply){.answer = HOOK_DENY, .is_bad_password = status == 400 || status == 401};
    if (!body.p)
        return not_understood("the response is too long");
    if (bytes_eq(body, bytes_str("ignore")))
        return (struct hook_reply){.answer = HOOK_IGNORE};
    /* Without the mountpoint that the server gives it, the client would reach the topics of others. */
    json_t *o = json_loadb((const char *)body.p, body.n, JSON_ALLOW_NUL, NULL);
    bool has_mountpoint = json_string_length(json_object_get(o, "mountpoint")) > 0;
    json_decref(o);
    return has_mountpoint ? not_understood("the response sets a mountpoint, which only a listener can have")
                          : (struct hook_reply){.answer = HOOK_ALLOW};
}

/* Go matches the names of fields in any letter case, and the last one counts. */
static struct hook_reply go_auth_json_reply(struct bytes body)
{
    json_t *o = body.p ? json_loadb((const char *)body.p, body.n, 0, NULL) : NULL, *value;
    struct hook_reply r = not_understood("the response is no JSON object with the field ok");
    const char *name;
    json_object_foreach (o, name, value)
        if (strcasecmp(name, "ok") == 0)
            r = (struct hook_reply){.answer = json_is_true(value) ? HOOK_ALLOW : HOOK_DENY};
    json_decref(o);
    return r;
}

static struct hook_reply go_auth_reply(enum hook_response_mode mode, long status, struct bytes body)
{
    bool allows = status >= 200 && status < 300;
    if (allows && mode == RESPONSE_JSON)
        return go_auth_json_reply(body);
    if (mode == RESPONSE_TEXT)
        allows = allows && bytes_eq(body, bytes_str("ok"));
    return (struct hook_reply){.answer = allows ? HOOK_ALLOW : HOOK_DENY};
}

struct hook_reply hook_dialect_reply(enum hook_dialect d, enum hook_response_mode mode, long status,
                                     struct bytes body)
{
    switch (d) {
    case HOOK_DIALECT_EMQX5:
        return emqx5_reply(status, body);
    case HOOK_DIALECT_EMQX4:
        return emqx4_reply(status, body);
    case HOOK_DIALECT_GO_AUTH:
        return go_auth_reply(mode, status, body);
    case HOOK_DIALECT_NONE:
        break;
    }
    return hook_reply_read(status, body);
}
