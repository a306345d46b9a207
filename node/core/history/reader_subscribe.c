/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/history/reader_subscribe.h"

#include "node/core/clock/own_time.h"
#include "node/core/history/reader_count.h"
#include "node/core/history/reader_filter.h"
#include "node/core/history/reader_run.h"
#include "node/core/history/reader_store.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "node/core/session/session_tenant.h"
#include "node/core/subscribe.h"

#include <stdio.h>

/* So long after its CONNECT, a client that names a position says where it had stopped. Later it wants a
 * replay. */
enum { RESUBSCRIBE_MS = 10000 };

static const char not_shared[] = "A history cannot be read by a shared or exclusive subscription";

static enum reason reader_refuse(const char **out, enum reason code, const char *text)
{
    *out = text;
    return code;
}

enum reason history_reader_judge(const struct session *s, const struct subscribe_item *item,
                                 const char **text)
{
    struct history_from from;
    if (!client_id_is_history(item->filter))
        return reader_refuse(text, RC_TOPIC_FILTER_INVALID, not_shared);
    const struct reader_filter f = reader_filter_split(item->filter);
    const char *fault = f.inner.n ? history_from_parse(f.from, &from)
                                  : "Expected $history/FROM/FILTER, as in $history/1h/plant/#";
    if (fault)
        return reader_refuse(text, RC_TOPIC_FILTER_INVALID, fault);
    if (!session_may_read_histories(s))
        return reader_refuse(text, RC_IMPLEMENTATION_SPECIFIC, READER_NEEDS_UPGRADE);
    if (session_is_persistent(s) && item->filter.n > UINT16_MAX - READER_ROW_PREFIX_N)
        return reader_refuse(text, RC_TOPIC_FILTER_INVALID, "The filter is too long");
    if (item->no_local)
        return reader_refuse(text, RC_IMPLEMENTATION_SPECIFIC, "A history cannot be read with No Local");
    return RC_SUCCESS;
}

/* What a subscription asks for. */
struct reader_wish {
    struct bytes subscribed, filter;
    struct history_from from;
    const char *name;
};

static const struct settings *settings_of_session(const struct session *s)
{
    return s->conn ? s->conn->settings : s->shard->settings;
}

/* Counts a new reader against all limits. Returns NULL, or which limit refuses it. An offline session's
 * reader gets no counter. */
static const char *reader_admit(struct session *s, const struct reader_wish *w, uint64_t **count)
{
    const uint32_t max = settings_of_session(s)->subscriptions_max;
    if (max && session_subscriptions_count(s) >= max)
        return "The session has as many subscriptions as are allowed";
    *count = s->conn ? history_reader_count(s->shard->node, bytes_str(w->name), session_tenant(s)) : NULL;
    if (s->conn && !*count)
        return history_reader_count_refusal(session_tenant(s));
    struct told_subscribe t = {.session = s,
                               .item = &(struct subscribe_item){.filter = w->filter},
                               .text = "This node refuses it",
                               .is_reader = true};
    if (!POINT_IS_ON(s->shard, subscribe) || points_ask_subscribe(s->shard, &t) != ANSWER_REFUSED)
        return NULL;
    history_reader_uncount(*count);
    return t.text;
}

/* A client that saves its own position or time names a new one at each connect, and would collect readers.
 * The same text stands for another filter after a change of the mountpoint. */
static struct history_reader *replaced_find(const struct session *s, const struct reader_wish *w)
{
    struct history_reader *r = history_readers_of(s);
    while (r && !bytes_eq(r->subscribed, w->subscribed) &&
           !(r->is_persistent && history_from_is_absolute(w->from) && bytes_eq(r->query.filter, w->filter)))
        r = r->next;
    return r;
}

/* Whether a resumed reader has already begun to send this connection what the subscription asks for. */
static bool reader_has_begun(const struct history_reader *r, const struct reader_wish *w)
{
    return w->from.kind == HISTORY_FROM_POSITION && r->conn && r->resumed_after &&
           r->conn->shard->now_ms < r->connected_ms + RESUBSCRIBE_MS &&
           bytes_eq(r->query.filter, w->filter) && r->resumed_after <= w->from.value &&
           w->from.value <= r->queued.from.value;
}

static void reader_inherit(struct history_reader *r, struct history_reader *old)
{
    memcpy(r->name, old->name, sizeof r->name);
    r->number = old->number;
    r->queued = old->queued;
    buffer_fini(&r->unacked.all);
    r->unacked = old->unacked;
    memset(&old->unacked, 0, sizeof old->unacked);
}

/* Ends the readers that r replaces. r is the newest of its session. */
static void replaced_end(struct history_reader *r, const struct reader_wish *w)
{
    for (struct history_reader *old; (old = replaced_find(r->session, w)) != r;) {
        if (reader_has_begun(old, w))
            reader_inherit(r, old);
        history_reader_end(old);
    }
}

