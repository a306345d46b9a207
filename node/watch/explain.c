/* SPDX-License-Identifier: Apache-2.0 */
#include "node/watch/explain.h"
#include "node/core/access/client_attrs.h"
#include "node/core/access/gate.h"
#include "node/core/clock/own_time.h"

#include "node/core/mount.h"
#include "node/core/publish_out.h"
#include "node/core/retain/retained.h"
#include "node/core/retain/retained_scan.h"
#include "node/core/queue/long_queue.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "node/core/subscribe.h"
#include "proto/base/mem.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

enum { NEAR_SUBS_MAX = 1000, STEPS_MAX = 20000 };

/* ---- what matches --------------------------------------------------------------------------------- */

typedef void route_fn(void *ctx, const struct route *r, const struct sublist *subscribers);

/* Calls fn for each route that the topic matches and that has subscribers in the table, shared ones too. */
static void each_route(struct subs *table, struct bytes topic, route_fn *fn, void *ctx)
{
    struct routes *t = table->routes;
    struct route_list *found = &table->found;
    routes_match(t, topic, routes_hash(t, topic), found);
    for (uint32_t i = 0; i < found->n; i++)
        for (const struct route *r = found->v[i]; r; r = routes_shared_next(t, r))
            if (subs_list(table, r->id)->n)
                fn(ctx, r, subs_list(table, r->id));
}

/* ---- a client ------------------------------------------------------------------------------------- */

struct client_walk {
    struct session *s;
    struct explain_client *out;
    struct inspect_buf *subs;
};

static void client_route(void *ctx, const struct route *r, const struct sublist *subscribers)
{
    (void)subscribers;
    struct client_walk *w = ctx;
    const struct subscription *sub = session_sub_find(w->s, r);
    if (sub && w->out->matching_n++ < EXPLAIN_SUBS_MAX)
        inspect_sub_put(w->subs, sub);
}

static struct bytes lower(uint8_t *buf, struct bytes b)
{
    for (size_t i = 0; i < b.n; i++)
        buf[i] = (uint8_t)tolower(b.p[i]);
    return bytes_of(buf, b.n);
}

static struct bytes without_slashes(struct bytes b)
{
    size_t from = b.n > 1 && b.p[0] == '/', to = b.n;
    if (to > from + 1 && b.p[to - 1] == '/')
        to--;
    return bytes_of(b.p + from, to - from);
}

/* How nearly the filter matches the topic, both of at most EXPLAIN_NEAR_MAX bytes; it does not quite. */
static enum explain_near near_of(struct bytes filter, struct bytes topic)
{
    uint8_t f[EXPLAIN_NEAR_MAX], t[EXPLAIN_NEAR_MAX];
    bool is_wild = filter.p[0] == '+' || filter.p[0] == '#';
    if (topic.p[0] == '$' && is_wild)
        return NEAR_DOLLAR;
    if (topic_match(lower(f, filter), lower(t, topic)))
        return NEAR_CASE;
    return topic_match(without_slashes(filter), without_slashes(topic)) ? NEAR_SLASH : NEAR_NONE;
}

static void find_near(const struct session *s, struct bytes topic, struct explain_client *out)
{
    uint32_t n = s->subs_n < NEAR_SUBS_MAX ? s->subs_n : NEAR_SUBS_MAX;
    for (uint32_t i = 0; i < n && topic.n <= EXPLAIN_NEAR_MAX && !out->near; i++) {
        struct bytes filter = route_filter(s->subs[i]->route);
        if (!filter.n || filter.n > EXPLAIN_NEAR_MAX)
            continue;
        const struct bytes seen = mount_off(s->mount, filter);
        out->near = seen.n < filter.n && topic_match(seen, topic) ? NEAR_MOUNTPOINT : near_of(filter, topic);
        out->near_n = (uint16_t)filter.n;
        bytes_put(out->near_filter, filter);
    }
}

static void rights(struct shard *sh, struct session *s, struct bytes topic, struct explain_client *out)
{
    const char *receive = gate_explain(sh, s, ACL_SUBSCRIBE, topic);
    const char *publish = gate_explain(sh, s, ACL_PUBLISH, topic);
    out->may_receive = !receive;
    out->may_publish = !publish;
    snprintf(out->receive_why, sizeof out->receive_why, "%s", receive ? receive : "");
    snprintf(out->publish_why, sizeof out->publish_why, "%s", publish ? publish : "");
}

static void attr_append(char *list, size_t size, struct bytes name, struct bytes value)
{
    const size_t n = strlen(list);
    snprintf(list + n, size - n, "%s%.*s%s%.*s", n ? ", " : "", (int)name.n, (const char *)name.p,
             value.n ? "=" : "", (int)value.n, (const char *)value.p);
}

