/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/gate_ask.h"
#include "node/core/access/verdicts.h"
#include "node/core/conn_i.h"
#include "node/core/access/late.h"
#include "node/core/access/review_denial.h"
#include "node/core/access/ruling.h"
#include "node/core/deliver.h"
#include "node/core/exclusive.h"
#include "node/core/access/filter_resolve.h"
#include "node/core/history/reader_filter.h"
#include "node/core/history/reader_run.h"
#include "node/core/history/reader_subscribe.h"
#include "node/core/mount.h"
#include "node/core/note.h"
#include "node/core/partition/announce.h"
#include "node/core/partition/lead_check.h"
#include "node/core/partition/tunnel/state.h"
#include "node/core/refusals.h"
#include "node/core/retain/retained.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "node/core/subscribe.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdio.h>

/* The packets SUBSCRIBE and UNSUBSCRIBE: may the client, and when is it answered? What becomes of a filter is
 * in subscribe.c. */

static struct suback *suback_new(uint32_t n)
{
    struct suback *b = mem_zalloc(sizeof *b + n);
    b->codes = (uint8_t *)(b + 1);
    return b;
}

/* Filters are kept for the undo as they stood in the packet. */
static void undo_add(struct suback *b, struct bytes filter)
{
    uint8_t *buf = mem_realloc((void *)(uintptr_t)b->undo.p, b->undo.n + 2 + filter.n);
    bytes_put(be16_put(buf + b->undo.n, (uint16_t)filter.n), filter);
    b->undo = bytes_of(buf, b->undo.n + 2 + filter.n);
}

/* Returns true if a replicated subscription, which may be NULL, is committed and announced as it is now. A
 * leader that may be deposed cannot know that. */
static bool is_known_everywhere(const struct subscription *sub)
{
    const struct partition *p = sub ? session_partition(sub->session) : NULL;
    return p && persist_has_sub(sub) && announcer_is_settled(p) && partition_lead_is_checked(p);
}

/* Do the other nodes not yet know that there is somebody here for this filter? Then the SUBACK waits for
 * them, so that whoever has it misses nothing that is published anywhere. */
static bool barrier_is_due(struct session *s, struct bytes text)
{
    struct node *n = s->shard->node;
    struct topic_filter f;
    if (s->partition)
        return topic_filter_parse(text, 0, &f) != TOPIC_OK || !is_known_everywhere(session_sub_of(s, &f));
    if (likely(!n->conf.is_clustered || !peers_any(&n->peers)) || topic_filter_parse(text, 0, &f) != TOPIC_OK)
        return false;
    const struct subscription *sub = session_sub_of(s, &f);
    uint64_t seq = sub ? route_announced(sub->route) : 1;
    return seq == 0 || seq > peers_get(&n->peers.routes_acked);
}

static void answer_drop(void *arg)
{
    pending_drop(arg);
}

/* What the answer has waited for is over. */
static void on_settled(struct shard *sh, void *arg, enum reason code)
{
    struct pending *answer = arg;
    struct session *s = answer->conn ? answer->conn->session : NULL;
    bool has_failed = code >= RC_UNSPECIFIED_ERROR;
    if (s && has_failed && answer->type == PACKET_UNSUBACK) { /* it has no way to fail */
        persist_await(sh, pending_new_call(on_settled, answer_drop, answer));
        return;
    }
    if (s && has_failed)
        suback_undo(s, answer->suback, refusal_code(code));
    else if (s && unlikely(answer->suback->exclusive.n))
        exclusive_settle(sh, answer);
    const bool is_subscribed = s && answer->type == PACKET_SUBACK && !answer->suback->awaits_readers;
    struct conn *reading = s && s->has_readers && answer->suback->awaits_store ? s->conn : NULL;
    pending_release(sh, answer, RC_SUCCESS);
    if (is_subscribed && s->conn) /* before the next live message comes */
        replay_run(s->conn);
    if (reading && reading->session) /* the messages of its readers have waited for the SUBACK */
        session_pump(s);
}

/* Releases p when the other nodes know the session's routes. must: as in MAIL_BARRIER. */
static void barrier_await(struct session *s, struct pending *p, bool must)
{
    if (s->partition)
        announcer_await(session_partition(s), p);
    else
        mail_push(s->shard, MAIL_TO_CLUSTER,
                  &(struct mail){.kind = MAIL_BARRIER, .pending = p, .pick = must});
}

void session_await_routes(struct session *s, struct pending *p)
{
    if (s->partition || s->shard->node->conf.is_clustered)
        barrier_await(s, p, false);
    else
        pending_release(s->shard, p, RC_SUCCESS);
}

