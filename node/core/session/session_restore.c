/* SPDX-License-Identifier: Apache-2.0 */
/* session_restore() of session_record.h. Unlike the way to a record, it needs the ACL. */
#include "node/core/access/gate.h"
#include "node/core/history/life.h"
#include "node/core/mount.h"
#include "node/core/session/session.h"
#include "node/core/session/session_record.h"
#include "proto/base/mem.h"
#include "proto/topic/attrs.h"

static char *text_new(struct bytes b)
{
    return b.n ? mem_dup(b.p, b.n) : NULL;
}

void session_restore(struct session *s, const struct record_session *r)
{
    s->expiry_s = r->expiry_s;
    s->version = (uint8_t)r->version;
    s->created_ms = r->created_ms;
    s->username = text_new(r->username);
    s->cert_name = text_new(r->cert_name);
    s->mount = mount_of(r->mountpoint);
    s->owner_proof = r->owner_proof < OWNER_PROOFS ? (uint8_t)r->owner_proof : OWNER_UNKNOWN;
    s->will_grantors = r->will_grantors & GRANTOR_ANY;
    s->is_fresh = r->is_fresh;
    s->is_dormant = r->is_dormant;
    s->is_orphaned = r->is_orphaned;
    s->has_tenant = attrs_tenant(r->identity.attrs).n != 0;
    history_restore(s, r);
    gate_ident_restore(s, &r->identity);
    if (!r->will)
        return;
    s->will = mem_alloc(sizeof *s->will);
    *s->will = (struct will){.msg = msg_ref(r->will), .delay_s = r->will_delay_s};
}
