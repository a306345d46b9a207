/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/review.h"

#include "node/core/access/client_attrs.h"
#include "node/core/access/gate_i.h"
#include "node/core/access/vet.h"
#include "node/core/partition/state.h"
#include "node/core/session/session.h"
#include "node/core/session/session_tenant.h"
#include "node/core/shard_i.h"
#include "node/kit/fair_queue.h"
#include "node/rights/identity.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

static void question_of_conn(struct review *r, const struct conn *c)
{
    const struct conn_extra *x = conn_extra(c);
    r->is_connected = true;
    r->cert_name = x->identity ? x->identity->cert_name : bytes_of(NULL, 0);
    r->login_name = bytes_str(x->login_name);
    r->listener = c->settings->listener ? c->settings->listener : "";
    static_assert(sizeof r->address >= sizeof c->peer.address, "the address fits");
    memcpy(r->address, c->peer.address, sizeof c->peer.address);
}

const struct vet_chain *review_password_methods(const struct session *s)
{
    if (s->conn || !s->ident || s->ident->credential.kind != CREDENTIAL_UNKNOWN || s->ident->is_partial ||
        s->owner_proof != OWNER_USER || s->is_backlog || own_acl_token_text(s->ident->own).n)
        return NULL;
    const struct settings *listener = session_listener_find(s);
    for (uint32_t i = 0; listener && i < listener->vet.n; i++) {
        const enum vet_step step = listener->vet.step[i];
        if (step != VET_PASSWORD_FILE && step != VET_DATABASE && step != VET_SOURCES)
            return NULL;
    }
    return listener ? &listener->vet : NULL;
}

static void question_of_stored(struct review *r, const struct session *s)
{
    const struct record_identity i = gate_ident_record(s->ident);
    const struct vet_chain *methods = review_password_methods(s);
    if (methods)
        r->methods = *methods;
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
    r->client_id = r->rights.credential.has_assigned_id ? bytes_str("") : session_own_id(s);
    r->verifier = gate_ident_verifier(s->ident);
    r->attrs = session_attrs(s);
    r->attr_templates = session_attr_templates(s);
    if (s->conn)
        question_of_conn(r, s->conn);
    else
        question_of_stored(r, s);
    if (!r->login_name.n)
        r->login_name = r->username;
}

void review_fini(struct review *r)
{
    acl_unref(r->rights.acl);
    free(r->new_verifier);
    free(r->new_attrs);
}

struct review *review_new(struct session *s)
{
    struct review q;
    CHECK(s->ident && !s->ident->reviewed);
    review_fill(&q, s);
    const struct bytes listener = bytes_of(q.listener, strlen(q.listener) + 1);
    struct review *r = mem_alloc(sizeof *r + q.client_id.n + q.username.n + q.cert_name.n + q.login_name.n +
                                 listener.n + q.attrs.n + q.attr_templates.n + q.verifier.n);
    uint8_t *at = r->data;
    *r = q;
    r->client_id = bytes_keep(&at, q.client_id);
    r->username = bytes_keep(&at, q.username);
    r->cert_name = bytes_keep(&at, q.cert_name);
    r->login_name = bytes_keep(&at, q.login_name);
    r->listener = (const char *)bytes_keep(&at, listener).p;
    r->attrs = bytes_keep(&at, q.attrs);
    r->attr_templates = bytes_keep(&at, q.attr_templates);
    r->verifier = bytes_keep(&at, q.verifier);
    r->session = s;
    s->ident->reviewed = &r->session;
    return r;
}

static bool has_local_review(const struct session *s)
{
    const struct vet_ops *ops = s->shard->node->conf.vet;
    return credential_is_local(own_rights_of_session(s).credential) && ops && ops->review;
}

/* Leaves only the refusal and the flags of the answer in *r. */
static void review_try(struct review *r, const struct session *s)
{
    const struct vet_ops *ops = s->shard->node->conf.vet;
    review_fill(r, s);
    ops->review(ops->ctx, r);
    review_fini(r);
}

bool review_stops_will(const struct session *s)
{
    struct review r;
    if (!has_local_review(s))
        return false;
    review_try(&r, s);
    return r.refusal != NULL;
}

bool review_finds_user_again(const struct session *s)
{
    const struct shard *sh = s->shard;
    const struct vet_ops *ops = sh->node->conf.vet;
    struct review r;
    if (s->conn || !has_local_review(s) ||
        (sh->now_ms >= sh->reviews.users_settled_ms &&
         review_lane_is_idle(&sh->reviews.lanes[REVIEW_LOCAL]) &&
         ops->changes(ops->ctx).users == sh->reviews.changes.users))
        return false;
    review_try(&r, s);
    return !r.rights.is_user_deleted || r.rights.is_user_recreated;
}

uint64_t review_tenant_key(const struct review *r)
{
    return fair_key(attrs_tenant(r->attrs));
}

void review_drop(void *review)
{
    struct review *r = review;
    if (r->session)
        r->session->ident->reviewed = NULL;
    review_fini(r);
    free(r);
}