static void attrs_describe(const struct session *s, struct explain_client *out)
{
    struct bytes attrs = session_attrs(s), templates = session_attr_templates(s);
    for (struct attr t; attrs_next(&templates, &t);)
        if (!attrs_find(attrs, t.name).p)
            attr_append(out->missing_attrs, sizeof out->missing_attrs, t.name, bytes_str(""));
    for (struct attr a; attrs_next(&attrs, &a);)
        attr_append(out->attrs, sizeof out->attrs, a.name, a.value);
}

static void state_of(const struct shard *sh, const struct session *s, struct explain_client *out)
{
    const struct settings *set = sh->settings;
    const struct bytes node = inspect_node_of(s);
    snprintf(out->node, sizeof out->node, "%.*s", (int)node.n, (const char *)node.p);
    out->is_there = true;
    out->is_connected = s->conn != NULL;
    out->is_slow = s->conn && !conn_has_room(s->conn);
    out->keeps_qos0 = set->queue_qos0;
    out->upgrades_qos = set->upgrade_qos;
    out->clean_start = s->clean_start;
    out->version = s->version;
    out->since_ms = own_time_shown(sh->node, s->since_ms);
    const bool is_bridge = client_id_is_bridge(session_id(s));
    out->queue_max = is_bridge ? set->bridge_queue_len_max : set->queue_len_max;
    out->queue_bytes_max = is_bridge ? set->bridge_queue_bytes_max : set->queue_bytes_max;
    out->inflight_max = s->inflight_max;
    out->dropped = s->dropped;
    out->expiry_s = s->expiry_s;
    out->subs_n = session_subscriptions_count(s);
    if (s->q) {
        out->queued = s->q->queued;
        out->queued_bytes = s->q->queued_bytes;
        out->inflight = s->q->inflight;
        out->queue_max = is_bridge ? out->queue_max : long_queue_len_max(s);
    }
    if (s->conn) {
        out->packet_size_max = s->conn->packet_size_max;
        memcpy(out->address, s->conn->peer.address, sizeof s->conn->peer.address);
        out->address[sizeof out->address - 1] = 0;
    }
}

void explain_client(struct shard *sh, struct bytes client_id, struct bytes topic, struct explain_client *out,
                    struct inspect_buf *subs)
{
    struct session *s = session_find_any(sh, client_id);
    *out = (struct explain_client){.may_receive = true, .may_publish = true};
    if (!s)
        return;
    state_of(sh, s, out);
    if (!topic.n)
        return;
    each_route(session_subs(s), topic, client_route, &(struct client_walk){s, out, subs});
    if (!out->matching_n)
        find_near(s, topic, out);
    rights(sh, s, topic, out);
    attrs_describe(s, out);
}

/* ---- a topic -------------------------------------------------------------------------------------- */

struct topic_walk {
    struct explain_topic *out;
    struct inspect_buf *subs;
    uint32_t steps;
};

static void topic_route(void *ctx, const struct route *r, const struct sublist *l)
{
    struct topic_walk *w = ctx;
    struct subscription *const *v = sublist_items(l);
    bool is_shared = route_is_shared(r);
    uint64_t online = is_shared ? l->online : 0, histories = 0;
    for (uint32_t i = 0; i < l->n && !is_shared && w->steps < STEPS_MAX; i++, w->steps++) {
        online += v[i]->session->conn != NULL;
        histories += v[i]->session->is_history;
    }
    *(is_shared ? &w->out->members : &w->out->sessions) += l->n - histories;
    *(is_shared ? &w->out->members_connected : &w->out->connected) += online;
    for (uint32_t i = 0; i < l->n && w->out->listed < EXPLAIN_SUBS_MAX; i++) {
        if (v[i]->session->is_history)
            continue;
        inspect_sub_put(w->subs, v[i]);
        w->out->listed++;
    }
}

void explain_topic(struct shard *sh, struct bytes topic, struct explain_topic *out, struct inspect_buf *subs)
{
    struct topic_walk w = {.out = out, .subs = subs};
    for (uint32_t table = 0; table < SHARD_SUBS_TABLES; table++)
        if (shard_subs(sh, table))
            each_route(shard_subs(sh, table), topic, topic_route, &w);
}

struct retained_look {
    uint64_t wall_ms;
    bool is_there;
};

static void retained_one(void *ctx, struct bytes key, struct bytes record)
{
    struct retained_look *look = ctx;
    struct message_in m;
    uint64_t origin;
    (void)key;
    look->is_there =
        msg_record_view(record, look->wall_ms, &m, &origin) && !(m.has_expiry && m.expiry_s == 0);
}

bool explain_retained(struct shard *sh, struct bytes topic)
{
    struct retained_look look = {.wall_ms = sh->wall_ms};
    retained_get(sh, topic, retained_one, &look);
    return look.is_there;
}
