/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/kit/when.h"
#include "node/why/why.h"
#include "node/why/why_i.h"
#include "proto/topic/topic.h"
#include "node/core/conn.h"

#include <stdio.h>
#include <string.h>

static const char *number_text(char out[24], const json_t *o, const char *name)
{
    snprintf(out, 24, "%lld", (long long)json_int(o, name, 0));
    return out;
}

static uint64_t ms_of(const json_t *o, const char *name)
{
    const char *text = json_str(o, name);
    uint64_t ms = 0;
    return text && when_read(text, &ms) ? ms : 0;
}

/* Ends of the client's connections, in some time before the present one, or before the last end. */
struct ends {
    int64_t n;
    const json_t *first, *last;
};

static bool is_end_of(const struct why_case *w, const json_t *e)
{
    const char *event = json_str(e, "event"), *id = json_str(e, "clientid");
    return event && strcmp(event, "disconnected") == 0 && id && w->id && strcmp(id, w->id) == 0;
}

/* Those of which `wanted` is true. */
static struct ends ends_of(const struct why_case *w, bool (*wanted)(const char *why))
{
    struct ends ends = {0};
    uint64_t until_ms = ms_of(w->client, "since");
    for (size_t i = json_array_size(w->events); i-- > 0;) {
        const json_t *e = json_array_get(w->events, i);
        if (!is_end_of(w, e) || !wanted(why_text(e)))
            continue;
        until_ms = until_ms ? until_ms : ms_of(e, "at");
        if (ms_of(e, "at") + WHY_FIGHT_MS < until_ms)
            break;
        ends.n += json_int(e, "count", 1);
        ends.first = e;
        ends.last = ends.last ? ends.last : e;
    }
    return ends;
}

static const char *begin_of(const struct ends *ends)
{
    return json_str(ends->first, json_str(ends->first, "first_at") ? "first_at" : "at");
}

static bool is_taken_over(const char *why)
{
    return strcmp(why, conn_end_text(CONN_END_TAKEN_OVER)) == 0;
}

/* Something is wrong with the client or its network: nobody wanted it to end. */
static bool is_broken(const char *why)
{
    static const enum conn_end ends[] = {CONN_END_LOST,      CONN_END_KEEP_ALIVE, CONN_END_FAULT,
                                         CONN_END_TRANSPORT, CONN_END_EXPIRED,    CONN_END_STORE};
    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++)
        if (strcmp(why, conn_end_text(ends[i])) == 0)
            return true;
    return false;
}

json_t *why_fight(const struct why_case *w)
{
    const struct ends ends = ends_of(w, is_taken_over);
    char count[24];
    if (ends.n < WHY_FIGHT_N || !json_bool(w->client, "connected", false))
        return NULL;
    snprintf(count, sizeof count, "%lld", (long long)ends.n);
    return WHY_PARAMS("clientid", w->id, "count", count, "at", begin_of(&ends));
}

const char *why_ended(char out[WHY_REASON_N], const struct why_case *w, const json_t *end)
{
    const char *why = why_text(end);
    const json_t *cause = strcmp(why, conn_end_text(CONN_END_FAULT)) == 0    ? why_last(w, "fault", w->id)
                          : strcmp(why, conn_end_text(CONN_END_KICKED)) == 0 ? why_last(w, "revoked", w->id)
                                                                             : NULL;
    bool has_cause = cause && ms_of(cause, "at") + 1000 >= ms_of(end, "at");
    snprintf(out, WHY_REASON_N, "%s%s%s", why, has_cause ? ": " : "", has_cause ? why_text(cause) : "");
    return out;
}

