/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/hook.h"

#include "node/auth/jwt_i.h"
#include "proto/base/check.h"
#include "proto/base/json_escape.h"
#include "proto/base/mem.h"
#include "proto/base/placeholder.h"
#include "proto/base/tenant_id.h"
#include "proto/topic/placeholders.h"
#include "proto/topic/utf8.h"

#include <ctype.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* ---- templates ------------------------------------------------------------------------------------ */

enum { FOR_AUTHN = 1 << HOOK_AUTHN, FOR_AUTHZ = 1 << HOOK_AUTHZ };

/* The placeholders that only requests have. placeholders.h has those about the client. */
static const struct {
    const char *name;
    size_t at;
    unsigned uses;
} placeholders[] = {
    {"${password}", offsetof(struct hook_values, password), FOR_AUTHN},
    {"${topic}", offsetof(struct hook_values, topic), FOR_AUTHZ},
    {"${action}", offsetof(struct hook_values, action), FOR_AUTHZ},
    {"${qos}", offsetof(struct hook_values, qos), FOR_AUTHZ},
    {"${retain}", offsetof(struct hook_values, retain), FOR_AUTHZ},
    {"${mountpoint}", offsetof(struct hook_values, mountpoint), FOR_AUTHZ},
    {"${access}", offsetof(struct hook_values, access), FOR_AUTHZ},
};

struct filling {
    size_t n; /* of the placeholder; 0: none begins here */
    unsigned uses;
    struct bytes value;
};
static const struct hook_values no_values;

static struct filling placeholder_at(const char *text, const struct hook_values *v)
{
    struct placeholder p;
    if (*text != '$')
        return (struct filling){0};
    if (placeholder_parse(bytes_str(text), PLACEHOLDERS_OF_REQUEST, &p)) {
        const struct client_values client = {.client_id =
                                                 client_id_own(v->client_id, attrs_tenant(v->attrs).n),
                                             .username = v->username,
                                             .peerhost = v->peerhost,
                                             .cert_name = v->cert_common_name,
                                             .attrs = v->attrs};
        return (struct filling){p.text.n, p.kind == PLACEHOLDER_ATTR ? FOR_AUTHZ : FOR_AUTHN | FOR_AUTHZ,
                                placeholder_value(&p, &client)};
    }
    for (size_t i = 0; i < array_len(placeholders); i++)
        if (strncmp(text, placeholders[i].name, strlen(placeholders[i].name)) == 0)
            return (struct filling){
                strlen(placeholders[i].name), placeholders[i].uses,
                *(const struct bytes *)(const void *)((const char *)v + placeholders[i].at)};
    return (struct filling){0};
}

/* EMQX 4 writes %u where a user name is to stand. Two hexadecimal digits behind the sign are a byte in a URL.
 */
static bool has_percent_sign_name(const char *template)
{
    for (const char *p = template; (p = strchr(p, '%')); p++)
        if (p[1] && strchr("acmprtuACP", p[1]) && !isalnum((unsigned char)p[2]))
            return true;
    return false;
}

const char *hook_template_judge(const char *template, enum hook_use use)
{
    if (placeholder_near_in(bytes_str(template)))
        return PLACEHOLDER_NEAR;
    if (has_percent_sign_name(template))
        return "has a placeholder that is not known: ${username}, ${clientid} and so on are written with a $";
    for (const char *p = template; (p = strstr(p, "${")); p++) {
        if (placeholder_at(p, &no_values).uses & 1u << use)
            continue;
        return use == HOOK_AUTHN
                   ? "has a placeholder that is not known: there are ${clientid}, ${username}, "
                     "${password}, ${peerhost} and ${cert_common_name}"
                   : "has a placeholder that is not known: there are ${clientid}, ${username}, "
                     "${peerhost}, ${cert_common_name}, ${topic}, ${action}, ${access}, ${qos}, "
                     "${retain}, ${mountpoint} and ${client_attrs.NAME}";
    }
    return NULL;
}

const char *hook_url_judge(const char *url, enum hook_use use)
{
    const char *first = strstr(url, "${"), *query = strchr(url, '?');
    if (strncmp(url, "http://", 7) != 0 && strncmp(url, "https://", 8) != 0)
        return "must begin with http:// or https://";
    if (first && (!query || first < query))
        return "may have placeholders in its query only, behind the ?";
    return hook_template_judge(url, use);
}

const char *hook_header_judge(const char *header)
{
    const char *colon = strchr(header, ':');
    if (!colon || colon == header)
        return "must be NAME: VALUE";
    return strpbrk(header, "\r\n") ? "has a line break" : strstr(header, "${") ? "has a placeholder" : NULL;
}

