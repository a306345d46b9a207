/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/subscribe.h"

#include "node/core/access/tenant.h"
#include "node/core/backlog/member.h"
#include "node/core/conn.h"
#include "node/core/exclusive.h"
#include "node/core/history/reader_run.h"
#include "node/core/partition/broadcast.h"
#include "node/core/partition/tunnel/state.h"
#include "node/core/retain/retained.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"

void suback_undo(struct session *s, struct suback *b, enum reason code)
{
    struct cursor at = cursor_of(b->undo);
    struct bytes filter;
    const char *text;
    b->text = "The store could not write; nothing was changed for good";
    for (uint32_t i = 0; i < b->n; i++) {
        if (b->codes[i] < RC_UNSPECIFIED_ERROR)
            b->codes[i] = (uint8_t)code;
    }
    while (cursor_lenbytes(&at, &filter))
        if (!history_reader_remove(s, filter))
            session_unsubscribe(s, filter, &text);
}

/* ---- one filter ----------------------------------------------------------------------------------- */

enum reason filter_judge(const struct session *s, struct bytes text, struct topic_filter *f, const char **why)
{
    const struct settings *set = s->conn ? s->conn->settings : s->shard->settings;
    enum topic_verdict v = topic_filter_parse(text, set->topic_levels_max, f);
    if (v != TOPIC_OK) { /* [MQTT-4.7.1-1, MQTT-4.8.2-1] */
        *why = topic_verdict_text(v);
        return RC_TOPIC_FILTER_INVALID;
    }
    if (f->has_wildcard && !set->wildcard_available) {
        *why = "Wildcard subscriptions are not available";
        return RC_WILDCARD_SUBSCRIPTIONS_NOT_SUPPORTED;
    }
    bool is_exclusive = topic_group_is_exclusive(f->group);
    if (is_exclusive && !set->exclusive_available) {
        *why = "Exclusive subscriptions are not available";
        return RC_TOPIC_FILTER_INVALID;
    }
    if (f->group.n && !is_exclusive && !set->shared_available) {
        *why = "Shared subscriptions are not available";
        return RC_SHARED_SUBSCRIPTIONS_NOT_SUPPORTED;
    }
    return RC_SUCCESS;
}

/* A new one; NULL: it would be one too many, *text says where. */
static struct subscription *subscription_begin(struct session *s, const struct settings *set,
                                               const struct topic_filter *f, const char **text)
{
    if (set->subscriptions_max && session_subscriptions_count(s) >= set->subscriptions_max) {
        *text = "The session has as many subscriptions as are allowed";
        return NULL;
    }
    if (!topic_group_is_exclusive(f->group))
        return session_sub_add(s, f);
    struct subscription *sub = exclusive_is_taken(s, f, NULL) ? NULL : session_sub_add(s, f);
    if (sub && !exclusive_is_taken(s, f, sub)) /* another shard may have been at it as well */
        return sub;
    if (sub)
        session_sub_del(s, sub);
    COUNT(s->shard, EXCLUSIVE_REFUSED);
    *text = "Another client has this exclusive subscription";
    return NULL;
}

static enum reason __attribute__((cold, noinline))
features_ask(struct session *s, struct subscribe_item *item, const char **text)
{
    struct told_subscribe t = {
        .session = s, .item = item, .code = RC_NOT_AUTHORIZED, .text = "This node refuses it"};
    if (points_ask_subscribe(s->shard, &t) != ANSWER_REFUSED)
        return RC_SUCCESS;
    *text = t.text;
    return t.code;
}

uint32_t session_subscriptions_count(const struct session *s)
{
    return s->subs_n + (unlikely(s->has_readers) ? history_readers_count(s) : 0);
}

/* Would its record be the one that was written last? */
static bool is_as_before(const struct subscription *sub, const struct subscription *before)
{
    return sub->id == before->id && sub->qos == before->qos &&
           sub->retain_handling == before->retain_handling && sub->no_local == before->no_local &&
           sub->retain_as_published == before->retain_as_published && sub->grantors == before->grantors;
}

enum reason session_subscribe(struct session *s, struct subscribe_item *item, uint32_t id, uint8_t grantors,
                              const char **text)
{
    struct topic_filter f;
    const struct settings *set = s->conn ? s->conn->settings : s->shard->settings;
    enum reason code = POINT_IS_ON(s->shard, subscribe) ? features_ask(s, item, text) : RC_SUCCESS;
    if (code == RC_SUCCESS)
        code = filter_judge(s, item->filter, &f, text);
    if (code != RC_SUCCESS)
        return code;
    if (tenant_excludes(s, f.filter)) {
        *text = "The filter is outside the tenant's mountpoint";
        return RC_NOT_AUTHORIZED;
    }
    broadcasts_catch_up(s);
    struct subscription *sub = session_sub_of(s, &f);
    bool existed = sub != NULL;
    if (!existed) {
        sub = subscription_begin(s, set, &f, text);
        if (!sub)
            return RC_QUOTA_EXCEEDED;
    }
    const struct subscription before = *sub;
    subscription_grant(sub, grantors);
    sub->id = id; /* an existing subscription takes the new options [MQTT-3.8.4-3] */
    sub->qos = item->qos < set->qos_max ? item->qos : set->qos_max; /* [MQTT-3.2.2-10] */
    sub->retain_handling = item->retain_handling;
    if (s->conn && f.group.n)
        member_begin(sub);
    /* A bridge has both sides publish to each other what the other side published. */
    bool is_bridge = s->conn && s->conn->is_bridge;
    sub->no_local = item->no_local || (is_bridge && !f.group.n); /* [MQTT-3.8.3-4] */
    sub->retain_as_published = item->retain_as_published || is_bridge;
    if (session_is_persistent(s) && !(is_as_before(sub, &before) && persist_has_sub(sub)))
        persist_sub(sub);
    bool replay = item->retain_handling == 0 ||
                  (item->retain_handling == 1 &&
                   (!existed || (s->conn && conn_is_replaying(s->conn)))); /* [MQTT-3.3.1-9, -10, -11] */
    if (replay && (!f.group.n || topic_group_is_exclusive(f.group)) && s->conn && set->retain_available)
        replay_add(s->conn, sub);
    TELL(s->shard, subscribed, .session = s, .sub = sub, .filter = item->filter, .is_new = !existed);
    return (enum reason)sub->qos;
}

void subscription_end(struct session *s, struct subscription *sub)
{
    broadcasts_catch_up(s);
    replay_del(sub);
    if (session_is_persistent(s))
        persist_sub_end(sub);
    if (s->conn && route_is_shared(sub->route))
        member_retire(sub);
    session_sub_del(s, sub);
}

enum reason session_unsubscribe(struct session *s, struct bytes filter, const char **text)
{
    struct topic_filter f;
    enum topic_verdict v = topic_filter_parse(filter, 0, &f);
    if (v != TOPIC_OK) {
        *text = topic_verdict_text(v);
        return RC_TOPIC_FILTER_INVALID;
    }
    struct subscription *sub = session_sub_of(s, &f);
    if (!sub)
        return RC_NO_SUBSCRIPTION_EXISTED;
    subscription_end(s, sub);
    TELL(s->shard, unsubscribed, .session = s, .filter = filter);
    return RC_SUCCESS;
}