/* Who comes back at once is there whenever somebody asks. */
static void of_ends(struct why_case *w)
{
    const struct ends ends = ends_of(w, is_broken);
    char reason[WHY_REASON_N], at[WHY_TIME_N], count[24];
    if (ends.n < WHY_FIGHT_N)
        return;
    snprintf(count, sizeof count, "%lld", (long long)ends.n);
    json_t *params =
        WHY_PARAMS("count", count, "at", begin_of(&ends), "reason", why_ended(reason, w, ends.last));
    why_find(w, "problem", "ENDED_OFTEN", params,
             "Its connections have broken %s times since %s, the last one so: %s.", count,
             why_at(at, params, "at"), reason);
}

/* The limit for its user or its address that the client has reached last. */
static void of_limit(struct why_case *w)
{
    const json_t *e = why_last(w, "limit_reached", w->id);
    char at[WHY_TIME_N];
    if (e)
        why_find(w, "problem", "LIMIT_REACHED", WHY_PARAMS("at", json_str(e, "at"), "reason", why_text(e)),
                 "It reached a limit at %s: %s.", why_at(at, e, "at"), why_text(e));
}

static void of_fight(struct why_case *w)
{
    json_t *params = w->topic ? why_fight(w) : NULL; /* without a topic it is the answer */
    char at[WHY_TIME_N];
    if (params)
        why_find(
            w, "problem", "FOUGHT_OVER", params,
            "Connections with its id have ended each other %s times since %s: two clients seem to use it.",
            json_str(params, "count"), why_at(at, params, "at"));
}

static void of_client(struct why_case *w)
{
    char a[24], b[24];
    const json_t *c = w->client;
    of_fight(w);
    if (json_int(c, "dropped", 0)) {
        number_text(a, c, "dropped");
        why_find(w, "problem", "DROPPED", WHY_PARAMS("count", a),
                 "%s messages to it were dropped in this session, because its queue was full or it read too "
                 "slowly.",
                 a);
    }
    if (json_int(c, "queued", 0)) {
        number_text(a, c, "queued");
        number_text(b, c, "queue_max");
        if (json_int(c, "queue_max", 0))
            why_find(w, "note", "QUEUED", WHY_PARAMS("count", a, "max", b),
                     "%s messages wait in its queue, of at most %s.", a, b);
        else
            why_find(w, "note", "QUEUED", WHY_PARAMS("count", a, "max", b), "%s messages wait in its queue.",
                     a);
    }
    if (json_bool(c, "moving", false))
        why_find(w, "note", "MOVING", NULL, "Its session is on its way between two nodes.");
    if (json_int(c, "packet_size_max", 0)) {
        number_text(a, c, "packet_size_max");
        why_find(w, "note", "PACKET_SIZE", WHY_PARAMS("bytes", a),
                 "It takes no packets of more than %s bytes.", a);
    }
    if (!json_bool(c, "may_publish", true)) {
        const char *reason = json_str(c, "publish_why");
        why_find(w, "note", "MAY_NOT_PUBLISH", WHY_PARAMS("reason", reason),
                 "It may not itself publish to the topic: %s.", reason ? reason : "");
    }
    const bool is_denied = !json_bool(c, "may_publish", true) || !json_bool(c, "may_receive", true);
    const char *attrs = json_str(c, "attributes"), *missing = json_str(c, "missing_attributes");
    if (is_denied && attrs)
        why_find(w, "note", "ATTRIBUTES", WHY_PARAMS("attributes", attrs),
                 "The ACL sees these attributes of it: %s.", attrs);
    if (is_denied && missing)
        why_find(w, "note", "ATTRIBUTES_MISSING", WHY_PARAMS("names", missing),
                 "Its login gave no value for %s. An ACL entry with a missing attribute allows nothing.",
                 missing);
    if (!json_bool(c, "connected", false) && !json_int(c, "expiry_interval", 0))
        why_find(w, "note", "NO_EXPIRY", NULL, "Its session ends with its connection.");
}

