/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/oidc.h"

#include "node/auth/jwt_i.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static json_t *response_parse(struct bytes text)
{
    return text.n ? json_loadb((const char *)text.p, text.n, JSON_REJECT_DUPLICATES, NULL) : NULL;
}

/* NULL: the value is no string, or is empty. */
static char *string_copy(const json_t *value)
{
    return json_string_length(value) ? mem_text(json_string_value(value)) : NULL;
}

static bool string_equals(const json_t *value, const char *wanted)
{
    return json_is_string(value) && strcmp(json_string_value(value), wanted) == 0;
}

static bool array_contains(const json_t *array, const char *wanted)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        if (string_equals(json_array_get(array, i), wanted))
            return true;
    return false;
}

static bool is_visible_ascii(const char *text)
{
    while (*text > ' ' && *text < 0x7f)
        text++;
    return !*text;
}

/* ---- discovery ------------------------------------------------------------------------------------ */

/* The browser is sent to one of the endpoints, and secrets go to the others. */
static bool endpoint_is_safe(const char *url, const char *issuer)
{
    bool may_be_plain = strncmp(issuer, "http://", 7) == 0;
    return is_visible_ascii(url) && !strchr(url, '#') &&
           (strncmp(url, "https://", 8) == 0 || (may_be_plain && strncmp(url, "http://", 7) == 0));
}

const char *oidc_provider_read(struct oidc_provider *out, struct bytes document)
{
    json_t *o = response_parse(document);
    const json_t *methods = json_object_get(o, "token_endpoint_auth_methods_supported");
    *out = (struct oidc_provider){
        .issuer = string_copy(json_object_get(o, "issuer")),
        .authorization_endpoint = string_copy(json_object_get(o, "authorization_endpoint")),
        .token_endpoint = string_copy(json_object_get(o, "token_endpoint")),
        .jwks_uri = string_copy(json_object_get(o, "jwks_uri")),
        .userinfo_endpoint = string_copy(json_object_get(o, "userinfo_endpoint")),
        .wants_secret_in_body =
            array_contains(methods, "client_secret_post") && !array_contains(methods, "client_secret_basic"),
    };
    json_decref(o);
    if (!out->issuer || !out->authorization_endpoint || !out->token_endpoint || !out->jwks_uri)
        return "The discovery document lacks the issuer or an endpoint";
    const char *const urls[] = {out->authorization_endpoint, out->token_endpoint, out->jwks_uri,
                                out->userinfo_endpoint};
    for (size_t i = 0; i < array_len(urls); i++)
        if (urls[i] && !endpoint_is_safe(urls[i], out->issuer))
            return "The discovery document has an endpoint that is no HTTPS URL";
    return NULL;
}

void oidc_provider_fini(struct oidc_provider *p)
{
    free(p->issuer);
    free(p->authorization_endpoint);
    free(p->token_endpoint);
    free(p->jwks_uri);
    free(p->userinfo_endpoint);
    *p = (struct oidc_provider){0};
}

/* ---- tokens --------------------------------------------------------------------------------------- */

const char *oidc_tokens_read(struct oidc_tokens *out, struct bytes response)
{
    json_t *o = response_parse(response);
    const json_t *access = json_object_get(o, "access_token");
    const char *error = json_string_value(json_object_get(o, "error"));
    const char *description = json_string_value(json_object_get(o, "error_description"));
    *out = (struct oidc_tokens){.id_token = string_copy(json_object_get(o, "id_token"))};
    if (json_is_string(access) && is_visible_ascii(json_string_value(access)))
        out->access_token = string_copy(access);
    if (error)
        CHECK(asprintf(&out->error, description ? "%.60s (%.200s)" : "%.60s%s", error,
                       description ? description : "") >= 0);
    json_decref(o);
    return out->id_token && !out->error ? NULL : "The identity provider has sent no ID token";
}

static void token_wipe(char *token)
{
    if (token)
        sodium_memzero(token, strlen(token));
    free(token);
}

void oidc_tokens_fini(struct oidc_tokens *t)
{
    token_wipe(t->id_token);
    token_wipe(t->access_token);
    free(t->error);
    *t = (struct oidc_tokens){0};
}

/* ---- claims --------------------------------------------------------------------------------------- */

