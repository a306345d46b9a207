/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/access/authn_chain.h"

#include "node/io/access/authn_files.h"
#include "node/io/access/authn_http.h"
#include "node/io/access/authn_i.h"
#include "node/io/access/authn_jwt.h"
#include "node/io/access/authn_plugins.h"
#include "node/io/access/authn_sources.h"
#include "node/io/access/credentials.h"
#include "node/io/access/hasher.h"
#include "node/io/access/hook_pool.h"
#include "node/io/access/remember.h"
#include "node/io/devices/known.h"
#include "node/rights/identity.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

static const char catching_up[] = "This node is still fetching the users of its cluster; try again";

static enum vet_verdict password_accept(enum vet_step step, const struct registry_account *u,
                                        struct vet_answer *out)
{
    out->is_superuser = u->is_superuser;
    out->verifier = stored_hash_verifier(u->hash);
    out->credential =
        step == VET_DATABASE ? credential_of_built_in(u->hash, u->created) : credential_of_file(u->hash);
    return VET_ACCEPT;
}

static enum vet_verdict password(struct authn *a, const struct authn_files *f, enum vet_step step,
                                 const struct vet_ask *q, struct vet_answer *out, const struct pace *pace)
{
    const struct authn_users *file = authn_files_users(f, q->settings->listener, q->username);
    const struct known_places places = {a->registry, file ? &file->users : NULL, file ? file->dummy : ""};
    struct known u;
    out->method = step == VET_DATABASE ? "built_in_database" : "password_file";
    if (!q->username.p || !known_find(&u, &places, step, q->username))
        return VET_NEXT;
    if (u.is_unsure && !u.is_known)
        return authn_refuse(out, RC_SERVER_UNAVAILABLE, catching_up);
    /* Whoever has a password is known, and has not shown that it is he. */
    if (!q->password.p)
        return u.is_known ? authn_refuse(out, RC_BAD_USER_NAME_OR_PASSWORD, "Bad user name or password")
                          : VET_NEXT;
    if (!u.is_known && known_later(&places, step, &q->settings->vet, q->username))
        return VET_NEXT;
    struct remember_tag tag = remember_tag_of(a->remember, q->username, u.account.hash, q->password);
    if (u.is_known && remember_has(a->remember, &tag))
        return password_accept(step, &u.account, out);
    if (!pace->has_time)
        return VET_WAIT;
    bool fits = hasher_verify(a->hasher, u.account.hash, q->password);
    if (!u.is_known)
        return VET_NEXT;
    if (!fits && u.is_unsure)
        return authn_refuse(out, RC_SERVER_UNAVAILABLE, catching_up);
    if (!fits)
        return authn_refuse(out, RC_BAD_USER_NAME_OR_PASSWORD, "Bad user name or password");
    remember_add(a->remember, &tag);
    return password_accept(step, &u.account, out);
}

/* What the transport has proven needs no other proof; the name is its own, whatever the client calls itself.
 */
static enum vet_verdict transport_identity_use(const struct vet_ask *q, bool is_psk, struct vet_answer *out)
{
    const struct identity *i = q->identity;
    if (!i || !i->user.p || i->is_psk != is_psk)
        return VET_NEXT;
    out->username = mem_dup(i->user.p, i->user.n);
    return VET_ACCEPT;
}

/* asking: the server that this thread may ask; NULL: none, what is remembered is all. */
static enum vet_verdict http(struct authn *a, struct authn_http *asking, const struct vet_ask *q,
                             struct vet_answer *out)
{
    struct hook_pool *p = asking ? NULL : hook_pools_take(&a->http);
    struct authn_http *h = p ? hook_pool_ctx(p) : asking;
    if (!h) /* it has just been turned off */
        return VET_NEXT;
    enum vet_verdict v = authn_http_recall(h, q, out);
    hook_pool_unref(p);
    return v == VET_WAIT && asking ? authn_http_ask(asking, q, out) : v;
}

/* A step may be of a listener as it was before a reload turned its method off: then it knows nobody. */
static enum vet_verdict step_run(struct authn *a, const struct authn_files *f, enum vet_step step,
                                 const struct vet_ask *q, struct vet_answer *out, const struct pace *pace)
{
    switch (step) {
    case VET_CERTIFICATE:
    case VET_PSK:
        return transport_identity_use(q, step == VET_PSK, out);
    case VET_JWT:
        if (!f->jwt_keys && !f->has_jwks_url)
            return VET_NEXT;
        if (!f->jwt_keys)
            return pace->has_time ? authn_jwt_by_url(&f->jwt, a->jwks, pace->miss, q, out) : VET_WAIT;
        if (!pace->has_time && jwt_keys_are_slow(f->jwt_keys))
            return VET_WAIT;
        return authn_jwt(&f->jwt, f->jwt_keys, wall_ms() / 1000, q, out);
    case VET_SOURCES:
        if (pace->has_time && pace->login && pace->login->user.hash)
            return authn_sources_verify(&a->sources, q, pace->login, out);
        return pace->sources ? authn_sources_ask(&a->sources, pace->sources, q, pace->login, out) : VET_WAIT;
    case VET_HTTP:
        return http(a, pace->asking, q, out);
    case VET_PLUGINS:
        return authn_plugins(a->plugins, out);
    case VET_PASSWORD_FILE:
    case VET_DATABASE:
        return password(a, f, step, q, out, pace);
    }
    return VET_NEXT;
}

enum vet_verdict authn_chain_run(struct authn *a, const struct vet_ask *q, struct vet_answer *out,
                                 uint32_t *at, const struct pace *pace)
{
    const struct vet_chain *chain = &q->settings->vet;
    struct authn_files *f = authn_files_ref(a);
    enum vet_verdict v = VET_NEXT;
    for (; *at < chain->n; ++*at) {
        v = step_run(a, f, (enum vet_step)chain->step[*at], q, out, pace);
        if (v != VET_NEXT)
            break;
    }
    authn_files_unref(a, f);
    return v;
}