static void of_topic(struct why_case *w)
{
    const json_t *lost = why_last(w, "no_subscribers", NULL);
    char at[WHY_TIME_N];
    if (json_bool(w->state, "retained", false))
        why_find(w, "note", "RETAINED", NULL, "The topic has a retained message: who subscribes gets it.");
    if (w->topic[0] == '$')
        why_find(w, "note", "RESERVED", NULL,
                 "Clients may not publish to $SYS topics, and filters that begin with + or # do not match $ "
                 "topics.");
    if (lost)
        why_find(w, "note", "MATCHED_NOBODY",
                 WHY_PARAMS("at", json_str(lost, "at"), "node", json_str(lost, "node")),
                 "A message that matched no subscription was published at %s on %s.", why_at(at, lost, "at"),
                 json_str(lost, "node"));
}

/* ---- histories ------------------------------------------------------------------------------------ */

/* filter: $history/FROM/FILTER. */
static bool reader_has_topic(const char *filter, const char *topic)
{
    const char *from = strchr(filter, '/'), *inner = from ? strchr(from + 1, '/') : NULL;
    return topic && inner && topic_match(bytes_str(inner + 1), bytes_str(topic));
}

static void reader_findings_add(struct why_case *w, const char *name, const json_t *reader)
{
    const char *filter = json_str(reader, "filter"), *obstacle = json_str(reader, "obstacle");
    char gaps[WHY_NUMBER_N], at[WHY_TIME_N];
    snprintf(gaps, sizeof gaps, "%lld", (long long)json_int(reader, "gaps", 0));
    json_t *params = WHY_PARAMS("history", name, "filter", filter, "count", gaps, "reason", obstacle);
    if (reader_has_topic(filter, w->topic))
        w->reader = filter;
    if (json_int(reader, "gaps", 0))
        why_find(w, "problem", "HISTORY_GAP", json_incref(params),
                 "The history %s has deleted messages before %s could read them. Gaps: %s.", name, filter,
                 gaps);
    if (obstacle)
        why_find(w, "problem", "HISTORY_BLOCKED", params, "%s gets nothing from the history %s: %s.", filter,
                 name, obstacle);
    else if (json_bool(reader, "live", false))
        why_find(w, "note", "HISTORY_LIVE", params, "%s has reached the newest message of the history %s.",
                 filter, name);
    else
        why_find(w, "note", "HISTORY_BEHIND", params, "%s is still reading the past of the history %s.",
                 filter, name);
    if (json_str(reader, "position_at") && (obstacle || !json_bool(reader, "live", false)))
        why_find(w, "note", "HISTORY_POSITION",
                 WHY_PARAMS("history", name, "filter", filter, "at", json_str(reader, "position_at")),
                 "%s has read the history %s up to %s.", filter, name, why_at(at, reader, "position_at"));
}

void why_histories_find(struct why_case *w)
{
    const json_t *rows = json_object_get(w->answer, "histories");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *name = json_str(row, "name");
        if (name && json_str(row, "filter")) {
            reader_findings_add(w, name, row);
        } else if (name && w->topic) {
            why_find(w, "note", "HISTORY_RECORDS", WHY_PARAMS("history", name, "topic", w->topic),
                     "The history %s records the messages to %s.", name, w->topic);
            w->is_recorded = true;
        }
    }
}

/* ---- links between nodes -------------------------------------------------------------------------- */

/* What has become of the link from one node to another. */
struct way {
    const json_t *last; /* of its events */
    const json_t *down; /* it is down since, NULL: it is up */
    const json_t *gave; /* the other node was given up meanwhile */
    const json_t *was;  /* it was down before, until: */
    const json_t *back;
};

static const char *event_of(const json_t *e)
{
    const char *name = json_str(e, "event");
    return name ? name : "";
}

static bool is_link_event(const json_t *e)
{
    return strcmp(event_of(e), "link_down") == 0 || strcmp(event_of(e), "link_up") == 0 ||
           strcmp(event_of(e), "node_given_up") == 0;
}

