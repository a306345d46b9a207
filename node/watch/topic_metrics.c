/* SPDX-License-Identifier: Apache-2.0 */
#include "node/watch/topic_metrics.h"
#include "node/core/clock/own_time.h"

#include "node/core/publication.h"
#include "node/kit/expand.h"
#include "node/core/shard_i.h"
#include "node/watch/topic_tally.h"
#include "node/watch/topic_watch.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

/* Of a shard. */
struct topic_metrics {
    struct ptrtab all;
    struct topic_metric *first;
    struct topic_loans loans;
};

static struct topic_metrics *metrics_of(const struct shard *sh)
{
    return sh->points.state[FEATURE_TOPIC_METRICS];
}

static uint32_t hash_of(const struct shard *sh, struct bytes topic)
{
    return (uint32_t)hash_bytes(topic.p, topic.n, sh->node->conf.seed);
}

static struct topic_metric *find(const struct shard *sh, struct bytes topic)
{
    uint32_t h = hash_of(sh, topic), at = 0;
    struct ptrslots *slots = ptrtab_slots(&metrics_of(sh)->all);
    struct topic_metric *m;
    while ((m = ptrslots_probe(slots, h, &at))) {
        if (bytes_eq(bytes_of(m->topic, m->topic_n), topic))
            return m;
    }
    return NULL;
}

/* ---- counting ------------------------------------------------------------------------------------- */

static void on_taken(struct shard *sh, const struct told_publish_taken *t)
{
    struct topic_metric *m = find(sh, t->publish->m.topic);
    if (m)
        m->in[t->publish->m.qos]++;
}

static void on_delivered(struct shard *sh, const struct told_delivered *t)
{
    struct topic_metric *m = find(sh, t->message->m.topic);
    if (m)
        m->out[t->qos]++;
}

static void on_routed(struct shard *sh, const struct told_routed *t)
{
    struct topic_metric *m = t->message->receivers ? NULL : find(sh, t->message->m.topic);
    if (m)
        m->dropped++;
}

static enum answer on_publish(struct shard *sh, struct told_publish *t)
{
    const struct topic_loans *loans = topic_metrics_loans(sh);
    if (loans->tally)
        topic_tally_count(sh, loans->tally, &t->message->m);
    topic_watch_offer(sh, loans->watches, t->message);
    return ANSWER_GO_ON;
}

/* While there are none a message pays nothing for it. */
void topic_metrics_listen(struct shard *sh)
{
    const struct topic_loans *loans = topic_metrics_loans(sh);
    bool is_on = metrics_of(sh)->all.n > 0;
    points_on_publish(sh, FEATURE_TOPIC_METRICS, loans->tally || loans->watches ? on_publish : NULL);
    points_on_publish_taken(sh, FEATURE_TOPIC_METRICS, is_on ? on_taken : NULL);
    points_on_delivered(sh, FEATURE_TOPIC_METRICS, is_on ? on_delivered : NULL);
    points_on_routed(sh, FEATURE_TOPIC_METRICS, is_on ? on_routed : NULL);
}

/* ---- which there are ------------------------------------------------------------------------------ */

static void reset(const struct shard *sh, struct topic_metric *m)
{
    memset(m->in, 0, sizeof m->in);
    memset(m->out, 0, sizeof m->out);
    m->dropped = 0;
    m->since_ms = own_time_clock(sh);
}

bool topic_metrics_register(struct shard *sh, struct bytes topic, const char **why)
{
    struct topic_metrics *t = metrics_of(sh);
    struct topic_metric *m = find(sh, topic), **last = &t->first;
    enum topic_verdict v = topic_name_check(topic, 0);
    if (m) {
        reset(sh, m);
        return true;
    }
    if (v != TOPIC_OK || t->all.n >= TOPIC_METRICS_MAX) {
        *why = v != TOPIC_OK ? topic_verdict_text(v) : "as many topics as are possible are there already";
        return false;
    }
    m = mem_zalloc(sizeof *m + topic.n);
    m->hash = hash_of(sh, topic);
    m->topic_n = (uint16_t)topic.n;
    bytes_put(m->topic, topic);
    reset(sh, m);
    while (*last)
        last = &(*last)->next;
    *last = m;
    ptrtab_add(&t->all, m);
    topic_metrics_listen(sh);
    return true;
}

