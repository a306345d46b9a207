/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api/subject.h"
#include "node/admin/kit/retained_walk.h"
#include "node/admin/routes.h"
#include "node/admin/walk.h"
#include "node/core/clock/own_time.h"
#include "node/core/retain/retained.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/mqtt/msg.h"
#include "proto/topic/topic.h"
#include "storage/walk.h"

#include <stdlib.h>

/* Retained messages. Every node has all of them, so the one that is asked answers. */

struct retained_listing {
    struct retained_walk walk;
    const char *filter; /* of the query; NULL: all */
    struct bytes search;
    struct inspect_buf buf; /* for one record */
    struct row_window window;
};

/* A retained message without its payload. */
struct retained_record {
    uint64_t size;
    uint64_t created_ms; /* 0: not known */
    uint32_t payload_n, topic_n, expiry_s;
    uint8_t qos;
    uint8_t topic[];
};

static json_t *row(const struct api_call *c, const void *record)
{
    const struct retained_record *r = record;
    json_t *o = json_object();
    (void)c;
    json_put(o, "topic", json_of_bytes(bytes_of(r->topic, r->topic_n)));
    json_put(o, "qos", json_of_u64(r->qos));
    json_put(o, "payload_size", json_of_u64(r->payload_n));
    if (r->created_ms)
        json_put(o, "publish_at", json_of_time(r->created_ms));
    if (r->expiry_s)
        json_put(o, "message_expiry_interval", json_of_u64(r->expiry_s));
    return o;
}

WINDOW_KEY(by_topic, struct retained_record, true, sort_text(bytes_of(r->topic, r->topic_n)))
WINDOW_KEY(by_qos, struct retained_record, true, sort_number(r->qos))
WINDOW_KEY(by_size, struct retained_record, true, sort_number(r->payload_n))
WINDOW_KEY(by_time, struct retained_record, r->created_ms, sort_number(r->created_ms))
static const struct window_column columns[] = {
    {"topic", by_topic}, {"qos", by_qos}, {"payload_size", by_size}, {"publish_at", by_time}, {0}};
static const struct window_kind kind = {columns, row};

static void listing_free(void *state)
{
    struct retained_listing *l = state;
    retained_walk_end(&l->walk);
    inspect_buf_fini(&l->buf);
    row_window_fini(&l->window);
    free(l);
}

/* False, answered: the filter or the store is not good. */
static struct retained_listing *listing_new(struct api_call *c, bool (*step)(struct api_call *c))
{
    struct retained_listing *l = mem_zalloc(sizeof *l);
    struct topic_filter f;
    l->filter = json_str(c->query, "topic");
    l->search = json_bytes(c->query, "search");
    row_window_init(&l->window, c, &kind);
    c->state = l;
    c->state_free = listing_free;
    writer_flush(c->env->conf.writer);
    if (l->filter && (topic_filter_parse(bytes_str(l->filter), 0, &f) != TOPIC_OK || f.group.n))
        api_fail(c, 400, "BAD_REQUEST", "topic: not a topic or topic filter");
    else if (retained_walk_begin(&l->walk, c->env->conf.store) != OK)
        api_fail(c, 503, "SERVICE_UNAVAILABLE", "The store cannot be read.");
    else
        c->step = step;
    return l;
}

static struct bytes filter_of(const struct retained_listing *l)
{
    return bytes_str(l->filter);
}

/* ---- listing -------------------------------------------------------------------------------------- */

/* Makes the record in `buf`. NULL: the message has expired, or is damaged. */
static const struct retained_record *record_of(const struct api_call *c, struct bytes stored,
                                               struct inspect_buf *buf, struct bytes *payload)
{
    struct message_in m;
    uint64_t origin, created_ms;
    const struct node *node = c->env->conf.node;
    if (!msg_record_view(stored, own_time_of(node, wall_ms()), &m, &origin) || (m.has_expiry && !m.expiry_s))
        return NULL;
    buf->n = 0;
    struct retained_record *r = inspect_record(buf, sizeof *r, m.topic.n);
    r->created_ms = msg_record_created(stored, &created_ms) ? own_time_shown(node, created_ms) : 0;
    r->payload_n = m.payload.n;
    r->topic_n = m.topic.n;
    r->expiry_s = m.has_expiry ? m.expiry_s : 0;
    r->qos = m.qos;
    bytes_put(r->topic, m.topic);
    *payload = m.payload;
    return r;
}

static bool row_take(void *arg, struct bytes topic, struct bytes stored)
{
    struct retained_listing *l = arg;
    struct bytes payload;
    const struct retained_record *r =
        search_finds(l->search, topic) ? record_of(l->window.call, stored, &l->buf, &payload) : NULL;
    if (r)
        row_window_offer(&l->window, r);
    return !row_window_is_full(&l->window);
}

static bool list_step(struct api_call *c)
{
    struct retained_listing *l = c->state;
    if (retained_walk_piece(&l->walk, filter_of(l), row_take, l) && !row_window_is_full(&l->window))
        return true;
    const bool is_all = !l->filter && !l->search.n && !l->window.is_sorted;
    row_window_answer(&l->window,
                      is_all ? json_of_u64(store_count(c->env->conf.store, STORE_RETAINED)) : NULL);
    return false;
}