/* A barrier covers all routes before it, and its result does not matter: a CONNACK promises no subscription.
 */
void subscription_hold_connack(struct conn *c, struct bytes filter)
{
    if (!barrier_is_due(c->session, filter))
        return;
    struct pending *held = c->ackq ? c->ackq->next.first : NULL;
    c->out_held = 1;
    barrier_await(c->session, held ? pending_ref(held) : pending_new(c, PACKET_CONNACK, 0, RC_SUCCESS),
                  false);
}

/* Answers now, or when what the answer waits for is over. Takes b. */
static void suback_answer(struct conn *c, enum packet_type type, uint16_t packet_id, struct suback *b)
{
    struct shard *sh = c->shard;
    bool awaits_replay = type == PACKET_SUBACK && c->replay && (b->awaits_peers || replay_is_waiting(c));
    if (!b->awaits_store && !awaits_replay && !b->awaits_peers && !b->awaits_readers && !acks_wait(c)) {
        suback_send(c, type, packet_id, b);
        suback_free(b);
        return;
    }
    struct pending *answer = pending_new(c, type, packet_id, RC_SUCCESS);
    answer->suback = b;
    c->ackq->subacks += type == PACKET_SUBACK;
    struct pending *p = pending_new_call(on_settled, answer_drop, answer);
    if (b->awaits_store)
        session_await_store(c->session, pending_ref(p));
    if (b->awaits_readers)
        history_readers_hold(c, b, p);
    if (awaits_replay)
        replay_hold(c, p);
    if (b->awaits_peers)
        barrier_await(c->session, pending_ref(p), b->exclusive.n > 0);
    if (b->awaits_peers && c->replay) /* behind the SUBACK's own */
        barrier_await(c->session, replay_barrier(c), false);
    pending_release(sh, p, RC_SUCCESS);
}

/* An exclusive filter that the session does not have yet. */
static bool is_fresh_exclusive(struct session *s, struct bytes filter)
{
    struct topic_filter f;
    return bytes_starts(filter, bytes_of("$exclusive/", 11)) && s->shard->node->conf.is_clustered &&
           !s->partition && topic_filter_parse(filter, 0, &f) == TOPIC_OK && !session_sub_of(s, &f);
}

/* denied: NULL where it is not. Its text is gone with the next question. */
static void denied_note(struct suback *b, const char *denied)
{
    if (!denied)
        return;
    snprintf(b->why, sizeof b->why, "%s", denied);
    b->text = b->why;
}

static void refusal_note(struct conn *c, struct bytes filter, enum reason code, enum journal_what what,
                         const char *text)
{
    refusal_count(&c->shard->counters, REFUSAL_SUBSCRIBE, code);
    note_conn(c, what, filter, code, text);
}

/* False: the connection is closing. */
static bool filter_refuse(struct conn *c, struct bytes filter, struct suback *b, enum reason code,
                          enum journal_what what)
{
    if (what != JOURNAL_SUBSCRIBE_DENIED || !conn_verdict(c)) /* else the edge has */
        refusal_note(c, filter, code, what, b->text);
    if (c->version == MQTT_V31) /* its SUBACK has no code for a failure */
        return conn_fail(c, code, b->text);
    b->codes[b->n++] = (uint8_t)code;
    return true;
}

/* Authorizes a filter, and leaves in the item what is to be subscribed, without the mountpoint. */
static struct filter_verdict filter_decide(struct conn *c, const struct resolved_filter *f,
                                           struct subscribe_item *item)
{
    struct filter_verdict v = {.is_reader = f->is_reader && session_may_read_histories(c->session)};
    item->filter = f->text;
    v.denied = ruling_filter(c, f, item, &v.grantors);
    c->outcomes |= v.denied ? CONN_SUBSCRIBE_DENIED : CONN_SUBSCRIBED;
    if (c->shard->gate.acl)
        TELL(c->shard, authorized, .session = c->session, .topic = item->filter, .denied = v.denied);
    return v;
}

static struct filter_verdict unsubscribe_filter_decide(struct conn *c, struct bytes *filter)
{
    const struct resolved_filter f = filter_resolve(c->session, FILTER_OF_CLIENT, *filter);
    *filter = f.is_reader ? *filter : f.text;
    return (struct filter_verdict){
        .denied = POINT_IS_ON(c->shard, permit_filter) ? ruling_unsubscribe_filter(c, filter) : NULL};
}

