/* SPDX-License-Identifier: Apache-2.0 */
#include "node/change/rewrite.h"

#include "node/kit/expand.h"
#include "node/kit/pattern.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

struct rule {
    unsigned actions; /* bits of enum rewrite_action */
    struct bytes source;
    struct bytes dest;
    struct pattern *pattern;
};

struct rewrite {
    char *text; /* a copy, of which the rules have views */
    struct rule *rules;
    uint32_t n;
    uint8_t out[2 * EXPAND_BYTES_MAX]; /* what stays in front, and what is made */
};

/* Views of text, but for the pattern. */
static bool rule_parse(struct bytes text, struct rule *r, char *why, size_t n)
{
    struct topic_filter f;
    struct bytes action = rule_word(&text);
    r->source = rule_word(&text);
    struct bytes expression = rule_word(&text);
    r->dest = rule_word(&text);
    r->actions = bytes_eq(action, bytes_str("publish"))     ? REWRITE_PUBLISH
                 : bytes_eq(action, bytes_str("subscribe")) ? REWRITE_SUBSCRIBE
                 : bytes_eq(action, bytes_str("all"))       ? REWRITE_PUBLISH | REWRITE_SUBSCRIBE
                                                            : 0;
    if (!r->actions || r->dest.n == 0 || text.n) {
        snprintf(why, n, "a rewrite is: publish|subscribe|all FILTER EXPRESSION TOPIC");
        return false;
    }
    enum topic_verdict v = topic_filter_parse(r->source, 0, &f);
    if (v != TOPIC_OK || f.group.n) {
        snprintf(why, n, "%.*s: %s", (int)r->source.n, (const char *)r->source.p,
                 v != TOPIC_OK ? topic_verdict_text(v) : "the filter stands without $share");
        return false;
    }
    r->pattern = pattern_new(expression, why, n);
    const char *fault =
        r->pattern ? topic_template_judge(r->dest, PLACEHOLDERS_OF_REWRITE, pattern_groups_count(r->pattern))
                   : NULL;
    if (r->pattern && r->actions == REWRITE_PUBLISH &&
        (memchr(r->dest.p, '#', r->dest.n) || memchr(r->dest.p, '+', r->dest.n)))
        fault = "has a wildcard, and nobody can publish to such a topic";
    if (!fault)
        return r->pattern != NULL;
    snprintf(why, n, "%.*s %s", (int)r->dest.n, (const char *)r->dest.p, fault);
    pattern_free(r->pattern);
    return false;
}

bool rewrite_check(const char *text, char *why, size_t n)
{
    char what[200];
    struct bytes rule;
    struct rule r;
    size_t at = 0;
    for (unsigned number = 1; rule_next(text, &at, &rule); number++) {
        if (!rule_parse(rule, &r, what, sizeof what)) {
            snprintf(why, n, "rewrite %u: %s", number, what);
            return false;
        }
        pattern_free(r.pattern);
    }
    return true;
}

struct rewrite *rewrite_new(const char *text)
{
    struct bytes rule;
    char why[200];
    if (!text || !rule_next(text, &(size_t){0}, &rule))
        return NULL;
    struct rewrite *out = mem_zalloc(sizeof *out);
    out->text = mem_text(text);
    for (size_t at = 0; rule_next(out->text, &at, &rule);) {
        out->rules = mem_realloc(out->rules, (out->n + 1) * sizeof *out->rules);
        CHECK(rule_parse(rule, &out->rules[out->n], why, sizeof why));
        out->n++;
    }
    return out;
}

void rewrite_free(struct rewrite *r)
{
    if (!r)
        return;
    for (uint32_t i = 0; i < r->n; i++)
        pattern_free(r->rules[i].pattern);
    free(r->rules);
    free(r->text);
    free(r);
}

static bool is_well_formed(enum rewrite_action action, struct bytes topic)
{
    struct topic_filter f;
    return action == REWRITE_PUBLISH ? topic_name_check(topic, 0) == TOPIC_OK
                                     : topic_filter_parse(topic, 0, &f) == TOPIC_OK;
}

/* The first rule that is about the topic, if it is a topic at all. */
static const struct rule *rule_find(const struct rewrite *r, enum rewrite_action action, struct bytes name)
{
    for (uint32_t i = 0; i < r->n; i++) {
        if ((r->rules[i].actions & action) && topic_match(r->rules[i].source, name))
            return &r->rules[i];
    }
    return NULL;
}

struct bytes rewrite_topic(struct rewrite *r, enum rewrite_action action, struct bytes topic,
                           struct bytes client_id, struct bytes username)
{
    struct topic_filter f = {.filter = topic};
    struct bytes groups[EXPAND_GROUPS];
    struct expand_names names = {.client = {.client_id = client_id, .username = username},
                                 .kinds = PLACEHOLDERS_OF_REWRITE,
                                 .groups = groups};
    uint32_t n;
    if (action == REWRITE_SUBSCRIBE && topic_filter_parse(topic, 0, &f) != TOPIC_OK)
        return topic;
    const struct rule *rule = rule_find(r, action, f.filter);
    if (!rule || pattern_groups(rule->pattern, f.filter, groups, EXPAND_GROUPS) != PATTERN_YES)
        return topic;
    uint32_t lead = topic.n - f.filter.n;
    bytes_put(r->out, bytes_of(topic.p, lead));
    if (!topic_expand(rule->dest, &names, r->out + lead, &n))
        return topic;
    struct bytes made = bytes_of(r->out, lead + n);
    return is_well_formed(action, made) ? made : topic;
}

/* ---- on a shard ------------------------------------------------------------------------------------ */

static enum answer on_topic(struct shard *sh, struct told_topic *t)
{
    struct bytes before = t->topic;
    enum rewrite_action action = t->kind == TOLD_FILTER ? REWRITE_SUBSCRIBE : REWRITE_PUBLISH;
    t->topic = rewrite_topic(sh->points.state[FEATURE_REWRITE], action, t->topic, t->client_id, t->username);
    return t->topic.p == before.p ? ANSWER_GO_ON : ANSWER_CHANGED;
}

static void follow(struct shard *sh)
{
    struct rewrite *r = rewrite_new(sh->settings->rewrite_rules);
    rewrite_free(sh->points.state[FEATURE_REWRITE]);
    sh->points.state[FEATURE_REWRITE] = r;
    points_on_topic(sh, FEATURE_REWRITE, r ? on_topic : NULL);
}

static void on_settings(struct shard *sh, const struct told_settings *t)
{
    const char *before = t->before->rewrite_rules, *after = sh->settings->rewrite_rules;
    if (strcmp(before ? before : "", after ? after : "") != 0)
        follow(sh);
}

static void on_end(struct shard *sh, const struct told_end *t)
{
    (void)t;
    rewrite_free(sh->points.state[FEATURE_REWRITE]);
}

void rewrite_attach(struct shard *sh)
{
    points_on_settings(sh, FEATURE_REWRITE, on_settings);
    points_on_end(sh, FEATURE_REWRITE, on_end);
    follow(sh);
}
