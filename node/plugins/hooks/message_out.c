/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/deliver.h"
#include "node/plugins/hooks/plugins_i.h"

#include "node/core/access/gate_i.h"
#include "node/core/mount.h"
#include "node/core/publication.h"
#include "node/core/session/session.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* The MESSAGE_OUT event: plugins inspect, change or drop each message before it is sent to a client. Every
 * message then goes through the client's queue. At the end of a turn, calls for the first messages of the
 * queue are sent together. The read check of a message is part of the same call. */

enum { PIPELINE_MAX = 64 };

struct message_out_item {
    uint64_t seq; /* sequence number in the client's queue */
    struct plugin_call *call;
    bool has_response;
};
/* The pipeline of calls of one connection. */
struct message_out {
    struct conn *conn;
    struct list link; /* in plugins_state.message_out while new messages are queued */
    uint32_t n;
    struct message_out_item items[PIPELINE_MAX]; /* ordered by seq */
    struct plugin_call *last;                    /* the call of the message that is being sent */
    uint8_t *rewritten;                          /* that message's changed topic and properties */
};

/* ---- lifecycle -------------------------------------------------------------------------------------- */

static struct message_out *message_out_get(struct conn *c)
{
    struct message_out *out = conn_extra(c)->going;
    if (out)
        return out;
    out = mem_zalloc(sizeof *out);
    out->conn = c;
    list_init(&out->link);
    conn_extra_get(c)->going = out;
    return out;
}

static void item_drop(struct message_out_item *i)
{
    if (i->has_response) {
        plugin_call_free(i->call);
    } else if (i->call) {
        i->call->waiter = NULL;
        __atomic_store_n(&i->call->is_cancelled, 1, __ATOMIC_RELAXED);
    }
}

static void items_drop(struct message_out *out, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        item_drop(&out->items[i]);
    out->n -= n;
    memmove(out->items, out->items + n, out->n * sizeof out->items[0]);
}

void message_out_end(struct conn *c)
{
    struct message_out *out = conn_extra(c)->going;
    if (!out)
        return;
    c->extra->going = NULL;
    items_drop(out, out->n);
    list_del(&out->link);
    plugin_call_free(out->last);
    free(out->rewritten);
    free(out);
}

void message_out_release(struct shard *sh)
{
    list_each_safe (l, &sh->conns) {
        struct conn *c = container_of(l, struct conn, all_link);
        if (!conn_extra(c)->going)
            continue;
        message_out_end(c);
        conn_extra_trim(c);
        if (c->session)
            session_pump(c->session);
    }
}

/* ---- calls ------------------------------------------------------------------------------------------ */

static void item_call(struct message_out *out, uint64_t seq, const struct message_in *m)
{
    struct session *s = out->conn->session;
    struct shard *sh = s->shard;
    struct bytes topic = mount_off(s->mount, m->topic);
    bool is_open = gate_stands(sh, s, ACL_SUBSCRIBE, 0, false, topic).is_open;
    uint8_t *props = mem_alloc((size_t)m->props.n + 5);
    struct plugin_request q = {
        .events = PLUGIN_BIT(PLUGIN_EVT_MESSAGE_OUT) |
                  (is_open ? plugins_state(sh)->registration->events & PLUGIN_BIT(PLUGIN_EVT_READ) : 0),
        .access = PLUGIN_READ,
        .client = plugin_client_of(out->conn),
        .m = {.topic = topic, .payload = m->payload, .qos = m->qos, .retain = m->retain},
    };
    q.m.props = bytes_of(props, plugin_props_join(props, m));
    struct plugin_call *call = plugin_call_new(&q, sh->number);
    free(props);
    call->is_allowed_by_default = true;
    call->waiter = out;
    out->items[out->n++] = (struct message_out_item){.seq = seq, .call = call};
    plugins_call(sh, call);
}

static bool is_for_plugins(const struct session *s, struct bytes topic)
{
    return topic_special_of(mount_off(s->mount, topic)) != TOPIC_RESERVED;
}

/* Sends calls for the messages behind the head of the queue, as far as they are in memory. */
static void pipeline_fill(struct message_out *out)
{
    struct session *s = out->conn->session;
    const struct sendq *q = s->q;
    uint64_t seq = out->items[out->n - 1].seq + 1;
    for (; out->n < PIPELINE_MAX && ring_has(&q->win, seq); seq++) {
        const struct slot *slot = ring_at(&q->win, seq);
        if (slot->state != SLOT_READY || !slot->msg)
            return;
        struct message_in m = msg_view(slot->msg, s->shard->wall_ms);
        if (!is_for_plugins(s, m.topic))
            return;
        m.qos = slot->qos;
        m.retain = slot->retain;
        item_call(out, seq, &m);
    }
}