static void list(struct api_call *c)
{
    listing_new(c, list_step);
}

/* ---- one ------------------------------------------------------------------------------------------ */

static void not_found(struct api_call *c)
{
    api_fail(c, 404, "NOT_FOUND", "There is no retained message of this topic.");
}

static json_t *one(struct api_call *c)
{
    uint8_t buf[RETAINED_KEY_MAX];
    struct store_reader *r;
    struct bytes record, payload;
    struct inspect_buf made = {0};
    const struct retained_record *found = NULL;
    writer_flush(c->env->conf.writer);
    if (store_look_begin(&r, c->env->conf.store) != OK)
        return NULL;
    if (store_get(r, STORE_RETAINED, retained_key(buf, api_param_bytes(c, 0)), &record) == OK)
        found = record_of(c, record, &made, &payload);
    json_t *o = found ? row(c, found) : NULL;
    inspect_buf_fini(&made);
    if (o)
        json_put(o, "payload", subject_base64(payload));
    store_look_end(r);
    return o;
}

static void show(struct api_call *c)
{
    json_t *o = one(c);
    if (o)
        api_reply(c, 200, o);
    else
        not_found(c);
}

/* ---- deleting ------------------------------------------------------------------------------------- */

static bool delete_stored(struct api_call *c, struct retained_walk *w)
{
    enum reason code = retained_walk_delete(w, c->env->conf.io);
    if (code != RC_SUCCESS)
        api_fail(c, 503, "SERVICE_UNAVAILABLE", "The store cannot be written.");
    return code == RC_SUCCESS;
}

static void remove_one(struct api_call *c)
{
    struct retained_walk w = {0};
    json_t *o = one(c);
    if (o) {
        retained_walk_doom(&w, api_param_bytes(c, 0));
        if (delete_stored(c, &w))
            api_reply(c, 204, NULL);
        retained_walk_end(&w);
    } else {
        not_found(c);
    }
    json_decref(o);
}

static bool victim_add(void *arg, struct bytes topic, struct bytes record)
{
    struct retained_listing *l = arg;
    (void)record;
    return !search_finds(l->search, topic) || retained_walk_doom(&l->walk, topic);
}

static bool clean_step(struct api_call *c)
{
    struct retained_listing *l = c->state;
    bool more = retained_walk_piece(&l->walk, filter_of(l), victim_add, l);
    if (!delete_stored(c, &l->walk))
        return false;
    c->deleted_n = l->walk.doomed_n;
    if (!more)
        api_reply(c, 204, NULL);
    return more;
}

static void clean(struct api_call *c)
{
    listing_new(c, clean_step);
}

/* ---- the table ------------------------------------------------------------------------------------ */

API_SHAPE(retained_shape, "retained", API_HAS("topic", STRING, "Its topic"), API_HAS("qos", INT, "Its QoS"),
          API_HAS("payload_size", INT, "Bytes of its payload"),
          API_MAY("publish_at", TIME, "When the broker took it"),
          API_MAY("message_expiry_interval", INT, "Seconds that are left of it"),
          API_MAY("payload", STRING, "The payload in base64; of one message only"));
static const struct api_field list_query[] = {
    WALK_PAGE_FIELDS,
    ORDER_FIELDS("topic|qos|payload_size|publish_at", "the topic"),
    API_MAY("topic", STRING, "Only those that match this topic or filter"),
    {0},
};
static const struct api_field clean_query[] = {
    API_MAY("search", STRING, "Only those with this text, in any case, in the topic"),
    API_MAY("topic", STRING, "Only those that match this topic or filter"),
    {0},
};

const struct api_route api_routes_retained[] = {
    {.method = API_GET,
     .path = "/mqtt/retainer/messages",
     .scope = API_HERE,
     .role = API_VIEWER,
     .run = list,
     .query = list_query,
     .answer = API_PAGE,
     .shape = &retained_shape,
     .tag = "Retained messages",
     .summary = "A page of the retained messages, without their payloads"},
    {.method = API_DELETE,
     .path = "/mqtt/retainer/messages",
     .scope = API_HERE,
     .role = API_ADMIN,
     .run = clean,
     .query = clean_query,
     .tag = "Retained messages",
     .summary = "Delete all retained messages, or those that match",
     .refusals = "503 SERVICE_UNAVAILABLE"},
    {.method = API_GET,
     .path = "/mqtt/retainer/message/{topic}",
     .scope = API_HERE,
     .role = API_VIEWER,
     .run = show,
     .answer = API_ONE,
     .shape = &retained_shape,
     .tag = "Retained messages",
     .summary = "One retained message, with its payload",
     .refusals = "404 NOT_FOUND"},
    {.method = API_DELETE,
     .path = "/mqtt/retainer/message/{topic}",
     .scope = API_HERE,
     .role = API_ADMIN,
     .run = remove_one,
     .tag = "Retained messages",
     .summary = "Delete a retained message",
     .refusals = "404 NOT_FOUND, 503 SERVICE_UNAVAILABLE"},
    {0},
};
