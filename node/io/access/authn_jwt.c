/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/access/authn_jwt.h"

#include "node/auth/attr_templates.h"
#include "node/auth/users.h"
#include "node/io/access/jwks.h"
#include "node/rights/acl.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/placeholder.h"

#include <stdlib.h>
#include <string.h>

const char *authn_jwt_claim_judge(const char *claim)
{
    const char *equals = strchr(claim, '=');
    if (!equals || equals == claim)
        return "must be NAME=VALUE, such as sub=${username}";
    if (placeholder_near_in(bytes_str(claim)) || strcmp(equals, "=%u") == 0 || strcmp(equals, "=%c") == 0)
        return PLACEHOLDER_NEAR;
    const char *dollar = strstr(equals, "${");
    if (dollar && strcmp(equals + 1, "${clientid}") != 0 && strcmp(equals + 1, "${username}") != 0)
        return "has ${clientid} or ${username} as its whole value, or none of them";
    return NULL;
}

bool authn_jwt_admits_strangers(const struct authn_jwt_conf *conf)
{
    for (size_t i = 0; i < conf->claims_n; i++) {
        const char *claim = conf->claims[i];
        if ((strncmp(claim, "iss=", 4) == 0 || strncmp(claim, "aud=", 4) == 0) && !strstr(claim, "=${"))
            return false;
    }
    return conf->jwks_url && *conf->jwks_url && !conf->allows_any_audience;
}

void authn_jwt_conf_copy(struct authn_jwt_conf *out, const struct authn_jwt_conf *conf)
{
    const char **claims = conf->claims_n ? mem_zalloc(conf->claims_n * sizeof *claims) : NULL;
    for (size_t i = 0; i < conf->claims_n; i++)
        claims[i] = mem_text(conf->claims[i]);
    *out = *conf;
    out->secret = out->public_key = NULL;
    out->secret_file = out->public_key_file = out->jwks_file = NULL;
    out->jwks_url = out->jwks_cafile = out->jwks_proxy = out->data_dir = NULL;
    out->claims = claims;
    out->username_claim = mem_text(conf->username_claim);
    out->acl_claim = mem_text(conf->acl_claim);
}

void authn_jwt_conf_fini(struct authn_jwt_conf *copy)
{
    for (size_t i = 0; i < copy->claims_n; i++)
        free((void *)(uintptr_t)copy->claims[i]);
    free((void *)(uintptr_t)copy->claims);
    free((void *)(uintptr_t)copy->username_claim);
    free((void *)(uintptr_t)copy->acl_claim);
}

static struct bytes value_of(const char *value, const struct vet_ask *q)
{
    if (strcmp(value, "${clientid}") == 0)
        return q->client_id;
    return strcmp(value, "${username}") == 0 ? q->username : bytes_str(value);
}

/* The texts of refusals are static, so only the usual claims are named. */
static const char *claim_refusal(const char *name)
{
    static const struct {
        const char *name, *text;
    } texts[] = {
        {"iss", "A claim of the token is not this client's: it has another issuer (iss)"},
        {"aud", "A claim of the token is not this client's: it is for another audience (aud)"},
        {"sub", "A claim of the token is not this client's: it is of another subject (sub)"},
        {"scope", "A claim of the token is not this client's: it lacks a scope"},
        {"scp", "A claim of the token is not this client's: it lacks a scope"},
    };
    for (size_t i = 0; i < array_len(texts); i++)
        if (strcmp(name, texts[i].name) == 0)
            return texts[i].text;
    return "A claim of the token is not this client's";
}

/* Returns why the token is refused, or NULL. An empty value, or a client that has none, fits nothing. */
static const char *claims_judge(const struct authn_jwt_conf *conf, const struct jwt *t,
                                const struct vet_ask *q)
{
    const char *why = NULL;
    for (size_t i = 0; i < conf->claims_n && !why; i++) {
        const char *equals = strchr(conf->claims[i], '=');
        char *name = mem_dup(conf->claims[i], (size_t)(equals - conf->claims[i]));
        struct bytes wanted = value_of(equals + 1, q);
        if (!wanted.n || !jwt_claim_is(t, name, wanted))
            why = claim_refusal(name);
        free(name);
    }
    return why;
}