/* These two return false when the packet waits for a server or a plugin, or the connection is closing. */
static bool subscribe_read(struct conn *c, const uint8_t *body, uint32_t n, struct subscribe *sub)
{
    struct fault f;
    if (!decode_subscribe(body, n, c->version, sub, &f))
        return conn_fault(c, &f);
    if (conn_verdict(c))
        return true;
    if (unlikely(c->shard->reviews.had_sources) && review_holds_subscribe(c, sub))
        return false;
    if (unlikely(c->shard->gate.asks.ops != NULL) && !late_is_past_server(c) && gate_ask_subscribe(c, sub))
        return false;
    return !POINT_IS_ON(c->shard, permit_filters) || !ruling_subscribe(c, sub);
}

static bool unsubscribe_read(struct conn *c, const uint8_t *body, uint32_t n, struct subscribe *sub)
{
    struct fault f;
    if (!decode_unsubscribe(body, n, c->version, sub, &f))
        return conn_fault(c, &f);
    return conn_verdict(c) || !POINT_IS_ON(c->shard, permit_filters) || !ruling_unsubscribe(c, sub);
}

bool subscribe_decide(struct conn *c, const uint8_t *body, uint32_t n, struct buffer *verdict)
{
    struct subscribe sub;
    struct subscribe_item item;
    if (!subscribe_read(c, body, n, &sub))
        return false;
    while (subscribe_next(&sub, c->version, &item)) {
        const struct resolved_filter f = filter_resolve(c->session, FILTER_OF_CLIENT, item.filter);
        const struct filter_verdict v = filter_decide(c, &f, &item);
        verdict_put_filter(verdict, &item, v);
        if (v.denied)
            refusal_note(c, filter_mounted(c->session, &f), RC_NOT_AUTHORIZED, JOURNAL_SUBSCRIBE_DENIED,
                         v.denied);
    }
    return true;
}

bool unsubscribe_decide(struct conn *c, const uint8_t *body, uint32_t n, struct buffer *verdict)
{
    struct subscribe sub;
    struct subscribe_item item = {.qos = 0};
    if (!unsubscribe_read(c, body, n, &sub))
        return false;
    while (unsubscribe_next(&sub, &item.filter))
        verdict_put_filter(verdict, &item, unsubscribe_filter_decide(c, &item.filter));
    return true;
}

static struct cursor verdicts_of(struct conn *c)
{
    return cursor_of(conn_verdict(c) ? *conn_verdict(c) : bytes_str(""));
}

/* Returns the edge's verdict or this node's, and leaves the filter rewritten and mounted. */
static struct filter_verdict filter_authorize(struct conn *c, struct resolved_filter f,
                                              struct subscribe_item *item, struct cursor *verdicts)
{
    const struct filter_verdict v =
        conn_verdict(c) ? verdict_take_filter(verdicts, item) : filter_decide(c, &f, item);
    f.text = item->filter;
    item->filter = filter_mounted(c->session, &f);
    return v;
}

/* As filter_take(), for $history/FROM/FILTER. */
static bool reader_take(struct conn *c, const struct subscribe_item *given,
                        const struct subscribe_item *inner, uint32_t id, struct filter_verdict v,
                        struct suback *b)
{
    struct session *s = c->session;
    const bool is_new = !history_reader_find(s, given->filter);
    enum reason code = history_reader_judge(s, given, &b->text);
    if (code == RC_SUCCESS && !v.is_reader) { /* the edge has not authorized the inner filter */
        code = RC_IMPLEMENTATION_SPECIFIC;
        b->text = "The client's node has no history for persistent sessions";
    }
    if (code == RC_SUCCESS && v.denied) {
        denied_note(b, v.denied);
        return filter_refuse(c, inner->filter, b, RC_NOT_AUTHORIZED, JOURNAL_SUBSCRIBE_DENIED);
    }
    if (code == RC_SUCCESS)
        code = history_reader_add(s, given->filter, inner, id, v.grantors, b, &b->text);
    if (code >= RC_UNSPECIFIED_ERROR)
        return filter_refuse(c, given->filter, b, code, JOURNAL_SUBSCRIBE_REFUSED);
    if (is_new && session_is_persistent(s))
        undo_add(b, given->filter);
    b->codes[b->n++] = (uint8_t)code;
    return true;
}

/* An edge takes a filter for a reader's even if the session has it as an ordinary subscription. That one is
 * renewed with the grant that it has; each of its messages is still judged. */
static void verdict_correct(struct session *s, struct bytes given, struct subscribe_item *item,
                            struct filter_verdict *v)
{
    struct topic_filter f;
    const struct subscription *sub =
        topic_filter_parse(given, 0, &f) == TOPIC_OK ? session_sub_of(s, &f) : NULL;
    if (!sub)
        return;
    item->filter = given;
    *v = (struct filter_verdict){.grantors = sub->grantors};
}

