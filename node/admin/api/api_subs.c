/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api/columns.h"
#include "node/admin/api/subject.h"
#include "node/admin/api/subs_wait.h"
#include "node/admin/kit/act.h"
#include "node/admin/kit/ask.h"
#include "node/admin/routes.h"
#include "node/admin/walk.h"
#include "proto/base/mem.h"
#include "proto/topic/topic.h"

#include <stdlib.h>

/* Subscriptions, of one client or of all, and the filters of the route table. */

/* ---- all of them ---------------------------------------------------------------------------------- */

static bool group_is(const char *wanted, const struct inspect_sub *s)
{
    return !wanted || (s->group_n && walk_is(wanted, inspect_sub_group(s)));
}

/* match_topic: filters that a message of this topic would go to. */
static bool topic_is(const json_t *q, const struct inspect_sub *s)
{
    const char *exact = json_str(q, "topic"), *name = json_str(q, "match_topic");
    if (name && !topic_match(inspect_sub_filter(s), bytes_str(name)))
        return false;
    const struct bytes filter = json_bytes(q, "matched_by");
    if (filter.n && !topic_match(filter, inspect_sub_filter(s)))
        return false;
    if (!exact)
        return true;
    json_t *text = subject_topic(s);
    bool is_it = strcmp(json_string_value(text), exact) == 0;
    json_decref(text);
    return is_it;
}

static bool is_found(struct bytes search, const struct inspect_sub *s)
{
    struct text scratch = {0};
    bool is = search_finds(search, inspect_sub_client_id(s)) ||
              search_finds(search, subject_topic_text(s, &scratch));
    text_fini(&scratch);
    return is;
}

static bool has_any(const json_t *query, const char *const names[])
{
    while (*names && !json_object_get(query, *names))
        names++;
    return *names != NULL;
}

/* Begins a walk whose `filter` is the query if that has more conditions than `search`. */
static void subs_walk_begin(struct api_call *c, const struct walk_kind *kind)
{
    static const char *const conditions[] = {"clientid",    "qos",        "durable", "share_group", "topic",
                                             "match_topic", "matched_by", "node",    "tenant",      NULL};
    walk_begin(c, kind, WALK_SOME);
    ((struct walk *)c->state)->filter = has_any(c->query, conditions) ? c->query : NULL;
}

static bool sub_matches(const struct walk *w, const void *record)
{
    const struct inspect_sub *s = record;
    const json_t *q = w->filter;
    if (!is_found(w->search, s))
        return false;
    if (!q)
        return true;
    return walk_is(json_str(q, "node"), inspect_sub_node(s)) &&
           walk_is(json_str(q, "clientid"), inspect_sub_client_id(s)) &&
           walk_is(json_str(q, "tenant"), inspect_sub_tenant(s)) && json_int(q, "qos", s->qos) == s->qos &&
           json_bool(q, "durable", s->is_durable) == s->is_durable &&
           group_is(json_str(q, "share_group"), s) && topic_is(q, s);
}

static json_t *sub_row(const struct api_call *c, const void *record)
{
    (void)c;
    return subject_subscription(record);
}

static void subs_piece(struct shard *sh, void *arg)
{
    struct walk *w = arg;
    w->result = inspect_subs(sh, &w->sub_place, &w->buf);
}

static const struct walk_kind all_subs = {
    .piece = subs_piece, .matches = sub_matches, .rows = {subscription_columns, sub_row}};

static void list(struct api_call *c)
{
    const struct bytes filter = json_bytes(c->query, "matched_by");
    const enum topic_verdict verdict =
        filter.n ? topic_filter_parse(filter, 0, &(struct topic_filter){0}) : TOPIC_OK;
    if (verdict != TOPIC_OK)
        api_fail(c, 400, "BAD_REQUEST", "matched_by: %s", topic_verdict_text(verdict));
    else
        subs_walk_begin(c, &all_subs);
}

/* ---- filters -------------------------------------------------------------------------------------- */