/* Groups come as an array, as one string, or as the keys of an object. */
static void groups_take(struct sso_person *p, json_t *claim)
{
    const char *key;
    json_t *value;
    size_t i;
    if (json_is_string(claim))
        sso_person_group_add(p, bytes_str(json_string_value(claim)));
    json_array_foreach (claim, i, value)
        if (json_is_string(value))
            sso_person_group_add(p, bytes_str(json_string_value(value)));
    json_object_foreach (claim, key, value)
        sso_person_group_add(p, bytes_str(key));
}

/* At many providers anybody can enter any e-mail address. Some send the boolean as a string. */
static void username_take(struct oidc_claims *c, const json_t *claims, const char *name)
{
    const json_t *verified = json_object_get(claims, "email_verified"), *value = jwt_claim_find(claims, name);
    if (strcmp(name, "email") != 0 || json_is_true(verified) || string_equals(verified, "true"))
        c->person.username = string_copy(value);
    else if (json_is_string(value))
        snprintf(c->unverified_email, sizeof c->unverified_email, "%s", json_string_value(value));
}

static void claims_take(struct oidc_claims *c, const struct oidc_expected *e, const json_t *claims)
{
    static const char *const names[] = {"preferred_username", "name", "email"};
    json_t *groups = jwt_claim_find(claims, e->groups_claim);
    if (!c->has_groups)
        groups_take(&c->person, groups);
    c->has_groups |= groups || !*e->groups_claim;
    c->has_linked_groups |= json_object_get(json_object_get(claims, "_claim_names"), e->groups_claim) != NULL;
    if (!c->person.username)
        username_take(c, claims, e->username_claim);
    for (size_t i = 0; i < array_len(names) && !c->person.name; i++)
        c->person.name = string_copy(json_object_get(claims, names[i]));
}

static const char *id_claims_judge(const struct jwt *t, const struct oidc_expected *e)
{
    const json_t *audience = json_object_get(t->claims, "aud"), *party = json_object_get(t->claims, "azp");
    if (!string_equals(json_object_get(t->claims, "iss"), e->issuer))
        return "The ID token has another issuer (iss)";
    if (!string_equals(audience, e->client_id) && !array_contains(audience, e->client_id))
        return "The ID token is for another audience (aud)";
    if ((party || json_array_size(audience) > 1) && !string_equals(party, e->client_id))
        return "The ID token was issued to another client (azp)";
    if (!string_equals(json_object_get(t->claims, "nonce"), e->nonce))
        return "The ID token belongs to another login (nonce)";
    if (!t->exp_s || !json_string_length(json_object_get(t->claims, "sub")))
        return "The ID token lacks its subject (sub) or its expiry (exp)";
    return NULL;
}

const char *oidc_id_token_alg_judge(struct bytes token)
{
    struct jwt_keys *none = jwt_keys_empty();
    struct jwt t;
    jwt_check_any_size(none, token, 0, 0, &t);
    jwt_keys_free(none);
    return t.fault == JWT_FAULT_NO_SECRET ? jwt_fault_text(t.fault) : NULL;
}

const char *oidc_id_token_read(struct oidc_claims *out, const struct oidc_expected *e,
                               const struct jwt_keys *keys, struct bytes token, uint64_t now_s)
{
    struct jwt t;
    if (jwt_check_any_size(keys, token, now_s, OIDC_LEEWAY_S, &t) != JWT_OK)
        return jwt_fault_text(t.fault);
    const char *why = id_claims_judge(&t, e);
    if (!why) {
        out->person.subject = string_copy(json_object_get(t.claims, "sub"));
        claims_take(out, e, t.claims);
    }
    jwt_fini(&t);
    return why;
}

bool oidc_needs_userinfo(const struct oidc_claims *c, const struct oidc_expected *e)
{
    return !c->has_groups || (!c->person.username && (*e->username_claim || !c->person.name));
}

const char *oidc_userinfo_format_judge(struct bytes response)
{
    json_t *o = response_parse(response);
    const bool is_json = o != NULL;
    json_decref(o);
    return is_json ? NULL : "The UserInfo response is not JSON, and Covey does not read a signed one";
}

const char *oidc_userinfo_read(struct oidc_claims *c, const struct oidc_expected *e, struct bytes response)
{
    json_t *o = response_parse(response);
    bool is_same = string_equals(json_object_get(o, "sub"), c->person.subject); /* Core 1.0, 5.3.2 */
    if (is_same)
        claims_take(c, e, o);
    json_decref(o);
    return is_same ? NULL : "The UserInfo response is not JSON about the subject of the ID token";
}
