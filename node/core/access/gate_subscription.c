/* SPDX-License-Identifier: Apache-2.0 */
/* Judges an existing subscription again. */
#include "node/core/access/gate_i.h"

#include "node/core/session/session.h"

const char *gate_subscription_denial(struct shard *sh, const struct subscription *sub)
{
    struct session *s = sub->session;
    bool is_whole;
    if (!sh->gate.acl || sub->pass == sh->gate.pass || sh->settings->acl_lets_subscribe)
        return NULL;
    const struct resolved_filter f = filter_resolve_stored(s, bytes_str(""), route_filter(sub->route));
    const struct verdict v = gate_judge_filter(sh, s, ACL_SUBSCRIBE, &f, &is_whole);
    const bool is_granted = v.is_open && gate_honours(&sh->gate, sub->grantors);
    return v.allows || is_granted || gate_is_foreign(sh, s) ? NULL : gate_why(sh, s->ident->own, v);
}