/* Each node tells of those that it has subscribers for. */
static bool topic_matches(const struct walk *w, const void *record)
{
    const struct inspect_sub *s = record;
    return s->peer == INSPECT_HERE && is_found(w->search, s) && (!w->filter || topic_is(w->filter, s));
}

static json_t *topic_row(const struct api_call *c, const void *record)
{
    json_t *o = json_object();
    json_put(o, "topic", subject_topic(record));
    json_put(o, "node", json_of_str(api_node_name(c)));
    return o;
}

static void topics_piece(struct shard *sh, void *arg)
{
    struct walk *w = arg;
    w->result = inspect_topics(sh, &w->place, &w->buf);
}

static const struct walk_kind topics = {.piece = topics_piece,
                                        .is_of_node = true,
                                        .matches = topic_matches,
                                        .rows = {subscription_columns, topic_row}};

static void list_topics(struct api_call *c)
{
    subs_walk_begin(c, &topics);
}

/* ---- of one client -------------------------------------------------------------------------------- */

struct session_subs {
    struct bytes client_id;
    uint32_t place;
    enum inspect result;
    struct inspect_buf buf;
    json_t *rows;
};

static void session_subs_free(void *state)
{
    struct session_subs *x = state;
    inspect_buf_fini(&x->buf);
    json_decref(x->rows);
    free(x);
}

static void session_subs_call(struct shard *sh, void *arg)
{
    struct session_subs *x = arg;
    x->result = inspect_session_subs(sh, x->client_id, &x->place, &x->buf);
}

static void not_found(struct api_call *c)
{
    api_fail(c, 404, "CLIENTID_NOT_FOUND", "There is no client of this id.");
}

static bool session_subs_step(struct api_call *c)
{
    struct session_subs *x = c->state;
    const struct inspect_sub *s;
    size_t at = 0;
    x->buf.n = 0;
    shard_ask(c->env->conf.io, session_worker(c->env->conf.io, c->env->conf.node, x->client_id),
              session_subs_call, x);
    if (x->result == INSPECT_NONE) {
        not_found(c);
        return false;
    }
    while ((s = inspect_next(&x->buf, &at)))
        json_push(x->rows, subject_subscription(s));
    if (x->result == INSPECT_MORE)
        return true;
    api_reply(c, 200, json_incref(x->rows));
    return false;
}

static void session_subs(struct api_call *c)
{
    struct session_subs *x = mem_zalloc(sizeof *x);
    x->client_id = api_param_bytes(c, 0);
    x->rows = json_array();
    c->state = x;
    c->state_free = session_subs_free;
    c->step = session_subs_step;
}

/* ---- for a client --------------------------------------------------------------------------------- */

static bool act_failed(struct api_call *c, const struct act *a)
{
    if (a->result == ACT_NOT_FOUND)
        not_found(c);
    else if (a->result == ACT_REFUSED)
        api_fail(c, 400, "BAD_REQUEST", "topic: %s", a->text ? a->text : reason_name(a->code));
    return a->result != ACT_OK;
}

static enum act_result subscribe_one(struct api_call *c, const json_t *item, struct act *a)
{
    *a = (struct act){.client_id = api_param_bytes(c, 0), .item = {.filter = json_bytes(item, "topic")}};
    a->item.qos = (uint8_t)json_int(item, "qos", 0);
    a->item.no_local = json_int(item, "nl", 0) == 1;
    a->item.retain_as_published = json_int(item, "rap", 0) == 1;
    a->item.retain_handling = (uint8_t)json_int(item, "rh", 0);
    shard_ask(c->env->conf.io, session_worker(c->env->conf.io, c->env->conf.node, a->client_id),
              act_subscribe, a);
    return a->result;
}

static void withheld_report(const struct api_call *c, const struct act *a, json_t *answer)
{
    char id[LOG_ESCAPED_MAX], filter[LOG_ESCAPED_MAX];
    json_put(answer, "withheld", json_of_str(a->withheld));
    LOG(c->env->conf.log, LOG_WARNING,
        "acl withholds messages of a new subscription client_id=\"%s\" filter=\"%s\"",
        log_escape(id, a->client_id), log_escape(filter, a->item.filter));
}