/* One filter of a SUBSCRIBE. False: the connection is closing. */
static bool filter_take(struct conn *c, struct subscribe_item *item, uint32_t id, struct cursor *verdicts,
                        struct suback *b)
{
    struct session *s = c->session;
    if (item->no_local && bytes_starts(item->filter, bytes_of("$share/", 7))) /* [MQTT-3.8.3-4] */
        return conn_fail(c, RC_PROTOCOL_ERROR, "No Local on a shared subscription");
    const struct resolved_filter f = filter_resolve(s, FILTER_OF_CLIENT, item->filter);
    const struct subscribe_item given = *item;
    struct filter_verdict v = filter_authorize(c, f, item, verdicts);
    if (unlikely(v.is_reader) && !f.is_reader)
        verdict_correct(s, given.filter, item, &v);
    if (unlikely(f.is_reader || v.is_reader))
        return reader_take(c, &given, item, id, v, b);
    denied_note(b, v.denied);
    if (v.denied)
        return filter_refuse(c, item->filter, b, RC_NOT_AUTHORIZED, JOURNAL_SUBSCRIBE_DENIED);
    bool is_open =
        unlikely(item->filter.n && item->filter.p[0] == '$') && is_fresh_exclusive(s, item->filter);
    uint32_t put = session_persist(s)->subs_put;
    enum reason code = session_subscribe(s, item, id, v.grantors, &b->text);
    if (code >= RC_UNSPECIFIED_ERROR)
        return filter_refuse(c, item->filter, b, code, JOURNAL_SUBSCRIBE_REFUSED);
    if (is_open)
        exclusive_add_open(b, b->n, item->filter);
    b->codes[b->n++] = (uint8_t)code;
    b->awaits_peers |= barrier_is_due(s, item->filter);
    if (session_persist(s)->subs_put != put) {
        undo_add(b, item->filter);
        b->awaits_store = true;
    }
    return true;
}

bool on_subscribe(struct conn *c, const uint8_t *body, uint32_t n)
{
    struct subscribe sub;
    struct subscribe_item item;
    struct cursor verdicts = verdicts_of(c);
    if (!subscribe_read(c, body, n, &sub))
        return false;
    struct suback *b = suback_new(sub.count);
    while (subscribe_next(&sub, c->version, &item)) {
        if (!filter_take(c, &item, sub.subscription_id, &verdicts, b)) {
            suback_free(b);
            return false;
        }
    }
    b->awaits_store |= c->session->partition && replay_is_unstored(c);
    suback_answer(c, PACKET_SUBACK, sub.packet_id, b);
    if (c->state == CONN_OPEN && c->replay)
        replay_run(c);
    return c->state == CONN_OPEN;
}

bool on_unsubscribe(struct conn *c, const uint8_t *body, uint32_t n)
{
    struct subscribe sub;
    struct subscribe_item item = {.qos = 0};
    struct cursor verdicts = verdicts_of(c);
    struct session *s = c->session;
    if (!unsubscribe_read(c, body, n, &sub))
        return false;
    struct suback *b = suback_new(sub.count);
    while (unsubscribe_next(&sub, &item.filter)) {
        const bool was_reader = history_reader_remove(s, item.filter);
        const char *denied = (conn_verdict(c) ? verdict_take_filter(&verdicts, &item)
                                              : unsubscribe_filter_decide(c, &item.filter))
                                 .denied;
        const struct bytes filter = c->is_mounted ? filter_subscribed(s, item.filter) : item.filter;
        denied_note(b, was_reader ? NULL : denied);
        if (!was_reader && !denied)
            replay_on_unsubscribe(c, filter);
        enum reason code = was_reader ? RC_SUCCESS
                           : denied   ? RC_NOT_AUTHORIZED
                                      : session_unsubscribe(s, filter, &b->text);
        if (code == RC_NO_SUBSCRIPTION_EXISTED && conn_is_replaying(c))
            code = RC_SUCCESS;
        b->codes[b->n++] = (uint8_t)code;
        /* In a partition, messages that wait for their commit leave before the UNSUBACK. */
        b->awaits_store |= (code == RC_SUCCESS && session_is_persistent(s)) || s->partition;
    }
    replay_run(c); /* live messages that have waited for these filters leave before the UNSUBACK */
    suback_answer(c, PACKET_UNSUBACK, sub.packet_id, b);
    return c->state == CONN_OPEN;
}
