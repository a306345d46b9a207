/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/login/revocations.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/topic/utf8.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct revocations {
    json_t *by_scope; /* {"stamp", "made": monotonic milliseconds} */
};

struct revocations *revocations_new(void)
{
    struct revocations *r = mem_alloc(sizeof *r);
    r->by_scope = json_object();
    return r;
}

void revocations_free(struct revocations *r)
{
    json_decref(r->by_scope);
    free(r);
}

/* ---- scopes ---- */

const char *scope_of_user(char out[SCOPE_TEXT_N], const char *user)
{
    snprintf(out, SCOPE_TEXT_N, "user:%s", user);
    return out;
}

static const char *scope_of_entry(char out[SCOPE_TEXT_N], const char *entry)
{
    snprintf(out, SCOPE_TEXT_N, "entry:%s", entry);
    return out;
}

static const char *scope_of_issuer(char out[SCOPE_TEXT_N], int64_t since)
{
    snprintf(out, SCOPE_TEXT_N, SSO_METHOD_OIDC ":%llx", (unsigned long long)since);
    return out;
}

static const char *scope_of_method(char out[SCOPE_TEXT_N], const struct token_view *login)
{
    const char *method = sso_user_method(login->user);
    return strcmp(method, SSO_METHOD_OIDC) == 0 ? scope_of_issuer(out, login->since) : method;
}

/* An entry that is not UTF-8 matches nobody. */
static void entry_scopes_add(json_t *scopes, const char *const *entries, size_t n)
{
    char scope[SCOPE_TEXT_N];
    for (size_t i = 0; i < n; i++)
        if (utf8_is_valid(bytes_str(scope_of_entry(scope, entries[i]))))
            json_put(scopes, scope, json_true());
}

json_t *scopes_admitted(const struct sso_conf *conf)
{
    char scope[SCOPE_TEXT_N];
    json_t *scopes = json_object();
    if (!conf->is_only)
        json_put(scopes, SSO_METHOD_PASSWORD, json_true());
    if (conf->proxy.from_n)
        json_put(scopes, SSO_METHOD_PROXY, json_true());
    if (*conf->oidc.issuer) {
        json_put(scopes, scope_of_issuer(scope, sso_issuer_since(conf->oidc.issuer)), json_true());
        json_put(scopes, scope_of_issuer(scope, SSO_ANY_ISSUER), json_true());
    }
    entry_scopes_add(scopes, conf->roles.administrators, conf->roles.administrators_n);
    entry_scopes_add(scopes, conf->roles.viewers, conf->roles.viewers_n);
    return scopes;
}

/* ---- revocations ---- */

static int64_t revocation_age_ms(const json_t *revocation, uint64_t now_ms)
{
    return (int64_t)now_ms - json_int(revocation, "made", 0);
}

int64_t revocations_next_stamp(const struct revocations *r, int64_t least)
{
    const char *scope;
    json_t *revocation;
    json_object_foreach (r->by_scope, scope, revocation)
        if (json_int(revocation, "stamp", 0) >= least)
            least = json_int(revocation, "stamp", 0) + 1;
    return least;
}

json_t *revocation_item(const char *scope, int64_t stamp, int64_t age_ms)
{
    json_t *item = json_pack("{ss ss s{sI sI}}", "kind", "revocation", "name", scope, "record", "stamp",
                             (json_int_t)stamp, "age", (json_int_t)age_ms);
    CHECK(item);
    return item;
}

static void revocations_expire(struct revocations *r, uint64_t now_ms)
{
    const char *scope;
    json_t *revocation;
    void *next;
    json_object_foreach_safe (r->by_scope, next, scope, revocation)
        if (revocation_age_ms(revocation, now_ms) >= TOKEN_LIFE_MS)
            json_object_del(r->by_scope, scope);
}

bool revocation_merge(struct revocations *r, const json_t *item, uint64_t now_ms)
{
    const char *scope = json_str(item, "name");
    const json_t *record = json_object_get(item, "record");
    const int64_t stamp = json_int(record, "stamp", 0), age_ms = json_int(record, "age", -1);
    if (!bytes_eq(json_bytes(item, "kind"), bytes_str("revocation")) || !scope || age_ms < 0 ||
        age_ms >= TOKEN_LIFE_MS || stamp >= TOKEN_STAMP_MAX)
        return false;
    revocations_expire(r, now_ms);
    if (stamp <= json_int(json_object_get(r->by_scope, scope), "stamp", 0))
        return false;
    json_put(r->by_scope, scope,
             json_pack("{sI sI}", "stamp", (json_int_t)stamp, "made", (json_int_t)now_ms - age_ms));
    return true;
}

void revocations_items(const struct revocations *r, uint64_t now_ms, json_t *out)
{
    const char *scope;
    json_t *revocation;
    json_object_foreach (r->by_scope, scope, revocation) {
        const int64_t age_ms = revocation_age_ms(revocation, now_ms);
        if (age_ms < TOKEN_LIFE_MS)
            json_push(out, revocation_item(scope, json_int(revocation, "stamp", 0), age_ms));
    }
}

static bool scope_covers(const struct revocations *r, const char *scope, const struct token_view *login,
                         uint64_t now_ms)
{
    const json_t *revocation = json_object_get(r->by_scope, scope);
    if (!revocation)
        return false;
    return login->stamp ? login->stamp < json_int(revocation, "stamp", 0)
                        : login->age_ms >= revocation_age_ms(revocation, now_ms);
}

bool revocations_cover(const struct revocations *r, const struct token_view *login, uint64_t now_ms)
{
    char scope[SCOPE_TEXT_N];
    return scope_covers(r, scope_of_user(scope, login->user), login, now_ms) ||
           scope_covers(r, scope_of_method(scope, login), login, now_ms) ||
           (login->sso && scope_covers(r, scope_of_entry(scope, login->sso->entry), login, now_ms));
}
