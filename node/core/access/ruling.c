/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/ruling.h"

#include "node/core/access/gate.h"
#include "node/core/conn_i.h"
#include "node/core/publication.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"

static enum ruling changed(struct conn *c, struct publish *p, const struct match **match)
{
    enum topic_verdict verdict = TOPIC_OK;
    const char *why;
    *match = subs_match(&c->shard->subs, p->m.topic, &verdict);
    enum reason code =
        publication_judge(c->settings, &p->m, publication_topic(c->settings, *match, verdict), &why);
    CHECK(code == RC_SUCCESS); /* the feature has looked at what it changes */
    return RULING_ALLOWED;
}

enum ruling ruling_publish(struct conn *c, struct publish *p, const struct match **match)
{
    struct shard *sh = c->shard;
    struct told_permit t = {.conn = c, .publish = p, .match = *match, .code = RC_NOT_AUTHORIZED};
    enum topic_verdict verdict;
    switch (points_ask_permit(sh, &t)) {
    case ANSWER_LATER:
        return RULING_LATER;
    case ANSWER_REFUSED:
        if (t.ends) {
            conn_fail(c, t.code, t.text);
            return RULING_FAULT;
        }
        sh->gate.ruling = (struct gate_ruling){t.code, t.text};
        return RULING_DENIED;
    case ANSWER_CHANGED:
        return changed(c, p, match);
    case ANSWER_GO_ON:
        break;
    }
    *match = subs_match(&sh->subs, p->m.topic, &verdict); /* it may have been looked for elsewhere */
    return t.is_taken ? RULING_TAKEN : t.is_granted ? RULING_ALLOWED : RULING_NONE;
}

bool ruling_subscribe(struct conn *c, const struct subscribe *sub)
{
    struct told_permit_filters t = {.conn = c, .subscribe = sub};
    return points_ask_permit_filters(c->shard, &t) == ANSWER_LATER;
}

bool ruling_unsubscribe(struct conn *c, const struct subscribe *sub)
{
    struct told_permit_filters t = {.conn = c, .subscribe = sub, .is_end = true};
    return points_ask_permit_filters(c->shard, &t) == ANSWER_LATER;
}

const char *ruling_unsubscribe_filter(struct conn *c, struct bytes *filter)
{
    struct subscribe_item item = {.filter = *filter};
    struct told_permit_filter t = {.conn = c, .item = &item};
    if (points_ask_permit_filter(c->shard, &t) == ANSWER_REFUSED)
        return t.text;
    *filter = item.filter;
    return NULL;
}

const char *ruling_filter(struct conn *c, const struct resolved_filter *f, struct subscribe_item *item,
                          uint8_t *grantors)
{
    struct shard *sh = c->shard;
    struct told_permit_filter t = {.conn = c, .item = item};
    if (POINT_IS_ON(sh, permit_filter)) {
        if (points_ask_permit_filter(sh, &t) == ANSWER_REFUSED)
            return t.text;
        *grantors = t.grantors;
        if (t.is_settled)
            return NULL;
    }
    return unlikely(sh->gate.acl != NULL) ? gate_subscribe(sh, c->session, f, item->qos, grantors) : NULL;
}
