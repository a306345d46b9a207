/* SPDX-License-Identifier: Apache-2.0 */
#include "node/user_sources/source_peers.h"

#include "node/admin/fan.h"
#include "node/admin/kit/json.h"
#include "node/admin/routes.h"
#include "node/io/access/authn.h"
#include "node/io/sources/relay.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

extern const struct api_route api_routes_user_sources[];

enum {
    /* Each node hears from a source at least every four seconds. So an answer that is this much newer than
     * the last one here has come after this node's outage began. */
    NEWER_MS = 5000,
    STEADY_MS = 4000, /* for so long, the nodes must say otherwise before the verdict changes */
    TAGS_PER_REQUEST = 4096,
};

struct source_peers {
    struct api *api;
    struct api_call *listing; /* of the sources of all nodes, in flight; NULL: none */
    json_t *listed;           /* its last answer; NULL while this node reaches all its sources */
    struct relay *relay;
    struct event *relay_event;
    uint32_t relay_failures; /* each makes the next request go to another node */
    bool has_gap;
    struct source_gap gap;
    uint64_t differs_since_ms; /* the nodes contradict `has_gap`; 0: they do not */
};

/* ---- who reaches a source ------------------------------------------------------------------------- */

/* A node of an earlier release does not say. */
static bool source_row_is_reachable(const json_t *row)
{
    return json_bool(row, "reachable", false);
}

static const json_t *source_row_find(const json_t *rows, struct bytes node, struct bytes source)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (bytes_eq(json_bytes(row, "node"), node) && bytes_eq(json_bytes(row, "name"), source))
            return row;
    }
    return NULL;
}

/* Returns the name of a source that only `node` reaches, or NULL. That node must also reach every source that
 * this one reaches, so two nodes never leave their clients to each other. */
static const char *source_missed_find(const json_t *own, const json_t *rows, struct bytes node)
{
    const char *missed = NULL;
    for (size_t i = 0; i < json_array_size(own); i++) {
        const json_t *here = json_array_get(own, i),
                     *there = source_row_find(rows, node, json_bytes(here, "name"));
        if (source_row_is_reachable(here) && !source_row_is_reachable(there))
            return NULL;
        if (!source_row_is_reachable(here) && source_row_is_reachable(there) &&
            json_int(there, "silent_ms", 0) < json_int(here, "silent_ms", INT64_MAX) - NEWER_MS)
            missed = json_str(here, "name");
    }
    return missed;
}

/* `rows` are those of GET /user_sources, or NULL if this node reaches all its sources. */
static void gap_judge(struct source_peers *p, const json_t *rows)
{
    json_t *own = rows ? authn_sources_list(p->api->env->conf.authn) : NULL;
    const uint64_t now_ms = mono_ms();
    const char *missed = NULL;
    json_decref(p->listed);
    p->listed = json_deep_copy(rows);
    for (size_t i = 0; !missed && i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (json_str(row, "node") && json_bool(row, "node_ready", false))
            missed = source_missed_find(own, rows, json_bytes(row, "node"));
        if (missed) {
            snprintf(p->gap.source, sizeof p->gap.source, "%s", missed);
            snprintf(p->gap.node, sizeof p->gap.node, "%s", json_str(row, "node"));
        }
    }
    if (p->differs_since_ms && now_ms >= p->differs_since_ms + STEADY_MS)
        p->has_gap = missed != NULL;
    if (p->has_gap == (missed != NULL))
        p->differs_since_ms = 0;
    else if (!p->differs_since_ms)
        p->differs_since_ms = now_ms;
    json_decref(own);
}

static void on_sources_listed(void *arg, const json_t *missing)
{
    struct source_peers *p = arg;
    (void)missing;
    gap_judge(p, p->listing->answer);
    api_call_free(p->listing);
    p->listing = NULL;
}

static void gap_check(struct source_peers *p)
{
    json_t *own = authn_sources_list(p->api->env->conf.authn);
    bool reaches_all = true;
    for (size_t i = 0; i < json_array_size(own); i++)
        reaches_all &= source_row_is_reachable(json_array_get(own, i));
    json_decref(own);
    if (reaches_all) {
        gap_judge(p, NULL);
    } else if (!p->listing) {
        p->listing = api_call_new(p->api, &api_routes_user_sources[0]);
        fan_run(p->listing, on_sources_listed, p);
    }
}

const struct source_gap *source_peers_gap(const struct source_peers *p)
{
    return p->has_gap ? &p->gap : NULL;
}

/* ---- queries of a node that does not reach a source ----------------------------------------------- */

/* Returns the name of another node that reaches the source, or NULL. */
static const char *relay_node_find(const struct source_peers *p, struct bytes source)
{
    const size_t n = json_array_size(p->listed);
    for (size_t i = 0; i < n; i++) {
        const json_t *row = json_array_get(p->listed, (p->relay_failures + i) % n);
        if (source_row_is_reachable(row) && bytes_eq(json_bytes(row, "name"), source))
            return json_str(row, "node");
    }
    return NULL;
}

