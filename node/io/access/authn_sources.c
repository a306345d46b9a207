/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/access/authn_sources.h"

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
                           [LOGIN_PASSWORD] = q->password}};
}

static struct own_acl_watch *watch_of(struct authn_sources *a, const struct vet_ask *q, const char *home,
                                      const struct vet_answer *answer)
{
    return rights_watch_new(
        a->refresher,
        &(struct watched_login){.shard = q->shard,
                                .login = login_of(q),
                                .username = answer->username ? bytes_str(answer->username) : q->username,
                                .home = home,
                                .is_superuser = *home && answer->is_superuser});
}

/* Ends `pending`. The watch tells authn_sources_rights() which source has admitted the client. */
static enum vet_verdict login_end(struct authn_sources *a, const struct vet_ask *q,
                                  struct source_login *pending, bool fits, struct vet_answer *out)
{
    if (fits) {
        out->method = "user_sources";
        out->username = pending->user.name;
        out->is_superuser = pending->user.is_superuser;
        out->watch = watch_of(a, q, pending->home, out);
        pending->user.name = NULL;
    }
    source_user_fini(&pending->user);
    return fits ? VET_ACCEPT : password_refuse(out);
}

enum vet_verdict authn_sources_ask(struct authn_sources *a, struct source_set *set, const struct vet_ask *q,
                                   struct source_login *pending, struct vet_answer *out)
{
    struct inquiry i = {.lookup.login = login_of(q), .set = set, .cache = SOURCE_CACHE_READ};
    const struct source_user *u = &pending->user;
    const enum lookup_result result = inquiry_user(&i, &pending->user);
    if (result != LOOKUP_OK) {
        source_user_fini(&pending->user);
        out->method = "user_sources";
        return result == LOOKUP_NO_USER ? VET_NEXT : inquiry_refuse(&i, result, out);
    }
    memcpy(pending->home, set->confs.v[i.at].name, sizeof pending->home);
    if (!u->hash || !q->password.p)
        return login_end(a, q, pending, u->is_verified, out);
    if (!stored_hash_is_slow(u->hash))
        return login_end(a, q, pending, stored_hash_verify(u->hash, q->password), out);
    const struct remember_tag tag = remember_tag_of(a->remember, q->username, u->hash, q->password);
    return remember_has(a->remember, &tag) ? login_end(a, q, pending, true, out) : VET_WAIT;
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
    return login_end(a, q, pending, fits, out);
}

/* Sources without users have an ACL for everybody, which a superuser does not need. */
static bool set_has_rights(const struct source_set *set, const struct vet_answer *answer)
{
    bool has_rights = answer->watch != NULL;
    for (uint32_t i = 0; !answer->is_superuser && i < set->confs.n; i++)
        has_rights |= !set->confs.v[i].has_users;
    return has_rights;
}

bool authn_sources_have_rights(struct authn_sources *a, const struct vet_answer *answer)
{
    struct hook_pool *p = hook_pools_take(&a->sets);
    const bool has_rights = p ? set_has_rights(hook_pool_ctx(p), answer) : answer->watch != NULL;
    hook_pool_unref(p);
    return has_rights;
}

enum vet_verdict authn_sources_rights(struct authn_sources *a, struct source_set *set,
                                      const struct vet_ask *q, enum vet_verdict v, struct vet_answer *out)
{
    out->has_source_rights = true;
    if (!set_has_rights(set, out))
        return v;
    if (!out->watch)
        out->watch = watch_of(a, q, "", out);
    const struct watched_login *who = rights_watch_login(out->watch);
    const uint32_t home = source_set_find(set, who->home);
    if (*who->home && home == SOURCES_MAX) /* a reload has removed it in the meantime */
        return source_refuse(out, RC_SERVER_UNAVAILABLE, "A user source does not answer; try again");
    struct inquiry i = {.lookup.login = who->login, .set = set, .cache = SOURCE_CACHE_READ};
    struct source_rights rights = {.is_superuser = who->is_superuser};
    struct acl *acl = NULL;
    i.lookup.login.v[LOGIN_USERNAME] = who->username;
    enum lookup_result result = inquiry_rights(&i, home, &rights);
    if (result == LOOKUP_OK)
        result = inquiry_acl_make(&i, out->acl, &rights, &acl);
    if (result == LOOKUP_OK) {
        rights_watch_start(out->watch, out->acl, &rights);
        acl_unref(out->acl);
        out->acl = acl;
        out->is_superuser = rights.is_superuser;
    }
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
