/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/session.h"
#include "node/plugins/hooks/plugins_i.h"

#include "node/core/access/gate_i.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Plugin calls for SUBSCRIBE and UNSUBSCRIBE: one call for each filter. */

/* Authorizes a filter that is decided without plugins, and keeps the result: the authorization server's
 * answer is gone when the packet is processed again. */
static void filter_authorize(struct shard *sh, struct conn *c, const struct resolved_filter *f, unsigned qos,
                             struct deferred_item *it)
{
    const char *denied = sh->gate.acl ? gate_subscribe(sh, c->session, f, qos, &it->grantors) : NULL;
    it->is_settled = true;
    it->denied = denied ? mem_text(denied) : NULL;
}

/* Returns the part of a valid filter that plugins see. As in Mosquitto, it includes $share/GROUP/. */
static struct bytes filter_visible(struct bytes whole)
{
    struct topic_filter f;
    CHECK(topic_filter_parse(whole, 0, &f) == TOPIC_OK);
    return bytes_starts(whole, bytes_str("$share/")) ? whole : f.filter;
}

static void subscribe_call(struct shard *sh, struct deferred_packet *h, uint32_t i,
                           const struct subscribe_item *item, bool allows)
{
    uint8_t options = (uint8_t)(item->qos | item->no_local << 2 | item->retain_as_published << 3 |
                                item->retain_handling << 4);
    deferred_call(sh, h, i,
                  &(struct plugin_request){
                      .events = plugins_state(sh)->registration->events & SUBSCRIBE_EVENTS,
                      .access = PLUGIN_SUBSCRIBE,
                      .client = plugin_client_of(h->late.conn),
                      .m = {.topic = filter_visible(item->filter), .qos = options},
                  },
                  allows);
}

static void subscribe_inspect(struct shard *sh, struct deferred_packet *h,
                              const struct told_permit_filters *t)
{
    struct conn *c = t->conn;
    struct subscribe at = *t->subscribe;
    struct subscribe_item item;
    for (uint32_t i = 0; i < h->n && subscribe_next(&at, c->version, &item); i++) {
        const struct resolved_filter f = filter_resolve(c->session, FILTER_OF_CLIENT, item.filter);
        item.filter = f.text;
        if (!f.topics.n)
            continue;
        struct gate_standing stands = gate_stands_filter(sh, c->session, item.qos, &f);
        if (stands.is_open)
            subscribe_call(sh, h, i, &item, stands.allows);
        else
            filter_authorize(sh, c, &f, item.qos, &h->items[i]);
    }
}

/* The ACL does not cover UNSUBSCRIBE, so it is allowed unless a plugin denies it. */
static void unsubscribe_inspect(struct shard *sh, struct deferred_packet *h,
                                const struct told_permit_filters *t)
{
    struct subscribe at = *t->subscribe;
    struct subscribe_item item = {.qos = 0};
    for (uint32_t i = 0; i < h->n && unsubscribe_next(&at, &item.filter); i++) {
        const struct resolved_filter f = filter_resolve(t->conn->session, FILTER_OF_CLIENT, item.filter);
        if (f.topics.n)
            deferred_call(sh, h, i,
                          &(struct plugin_request){
                              .events = plugins_state(sh)->registration->events & UNSUBSCRIBE_EVENTS,
                              .access = PLUGIN_UNSUBSCRIBE,
                              .client = plugin_client_of(t->conn),
                              .m = {.topic = filter_visible(f.is_reader ? item.filter : f.text)},
                          },
                          true);
    }
}

enum answer plugins_on_filters(struct shard *sh, struct told_permit_filters *t)
{
    struct conn *c = t->conn;
    struct plugins_state *state = plugins_state(sh);
    if (deferred_take(state, late_take(c)))
        return ANSWER_GO_ON;
    if (!(state->registration->events & (t->is_end ? UNSUBSCRIBE_EVENTS : SUBSCRIBE_EVENTS)))
        return ANSWER_GO_ON;
    struct deferred_packet *h = deferred_new(t->subscribe->count, false);
    h->late.conn = c;
    if (t->is_end)
        unsubscribe_inspect(sh, h, t);
    else
        subscribe_inspect(sh, h, t);
    if (h->left) {
        late_hold(c, &h->late);
        return ANSWER_LATER;
    }
    state->last = h;
    return ANSWER_GO_ON;
}

/* A plugin may only narrow the options: lower the QoS, or set No Local. */
static void options_apply(struct subscribe_item *item, uint8_t options)
{
    if ((options & 3) < item->qos)
        item->qos = options & 3;
    item->no_local |= options >> 2 & 1;
}

/* Replaces the part of the filter that plugins see. The core validates the result like any other filter. */
static void filter_replace(struct deferred_packet *h, struct subscribe_item *item, struct bytes filter)
{
    struct bytes prefix = bytes_of(item->filter.p, item->filter.n - filter_visible(item->filter).n);
    free(h->rewritten);
    h->rewritten = mem_alloc(prefix.n + filter.n + 1);
    uint8_t *end = bytes_put(bytes_put(h->rewritten, prefix), filter);
    item->filter = bytes_of(h->rewritten, (size_t)(end - h->rewritten));
}

enum answer plugins_on_filter(struct shard *sh, struct told_permit_filter *t)
{
    struct deferred_packet *h = plugins_state(sh)->last;
    if (!h) /* no plugin is registered for this kind of packet */
        return ANSWER_GO_ON;
    CHECK(h->at < h->n);
    struct deferred_item *it = &h->items[h->at++];
    const struct plugin_call *call = it->call;
    t->text = it->denied;
    t->is_settled = it->is_settled;
    t->grantors = it->grantors;
    if (it->denied)
        return ANSWER_REFUSED;
    if (!call || call->verdict == PLUGIN_IGNORE)
        return ANSWER_GO_ON;
    t->text = call->text;
    if (call->verdict != PLUGIN_ALLOW)
        return ANSWER_REFUSED;
    if (call->changed & PLUGIN_CHANGED_QOS)
        options_apply(t->item, call->q.m.qos);
    t->is_settled = true;
    t->grantors = GRANTOR_PLUGIN;
    if (call->changed & PLUGIN_CHANGED_TOPIC)
        filter_replace(h, t->item, call->q.m.topic);
    return ANSWER_GO_ON;
}
