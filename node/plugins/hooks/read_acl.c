/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/deliver.h"
#include "node/plugins/hooks/plugins_i.h"

#include "node/core/access/gate_i.h"
#include "node/core/mount.h"
#include "node/core/session/session.h"

/* Read checks: plugins authorize each delivery. Operators let a client subscribe to # and narrow its access
 * this way, so a message waits in the client's queue until the plugins allow it. Results are cached by client
 * and topic. */

enum { ALLOWED = 1, DENIED = 2 };

/* False if a matching ACL entry decides without plugins. */
static bool is_open(struct shard *sh, struct session *s, struct bytes topic)
{
    return gate_stands(sh, s, ACL_SUBSCRIBE, 0, false, topic).is_open;
}

static void read_acl_call(struct shard *sh, struct session *s, const struct message_in *m, struct bytes topic)
{
    struct plugin_request q = {
        .events = PLUGIN_BIT(PLUGIN_EVT_READ),
        .access = PLUGIN_READ,
        .client = plugin_client_of(s->conn),
        .m = {.topic = topic, .payload = m->payload, .qos = m->qos, .retain = m->retain},
    };
    struct plugin_call *call = plugin_call_new(&q, sh->number);
    call->is_allowed_by_default = true;
    call->waiter = call;
    s->ident->reached = call;
    plugins_call(sh, call);
}

/* A message that is checked as it arrives may have unchecked ones before it in the queue. */
static bool call_is_about(const struct plugin_call *call, struct bytes topic, const struct message_in *m)
{
    return bytes_eq(call->q.m.topic, topic) && bytes_eq(call->q.m.payload, m->payload) &&
           call->q.m.qos == m->qos && call->q.m.retain == m->retain;
}

enum answer plugins_on_read(struct shard *sh, struct told_reach *t)
{
    struct plugins_state *state = plugins_state(sh);
    struct session *s = t->session;
    struct bytes topic = mount_off(s->mount, t->m->topic);
    if (!s->conn || topic_special_of(topic) == TOPIC_RESERVED)
        return ANSWER_GO_ON;
    if (s->ident && s->ident->reached)
        return ANSWER_LATER; /* an earlier message waits for its check */
    if (state->fresh_call && s->ident && state->fresh == s->ident->number &&
        call_is_about(state->fresh_call, topic, t->m)) {
        state->fresh_call = NULL;
        return state->is_fresh_allowed ? ANSWER_GO_ON : ANSWER_REFUSED;
    }
    uint64_t hash = gate_topic_hash(sh, topic);
    const struct recalled *r =
        s->ident ? recall_find(&state->read_cache, s->ident->number, ACL_SUBSCRIBE, hash, topic, sh->now_ms)
                 : NULL;
    if (r)
        return r->answer == ALLOWED ? ANSWER_GO_ON : ANSWER_REFUSED;
    if (!is_open(sh, s, topic) || !s->ident)
        return ANSWER_GO_ON;
    read_acl_call(sh, s, t->m, topic);
    return ANSWER_LATER;
}

void read_acl_on_response(struct shard *sh, struct plugin_call *call)
{
    struct plugins_state *state = plugins_state(sh);
    struct session *s = gate_find_reached(sh, call->q.client.id, call);
    struct bytes topic = call->q.m.topic;
    bool is_allowed = call->verdict == PLUGIN_IGNORE || call->verdict == PLUGIN_ALLOW;
    if (!s)
        return; /* the client has reconnected, and is checked anew */
    s->ident->reached = NULL;
    if (call->verdict == PLUGIN_AGAIN) {
        session_pump(s);
        return;
    }
    const bool is_answered = is_allowed || call->code == RC_NOT_AUTHORIZED;
    if (is_answered && state->registration->read_cache_ms)
        recall_put(&state->read_cache, s->ident->number, ACL_SUBSCRIBE, gate_topic_hash(sh, topic), topic,
                   is_allowed ? ALLOWED : DENIED, sh->now_ms + state->registration->read_cache_ms);
    state->fresh_call = call;
    state->is_fresh_allowed = is_allowed;
    state->fresh = s->ident->number;
    session_pump(s);
    state->fresh_call = NULL;
}
