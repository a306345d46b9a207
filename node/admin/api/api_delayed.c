/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api/subject.h"
#include "node/admin/kit/delayed_walk.h"
#include "node/admin/routes.h"
#include "node/admin/walk.h"
#include "node/core/clock/own_time.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Messages that are to be published later. Each node has those that came in there. */

static void settings(struct api_call *c)
{
    const struct settings *set = node_settings(c->env->conf.node);
    json_t *o = json_object();
    json_put(o, "enable", json_boolean(set->delayed_available));
    json_put(o, "max_delayed_messages", json_of_u64(set->delayed_count_max));
    api_reply(c, 200, o);
}

/* ---- listing -------------------------------------------------------------------------------------- */

struct delayed_listing {
    struct retained_walk walk;
    const char *topic; /* of the query; NULL: any */
    struct bytes search;
    struct inspect_buf buf; /* for one record */
    struct row_window window;
};

/* A delayed message without its payload. */
struct delayed_record {
    uint64_t size;
    uint64_t when_ms;
    uint32_t payload_n, topic_n;
    uint8_t qos;
    bool retain;
    char id[DELAYED_ID_N];
    uint8_t topic[];
};

static void listing_free(void *state)
{
    struct delayed_listing *l = state;
    retained_walk_end(&l->walk);
    inspect_buf_fini(&l->buf);
    row_window_fini(&l->window);
    free(l);
}

static const struct delayed_record *record_of(const struct api_call *c, const struct delayed_item *item,
                                              struct inspect_buf *buf)
{
    buf->n = 0;
    struct delayed_record *r = inspect_record(buf, sizeof *r, item->m.topic.n);
    r->when_ms = own_time_shown(c->env->conf.node, item->when_ms);
    r->payload_n = item->m.payload.n;
    r->topic_n = item->m.topic.n;
    r->qos = item->m.qos;
    r->retain = item->m.retain;
    memcpy(r->id, item->id, sizeof r->id);
    bytes_put(r->topic, item->m.topic);
    return r;
}

static json_t *row(const struct api_call *c, const void *record)
{
    const struct delayed_record *r = record;
    uint64_t now_ms = wall_ms();
    json_t *o = json_object();
    json_put(o, "msgid", json_of_str(r->id));
    json_put(o, "node", json_of_str(api_node_name(c)));
    json_put(o, "topic", json_of_bytes(bytes_of(r->topic, r->topic_n)));
    json_put(o, "qos", json_of_u64(r->qos));
    json_put(o, "retain", json_boolean(r->retain));
    json_put(o, "payload_size", json_of_u64(r->payload_n));
    json_put(o, "expected_at", json_of_time(r->when_ms));
    json_put(o, "delayed_remaining", json_of_u64(r->when_ms > now_ms ? (r->when_ms - now_ms) / 1000 : 0));
    return o;
}

WINDOW_KEY(by_time, struct delayed_record, true, sort_number(r->when_ms))
WINDOW_KEY(by_id, struct delayed_record, true, sort_text(bytes_str(r->id)))
WINDOW_KEY(by_topic, struct delayed_record, true, sort_text(bytes_of(r->topic, r->topic_n)))
WINDOW_KEY(by_qos, struct delayed_record, true, sort_number(r->qos))
WINDOW_KEY(by_retain, struct delayed_record, true, sort_number(r->retain))
WINDOW_KEY(by_size, struct delayed_record, true, sort_number(r->payload_n))
static const struct window_column columns[] = {{"expected_at", by_time},
                                               {"msgid", by_id},
                                               {"topic", by_topic},
                                               {"qos", by_qos},
                                               {"retain", by_retain},
                                               {"payload_size", by_size},
                                               {0}};
static const struct window_kind kind = {columns, row};

static bool row_take(void *arg, const struct delayed_item *item)
{
    struct delayed_listing *l = arg;
    if (walk_is(l->topic, item->m.topic) && search_finds(l->search, item->m.topic))
        row_window_offer(&l->window, record_of(l->window.call, item, &l->buf));
    return !row_window_is_full(&l->window);
}

static bool list_step(struct api_call *c)
{
    struct delayed_listing *l = c->state;
    if (!row_window_is_full(&l->window) && delayed_walk_piece(&l->walk, row_take, l) &&
        !row_window_is_full(&l->window))
        return true;
    const bool is_all = !l->topic && !l->search.n;
    row_window_answer(&l->window,
                      is_all ? json_of_u64(store_count(c->env->conf.store, STORE_DELAYED)) : NULL);
    return false;
}

