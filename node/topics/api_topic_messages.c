/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api/subject.h"
#include "node/admin/list/order.h"
#include "node/admin/routes.h"
#include "node/topics/topic_view.h"
#include "proto/topic/topic.h"

#include <stdio.h>
#include <stdlib.h>

/* The latest messages of one topic, from all nodes. A message's id is "VIEW-NUMBER", and a cursor lists the
 * id of each view's newest message: it needs no clock that the nodes agree on. */

enum { VIEW_TEXT_N = 16 + 1 + 1 };

static const char *view_text(char out[VIEW_TEXT_N], const struct topic_view *v)
{
    snprintf(out, VIEW_TEXT_N, "%016llx-", (unsigned long long)v->id);
    return out;
}

static json_t *id_of(const struct topic_view *v, uint64_t number)
{
    char view[VIEW_TEXT_N];
    return json_sprintf("%s%llu", view_text(view, v), (unsigned long long)number);
}

/* The number of the view's newest message that the caller has; 0: none. */
static uint64_t cursor_read(const char *cursor, const struct topic_view *v)
{
    char view[VIEW_TEXT_N];
    const char *at = cursor ? strstr(cursor, view_text(view, v)) : NULL;
    return at ? strtoull(at + VIEW_TEXT_N - 1, NULL, 10) : 0;
}

static json_t *row(const struct topic_view *v, const struct seen_message *m)
{
    return json_pack("{so so si sb so so so* so*}", "id", id_of(v, m->number), "at", json_of_time(m->at_ms),
                     "qos", m->qos, "retain", m->retain, "payload_size", json_of_u64(m->payload_size),
                     "payload", subject_base64(m->payload), "clientid",
                     m->client_id.n ? json_of_bytes(m->client_id) : NULL, "username",
                     m->username.n ? json_of_bytes(m->username) : NULL);
}

static void run(struct api_call *c)
{
    const struct bytes topic = json_bytes(c->query, "topic");
    const enum topic_verdict verdict = topic_name_check(topic, 0);
    if (verdict != TOPIC_OK) {
        api_fail(c, 400, "BAD_REQUEST", "topic: %s", topic_verdict_text(verdict));
        return;
    }
    const struct topic_view *v = topic_view_look(c->env, topic);
    const uint64_t after = cursor_read(json_str(c->query, "after"), v);
    json_t *rows = json_array();
    for (const struct seen_message *m = v->recent.first; m; m = m->next)
        if (m->number > after)
            json_push(rows, row(v, m));
    api_reply(c, 200,
              json_pack("{so so so}", "data", rows, "cursor", id_of(v, v->recent.pushed), "messages",
                        json_of_u64(v->recent.pushed)));
}

static void merge(struct api_call *c)
{
    json_t *rows = json_array();
    struct text cursor = {0};
    int64_t messages = 0;
    for (size_t i = 0; i < json_array_size(c->parts); i++) {
        const json_t *answer = json_object_get(json_array_get(c->parts, i), "answer");
        json_array_extend(rows, json_object_get(answer, "data"));
        messages += json_int(answer, "messages", 0);
        text_add(&cursor, i ? "," : "");
        text_append(&cursor, json_bytes(answer, "cursor"));
    }
    order_rows(rows, "at", ORDER_ASCENDING);
    while (json_array_size(rows) > RECENT_MESSAGES_MAX)
        json_array_remove(rows, 0);
    api_reply(c, 200,
              json_pack("{so so sI}", "data", rows, "cursor", json_of_bytes(bytes_of(cursor.p, cursor.n)),
                        "messages", (json_int_t)messages));
    text_fini(&cursor);
}

API_SHAPE(message_shape, "topic_message", API_HAS("id", STRING, "Names the message within these calls"),
          API_HAS("at", TIME, "When it was published"), API_HAS("qos", INT, "Its QoS"),
          API_HAS("retain", BOOL, "Its retain flag"), API_HAS("payload_size", INT, "Bytes of its payload"),
          API_HAS("payload", STRING, "The first 256 KiB, in base64"),
          API_MAY("clientid", STRING, "The publisher, if it is a client"),
          API_MAY("username", STRING, "The publisher's user name"));
API_SHAPE(messages_shape, "topic_messages",
          API_HAS_OF("data", ARRAY, message_shape, "At most 100 messages, the oldest first"),
          API_HAS("cursor", STRING, "For the parameter after of the next call"),
          API_HAS("messages", INT, "How many were published since the first call"));
static const struct api_field query[] = {
    {"topic", API_STRING, API_REQUIRED, 1, 65535, NULL, NULL, "Topic, without wildcards"},
    API_MAY("after", STRING, "The cursor of an earlier call: only the messages since then"),
    {0},
};

const struct api_route api_routes_topic_messages[] = {
    {.method = API_GET,
     .path = "/topic_messages",
     .scope = API_ALL,
     .role = API_ADMIN,
     .run = run,
     .merge = merge,
     .query = query,
     .answer = API_ONE,
     .shape = &messages_shape,
     .tag = "Topics",
     .summary = "The latest messages of a topic; nodes record from the first call until 30 s after the last"},
    {0},
};