/* A byte makes at most six: \u001f. */
enum { ENCODED_MAX = JSON_ESCAPED_MAX };

static size_t url_put(char *out, uint8_t b)
{
    bool is_plain = (b >= 'a' && b <= 'z') || (b >= 'A' && b <= 'Z') || (b >= '0' && b <= '9') ||
                    (b && strchr("-._~", b));
    return (size_t)(is_plain ? snprintf(out, ENCODED_MAX + 1, "%c", b)
                             : snprintf(out, ENCODED_MAX + 1, "%%%02X", b));
}

/* Passwords need not be UTF-8, but JSON is: what is not becomes '?'. Who asks does not ask with such a one.
 */
static size_t json_put(char *out, struct bytes v)
{
    size_t n = 0;
    if (utf8_is_valid(v))
        return json_escape(out, ENCODED_MAX * (size_t)v.n, v, 0);
    for (size_t i = 0; i < v.n; i++)
        n += json_escape(out + n, ENCODED_MAX, v.p[i] < 0x80 ? bytes_of(v.p + i, 1) : bytes_str("?"), 0);
    return n;
}

static size_t value_put(char *out, struct bytes v, enum hook_encoding encoding)
{
    size_t n = 0;
    if (encoding != HOOK_URL)
        return json_put(out, v);
    for (size_t i = 0; i < v.n; i++)
        n += url_put(out + n, v.p[i]);
    return n;
}

char *hook_fill(const char *template, enum hook_encoding encoding, const struct hook_values *v)
{
    size_t most = strlen(template) + ENCODED_MAX + 2;
    for (const char *p = template; (p = strstr(p, "${")); p++)
        most += ENCODED_MAX * placeholder_at(p, v).value.n;
    char *out = mem_alloc(most), *at = out;
    while (*template) {
        const struct filling f = placeholder_at(template, v);
        if (!f.n) {
            *at++ = *template ++;
            continue;
        }
        at += value_put(at, f.value, encoding);
        template += f.n;
    }
    *at = 0;
    return out;
}

bool hook_body_is_json(const char *template)
{
    struct hook_values v = {0}; /* an attribute may be missing, so it needs quotes */
    struct bytes *const all[] = {&v.client_id, &v.username,   &v.peerhost, &v.cert_common_name,
                                 &v.password,  &v.topic,      &v.action,   &v.qos,
                                 &v.retain,    &v.mountpoint, &v.access};
    for (size_t i = 0; i < array_len(all); i++)
        *all[i] = bytes_str("1"); /* a text between quotes, and a number without */
    char *body = hook_fill(template, HOOK_JSON, &v);
    json_t *o = json_loads(body, JSON_DECODE_ANY, NULL);
    bool is_json = o != NULL;
    json_decref(o);
    free(body);
    return is_json;
}

/* ---- a body as a query ---------------------------------------------------------------------------- */

/* Encodes what is the template's own; placeholders are filled later. */
static char *query_put(char *out, const char *text)
{
    while (*text) {
        size_t n = placeholder_at(text, &no_values).n;
        memcpy(out, text, n);
        out += n ? n : url_put(out, (uint8_t)*text);
        text += n ? n : 1;
    }
    *out = 0;
    return out;
}

char *hook_query_of_body(const char *body)
{
    json_t *o = json_loads(body, 0, NULL), *v;
    const char *name;
    if (!json_is_object(o)) {
        json_decref(o);
        return mem_text(body);
    }
    /* Names and values stand in the body, "=" and "&" for their quotes. */
    char *out = mem_alloc(3 * strlen(body) + 1), *at = out;
    *at = 0;
    json_object_foreach (o, name, v) {
        char number[32];
        snprintf(number, sizeof number, "%" JSON_INTEGER_FORMAT, json_integer_value(v));
        if (!json_is_string(v) && !json_is_integer(v)) {
            free(out);
            out = NULL;
            break;
        }
        if (at > out)
            *at++ = '&';
        at = query_put(at, name);
        *at++ = '=';
        at = query_put(at, json_is_string(v) ? json_string_value(v) : number);
    }
    json_decref(o);
    return out;
}

/* ---- answers -------------------------------------------------------------------------------------- */

/* Takes `acl`. */
static bool acl_is_understood(json_t *acl)
{
    char *text;
    const char *why;
    bool is_whole;
    const bool is_understood = acl_lines(acl, &text, &is_whole, &why);
    free(text);
    json_decref(acl);
    return is_understood;
}

/* Removes the allowing entries that are not understood from a list: from the whole ACL if `action` is NULL,
 * and otherwise from the topics of its member with that name. */