/* That another connection took the place of one at once is no outage. */
static void way_on_up(struct way *way, const json_t *e)
{
    const json_t *cause = way->gave ? way->gave : way->down;
    const char *from = json_str(cause, "at"), *to = json_str(e, "at");
    if (from && to && (way->gave || strncmp(from, to, strlen("2026-01-31T12:00:00")) != 0)) {
        way->was = cause;
        way->back = e;
    }
    way->gave = way->down = NULL;
}

static struct way way_of(const struct why_case *w, const char *node, const char *peer)
{
    struct way way = {0};
    for (size_t i = 0; i < json_array_size(w->events); i++) {
        const json_t *e = json_array_get(w->events, i);
        if (!is_link_event(e) || !why_names(e, peer) || strcmp(json_str(e, "node"), node) != 0)
            continue;
        way.last = e;
        if (strcmp(event_of(e), "node_given_up") == 0)
            way.gave = e;
        else if (strcmp(event_of(e), "link_down") == 0)
            way.down = e;
        else
            way_on_up(&way, e);
    }
    return way;
}

/* e: the last event of the link; else its finding is made when that comes. */
static void of_way(struct why_case *w, const json_t *e)
{
    char at[WHY_TIME_N];
    const char *node = json_str(e, "node");
    const char *peer = json_string_value(json_array_get(json_object_get(e, "nodes"), 0));
    struct way way = way_of(w, node, peer);
    const json_t *cause = way.gave ? way.gave : way.down ? way.down : way.was;
    if (way.last != e || !cause || why_link_event_is_old(w->answer, cause))
        return;
    bool is_up = !way.gave && !way.down;
    const json_t *when = is_up ? way.back : cause;
    json_t *params =
        WHY_PARAMS("node", node, "peer", peer, "at", json_str(when, "at"), "reason", why_text(cause));
    why_at(at, when, "at");
    if (is_up)
        why_find(w, "note", "LINK_WAS_DOWN", params, "The link from %s to %s was down until %s (%s).", node,
                 peer, at, why_text(cause));
    else if (way.gave)
        why_find(w, strcmp(why_text(cause), "left") == 0 ? "note" : "problem", "GIVEN_UP", params,
                 "At %s %s gave up %s (%s): what is published there does not reach its clients.", at, node,
                 peer, why_text(cause));
    else
        why_find(w, "problem", "LINK_DOWN", params,
                 "The link from %s to %s is down since %s (%s): messages wait there, but for QoS 0 without "
                 "room.",
                 node, peer, at, why_text(cause));
}

/* Of those to the client's node, where it is known. */
static void of_links(struct why_case *w)
{
    const char *to = json_str(w->client, "node");
    size_t i;
    json_t *e;
    json_array_foreach ((json_t *)(uintptr_t)w->events, i, e) {
        if (is_link_event(e) && (!to || why_names(e, to)))
            of_way(w, e);
    }
}

static void of_lookup(struct why_case *w)
{
    size_t i;
    json_t *name;
    json_array_foreach ((json_t *)(uintptr_t)w->missing, i, name)
        why_find(w, "problem", "NODE_MISSING", WHY_PARAMS("node", json_string_value(name)),
                 "The node %s has not answered: what it knows is missing here.", json_string_value(name));
    json_array_foreach (json_object_get(w->answer, "without_journal"), i, name)
        why_find(w, "problem", "JOURNAL_OFF", WHY_PARAMS("node", json_string_value(name)),
                 "The journal of %s is off: nothing of what happened there is known.",
                 json_string_value(name));
}

void why_findings(struct why_case *w)
{
    const char *bridge_error = json_str(w->answer, "bridge_error");
    if (bridge_error)
        why_find(w, "problem", "BRIDGE_WAITS", WHY_PARAMS("reason", bridge_error),
                 "The bridge passes no messages on: %s.", bridge_error);
    if (w->id) {
        of_ends(w);
        of_limit(w);
    }
    if (w->client)
        of_client(w);
    if (w->state && w->topic)
        of_topic(w);
    of_links(w);
    of_lookup(w);
}
