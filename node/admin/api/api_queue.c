/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api/queued.h"
#include "node/admin/api/subject.h"
#include "node/admin/api_call.h"
#include "node/admin/kit/ask.h"
#include "node/admin/routes.h"

/* Lists a client's queue. Only administrators may see payloads that are meant for a client. */

struct queue_call {
    struct bytes client_id;
    struct inspect_buf buf;
    enum inspect result;
};

static void queue_call(struct shard *sh, void *arg)
{
    struct queue_call *x = arg;
    x->result = inspect_queue(sh, x->client_id, &x->buf);
}

json_t *queued_row(const struct queued *m)
{
    json_t *o = json_object();
    json_put(o, "topic", json_of_bytes(m->topic));
    json_put(o, "qos", json_of_u64(m->qos));
    json_put(o, "inflight", json_boolean(m->is_inflight));
    json_put(o, "publish_at", json_of_time(m->created_ms));
    json_put(o, "payload_size", json_of_u64(m->payload_size));
    json_put(o, "payload", subject_base64(m->payload));
    return o;
}

static void list(struct api_call *c)
{
    struct queue_call x = {.client_id = api_param_bytes(c, 0)};
    const struct inspect_queued *m;
    size_t at = 0;
    shard_ask(c->env->conf.io, session_worker(c->env->conf.io, c->env->conf.node, x.client_id), queue_call,
              &x);
    if (x.result == INSPECT_NONE) {
        api_fail(c, 404, "CLIENTID_NOT_FOUND", "There is no client of this id.");
        return;
    }
    json_t *rows = json_array();
    while ((m = inspect_next(&x.buf, &at)))
        json_push(rows, queued_row(&(struct queued){bytes_of(m->text, m->topic_n),
                                                    bytes_of(m->text + m->topic_n, m->payload_n),
                                                    m->payload_size, m->created_ms, m->qos, m->is_inflight}));
    api_reply(c, 200, rows);
    inspect_buf_fini(&x.buf);
}

static const struct api_field queued_fields[] = {
    API_HAS("topic", STRING, "Its topic"),
    API_HAS("qos", INT, "As the client gets it"),
    API_HAS("inflight", BOOL, "Whether it was sent, and waits for its acknowledgement"),
    API_HAS("publish_at", TIME, "When the broker took it"),
    API_HAS("payload_size", INT, "Bytes of its payload"),
    API_HAS("payload", STRING, "The first 256 bytes, in base64"),
    API_MAY("id", INT, "Of a job or a dead letter: its number in the backlog"),
    API_MAY("attempts", INT, "Of a job or a dead letter: how often it has failed"),
    DEAD_LETTER_FIELDS,
    {0},
};
const struct api_shape queued_shape = {"queued_message", queued_fields, API_CLOSED, API_ANY};

const struct api_route api_routes_queue[] = {
    {.method = API_GET,
     .path = "/clients/{clientid}/queue",
     .scope = API_CLIENT,
     .role = API_ADMIN,
     .run = list,
     .answer = API_LIST,
     .shape = &queued_shape,
     .tag = "Clients",
     .summary = "The first 100 queued messages",
     .refusals = "404 CLIENTID_NOT_FOUND"},
    {0},
};