static void entries_leave_out(json_t *list, const char *action, struct hook_reply *r)
{
    for (size_t i = json_array_size(list); i--;) {
        json_t *entry = json_array_get(list, i);
        const char *permission = action ? "allow" : json_string_value(json_object_get(entry, "permission"));
        if (!permission || strcasecmp(permission, "allow") != 0 ||
            acl_is_understood(action ? json_pack("{s[O]}", action, entry) : json_pack("[O]", entry)))
            continue;
        free(r->left_out);
        r->left_out = json_dumps(entry, JSON_COMPACT | JSON_ENCODE_ANY | JSON_ENSURE_ASCII);
        json_array_remove(list, i);
    }
}

/* What limits a client that may come in. Without understanding it the client would have more than it is to.
 */
static const char *limits_read(const json_t *o, struct hook_reply *r)
{
    const json_t *until = json_object_get(o, "expire_at");
    const char *why;
    if (until && !json_is_null(until)) {
        double s = json_number_value(until);
        if (!json_is_number(until) || !(s >= 1 && s < 1e11))
            return "expire_at is no Unix time in seconds";
        r->until_s = (uint64_t)s;
    }
    json_t *acl = json_object_get(o, "acl"), *topics;
    const char *action;
    entries_leave_out(acl, NULL, r);
    json_object_foreach (acl, action, topics)
        entries_leave_out(topics, action, r);
    return json_is_null(acl) || acl_lines(acl, &r->acl, &r->is_acl_whole, &why) ? NULL : why;
}

/* A cached reply serves all listeners, so it keeps the members that this one does not use, too. */
static char *login_values_read(json_t *client_attrs)
{
    struct buffer values = {0};
    const char *name;
    json_t *value;
    json_object_foreach (client_attrs, name, value) {
        char placeholder[ATTR_VALUE_BYTES_MAX], number[JWT_NUMBER_N];
        snprintf(placeholder, sizeof placeholder, "${login.%s}", name);
        if (attr_name_is_valid(bytes_str(name)))
            attrs_add(&values, bytes_str(placeholder), jwt_value_text(value, number));
    }
    return attrs_take(&values);
}

void hook_reply_fini(struct hook_reply *r)
{
    free(r->acl);
    free(r->left_out);
    free(r->login_values);
    r->acl = r->left_out = r->login_values = NULL;
}

struct hook_reply hook_reply_read(long status, struct bytes body)
{
    struct hook_reply r = {.answer = status == 204 ? HOOK_ALLOW : HOOK_IGNORE};
    if (status != 200)
        return r;
    json_t *o = body.p ? json_loadb((const char *)body.p, body.n, 0, NULL) : NULL;
    const char *result = json_string_value(json_object_get(o, "result"));
    if (result && strcmp(result, "allow") == 0) {
        r.answer = HOOK_ALLOW;
        r.is_superuser = json_is_true(json_object_get(o, "is_superuser"));
        r.login_values = login_values_read(json_object_get(o, "client_attrs"));
        r.fault = limits_read(o, &r);
        if (r.fault) {
            hook_reply_fini(&r);
            r = (struct hook_reply){.answer = HOOK_DENY, .fault = r.fault};
        }
    } else if (result && strcmp(result, "deny") == 0) {
        r.answer = HOOK_DENY;
    } else {
        r.is_malformed = !result || strcmp(result, "ignore") != 0;
    }
    json_decref(o);
    return r;
}

enum hook_outcome hook_outcome_of(const struct hook_reply *r)
{
    if (r->is_malformed)
        return HOOK_SAID_NOTHING;
    switch (r->answer) {
    case HOOK_ALLOW:
        return HOOK_SAID_ALLOW;
    case HOOK_DENY:
        return HOOK_SAID_DENY;
    case HOOK_IGNORE:
        break;
    }
    return HOOK_SAID_IGNORE;
}

/* ---- the breaker ---------------------------------------------------------------------------------- */

bool breaker_is_open(const struct breaker *b)
{
    return b->failures >= BREAKER_FAILURES;
}

bool breaker_lets(struct breaker *b, uint64_t now_ms, bool *is_probe)
{
    *is_probe = false;
    if (!breaker_is_open(b))
        return true;
    if (b->is_probing || now_ms < b->open_until_ms)
        return false;
    b->is_probing = *is_probe = true;
    return true;
}

void breaker_note(struct breaker *b, bool has_answered, bool is_probe, uint64_t now_ms)
{
    if (breaker_is_open(b) && !is_probe)
        return;
    b->is_probing = false;
    if (has_answered) {
        b->failures = 0;
        return;
    }
    if (b->failures < BREAKER_FAILURES)
        b->failures++;
    if (breaker_is_open(b))
        b->open_until_ms = now_ms + BREAKER_OPEN_MS;
}
