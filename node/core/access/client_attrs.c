/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/client_attrs.h"

#include "node/auth/attr_templates.h"
#include "node/auth/jwt.h"
#include "node/core/access/gate_ident.h"
#include "node/core/access/tenant.h"
#include "node/core/access/vet.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "node/rights/identity.h"
#include "proto/base/hash.h"

static const char settings_changed[] =
    "The listener's client_attrs or publisher_properties have changed; connect again";

/* ---- at the login ---- */

static struct bytes admitted_name(const struct vet_ask *q, const struct vet_answer *a)
{
    return a->username ? bytes_str(a->username) : q->username;
}

/* A token in the place of a name is a secret. */
static bool login_checks_name(const struct vet_ask *q, const struct vet_answer *a)
{
    const struct bytes name = admitted_name(q, a);
    return a->verdict == VET_ACCEPT && !a->ignores_name && name.n && jwt_name_shown(name).p == name.p;
}

char *client_attrs_new(const struct vet_ask *q, const struct vet_answer *a)
{
    struct client_values v = {.login_values = bytes_str(a->login_values)};
    if (login_checks_name(q, a))
        v.username = admitted_name(q, a);
    if (q->identity) {
        v.cert_name = q->identity->cert_name;
        v.cert_organization = identity_organization(q->identity);
        v.cert_unit = identity_unit(q->identity);
    }
    return attr_templates_fill(bytes_str(q->settings->client_attrs), &v);
}

bool listener_awaits_upgrade(const struct node *n, const struct settings *listener)
{
    return listener_needs_attrs(listener) && peers_get(&n->peers.without_attrs);
}

static void answer_refuse(struct vet_answer *a, enum reason code, const char *text)
{
    a->verdict = VET_REFUSE;
    a->code = code;
    a->text = text;
}

void client_attrs_admit(struct conn *c, const struct vet_ask *q, struct vet_answer *a)
{
    if (c->settings->client_attrs)
        conn_extra_get(c)->attrs = client_attrs_new(q, a);
    a->credential.is_name_checked = c->settings->publisher_properties && login_checks_name(q, a);
    if (conn_attrs_are_outdated(c))
        answer_refuse(a, RC_SERVER_UNAVAILABLE, settings_changed);
    else if (listener_awaits_upgrade(c->shard->node, c->settings))
        answer_refuse(a, RC_SERVER_UNAVAILABLE,
                      "A node of the cluster is too old for client_attrs and publisher_properties");
    else if (c->settings->has_tenants && !conn_tenant(c).n)
        answer_refuse(a, RC_NOT_AUTHORIZED, "This listener needs a tenant, and the login gives none");
    else if (c->settings->has_tenants && !attr_value_is_level(conn_tenant(c)))
        answer_refuse(a, RC_NOT_AUTHORIZED, "A tenant's name must not have /, + or #, or begin with $");
}

/* ---- reading ---- */

struct bytes session_attrs(const struct session *s)
{
    return gate_ident_attrs(s->ident);
}

struct client_values conn_values(const struct conn *c, struct bytes client_id, struct bytes username)
{
    const struct identity *identity = conn_extra(c)->identity;
    return (struct client_values){.client_id = client_id,
                                  .username = username,
                                  .peerhost = bytes_str(c->peer.address),
                                  .cert_name = identity ? identity->cert_name : bytes_of(NULL, 0),
                                  .attrs = conn_attrs(c)};
}

/* ---- changes of the settings ---- */

static const struct settings *listener_named(const struct settings *node, struct bytes name)
{
    for (uint32_t i = 0; i < node->listeners_n; i++)
        if (bytes_eq(bytes_str(node->listeners[i].listener), name))
            return &node->listeners[i];
    return NULL;
}

uint32_t attr_templates_digest(const struct settings *listener)
{
    const struct bytes templates = bytes_str(listener->client_attrs);
    return templates.n ? (uint32_t)hash_bytes(templates.p, templates.n, 0) | 1 : 0;
}

static const struct settings *listener_of_stored(const struct session *s)
{
    return listener_named(s->shard->settings, gate_ident_record(s->ident).listener);
}

struct bytes session_attr_templates(const struct session *s)
{
    if (!s->ident || !s->ident->attrs_digest)
        return bytes_of(NULL, 0);
    const struct settings *l = s->conn ? s->conn->settings : listener_of_stored(s);
    return bytes_str(l && attr_templates_digest(l) == s->ident->attrs_digest ? l->client_attrs : NULL);
}

bool session_attrs_are_outdated(const struct session *s)
{
    if (s->conn || !s->ident)
        return false;
    const struct settings *l = listener_of_stored(s);
    return s->ident->credential.has_old_attrs || (l ? attr_templates_digest(l) : 0) != s->ident->attrs_digest;
}

static bool listener_is_outdated(const struct settings *old, const struct settings *node)
{
    const struct settings *now = listener_named(node, bytes_str(old->listener));
    return now && now != old &&
           (!bytes_eq(bytes_str(now->client_attrs), bytes_str(old->client_attrs)) ||
            !bytes_eq(bytes_str(now->publisher_properties), bytes_str(old->publisher_properties)));
}

bool listeners_attrs_differ(const struct settings *before, const struct settings *after)
{
    for (uint32_t i = 0; i < before->listeners_n; i++)
        if (listener_is_outdated(&before->listeners[i], after))
            return true;
    return false;
}

bool conn_attrs_are_outdated(const struct conn *c)
{
    return !c->is_tunnel && listener_is_outdated(c->settings, c->shard->settings);
}

void conn_attrs_check(struct conn *c)
{
    if (!conn_attrs_are_outdated(c))
        return;
    COUNT(c->shard, AUTH_REVOKED);
    conn_drop_will(c);
    conn_close(c, RC_ADMINISTRATIVE_ACTION, settings_changed, CONN_END_KICKED);
}
