/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/access/authn_sources.h"

#include "node/io/access/credentials.h"
#include "node/io/access/hasher.h"
#include "node/io/access/remember.h"
#include "node/rights/identity.h"

#include <stdlib.h>

static enum vet_verdict source_refuse(struct vet_answer *out, enum reason code, const char *text)
{
    out->method = "user_sources";
    out->code = code;
    out->text = text;
    return VET_REFUSE;
}

static enum vet_verdict password_refuse(struct vet_answer *out)
{
    return source_refuse(out, RC_BAD_USER_NAME_OR_PASSWORD, "Bad user name or password");
}

/* The client learns no detail. The source logs an outage itself. */
static enum vet_verdict inquiry_refuse(const struct inquiry *i, enum lookup_result result,
                                       struct vet_answer *out)
{
    if (result == LOOKUP_UNAVAILABLE)
        return source_refuse(out, RC_SERVER_UNAVAILABLE, "A user source does not answer; try again");
    inquiry_log(i);
    return result == LOOKUP_REFUSED
               ? password_refuse(out)
               : source_refuse(out, RC_NOT_AUTHORIZED,
                               "A user source has a row about this client that Covey cannot use");
}

static struct login login_of(const struct vet_ask *q)
{
    return (struct login){{[LOGIN_USERNAME] = q->username,
                           [LOGIN_CLIENT_ID] = q->client_id,
                           [LOGIN_PEERHOST] = q->peerhost,
                           [LOGIN_CERT_NAME] = q->identity ? q->identity->cert_name : bytes_of(NULL, 0),
                           [LOGIN_ATTR_TEMPLATES] = bytes_str(q->settings->client_attrs),
                           [LOGIN_PASSWORD] = q->password}};
}

/* Ends `pending`. The credential tells authn_sources_rights() which source has admitted the client. */
static enum vet_verdict login_end(struct authn_sources *a, struct source_login *pending, bool fits,
                                  struct vet_answer *out)
{
    if (fits) {
        proven_hashes_add(&a->proven, pending->credential.origin, &pending->user);
        out->method = "user_sources";
        out->username = pending->user.name;
        out->is_superuser = pending->user.is_superuser;
        out->credential = pending->credential;
        out->verifier = verifier_of_source(&pending->user);
        out->login_values = pending->user.login_values;
        out->ignores_name = !pending->user.is_name_checked;
        pending->user.name = pending->user.login_values = NULL;
    }
    source_user_fini(&pending->user);
    return fits ? VET_ACCEPT : password_refuse(out);
}

/* Returns true if the password is right, as far as that shows without a slow hash. */
static bool fits_at_once(struct authn_sources *a, const struct vet_ask *q, const struct source_user *u)
{
    if (!u->hash || !q->password.p)
        return u->is_verified;
    if (!stored_hash_is_slow(u->hash))
        return stored_hash_verify(u->hash, q->password);
    const struct remember_tag tag = remember_tag_of(a->remember, q->username, u->hash, q->password);
    return remember_has(a->remember, &tag);
}

/* A cached row may have an old password. It stays in use if the source fails. */
static enum lookup_result user_read_again(struct inquiry *i, enum lookup_result cached, struct source_user *u)
{
    struct inquiry again = *i;
    struct source_user fresh;
    again.cache = SOURCE_CACHE_WRITE;
    const enum lookup_result result = inquiry_user(&again, &fresh);
    source_user_fini(result == LOOKUP_UNAVAILABLE ? &fresh : u);
    if (result == LOOKUP_UNAVAILABLE)
        return cached;
    *u = fresh;
    *i = again;
    return result;
}

enum vet_verdict authn_sources_ask(struct authn_sources *a, struct source_set *set, const struct vet_ask *q,
                                   struct source_login *pending, struct vet_answer *out)
{
    struct inquiry i = {.lookup.login = login_of(q), .set = set, .cache = SOURCE_CACHE_READ};
    struct source_user *u = &pending->user;
    enum lookup_result result = inquiry_user(&i, u);
    if (set->confs.v[i.at].cache_ms &&
        (result == LOOKUP_REFUSED || (result == LOOKUP_OK && u->hash && !fits_at_once(a, q, u))))
        result = user_read_again(&i, result, u);
    if (result != LOOKUP_OK) {
        source_user_fini(u);
        out->method = "user_sources";
        return result == LOOKUP_NO_USER ? VET_NEXT : inquiry_refuse(&i, result, out);
    }
    pending->credential = credential_of_source(set->confs.v[i.at].name, u);
    if (!u->hash && set->confs.v[i.at].cache_ms) /* a cached entry may be older than the bind's password */
        pending->credential.password = 0;
    const bool fits = fits_at_once(a, q, u);
    return !fits && u->hash && q->password.p && stored_hash_is_slow(u->hash)
               ? VET_WAIT
               : login_end(a, pending, fits, out);
}