static json_t *subscribed(const struct api_call *c, const struct act *a)
{
    json_t *o = json_object();
    struct inspect_buf buf = {0};
    const struct inspect_session *s = subject_session_ask(c, a->client_id, &buf);
    json_put(o, "node", s ? json_of_bytes(inspect_session_node(s)) : json_of_str(api_node_name(c)));
    inspect_buf_fini(&buf);
    json_put(o, "clientid", json_of_bytes(a->client_id));
    json_put(o, "topic", json_of_bytes(a->item.filter));
    json_put(o, "qos", json_of_u64(a->item.qos));
    json_put(o, "nl", json_of_u64(a->item.no_local));
    json_put(o, "rap", json_of_u64(a->item.retain_as_published));
    json_put(o, "rh", json_of_u64(a->item.retain_handling));
    if (*a->withheld)
        withheld_report(c, a, o);
    return o;
}

static void subscribe(struct api_call *c)
{
    struct act a;
    subscribe_one(c, c->body, &a);
    if (!act_failed(c, &a))
        api_reply(c, 200, subscribed(c, &a));
    subs_wait(c);
}

/* Those before one that is refused stay. */
static void subscribe_bulk(struct api_call *c)
{
    json_t *all = json_array(), *item;
    size_t i;
    json_array_foreach (c->body, i, item) {
        struct act a;
        subscribe_one(c, item, &a);
        if (act_failed(c, &a)) {
            json_decref(all);
            return;
        }
        json_push(all, subscribed(c, &a));
    }
    api_reply(c, 200, all);
    subs_wait(c);
}

/* What is not subscribed is no error: it is what was wanted. */
static void unsubscribe_one(struct api_call *c, const json_t *item, struct act *a)
{
    *a = (struct act){.client_id = api_param_bytes(c, 0), .item = {.filter = json_bytes(item, "topic")}};
    shard_ask(c->env->conf.io, session_worker(c->env->conf.io, c->env->conf.node, a->client_id),
              act_unsubscribe, a);
    if (a->result == ACT_NOT_FOUND && a->code == RC_NO_SUBSCRIPTION_EXISTED) {
        a->result = ACT_OK;
        c->cause = ERR_NOTFOUND;
    }
}

static void unsubscribe(struct api_call *c)
{
    struct act a;
    unsubscribe_one(c, c->body, &a);
    if (!act_failed(c, &a))
        api_reply(c, 204, NULL);
    subs_wait(c);
}

static void unsubscribe_bulk(struct api_call *c)
{
    struct act a = {.result = ACT_OK};
    for (size_t i = 0; i < json_array_size(c->body) && a.result == ACT_OK; i++)
        unsubscribe_one(c, json_array_get(c->body, i), &a);
    if (!act_failed(c, &a))
        api_reply(c, 204, NULL);
    subs_wait(c);
}

/* ---- the table ------------------------------------------------------------------------------------ */

API_SHAPE(subscribe_shape, "subscribe",
          {"topic", API_STRING, API_REQUIRED, 1, 65535, NULL, NULL, "Topic filter"},
          {"qos", API_INT, 0, 0, 2, NULL, NULL, "Highest QoS; 0 by default"},
          {"nl", API_INT, 0, 0, 1, NULL, NULL, "No Local"},
          {"rap", API_INT, 0, 0, 1, NULL, NULL, "Retain As Published"},
          {"rh", API_INT, 0, 0, 2, NULL, NULL, "Retain Handling"});
API_SHAPE(unsubscribe_shape, "unsubscribe",
          {"topic", API_STRING, API_REQUIRED, 1, 65535, NULL, NULL, "Topic filter, as it was subscribed"});