/* Returns a FROM that means the same at any later time. */
static struct history_from from_fix(const struct shard *sh, struct history_from from)
{
    const uint64_t now_ms = own_time_clock(sh);
    if (from.kind == HISTORY_FROM_AGE)
        return (struct history_from){HISTORY_FROM_TIME, from.value < now_ms ? now_ms - from.value : 0, 0};
    if (from.kind == HISTORY_FROM_TIME && from.value > now_ms)
        from.value = now_ms;
    return from;
}

/* NULL: a limit refuses it, and *text says which. */
static struct history_reader *reader_begin(struct session *s, const struct reader_wish *w, struct suback *b,
                                           const char **text)
{
    uint64_t *count = NULL;
    const char *refusal = replaced_find(s, w) ? NULL : reader_admit(s, w, &count);
    if (refusal) {
        *text = refusal;
        return NULL;
    }
    struct history_reader *r = history_reader_new(s, w->subscribed, w->filter);
    snprintf(r->name, sizeof r->name, "%s", w->name);
    r->count = count;
    r->is_persistent = session_is_persistent(s);
    r->queued.from = from_fix(s->shard, w->from);
    r->queued.last_match = w->from.kind == HISTORY_FROM_POSITION ? w->from.value : 0;
    replaced_end(r, w);
    if (b) {
        r->suback.packet = b;
        r->suback.index = b->n;
        b->awaits_readers = true;
    }
    if (s->conn) /* while a SUBACK waits, the history's own clock says what a time means */
        history_reader_connect(r, b && w->from.kind != HISTORY_FROM_POSITION ? w->from : r->queued.from);
    return r;
}

enum reason history_reader_add(struct session *s, struct bytes subscribed, const struct subscribe_item *inner,
                               uint32_t subscription_id, uint8_t grantors, struct suback *b,
                               const char **text)
{
    struct topic_filter f;
    const enum reason code = filter_judge(s, inner->filter, &f, text);
    if (code != RC_SUCCESS)
        return code;
    if (f.group.n)
        return reader_refuse(text, RC_TOPIC_FILTER_INVALID, not_shared);
    struct history_reader *r = history_reader_find(s, subscribed);
    if (r && r->is_persistent && !bytes_eq(r->query.filter, f.filter))
        r = NULL;
    const struct history_definition *d = history_reader_definition(s, r ? r->name : "", f.filter);
    if (!d)
        return reader_refuse(text, RC_TOPIC_FILTER_INVALID, "No history covers this filter");
    if (history_denial(d, s))
        return reader_refuse(text, RC_NOT_AUTHORIZED, history_denial(d, s));
    struct reader_wish wish = {.subscribed = subscribed, .filter = f.filter, .name = d->name};
    CHECK(!history_from_parse(reader_filter_split(subscribed).from, &wish.from));
    r = r ? r : reader_begin(s, &wish, b, text);
    if (!r)
        return RC_QUOTA_EXCEEDED;
    const uint8_t qos = inner->qos && settings_of_session(s)->qos_max;
    const bool is_as_before = r->subscription_id == subscription_id && r->qos == qos &&
                              r->grantors == grantors && r->retain_as_published == inner->retain_as_published;
    r->subscription_id = subscription_id;
    r->qos = qos;
    r->retain_as_published = inner->retain_as_published;
    r->grantors = grantors;
    s->grantors |= grantors & GRANTOR_ANY;
    if (r->is_persistent && !(is_as_before && persist_has_batch(session_persist(s), r->stored.batch))) {
        history_reader_store(r);
        r->stored.batch = session_persist(s)->batch;
        if (b)
            b->awaits_store = true;
    }
    return (enum reason)qos;
}

/* Whether the session reads this filter from a later position or time, which its client has saved since. */
static bool wish_is_superseded(const struct session *s, const struct reader_wish *w)
{
    for (const struct history_reader *r = history_readers_of(s); r; r = r->next) {
        const struct history_from from = history_reader_from(r);
        if (bytes_eq(r->query.filter, w->filter) && from.kind == w->from.kind && from.value > w->from.value)
            return true;
    }
    return false;
}

void history_reader_import(struct session *s, const struct record_sub *record)
{
    struct history_reader *r = history_reader_restore(s, record);
    if (!r)
        return;
    struct reader_wish w = {r->subscribed, r->query.filter, history_reader_from(r), r->name};
    if (history_from_is_absolute(w.from)) {
        if (wish_is_superseded(s, &w)) {
            history_reader_free(r);
            return;
        }
        w.from = r->queued.from;
        replaced_end(r, &w);
    }
    history_reader_store(r);
    if (s->conn)
        history_reader_connect(r, r->queued.from);
}

void history_readers_hold(struct conn *c, const struct suback *b, struct pending *hold)
{
    for (struct history_reader *r = history_readers_of(c->session); r; r = r->next)
        if (r->suback.packet == b)
            r->suback.hold = pending_ref(hold);
}
