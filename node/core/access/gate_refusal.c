/* SPDX-License-Identifier: Apache-2.0 */
/* The reasons of refusals, for the client, the log and the journal. */
#include "node/core/access/gate_i.h"

#include "node/auth/jwt.h"
#include "node/core/note.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"

enum { LOG_EVERY_MS = 1000 };

bool gate_refusal_log_is_due(struct shard *sh)
{
    struct gate *g = &sh->gate;
    if (!g->logged_ms || sh->now_ms >= g->logged_ms + LOG_EVERY_MS)
        return true;
    g->unlogged++;
    return false;
}

void gate_refusal_log(struct shard *sh, const struct acl_client *c, const char *what, struct bytes topic,
                      const char *why)
{
    char id[LOG_ESCAPED_MAX], user[LOG_ESCAPED_MAX], on[LOG_ESCAPED_MAX];
    struct gate *g = &sh->gate;
    LOG(sh->node->conf.log, LOG_NOTICE,
        "acl refused action=%s client=\"%s\" username=\"%s\" topic=\"%s\" why=\"%s\" unlogged_before=%llu",
        what, log_escape(id, c->client_id), log_escape(user, jwt_name_shown(c->username)),
        log_escape(on, topic), why, (unsigned long long)g->unlogged);
    g->logged_ms = sh->now_ms;
    g->unlogged = 0;
}

const char *gate_why(const struct shard *sh, const struct acl *own, struct verdict verdict)
{
    if (verdict.by == VERDICT_SERVER)
        return "Denied by the authorization server";
    if (verdict.by == VERDICT_HIDDEN)
        return "Denied: $SYS is hidden from clients with a mountpoint";
    if (verdict.by == VERDICT_TENANT)
        return "Denied: the topic and the session are not of the same tenant";
    if (verdict.by == VERDICT_NO_USER)
        return "Denied: the user of this session has been deleted";
    if (verdict.by == VERDICT_NO_SERVER)
        return "Denied: the authorization server does not answer";
    if (verdict.by == VERDICT_NO_GRANTOR)
        return "Denied: the server or plugin that had allowed it is gone, and the client has not asked again";
    return acl_why(verdict.by == VERDICT_OWN ? own : sh->gate.acl, verdict.rule);
}

const char *gate_refusal_why(struct shard *sh, struct acl *own, struct verdict verdict)
{
    if (verdict.by == VERDICT_FILE || verdict.by == VERDICT_OWN)
        acl_count_refusal(verdict.by == VERDICT_OWN ? own : sh->gate.acl, verdict.rule);
    return gate_why(sh, own, verdict);
}

const char *gate_refuse(struct shard *sh, const struct acl_client *c, struct acl *own, const char *what,
                        struct bytes topic, struct verdict verdict)
{
    const char *why = gate_refusal_why(sh, own, verdict);
    if (gate_refusal_log_is_due(sh))
        gate_refusal_log(sh, c, what, topic, why);
    return why;
}

void gate_on_reach_refused(struct session *s, struct bytes topic)
{
    COUNT(s->shard, ACL_DENIED_DELIVERY);
    note_session(s, JOURNAL_DELIVERY_DENIED, topic, 0, "A plugin has denied it, or has not answered");
}
