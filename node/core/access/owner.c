/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/owner.h"

#include "node/auth/jwt.h"
#include "node/core/access/own_acl.h"
#include "node/core/access/verifier.h"
#include "node/core/shard_i.h"
#include "node/rights/identity.h"
#include "node/core/mount.h"
#include "node/core/session/session.h"
#include "proto/base/mem.h"
#include "proto/mqtt/packet.h"
#include "proto/topic/attrs.h"

#include <stdlib.h>

const char owner_is_other[] = "This Client Identifier is in use by another user";

static enum owner_kind owner_kind_of(bool is_history, bool has_tenant)
{
    return is_history ? OWNER_KIND_HISTORY : has_tenant ? OWNER_KIND_TENANT : OWNER_KIND_CLIENT;
}

struct owner owner_of_client(const struct conn *c, const struct connect *k, const struct mount *mount)
{
    struct owner o = {.proof = OWNER_NOBODY,
                      .kind = owner_kind_of(false, c->settings->has_tenants),
                      .is_free = !c->settings->vet.n,
                      .username = c->username || !k->has_username ? bytes_str(c->username) : k->username,
                      .mountpoint = mount_prefix(mount)};
    const struct identity *identity = conn_extra(c)->identity;
    if (identity && identity->cert_name.n) {
        o.cert_name = identity->cert_name;
        o.proof = OWNER_CERT;
    }
    /* Whoever names itself and is known to no method is not let in. */
    if (!o.is_free && (c->username || k->has_username || k->has_password))
        o.proof = OWNER_USER;
    return o;
}

struct owner owner_of_record(const struct record_session *r)
{
    return (struct owner){.proof = r->owner_proof < OWNER_PROOFS ? r->owner_proof : OWNER_UNKNOWN,
                          .kind =
                              owner_kind_of(record_session_is_history(r), attrs_tenant(r->identity.attrs).n),
                          .username = r->username,
                          .cert_name = r->cert_name,
                          .mountpoint = r->mountpoint};
}

enum { FLAGS_N = 2, NAMES = 3 };

size_t owner_size(const struct owner *o)
{
    return FLAGS_N + 4 * NAMES + (size_t)o->username.n + o->cert_name.n + o->mountpoint.n +
           (o->kind != OWNER_KIND_UNKNOWN);
}

void owner_put(uint8_t *out, const struct owner *o)
{
    const struct bytes names[NAMES] = {o->username, o->cert_name, o->mountpoint};
    *out++ = (uint8_t)o->proof;
    *out++ = o->is_free;
    for (unsigned i = 0; i < NAMES; i++)
        out = bytes_put(be32_put(out, names[i].n), names[i]);
    if (o->kind != OWNER_KIND_UNKNOWN)
        *out = (uint8_t)o->kind;
}

bool owner_read(struct owner *o, struct bytes packed)
{
    struct bytes *const names[NAMES] = {&o->username, &o->cert_name, &o->mountpoint};
    uint32_t at = FLAGS_N;
    if (packed.n < at || packed.p[0] >= OWNER_PROOFS)
        return false;
    o->proof = (enum owner_proof)packed.p[0];
    o->is_free = packed.p[1];
    for (unsigned i = 0; i < NAMES; i++) {
        if (packed.n - at < 4 || packed.n - at - 4 < be32_get(packed.p + at))
            return false;
        *names[i] = bytes_of(packed.p + at + 4, be32_get(packed.p + at));
        at += 4 + names[i]->n;
    }
    o->kind = at < packed.n ? (enum owner_kind)packed.p[at] : OWNER_KIND_UNKNOWN;
    return o->kind < OWNER_KINDS;
}

static struct owner owner_of_session(const struct session *s)
{
    return (struct owner){.proof = s->owner_proof,
                          .username = bytes_str(s->username),
                          .cert_name = bytes_str(s->cert_name),
                          .mountpoint = mount_prefix(s->mount)};
}

/* One user may have several certificates, and connect without any. */
static bool is_same_name(const struct owner *a, const struct owner *b)
{
    return bytes_eq(a->username, b->username) &&
           (!a->cert_name.n || !b->cert_name.n || bytes_eq(a->cert_name, b->cert_name));
}

/* Clients may have sent a token as their user name. It does not name them: the next one is another text. */
static bool is_name(struct bytes username)
{
    return username.n && jwt_name_shown(username).p == username.p;
}

static bool is_let(const struct owner *has, const struct owner *who)
{
    /* The names make the mountpoints, or these are of two listeners, which one client may use in turn. */
    if (!bytes_eq(has->mountpoint, who->mountpoint) && !is_same_name(has, who))
        return false;
    switch (has->proof) {
    case OWNER_USER:
        return bytes_eq(has->username, who->username) && (who->proof == OWNER_USER || who->is_free);
    case OWNER_CERT:
        return bytes_eq(has->cert_name, who->cert_name);
    case OWNER_UNKNOWN:
        return who->proof != OWNER_USER || !is_name(has->username) || bytes_eq(has->username, who->username);
    case OWNER_NOBODY:
    case OWNER_PROOFS:
        break;
    }
    return true;
}

/* Release 0.4.0 claims a full id only for a tenant, and older releases never run beside tenants. */
static bool is_same_kind(const struct session *s, const struct owner *who)
{
    return who->kind == OWNER_KIND_UNKNOWN ? !s->is_history
                                           : who->kind == owner_kind_of(s->is_history, s->has_tenant);
}

bool owner_displaces(const struct session *s, const struct owner *who)
{
    return !s->is_history && !s->has_tenant && who->kind > OWNER_KIND_CLIENT;
}

bool owner_lets(const struct session *s, const struct owner *who)
{
    const struct owner has = owner_of_session(s);
    return is_same_kind(s, who) && is_let(&has, who);
}

bool owner_is_replaced(const struct session *s, const struct conn *c, const struct owner *who)
{
    const struct own_rights has = own_rights_of_session(s);
    if (!is_same_kind(s, who))
        return owner_displaces(s, who);
    if (bytes_eq(bytes_str(s->username), who->username))
        return verification_finds_new_user(s, c);
    return has.is_user_deleted && !has.is_user_recreated && (who->proof > OWNER_NOBODY || who->is_free);
}

static const char *replacement_reason(const struct session *s, const struct conn *c, const struct connect *k,
                                      const struct owner *who)
{
    if (owner_displaces(s, who))
        return "predates_tenants";
    if (!bytes_eq(bytes_str(s->username), who->username))
        return "other_user";
    if (k->clean_start)
        return "clean_start";
    return verification_of(c)->checked ? "other_password" : "password_unknown";
}

void owner_log_replaced(const struct session *s, const struct conn *c, const struct connect *k,
                        const struct owner *who)
{
    char id[LOG_ESCAPED_MAX], name[LOG_ESCAPED_MAX];
    LOG(s->shard->node->conf.log, LOG_WARNING,
        "session discarded for a new owner client_id=\"%s\" username=\"%s\" reason=%s",
        log_escape(id, session_id(s)), log_escape(name, jwt_name_shown(bytes_str(s->username))),
        replacement_reason(s, c, k, who));
}

void owner_set(struct session *s, const struct owner *who)
{
    /* Who is not authenticated has been let have it by the name of the owner, who stays it. */
    if (who->proof > OWNER_NOBODY || s->owner_proof <= OWNER_NOBODY)
        s->owner_proof = (uint8_t)who->proof;
    if (!who->cert_name.n)
        return;
    free(s->cert_name);
    s->cert_name = mem_dup(who->cert_name.p, who->cert_name.n);
}