enum vet_verdict authn_sources_verify(struct authn_sources *a, const struct vet_ask *q,
                                      struct source_login *pending, struct vet_answer *out)
{
    const struct remember_tag tag =
        remember_tag_of(a->remember, q->username, pending->user.hash, q->password);
    const bool fits =
        remember_has(a->remember, &tag) || hasher_verify(a->hasher, pending->user.hash, q->password);
    if (fits)
        remember_add(a->remember, &tag);
    return login_end(a, pending, fits, out);
}

/* Sources without users have an ACL for everybody, which a superuser does not need. */
static bool set_has_rights(const struct source_set *set, const struct vet_answer *answer)
{
    bool has_rights = answer->credential.kind == CREDENTIAL_SOURCE;
    for (uint32_t i = 0; !answer->is_superuser && i < set->confs.n; i++)
        has_rights |= !set->confs.v[i].has_users;
    return has_rights;
}

bool authn_sources_have_rights(struct authn_sources *a, const struct vet_answer *answer)
{
    struct hook_pool *p = hook_pools_take(&a->sets);
    const bool has_rights =
        p ? set_has_rights(hook_pool_ctx(p), answer) : answer->credential.kind == CREDENTIAL_SOURCE;
    hook_pool_unref(p);
    return has_rights;
}

uint32_t authn_sources_home(const struct source_set *set, struct credential credential)
{
    for (uint32_t i = 0; credential.kind == CREDENTIAL_SOURCE && i < set->confs.n; i++)
        if (set->confs.v[i].has_users && credential_origin_of(set->confs.v[i].name) == credential.origin)
            return i;
    return SOURCES_MAX;
}

enum vet_verdict authn_sources_rights(struct source_set *set, const struct vet_ask *q, enum vet_verdict v,
                                      struct vet_answer *out)
{
    out->has_source_rights = true;
    out->credential.has_token_acl = out->acl != NULL;
    if (!set_has_rights(set, out))
        return v;
    const uint32_t home = authn_sources_home(set, out->credential);
    if (out->credential.kind == CREDENTIAL_SOURCE && home == SOURCES_MAX) /* a reload has just removed it */
        return source_refuse(out, RC_SERVER_UNAVAILABLE, "A user source does not answer; try again");
    struct inquiry i = {.lookup.login = login_of(q), .set = set, .cache = SOURCE_CACHE_READ};
    struct source_rights rights = {.is_superuser = out->is_superuser};
    struct acl *acl = NULL;
    i.lookup.login.v[LOGIN_PASSWORD] = bytes_of(NULL, 0);
    if (out->username)
        i.lookup.login.v[LOGIN_USERNAME] = bytes_str(out->username);
    out->verdict = v;
    char *attrs = vet_attrs_new(q, out);
    i.lookup.login.v[LOGIN_ATTRS] = bytes_str(attrs);
    enum lookup_result result = inquiry_rights(&i, home, &rights);
    if (result == LOOKUP_OK)
        result = inquiry_acl_make(&i, out->acl, &rights, &acl);
    if (result == LOOKUP_OK) {
        acl_unref(out->acl);
        out->acl = acl;
        out->is_superuser = rights.is_superuser;
    }
    free(attrs);
    free(rights.lines.p);
    return result == LOOKUP_OK ? v : inquiry_refuse(&i, result, out);
}

enum vet_verdict authn_sources_push(struct authn_sources *a, struct pool_job *j, struct vet_answer *out)
{
    struct hook_pool *p = hook_pools_take(&a->sets);
    enum vet_verdict v = p ? VET_WAIT : VET_NEXT;
    if (p && !hook_pool_push(p, j))
        v = source_refuse(out, RC_SERVER_BUSY, "Too many clients wait for a user source");
    hook_pool_unref(p);
    return v;
}