static enum vet_verdict refuse(struct vet_answer *out, const char *text)
{
    out->code = RC_BAD_USER_NAME_OR_PASSWORD;
    out->text = text;
    return VET_REFUSE;
}

/* False: *why. A token whose rules are not understood is not let in with fewer. */
static bool rules_take(const struct authn_jwt_conf *conf, const struct jwt *t, struct vet_answer *out,
                       const char **why)
{
    struct acl_fault fault;
    char *text = NULL;
    bool is_whole;
    if (*conf->acl_claim && !jwt_acl(t, conf->acl_claim, &text, &is_whole, why))
        return false;
    if (!text)
        return true;
    out->acl = acl_parse_own(bytes_str(text), is_whole, &fault);
    free(text);
    *why = "The client's ACL has a topic that is no topic filter";
    return out->acl != NULL;
}

static bool token_binds_name(const struct authn_jwt_conf *conf)
{
    bool binds = *conf->username_claim;
    for (size_t i = 0; i < conf->claims_n; i++)
        binds |= strcmp(strchr(conf->claims[i], '='), "=${username}") == 0;
    return binds;
}

struct claim_reader {
    const struct jwt *token;
    char *number; /* JWT_NUMBER_N bytes */
};

static struct bytes claim_read(const void *reader, const char *name)
{
    const struct claim_reader *r = reader;
    return jwt_claim(r->token, name, r->number);
}

static enum vet_verdict token_use(const struct authn_jwt_conf *conf, const struct jwt *t,
                                  const struct vet_ask *q, struct vet_answer *out)
{
    char number[JWT_NUMBER_N];
    const char *why = claims_judge(conf, t, q);
    if (why)
        return refuse(out, why);
    if (*conf->username_claim) {
        struct bytes name = jwt_claim(t, conf->username_claim, number);
        if (user_name_judge(name))
            return refuse(out, "The token names no user");
        out->username = mem_dup(name.p, name.n);
    } else if (conf->is_in_username) {
        /* What stands there is a secret and no name. */
        out->username = mem_text("");
    }
    if (!rules_take(conf, t, out, &why))
        return refuse(out, why);
    out->ignores_name = !token_binds_name(conf);
    out->login_values = login_values_collect(bytes_str(q->settings->client_attrs), PLACEHOLDER_JWT,
                                             claim_read, &(struct claim_reader){t, number});
    out->until_ms = t->exp_s ? (t->exp_s + conf->leeway_s) * 1000 : 0;
    return VET_ACCEPT;
}

static enum vet_verdict token_judge(const struct authn_jwt_conf *conf, const struct jwt_keys *keys,
                                    uint64_t now_s, enum jwks_miss miss, const struct vet_ask *q,
                                    struct vet_answer *out)
{
    struct jwt t;
    enum jwt_result r =
        jwt_check(keys, conf->is_in_username ? q->username : q->password, now_s, conf->leeway_s, &t);
    if (r == JWT_NONE)
        return VET_NEXT;
    /* An issuer may put a new key under the old kid, so a wrong signature is a reason to fetch as well. */
    if (miss == JWKS_MISS_WAITS && (t.fault == JWT_FAULT_NO_KEY || t.fault == JWT_FAULT_SIGNATURE))
        return VET_WAIT;
    if (miss == JWKS_MISS_RETRIES && t.fault == JWT_FAULT_NO_KEY) {
        out->code = RC_SERVER_UNAVAILABLE;
        out->text = "The key of the token is not known yet; try again";
        return VET_REFUSE;
    }
    if (r != JWT_OK)
        return refuse(out, jwt_fault_text(t.fault));
    enum vet_verdict v = token_use(conf, &t, q, out);
    jwt_fini(&t);
    return v;
}

enum vet_verdict authn_jwt(const struct authn_jwt_conf *conf, const struct jwt_keys *keys, uint64_t now_s,
                           const struct vet_ask *q, struct vet_answer *out)
{
    return token_judge(conf, keys, now_s, JWKS_MISS_IS_BAD, q, out);
}

enum vet_verdict authn_jwt_by_url(const struct authn_jwt_conf *conf, struct jwks *jwks, enum jwks_miss miss,
                                  const struct vet_ask *q, struct vet_answer *out)
{
    enum vet_verdict v = token_judge(conf, jwks_lock(jwks), wall_ms() / 1000, miss, q, out);
    jwks_unlock(jwks);
    return v;
}
