/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/gate.h"
#include "node/core/partition/tunnel/state.h"
#include "node/core/retain/delayed_topic.h"
#include "node/core/session/session.h"
#include "node/plugins/hooks/plugins_i.h"

#include "node/core/mount.h"
#include "node/core/clock/own_time.h"
#include "node/core/publication.h"
#include "node/core/retain/delayed.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Plugin calls for a client's PUBLISH: the ACL check, $CONTROL commands, and the MESSAGE event. */

enum { PROPS_INLINE_N = 256 };

struct bytes plugins_topic_visible(struct shard *sh, const struct session *s, struct bytes topic)
{
    return mount_off(s->mount, delayed_topic(topic, own_time_clock(sh)));
}

/* Returns the events that plugins are called for with this PUBLISH; 0: none. */
static uint32_t publish_events(struct shard *sh, const struct told_permit *t, struct bytes visible,
                               bool *allows)
{
    struct session *s = t->conn->session;
    const struct message_in *m = &t->publish->m;
    uint32_t events =
        plugins_state(sh)->registration->events &
        (PLUGIN_BIT(PLUGIN_EVT_ACL) | PLUGIN_BIT(PLUGIN_EVT_CONTROL) | PLUGIN_BIT(PLUGIN_EVT_MESSAGE));
    if (match_is_reserved(t->match, t->conn) ||
        (t->match->special == TOPIC_DELAYED && visible.p == m->topic.p))
        return 0; /* the core refuses this topic anyway */
    if (m->qos == 2 && pidset_has(s->rx2, t->publish->packet_id))
        return 0; /* a duplicate: the plugins have seen the original */
    const struct plugin_registration *registration = plugins_state(sh)->registration;
    /* ExHook servers see a message where it gets its id, which is at the leader of a tunnel. */
    const uint32_t at_leader = registration->sees_wills ? PLUGIN_BIT(PLUGIN_EVT_MESSAGE) : 0;
    if (!plugin_topics_match(bytes_of(registration->topics, registration->topics_n), visible))
        events &= ~PLUGIN_BIT(PLUGIN_EVT_MESSAGE);
    if (!bytes_starts(visible, bytes_str("$CONTROL/")))
        events &= ~PLUGIN_BIT(PLUGIN_EVT_CONTROL);
    if (conn_verdict(t->conn)) {
        *allows = true;
        return events & at_leader;
    }
    if (s->is_proxy)
        events &= ~at_leader;
    struct gate_standing stands = gate_stands(sh, s, ACL_PUBLISH, m->qos, m->retain, visible);
    if (!stands.is_open)
        events &= ~PLUGIN_BIT(PLUGIN_EVT_ACL);
    *allows = stands.allows;
    return stands.allows || events & PLUGIN_BIT(PLUGIN_EVT_ACL) ? events : 0;
}

static enum answer publish_call(struct shard *sh, const struct told_permit *t)
{
    const struct message_in *m = &t->publish->m;
    struct bytes visible = plugins_topic_visible(sh, t->conn->session, m->topic);
    bool allows;
    uint32_t events = publish_events(sh, t, visible, &allows);
    if (!events || late_count(t->conn) >= plugins_state(sh)->window)
        return ANSWER_GO_ON;
    uint8_t inline_props[PROPS_INLINE_N],
        *props = m->props.n + 5 <= PROPS_INLINE_N ? inline_props : mem_alloc((size_t)m->props.n + 5);
    struct deferred_packet *h = deferred_new(1, true);
    h->sent_ms = sh->now_ms;
    struct plugin_request q = {
        .events = events,
        .access = PLUGIN_WRITE,
        .client = plugin_client_of(t->conn),
        .m = {.topic = visible, .payload = m->payload, .qos = m->qos, .retain = m->retain},
        .message_id = message_id_new(sh),
    };
    q.m.props = bytes_of(props, plugin_props_join(props, m));
    deferred_call(sh, h, 0, &q, allows);
    if (props != inline_props)
        free(props);
    if (conn_extra(t->conn)->late)
        late_add(t->conn, &h->late);
    else
        late_hold(t->conn, &h->late);
    return ANSWER_LATER;
}

