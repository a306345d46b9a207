/* SPDX-License-Identifier: Apache-2.0 */
#include "node/notify/tracker.h"

#include "node/notify/problems.h"
#include "node/notify/receipts.h"
#include "proto/base/check.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum {
    UNLINKED_MS = 20000,          /* by then, the cluster has declared a crashed node dead */
    SETTLE_DELAYS = 6,            /* a node that has started needs some time to raise its alarms again */
    FLEET_SETTLE_MS = 75000,      /* devices_failing may need over a minute for that (decision 159) */
    FLAP_WINDOW_MS = 3600 * 1000, /* a problem that returns this soon has flapped */
    FLAPS_MAX = 4,                /* each flap makes the end wait four times as long */
};

struct track {
    struct list link;
    char *key;
    json_t *problem; /* as last seen */
    json_t *owed;    /* the problem whose beginning is due, also if it has ended since; or NULL */
    bool is_end_due;
    bool was_excused; /* by a node that was away */
    int64_t since_ms, seen_ms, since_wall_ms;
    int64_t present_ms;    /* when a node last reported the problem, or 0 */
    int64_t receipt_at_ms; /* identifies the receipt with which the track was last compared */
};

struct tracker {
    char *hook;
    struct list tracks;
};

struct tracker *tracker_new(const char *hook)
{
    struct tracker *t = mem_alloc(sizeof *t);
    t->hook = mem_text(hook);
    list_init(&t->tracks);
    return t;
}

static void track_free(struct track *k)
{
    list_del(&k->link);
    json_decref(k->problem);
    json_decref(k->owed);
    free(k->key);
    free(k);
}

void tracker_free(struct tracker *t)
{
    list_each_safe (l, &t->tracks)
        track_free(container_of(l, struct track, link));
    free(t->hook);
    free(t);
}

static void track_ensure(struct tracker *t, const struct tracker_view *v, const char *key, json_t *problem)
{
    list_each (l, &t->tracks)
        if (strcmp(container_of(l, struct track, link)->key, key) == 0)
            return;
    struct track *k = mem_alloc(sizeof *k);
    *k = (struct track){.key = mem_text(key),
                        .problem = json_incref(problem),
                        .since_ms = v->now_ms,
                        .since_wall_ms = v->wall_ms};
    list_push(&t->tracks, &k->link);
}

static void problem_keep(json_t **place, json_t *problem)
{
    json_incref(problem);
    json_decref(*place);
    *place = problem;
}

/* ---- nodes that are away ---- */

/* `since` is a value of tracker_view.nodes. A node that the cluster has forgotten has none. */
static bool is_unsettled(const struct tracker_view *v, const json_t *since)
{
    return since &&
           (json_is_false(since) || v->now_ms - json_integer_value(since) < SETTLE_DELAYS * v->delay_ms);
}

/* The loss of the quorum is a problem of its own, unless one node alone has caused it. */
static bool is_excused(const struct tracker_view *v, enum problem_class class)
{
    uint32_t missing = 0, unsettled = 0;
    const char *name;
    json_t *since;
    json_object_foreach (v->nodes, name, since) {
        missing += json_is_false(since);
        unsettled += is_unsettled(v, since);
    }
    return class == PROBLEM_NO_QUORUM ? missing == 1 : class == PROBLEM_CONSEQUENCE && unsettled;
}

static bool awaits_devices(const struct tracker_view *v, const struct track *k, const json_t *since)
{
    const int64_t back_ms = json_integer_value(since);
    return problem_has_kind(k->problem, "devices_failing") && back_ms > k->present_ms &&
           v->now_ms - back_ms < FLEET_SETTLE_MS;
}

/* Only a node that had the problem can say that it has ended. */
static bool has_witness(const struct tracker_view *v, const struct track *k)
{
    const json_t *nodes = json_object_get(k->problem, "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *since = json_object_get(v->nodes, json_string_value(json_array_get(nodes, i)));
        if (!is_unsettled(v, since) && !awaits_devices(v, k, since))
            return true;
    }
    return !json_array_size(nodes);
}

/* ---- beginnings and ends ---- */

static int64_t begin_wait_ms(const struct track *k, const struct tracker_view *v)
{
    const enum problem_class class = problem_class_of(k->problem);
    if (class == PROBLEM_NODE_STOPPED || (class == PROBLEM_CONSEQUENCE && k->was_excused))
        return v->restart_ms;
    return class == PROBLEM_NODE_UNLINKED && v->delay_ms < UNLINKED_MS ? UNLINKED_MS : v->delay_ms;
}

static int flaps_of(const json_t *receipt)
{
    const uint64_t flaps = (uint64_t)json_int(receipt, "flaps", 0);
    return flaps < FLAPS_MAX ? (int)flaps : FLAPS_MAX;
}