static void on_relayed(void *arg, enum err e, struct bytes answer)
{
    struct source_peers *p = arg;
    p->relay_failures += e != OK || !answer.n;
    relay_answer(p->relay, e == OK ? answer : bytes_of(NULL, 0));
}

static void on_relay_request(evutil_socket_t fd, short what, void *arg)
{
    struct source_peers *p = arg;
    json_t *request = relay_take(p->relay);
    (void)fd, (void)what;
    if (!request)
        return;
    const char *node = relay_node_find(p, json_bytes(request, RELAY_KEY));
    size_t n;
    char *text = json_text(request, &n);
    if (node)
        peers_ask(p->api->peers, node, bytes_of(text, n), PEERS_REPEATABLE, on_relayed, p);
    else
        relay_answer(p->relay, bytes_of(NULL, 0));
    free(text);
    json_decref(request);
}

struct relayed_query {
    struct authn *authn;
    json_t *request;
    char *answer; /* NULL: there are no rows to give */
    size_t answer_n;
    void (*done)(void *arg, struct bytes answer);
    void *arg;
};

static void relayed_query_run(void *arg)
{
    struct relayed_query *q = arg;
    json_t *answer = authn_sources_serve(q->authn, q->request);
    q->answer = answer ? json_text(answer, &q->answer_n) : NULL;
    json_decref(answer);
}

static void relayed_query_end(void *arg)
{
    struct relayed_query *q = arg;
    q->done(q->arg, bytes_of(q->answer ? q->answer : "", q->answer_n));
    json_decref(q->request);
    free(q->answer);
    free(q);
}

static void relayed_query_start(struct source_peers *p, const json_t *request,
                                void (*done)(void *arg, struct bytes answer), void *arg)
{
    struct relayed_query *q = mem_alloc(sizeof *q);
    *q = (struct relayed_query){
        .authn = p->api->env->conf.authn, .request = json_deep_copy(request), .done = done, .arg = arg};
    if (!offload_run(p->api->trials, relayed_query_run, relayed_query_end, q))
        relayed_query_end(q);
}

/* ---- rows that have changed ----------------------------------------------------------------------- */

static void on_changes_told(void *arg, enum err e, struct bytes answer)
{
    (void)arg, (void)e, (void)answer;
}

/* Takes the tags. */
static void tags_send(struct source_peers *p, json_t *tags)
{
    json_t *nodes = fan_others(p->api->env), *request = json_pack("{so}", "changed_rows", tags);
    size_t n;
    char *text = json_text(request, &n);
    for (size_t i = 0; i < json_array_size(nodes); i++)
        peers_ask(p->api->peers, json_string_value(json_array_get(nodes, i)), bytes_of(text, n),
                  PEERS_REPEATABLE, on_changes_told, NULL);
    free(text);
    json_decref(request);
    json_decref(nodes);
}

static void changes_tell(struct source_peers *p)
{
    json_t *all = authn_sources_changes_take(p->api->env->conf.authn);
    for (size_t at = 0; p->api->peers && at < json_array_size(all);) {
        json_t *tags = json_array();
        while (at < json_array_size(all) && json_array_size(tags) < TAGS_PER_REQUEST)
            json_array_append(tags, json_array_get(all, at++));
        tags_send(p, tags);
    }
    json_decref(all);
}

/* ---- the callers ---------------------------------------------------------------------------------- */

bool source_peers_serve(struct source_peers *p, const json_t *request,
                        void (*done)(void *arg, struct bytes answer), void *arg)
{
    const json_t *tags = json_object_get(request, "changed_rows");
    if (json_str(request, RELAY_KEY)) {
        relayed_query_start(p, request, done, arg);
        return true;
    }
    if (!tags)
        return false;
    authn_sources_forget(p->api->env->conf.authn, tags);
    done(arg, bytes_str("{}"));
    return true;
}

void source_peers_tick(struct source_peers *p)
{
    changes_tell(p);
    if (p->api->peers)
        gap_check(p);
}

struct source_peers *source_peers_new(struct api *api)
{
    struct source_peers *p = mem_zalloc(sizeof *p);
    p->api = api;
    p->relay = authn_sources_relay(api->env->conf.authn);
    p->relay_event =
        event_new(api->env->base, relay_open(p->relay), EV_READ | EV_PERSIST, on_relay_request, p);
    CHECK(p->relay_event && event_add(p->relay_event, NULL) == 0);
    return p;
}

void source_peers_free(struct source_peers *p)
{
    event_free(p->relay_event);
    relay_close(p->relay);
    json_decref(p->listed);
    free(p);
}