static void list(struct api_call *c)
{
    struct delayed_listing *l = mem_zalloc(sizeof *l);
    l->topic = json_str(c->query, "topic");
    l->search = json_bytes(c->query, "search");
    row_window_init(&l->window, c, &kind);
    c->state = l;
    c->state_free = listing_free;
    if (retained_walk_begin(&l->walk, c->env->conf.store) == OK)
        c->step = list_step;
    else
        api_fail(c, 503, "SERVICE_UNAVAILABLE", "The store cannot be read.");
}

/* ---- one ------------------------------------------------------------------------------------------ */

static void one_take(void *arg, const struct delayed_item *item)
{
    struct api_call *c = arg;
    struct inspect_buf buf = {0};
    json_t *o = row(c, record_of(c, item, &buf));
    inspect_buf_fini(&buf);
    json_put(o, "payload", subject_base64(item->m.payload));
    api_reply(c, 200, o);
}

static void not_found(struct api_call *c)
{
    api_fail(c, 404, "NOT_FOUND", "There is no delayed message of this id.");
}

static void show(struct api_call *c)
{
    if (!delayed_find(c->env->conf.store, api_param(c, 1), one_take, c))
        not_found(c);
}

static void remove_one(struct api_call *c)
{
    enum delayed_deleted done = delayed_remove(c->env->conf.io, api_param(c, 1));
    c->cause = done == DELAYED_NO_ID ? ERR_INVALID : OK;
    if (done == DELAYED_DELETED)
        api_reply(c, 204, NULL);
    else if (done == DELAYED_NOT_STORED)
        api_fail(c, 503, "SERVICE_UNAVAILABLE", "The store cannot be written.");
    else
        not_found(c);
}

/* ---- the table ------------------------------------------------------------------------------------ */

API_SHAPE(settings_shape, "delayed",
          API_HAS("enable", BOOL, "Whether $delayed/SECONDS/TOPIC means something"),
          API_HAS("max_delayed_messages", INT, "Most there may be; 0: no limit"));
API_SHAPE(delayed_shape, "delayed_message", API_HAS("msgid", STRING, "Its id"),
          API_HAS("node", STRING, "The node that has it"), API_HAS("topic", STRING, "The topic of then"),
          API_HAS("qos", INT, "QoS"), API_HAS("retain", BOOL, "Whether it is retained then"),
          API_HAS("payload_size", INT, "Bytes"), API_HAS("expected_at", TIME, "When it is published"),
          API_HAS("delayed_remaining", INT, "Seconds until then"),
          API_MAY("payload", STRING, "Base64; not in a list"));
static const struct api_field list_query[] = {
    WALK_PAGE_FIELDS,
    ORDER_FIELDS("topic|node|qos|retain|payload_size|expected_at", "the topic"),
    API_MAY("node", STRING, "Only those of this node"),
    API_MAY("topic", STRING, "Those of this topic"),
    {0},
};

const struct api_route api_routes_delayed[] = {
    {.method = API_GET,
     .path = "/mqtt/delayed",
     .scope = API_HERE,
     .role = API_VIEWER,
     .run = settings,
     .answer = API_ONE,
     .shape = &settings_shape,
     .tag = "Delayed",
     .summary = "Whether messages can be published later"},
    {.method = API_GET,
     .path = "/mqtt/delayed/messages",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = list,
     .query = list_query,
     .answer = API_PAGE,
     .shape = &delayed_shape,
     .tag = "Delayed",
     .summary = "A page of the delayed messages, for each node in the order of their due times"},
    {.method = API_GET,
     .path = "/mqtt/delayed/messages/{node}/{msgid}",
     .scope = API_NODE,
     .role = API_VIEWER,
     .run = show,
     .answer = API_ONE,
     .shape = &delayed_shape,
     .tag = "Delayed",
     .summary = "One delayed message, with its payload",
     .refusals = "404 NOT_FOUND"},
    {.method = API_DELETE,
     .path = "/mqtt/delayed/messages/{node}/{msgid}",
     .scope = API_NODE,
     .role = API_ADMIN,
     .run = remove_one,
     .tag = "Delayed",
     .summary = "Delete a delayed message",
     .refusals = "404 NOT_FOUND, 503 SERVICE_UNAVAILABLE"},
    {0},
};