/* Validates a message that plugins have changed. Returns an error text, or NULL. */
static const char *change_validate(const struct settings *set, const struct message_in *m, uint32_t prefix)
{
    const char *error = NULL;
    struct bytes own = bytes_of(m->topic.p + prefix, m->topic.n - prefix);
    enum topic_verdict v = topic_name_check(m->topic, set->topic_levels_max);
    if (publication_judge(set, m, v, &error) != RC_SUCCESS)
        return error;
    if (own.n == 0 || (own.p[0] == '$' && topic_special_of(own) != TOPIC_DOLLAR))
        return "The topic is reserved for the server";
    return m->payload.n > set->packet_size_max ? "The payload is larger than a packet may be" : NULL;
}

bool plugins_message_change(const struct session *s, const struct settings *set,
                            const struct plugin_call *call, struct message_in *m, uint8_t **rewritten)
{
    char topic[LOG_ESCAPED_MAX];
    uint32_t prefix = m->topic.n - plugins_topic_visible(s->shard, s, m->topic).n;
    size_t topic_n = prefix + (size_t)call->q.m.topic.n;
    uint8_t *at = *rewritten = mem_alloc(topic_n + call->q.m.props.n + 1);
    at = bytes_put(bytes_put(at, bytes_of(m->topic.p, prefix)), call->q.m.topic);
    m->topic = bytes_of(*rewritten, topic_n);
    m->payload = call->q.m.payload;
    m->retain = call->q.m.retain;
    const char *error = topic_n > UINT16_MAX ? "The topic is too long"
                        : !plugin_props_split(call->q.m.props, at, m)
                            ? "Properties of the message are malformed"
                            : change_validate(set, m, prefix);
    if (error)
        LOG(s->shard->node->conf.log, LOG_WARNING, "plugin message refused topic=\"%s\" what=\"%s\"",
            log_escape(topic, call->q.m.topic), error);
    return !error;
}

static enum answer publish_change(struct told_permit *t, struct deferred_packet *h,
                                  const struct plugin_call *call)
{
    struct message_in m = t->publish->m;
    if (plugins_message_change(t->conn->session, t->conn->settings, call, &m, &h->rewritten)) {
        t->publish->m = m;
        return ANSWER_CHANGED;
    }
    t->code = RC_IMPLEMENTATION_SPECIFIC;
    t->text = "A plugin has made something of it that is no message";
    return ANSWER_REFUSED;
}

enum answer plugins_on_publish(struct shard *sh, struct told_permit *t)
{
    if (late_waits(t->conn)) /* an earlier packet is deferred: this one joins the pipeline */
        return publish_call(sh, t);
    struct deferred_packet *h = deferred_take(plugins_state(sh), late_take(t->conn));
    message_id_resume(sh, t->conn, h ? h->items[0].call->q.message_id : 0);
    if (!h)
        return publish_call(sh, t);
    const struct plugin_call *call = h->items[0].call;
    switch (call->verdict) {
    case PLUGIN_IGNORE:
        return ANSWER_GO_ON;
    case PLUGIN_CONSUME:
        t->is_taken = true;
        return ANSWER_GO_ON;
    case PLUGIN_ALLOW:
        t->is_granted = true;
        return call->changed ? publish_change(t, h, call) : ANSWER_GO_ON;
    case PLUGIN_DENY:
    case PLUGIN_DISCONNECT:
    case PLUGIN_CONTINUE:
    case PLUGIN_AGAIN:
        break;
    }
    t->ends = call->verdict == PLUGIN_DISCONNECT;
    t->code = call->code;
    t->text = call->text;
    return ANSWER_REFUSED;
}
