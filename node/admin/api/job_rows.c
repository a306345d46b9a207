/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api/job_rows.h"

#include "node/admin/api/queued.h"
#include "node/admin/api/subject.h"
#include "node/core/backlog/backlog_info.h"
#include "node/core/clock/own_time.h"
#include "proto/mqtt/msg.h"
#include "proto/mqtt/props.h"

/* A shard encodes the piece, and serves no client meanwhile. */
enum { ROW_PAYLOAD_BYTES = 256, PIECE_PAYLOAD_BYTES = 256 << 10 };

static struct bytes payload_piece(struct bytes payload, uint64_t offset, size_t max)
{
    if (offset >= payload.n)
        return bytes_of(payload.p, 0);
    return bytes_of(payload.p + offset, payload.n - offset < max ? payload.n - offset : max);
}

static json_t *with_failures(json_t *o, const struct job_info *job, uint64_t created_ms)
{
    json_put(o, "id", json_of_u64(job->id));
    json_put(o, "attempts", json_of_u64(job->attempts));
    if (job->reason.n) {
        json_put(o, "reason", json_of_bytes(job->reason));
        json_put(o, "failed_at", json_of_time(created_ms));
    }
    if (job->worker.n)
        json_put(o, "worker", json_of_bytes(job->worker));
    return o;
}

json_t *job_row(const struct node *node, const struct job_info *job)
{
    const struct message_in m = msg_view(job->msg, job->msg->created_ms);
    const struct queued queued = {.topic = m.topic,
                                  .payload = payload_piece(m.payload, 0, ROW_PAYLOAD_BYTES),
                                  .payload_size = m.payload.n,
                                  .created_ms = own_time_shown(node, job->msg->created_ms),
                                  .qos = m.qos,
                                  .is_inflight = job->is_held};
    return with_failures(queued_row(&queued), job, queued.created_ms);
}

json_t *job_properties(const struct message_in *m, struct bytes props)
{
    json_t *o = json_object(), *pairs = json_array();
    struct props it;
    struct prop p;
    struct fault fault;
    for (props_init(&it, props, PROPS_OF_MESSAGE); props_more(&it) && props_next(&it, &p, &fault);) {
        if (p.id == PROP_USER)
            json_push(pairs,
                      json_pack("{so so}", "key", json_of_bytes(p.text), "value", json_of_bytes(p.value)));
        else if (p.id == PROP_PAYLOAD_FORMAT)
            json_put(o, "payload_format_indicator", json_of_u64(p.number));
        else if (p.id == PROP_CONTENT_TYPE)
            json_put(o, "content_type", json_of_bytes(p.text));
        else if (p.id == PROP_RESPONSE_TOPIC)
            json_put(o, "response_topic", json_of_bytes(p.text));
        else if (p.id == PROP_CORRELATION_DATA)
            json_put(o, "correlation_data", subject_base64(p.text));
    }
    if (m->has_expiry)
        json_put(o, "message_expiry_interval", json_of_u64(m->expiry_s));
    json_put(o, "user_properties", pairs);
    return o;
}

json_t *job_whole(const struct node *node, const struct job_info *job, uint64_t offset)
{
    const struct message_in m = msg_view(job->msg, job->msg->created_ms);
    const uint64_t created_ms = own_time_shown(node, job->msg->created_ms);
    json_t *o = json_pack("{so so si sb sb so so so}", "topic", json_of_bytes(m.topic), "at",
                          json_of_time(created_ms), "qos", m.qos, "retain", m.retain, "inflight",
                          job->is_held, "payload_size", json_of_u64(m.payload.n), "payload",
                          subject_base64(payload_piece(m.payload, offset, PIECE_PAYLOAD_BYTES)), "properties",
                          job_properties(&m, job->props));
    return with_failures(o, job, created_ms);
}

API_SHAPE(user_property_shape, "user_property", API_HAS("key", STRING, "Its name, which may repeat"),
          API_HAS("value", STRING, "Its value"));
static const struct api_field job_property_fields[] = {
    API_MAY("payload_format_indicator", INT, "1: the payload is UTF-8"),
    API_MAY("message_expiry_interval", INT, "Seconds after `at`; a dead letter does not expire"),
    API_MAY("content_type", STRING, "Content Type"),
    API_MAY("response_topic", STRING, "Response Topic"),
    API_MAY("correlation_data", STRING, "Correlation Data, in base64"),
    API_HAS_OF("user_properties", ARRAY, user_property_shape, "In their order"),
    {0},
};
const struct api_shape job_properties_shape = {"job_properties", job_property_fields, API_CLOSED, API_ANY};
static const struct api_field job_fields[] = {
    API_HAS("id", INT, "Its number in the backlog"),
    API_HAS("topic", STRING, "Its topic"),
    API_HAS("at", TIME, "When it was published, or became a dead letter"),
    API_HAS("qos", INT, "Its QoS"),
    API_HAS("retain", BOOL, "Its retain flag"),
    API_HAS("inflight", BOOL, "Whether a worker has it"),
    API_HAS("payload_size", INT, "Bytes of its payload"),
    API_HAS("payload", STRING, "At most 256 KiB from the offset on, in base64"),
    API_HAS_OF("properties", OBJECT, job_properties_shape, "Of MQTT 5.0"),
    API_HAS("attempts", INT, "How often it has failed"),
    DEAD_LETTER_FIELDS,
    {0},
};
const struct api_shape job_shape = {"job", job_fields, API_CLOSED, API_ANY};