bool topic_metrics_unregister(struct shard *sh, struct bytes topic)
{
    struct topic_metrics *t = metrics_of(sh);
    struct topic_metric *m = find(sh, topic), **at = &t->first;
    if (!m)
        return false;
    while (*at != m)
        at = &(*at)->next;
    *at = m->next;
    ptrtab_del(&t->all, m);
    topic_metrics_listen(sh);
    free(m);
    return true;
}

const struct topic_metric *topic_metrics_first(const struct shard *sh)
{
    return metrics_of(sh)->first;
}

void topic_metrics_load(struct shard *sh, const char *topics)
{
    struct bytes topic;
    const char *why;
    for (size_t at = 0; topics && rule_next(topics, &at, &topic);)
        topic_metrics_register(sh, topic, &why);
}

bool topic_metrics_check(const char *topics, char *why, size_t n)
{
    struct bytes topic;
    uint32_t count = 0;
    for (size_t at = 0; rule_next(topics, &at, &topic); count++) {
        enum topic_verdict v = topic_name_check(topic, 0);
        if (v == TOPIC_OK)
            continue;
        snprintf(why, n, "%.*s: %s", (int)topic.n, (const char *)topic.p, topic_verdict_text(v));
        return false;
    }
    snprintf(why, n, "at most %d topics", TOPIC_METRICS_MAX);
    return count <= TOPIC_METRICS_MAX;
}

/* ---- with the shard ------------------------------------------------------------------------------- */

static bool list_has(const char *list, struct bytes what)
{
    struct bytes one;
    for (size_t at = 0; list && rule_next(list, &at, &one);)
        if (bytes_eq(one, what))
            return true;
    return false;
}

/* Topics that stay go on counting; those that somebody registered by hand are not the configuration's. */
static void follow(struct shard *sh, const char *before, const char *after)
{
    struct bytes topic;
    const char *why;
    for (size_t at = 0; before && rule_next(before, &at, &topic);)
        if (!list_has(after, topic))
            topic_metrics_unregister(sh, topic);
    for (size_t at = 0; after && rule_next(after, &at, &topic);)
        if (!list_has(before, topic) && !topic_metrics_register(sh, topic, &why))
            LOG(sh->node->conf.log, LOG_WARNING, "topic_metrics not registered topic=\"%.*s\" why=\"%s\"",
                (int)topic.n, (const char *)topic.p, why);
}

static void on_settings(struct shard *sh, const struct told_settings *t)
{
    const char *before = t->before->topic_metrics, *after = sh->settings->topic_metrics;
    if (strcmp(before ? before : "", after ? after : "") != 0)
        follow(sh, before, after);
}

static void on_end(struct shard *sh, const struct told_end *end)
{
    struct topic_metrics *t = metrics_of(sh);
    (void)end;
    while (t->first) {
        struct topic_metric *m = t->first;
        t->first = m->next;
        free(m);
    }
    ptrtab_fini(&t->all);
    free(t);
}

struct topic_loans *topic_metrics_loans(const struct shard *sh)
{
    return &metrics_of(sh)->loans;
}

void topic_metrics_attach(struct shard *sh)
{
    struct topic_metrics *t = mem_zalloc(sizeof *t);
    ptrtab_init(&t->all, offsetof(struct topic_metric, hash), NULL);
    sh->points.state[FEATURE_TOPIC_METRICS] = t;
    points_on_settings(sh, FEATURE_TOPIC_METRICS, on_settings);
    points_on_end(sh, FEATURE_TOPIC_METRICS, on_end);
    topic_metrics_load(sh, sh->settings->topic_metrics);
}