API_SHAPE(subscribed_shape, "subscribed", API_HAS("node", STRING, "The node of the client"),
          API_HAS("clientid", STRING, "Client identifier"), API_HAS("topic", STRING, "Topic filter"),
          API_HAS("qos", INT, "Highest QoS that it is sent"), API_HAS("nl", INT, "No Local"),
          API_HAS("rap", INT, "Retain As Published"), API_HAS("rh", INT, "Retain Handling"),
          API_MAY("withheld", STRING, "Why the ACL keeps messages of this filter from the client"));
API_SHAPE(topic_shape, "topic", API_HAS("topic", STRING, "Topic filter"),
          API_HAS("node", STRING,
                  "The node to which messages are routed; for persistent sessions, their leader"));

static const struct api_field subs_query[] = {
    WALK_PAGE_FIELDS,
    ORDER_FIELDS(SUBSCRIPTION_COLUMNS, "the filter or client id"),
    API_MAY("node", STRING, "Only those of this node"),
    API_MAY("clientid", STRING, "Only those of this client"),
    API_MAY("tenant", STRING, "Only those of this tenant"),
    {"qos", API_INT, 0, 0, 2, NULL, NULL, "Only those of this QoS"},
    API_MAY("topic", STRING, "This topic filter"),
    API_MAY("match_topic", STRING, "Filters that a message of this topic goes to"),
    API_MAY("matched_by", STRING, "Filters that this filter matches, as if they were topics"),
    API_MAY("share_group", STRING, "Shared subscriptions of this group"),
    API_MAY("durable", BOOL, "Only those that outlive the connection, or not"),
    {0},
};
static const struct api_field topics_query[] = {
    WALK_PAGE_FIELDS,
    ORDER_FIELDS("topic|node", "the filter"),
    API_MAY("node", STRING, "Only those of this node"),
    API_MAY("topic", STRING, "This topic filter"),
    API_MAY("match_topic", STRING, "Filters that a message of this topic goes to"),
    {0},
};

/* A call for one client, wherever it is. */
#define OF_CLIENT(method_, path_, role_, run_)                                                   \
    .method = method_, .path = "/clients/{clientid}/" path_, .scope = API_CLIENT, .role = role_, \
    .run = run_, .tag = "Clients", .refusals = "404 CLIENTID_NOT_FOUND"

const struct api_route api_routes_subs[] = {
    {OF_CLIENT(API_GET, "subscriptions", API_VIEWER, session_subs), .answer = API_LIST,
     .shape = &subject_subscription_shape, .summary = "The subscriptions of a client"},
    {OF_CLIENT(API_POST, "subscribe", API_ADMIN, subscribe), .body = &subscribe_shape, .body_form = API_ONE,
     .answer = API_ONE, .shape = &subscribed_shape, .summary = "Add a subscription to a client"},
    {OF_CLIENT(API_POST, "subscribe/bulk", API_ADMIN, subscribe_bulk), .body = &subscribe_shape,
     .body_form = API_LIST, .answer = API_LIST, .shape = &subscribed_shape,
     .summary = "Add several subscriptions to a client; stops at the first refusal"},
    {OF_CLIENT(API_POST, "unsubscribe", API_ADMIN, unsubscribe), .body = &unsubscribe_shape,
     .body_form = API_ONE, .summary = "Unsubscribe a client"},
    {OF_CLIENT(API_POST, "unsubscribe/bulk", API_ADMIN, unsubscribe_bulk), .body = &unsubscribe_shape,
     .body_form = API_LIST,
     .summary = "Remove several subscriptions of a client; stops at the first refusal"},
    {.method = API_GET,
     .path = "/subscriptions",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = list,
     .query = subs_query,
     .has_rows_of_others = true,
     .answer = API_PAGE,
     .shape = &subject_subscription_shape,
     .tag = "Subscriptions",
     .summary = "A page of all subscriptions"},
    {.method = API_GET,
     .path = "/topics",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = list_topics,
     .query = topics_query,
     .answer = API_PAGE,
     .shape = &topic_shape,
     .tag = "Subscriptions",
     .summary = "A page of the filters that have subscribers, and where"},
    {0},
};