void message_out_on_response(struct plugin_call *call)
{
    struct message_out *out = call->waiter;
    uint32_t i = 0;
    while (out->items[i].call != call)
        i++;
    out->items[i].has_response = true;
    if (i == 0 && out->conn->session)
        session_pump(out->conn->session);
}

void message_out_on_drop(struct plugin_call *call)
{
    struct message_out *out = call->waiter;
    for (uint32_t i = 0; i < out->n; i++)
        if (out->items[i].call == call)
            out->items[i].has_response = true; /* the call is freed with the connection */
}

void message_out_pump(struct plugins_state *state)
{
    struct list *l;
    while ((l = list_pop(&state->message_out))) {
        const struct message_out *out = container_of(l, struct message_out, link);
        if (out->conn->session)
            session_pump(out->conn->session);
    }
}

/* ---- the message at the head of the queue ----------------------------------------------------------- */

/* Validates the message that the plugins have changed, and puts it in place of m. */
static enum answer change_apply(struct shard *sh, struct message_out *out, struct message_in *m)
{
    char shown[LOG_ESCAPED_MAX];
    const struct plugin_call *call = out->last;
    const char *error = NULL;
    struct bytes prefix = bytes_of(m->topic.p, m->topic.n - mount_off(out->conn->session->mount, m->topic).n);
    struct message_in as = {.payload = call->q.m.payload, .qos = m->qos, .retain = call->q.m.retain};
    free(out->rewritten);
    out->rewritten = mem_alloc((size_t)prefix.n + call->q.m.topic.n + call->q.m.props.n + 1);
    uint8_t *at = bytes_put(bytes_put(out->rewritten, prefix), call->q.m.topic);
    as.topic = bytes_of(out->rewritten, (size_t)(at - out->rewritten));
    enum topic_verdict v = topic_name_check(as.topic, sh->settings->topic_levels_max);
    bool is_good = call->q.m.topic.n && as.topic.n <= UINT16_MAX &&
                   plugin_props_split(call->q.m.props, at, &as) &&
                   publication_judge(sh->settings, &as, v, &error) == RC_SUCCESS;
    if (is_good) {
        *m = as;
        return ANSWER_CHANGED;
    }
    LOG(sh->node->conf.log, LOG_WARNING, "plugin message refused topic=\"%s\" what=\"%s\"",
        log_escape(shown, call->q.m.topic), error ? error : "It is none any more");
    return ANSWER_REFUSED;
}

static enum answer first_take(struct shard *sh, struct message_out *out, struct message_in *m)
{
    plugin_call_free(out->last);
    out->last = out->items[0].call;
    out->items[0].call = NULL;
    out->items[0].has_response = false;
    items_drop(out, 1);
    if (out->last->verdict != PLUGIN_IGNORE && out->last->verdict != PLUGIN_ALLOW)
        return ANSWER_REFUSED;
    return out->last->changed ? change_apply(sh, out, m) : ANSWER_GO_ON;
}

enum answer plugins_on_message_out(struct shard *sh, struct told_reach *t)
{
    struct session *s = t->session;
    struct plugins_state *state = plugins_state(sh);
    if (!s->conn || !is_for_plugins(s, t->m->topic))
        return ANSWER_GO_ON;
    struct message_out *out = message_out_get(s->conn);
    if (!t->is_queued) { /* the core queues the message, and asks again from the queue */
        if (list_is_empty(&out->link))
            list_push(&state->message_out, &out->link);
        plugins_flush_later(sh);
        return ANSWER_LATER;
    }
    uint32_t old = 0;
    while (old < out->n && out->items[old].seq != s->q->sent)
        old++;
    items_drop(out, old); /* calls for messages that were removed or reordered */
    if (out->n && out->items[0].has_response && out->items[0].call->verdict == PLUGIN_AGAIN)
        items_drop(out, out->n);
    if (out->n && out->items[0].has_response)
        return first_take(sh, out, t->m);
    if (!out->n)
        item_call(out, s->q->sent, t->m);
    if (!t->is_again)
        pipeline_fill(out);
    return ANSWER_LATER;
}
