/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/review.h"

#include "node/core/access/client_attrs.h"
#include "node/core/access/gate_i.h"
#include "node/core/access/vet.h"
#include "node/core/partition/state.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "node/rights/identity.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/base/tenant_id.h"

#include <stdlib.h>

static void question_of_conn(struct review *r, const struct conn *c)
{
    const struct conn_extra *x = conn_extra(c);
    r->is_connected = true;
    r->cert_name = x->identity ? x->identity->cert_name : bytes_of(NULL, 0);
    r->login_name = bytes_str(x->login_name);
    r->listener = c->settings->listener ? c->settings->listener : "";
    _Static_assert(sizeof r->address >= sizeof c->peer.address, "the address fits");
    memcpy(r->address, c->peer.address, sizeof c->peer.address);
}

static void question_of_stored(struct review *r, const struct session *s)
{
    const struct record_identity i = gate_ident_record(s->ident);
    /* A session without a number has only the will of a dead node's client. */
    r->is_of_other_node = s->partition ? i.edge != s->shard->partitions->links[LINK_SELF].member : !s->number;
    r->cert_name = i.cert_name.n ? i.cert_name : bytes_of(NULL, 0);
    r->login_name = i.login_name;
    r->listener = (const char *)i.listener.p;
    if (i.address.n)
        ip_text(r->address, i.address.p);
}

void review_fill(struct review *r, const struct session *s)
{
    *r = (struct review){
        .username = bytes_str(s->username), .shard = s->shard->number, .rights = own_rights_of_session(s)};
    acl_ref(r->rights.acl);
    r->client_id = r->rights.credential.has_assigned_id ? bytes_str("") : client_id_bare(session_id(s));
    r->attrs = session_attrs(s);
    r->attr_templates = session_attr_templates(s);
    if (s->conn)
        question_of_conn(r, s->conn);
    else
        question_of_stored(r, s);
    if (!r->login_name.n)
        r->login_name = r->username;
}

struct review *review_new(struct session *s)
{
    struct review q;
    CHECK(s->ident && !s->ident->reviewed);
    review_fill(&q, s);
    const struct bytes listener = bytes_of(q.listener, strlen(q.listener) + 1);
    struct review *r = mem_alloc(sizeof *r + q.client_id.n + q.username.n + q.cert_name.n + q.login_name.n +
                                 listener.n + q.attrs.n + q.attr_templates.n);
    uint8_t *at = r->data;
    *r = q;
    r->client_id = bytes_keep(&at, q.client_id);
    r->username = bytes_keep(&at, q.username);
    r->cert_name = bytes_keep(&at, q.cert_name);
    r->login_name = bytes_keep(&at, q.login_name);
    r->listener = (const char *)bytes_keep(&at, listener).p;
    r->attrs = bytes_keep(&at, q.attrs);
    r->attr_templates = bytes_keep(&at, q.attr_templates);
    r->session = s;
    s->ident->reviewed = &r->session;
    return r;
}

bool review_stops_will(const struct session *s)
{
    const struct vet_ops *ops = s->shard->node->conf.vet;
    struct review r;
    if (!credential_is_local(own_rights_of_session(s).credential) || !ops || !ops->review)
        return false;
    review_fill(&r, s);
    ops->review(ops->ctx, &r);
    acl_unref(r.rights.acl);
    return r.refusal != NULL;
}

void review_drop(void *review)
{
    struct review *r = review;
    if (r->session)
        r->session->ident->reviewed = NULL;
    acl_unref(r->rights.acl);
    free(r);
}