static void track_on_present(struct track *k, const struct tracker_view *v, json_t *problem,
                             const json_t *receipt)
{
    const enum problem_class class = problem_class_of(problem), before = problem_class_of(k->problem);
    const bool has_excuse = is_excused(v, class);
    if (has_excuse || (before == PROBLEM_NODE_STOPPED && class != before))
        k->since_ms = v->now_ms;
    k->was_excused |= has_excuse;
    k->seen_ms = k->present_ms = v->now_ms;
    k->is_end_due = false;
    problem_keep(&k->problem, problem);
    const bool is_news = !receipt_is_firing(receipt) ||
                         problem_rank(problem) > problem_rank(json_object_get(receipt, "problem"));
    if (is_news && v->now_ms - k->since_ms >= begin_wait_ms(k, v))
        problem_keep(&k->owed, problem);
}

/* A track outlasts a short gap, so an alarm that flickers counts as one that lasts. */
static void track_on_absent(struct track *k, const struct tracker_view *v, const json_t *receipt)
{
    if (receipt_is_firing(receipt)) {
        const int64_t damped_ms = v->delay_ms << 2 * flaps_of(receipt);
        k->seen_ms = has_witness(v, k) ? k->seen_ms : v->now_ms;
        k->is_end_due = v->now_ms - k->seen_ms >= (damped_ms < FLAP_WINDOW_MS ? damped_ms : FLAP_WINDOW_MS);
    } else if (!k->owed && v->now_ms - k->seen_ms >= v->delay_ms) {
        track_free(k);
    }
}

static void track_observe(struct track *k, const struct tracker_view *v, const json_t *receipt)
{
    json_t *problem = json_object_get(v->problems, k->key);
    if (k->receipt_at_ms != receipt_at_ms(receipt)) { /* its sender may have had a newer view */
        k->receipt_at_ms = receipt_at_ms(receipt);
        k->since_ms = v->now_ms;
        k->seen_ms = receipt_is_firing(receipt) ? v->now_ms : v->now_ms - v->delay_ms;
        k->since_wall_ms = v->wall_ms;
        problem_keep(&k->owed, NULL);
    }
    if (problem)
        track_on_present(k, v, problem, receipt);
    else
        track_on_absent(k, v, receipt);
}

void tracker_observe(struct tracker *t, const struct tracker_view *v)
{
    const char *key;
    json_t *problem;
    json_object_foreach (v->problems, key, problem)
        track_ensure(t, v, key, problem);
    for (size_t i = 0; i < json_array_size(v->receipts); i++) {
        const json_t *r = json_array_get(v->receipts, i);
        if (receipt_is_firing(r) && strcmp(json_str(r, "hook"), t->hook) == 0)
            track_ensure(t, v, json_str(r, "key"), json_object_get(r, "problem"));
    }
    list_each_safe (l, &t->tracks) {
        struct track *k = container_of(l, struct track, link);
        track_observe(k, v, receipt_find(v->receipts, t->hook, k->key));
    }
}

void tracker_on_stall(struct tracker *t, int64_t stalled_ms)
{
    list_each (l, &t->tracks) {
        struct track *k = container_of(l, struct track, link);
        k->since_ms += stalled_ms;
        k->seen_ms += stalled_ms;
    }
}

/* ---- what is due ---- */

static bool track_is_due(const struct tracker *t, const struct track *k, const json_t *receipts)
{
    return (k->owed || k->is_end_due) &&
           k->receipt_at_ms == receipt_at_ms(receipt_find(receipts, t->hook, k->key));
}

uint32_t tracker_due_count(const struct tracker *t, const json_t *receipts)
{
    uint32_t n = 0;
    list_each (l, &t->tracks)
        n += track_is_due(t, container_of(l, struct track, link), receipts);
    return n;
}

static json_t *notification_make(const struct tracker *t, const struct track *k, const json_t *last,
                                 int64_t wall_ms)
{
    const bool is_new = !receipt_is_firing(last);
    const bool has_flapped = last && wall_ms - receipt_at_ms(last) < FLAP_WINDOW_MS;
    const json_int_t since_ms = is_new ? k->since_wall_ms : json_int(last, "since_ms", 0);
    const json_int_t at_ms = wall_ms > receipt_at_ms(last) ? wall_ms : receipt_at_ms(last) + 1;
    return json_pack("{ss ss ss sO sb sI sI si}", "kind", RECEIPT_KIND, "hook", t->hook, "key", k->key,
                     "problem", k->owed ? k->owed : json_object_get(last, "problem"), "firing",
                     k->owed != NULL, "since_ms", since_ms, "at_ms", at_ms, "flaps",
                     is_new && !has_flapped ? 0 : flaps_of(last) + is_new);
}

json_t *tracker_next(struct tracker *t, const json_t *receipts, int64_t wall_ms)
{
    list_each (l, &t->tracks) {
        struct track *k = container_of(l, struct track, link);
        if (!track_is_due(t, k, receipts))
            continue;
        list_del(&k->link);
        list_push(&t->tracks, &k->link);
        return notification_make(t, k, receipt_find(receipts, t->hook, k->key), wall_ms);
    }
    return NULL;
}
