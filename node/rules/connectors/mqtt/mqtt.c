/* SPDX-License-Identifier: Apache-2.0 */
#include "node/retry/mqtt_failure.h"
#include "node/retry/throttle.h"
#include "node/rules/connectors/mqtt/mqtt_client.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/units.h"
#include "proto/mqtt/props.h"
#include "proto/topic/topic.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The MQTT connector, which publishes the results of rules to another broker. The durable queue is the
 * sender's, so the connector uses a clean session. */

enum {
    WINDOW_MAX = 32,    /* most unacknowledged messages at a time */
    PONG_MS_MAX = 2000, /* tells a server that ignores a message from a silent line */
};

/* An instance. The client comes first, so a pointer to the instance is also one to the client. */
struct mqtt_publisher {
    struct mqtt_client client;
    struct throttle throttle;
};

/* The parts of a request that carry the MQTT 5 properties, if the rule selects pub_props. */
static const struct property_part {
    const char *name, *placeholder;
    uint8_t id;
} property_parts[] = {
    {"format", "${pub_props.Payload-Format-Indicator}", PROP_PAYLOAD_FORMAT},
    {"expiry", "${pub_props.Message-Expiry-Interval}", PROP_MESSAGE_EXPIRY},
    {"type", "${pub_props.Content-Type}", PROP_CONTENT_TYPE},
    {"response", "${pub_props.Response-Topic}", PROP_RESPONSE_TOPIC},
    {"correlation", "${pub_props.Correlation-Data}", PROP_CORRELATION_DATA},
    {"user", "${pub_props.User-Property-Pairs}", PROP_USER},
};

/* ---- options ---------------------------------------------------------------------------------------- */

/* With "auto", a message is the same whichever version the server speaks. */
static bool has_properties(const json_t *keys)
{
    return strcmp(option_text(keys, "proto_ver", ""), "v5") == 0;
}

static void parameters_inherit(json_t *parameters, const json_t *connector)
{
    json_object_set_new(parameters, "proto_ver", json_string(option_text(connector, "proto_ver", "")));
}

static bool action_parse(struct action *o, const json_t *p, char error[CONNECTOR_ERROR_MAX])
{
    const json_t *qos = json_object_get(p, "qos"), *retain = json_object_get(p, "retain");
    const char *topic = option_text(p, "topic", ""), *payload = option_text(p, "payload", "");
    const char number[2] = {(char)('0' + option_int(p, "qos"))};
    (void)error;
    action_part_add(o, "topic", bytes_str(topic), TEMPLATE_TEXT, false);
    action_part_add(o, "payload", bytes_str(*payload ? payload : "${.}"), TEMPLATE_PAYLOAD, false);
    action_part_add(o, "qos", bytes_str(json_is_string(qos) ? json_string_value(qos) : number), TEMPLATE_TEXT,
                    true);
    action_part_add(o, "retain",
                    bytes_str(json_is_string(retain) ? json_string_value(retain)
                              : json_is_true(retain) ? "true"
                                                     : "false"),
                    TEMPLATE_TEXT, true);
    action_part_add(o, "hops", bytes_str("${metadata.hops}"), TEMPLATE_TEXT, true);
    for (size_t i = 0; i < array_len(property_parts) && has_properties(p); i++)
        action_part_add(o, property_parts[i].name, bytes_str(property_parts[i].placeholder), TEMPLATE_TEXT,
                        true);
    return true;
}

/* ---- the connection --------------------------------------------------------------------------------- */

/* An idle connection gets nothing but PINGRESP. */
static void mqtt_keep_alive(void *instance)
{
    struct mqtt_client *m = instance;
    struct mqtt_packet packet;
    if (m->is_open && mqtt_client_wait(m, 0, &packet) != MQTT_NEXT_NONE)
        mqtt_client_close(m);
}

/* The default client id of an action is the same after a restart, and differs between actions and between
 * nodes. Probes may run at the same time, so each has another id. */
static bool ensure_connected(struct mqtt_client *m)
{
    const char *action = option_text(m->conf.parameters, "action_id", ""),
               *node = m->conf.from ? m->conf.from : "";
    const uint64_t seed = *action ? hash_bytes(node, strlen(node), 0) : clock_ns(CLOCK_REALTIME);
    char fallback[64];
    mqtt_keep_alive(m);
    if (m->is_open)
        return true;
    snprintf(fallback, sizeof fallback, "%.30s-%s%08x", option_text(m->conf.connector, "clientid_prefix", ""),
             *action ? "" : "probe-", (uint32_t)hash_bytes(action, strlen(action), seed));
    char *id = mqtt_client_id_new(m->conf.connector, action, node, fallback);
    struct mqtt_login login = mqtt_login_of(m->conf.connector, id);
    login.clean_start = true;
    bool is_open = mqtt_client_open(m, &login);
    free(id);
    return is_open;
}

/* ---- messages ------------------------------------------------------------------------------------- */

/* Returns the QoS of a job, capped at the server's Maximum QoS. */
static unsigned qos_of(const struct mqtt_client *m, const struct send_job *job)
{
    struct bytes b = job_text(job, "qos");
    unsigned qos = b.n == 1 && b.p[0] >= '0' && b.p[0] <= '2' ? b.p[0] - (unsigned)'0' : 0;
    return qos < m->connack.qos_max ? qos : m->connack.qos_max;
}

/* Returns false if the text is too long for a property. */
static bool text_append(struct buffer *b, struct bytes text)
{
    be16_put(buffer_add(b, 2), (uint16_t)text.n);
    buffer_put(b, text);
    return text.n <= UINT16_MAX;
}

static bool user_property_append(struct buffer *b, struct bytes name, struct bytes value)
{
    buffer_put(b, bytes_of(&(uint8_t){PROP_USER}, 1));
    return text_append(b, name) && text_append(b, value);
}

/* The properties that count hops and name the sender are written anew by each broker. */
static bool user_properties_append(struct buffer *b, struct bytes json)
{
    json_t *pairs = json_loadb((const char *)json.p, json.n, 0, NULL);
    bool is_ok = json_is_array(pairs);
    for (size_t i = 0; is_ok && i < json_array_size(pairs); i++) {
        const json_t *pair = json_array_get(pairs, i);
        const char *name = option_text(pair, "key", "");
        if (strcmp(name, "covey-hops") != 0 && strcmp(name, "covey-from") != 0)
            is_ok = user_property_append(b, bytes_str(name), bytes_str(option_text(pair, "value", "")));
    }
    json_decref(pairs);
    return is_ok;
}

static bool property_append(struct buffer *b, uint8_t id, struct bytes text, struct publish_out *o)
{
    char digits[12];
    uint64_t n;
    if (id == PROP_USER)
        return user_properties_append(b, text);
    if (id != PROP_MESSAGE_EXPIRY && id != PROP_PAYLOAD_FORMAT) {
        buffer_put(b, bytes_of(&id, 1));
        return text_append(b, text);
    }
    snprintf(digits, sizeof digits, "%.*s", (int)text.n, (const char *)text.p);
    if (!units_parse_uint(digits, &n) || n > (id == PROP_PAYLOAD_FORMAT ? 1 : UINT32_MAX))
        return false;
    if (id == PROP_PAYLOAD_FORMAT) {
        buffer_put(b, bytes_of((uint8_t[]){id, (uint8_t)n}, 2));
        return true;
    }
    o->has_expiry = true;
    o->expiry_s = (uint32_t)n;
    return true;
}

/* Sets the properties of `o`, which point into `b`. Returns false if MQTT does not allow one of them. */
static bool properties_set(const struct mqtt_client *m, const struct send_job *job, struct buffer *b,
                           struct publish_out *o)
{
    for (const struct property_part *p = property_parts; p < property_parts + array_len(property_parts);
         p++) {
        const struct request_part *part = request_part(&job->request, p->name);
        if (part && !part->is_null && !property_append(b, p->id, part->text, o))
            return false;
    }
    user_property_append(b, bytes_str("covey-hops"), job_text(job, "hops"));
    user_property_append(b, bytes_str("covey-from"), bytes_str(m->conf.from));
    o->props = buffer_bytes(b);
    return props_is_message(o->props);
}

/* Returns why a message cannot be sent, or NULL. */
static const char *refusal_of(const struct mqtt_client *m, const struct publish_out *o)
{
    if (topic_name_check(o->topic, 0) != TOPIC_OK)
        return "the topic is none";
    const uint32_t size = publish_size(m->version, o);
    if (!size || (m->connack.packet_size_max && size > m->connack.packet_size_max))
        return "larger than the server takes";
    return NULL;
}

/* Writes a PUBLISH, or fails the job. `id` is the packet identifier for QoS 1 and 2. */
static void publish(struct mqtt_client *m, struct send_job *job, uint16_t id)
{
    struct buffer props = {0};
    struct publish_out o = {.topic = job_text(job, "topic"),
                            .payload = job_text(job, "payload"),
                            .qos = (uint8_t)qos_of(m, job),
                            .packet_id = id,
                            .retain = m->connack.is_retain_available &&
                                      bytes_eq(job_text(job, "retain"), bytes_str("true"))};
    const struct bytes hops = job_text(job, "hops");
    const char *refusal = has_properties(m->conf.connector) && !properties_set(m, job, &props, &o)
                              ? "properties that MQTT does not allow"
                              : refusal_of(m, &o);
    if (hops.n > 1 || (hops.n && hops.p[0] > '8')) {
        send_job_finish(job, SEND_REJECTED, "it goes round in circles: 8 brokers have sent it on");
    } else if (refusal) {
        send_job_finish(job, SEND_SUSPECT, refusal);
    } else {
        mqtt_put_publish(&m->out, m->version, &o);
        job->result = o.qos ? SEND_PENDING : SEND_IN_FLIGHT;
    }
    buffer_fini(&props);
}

/* The progress of one call of mqtt_send(). */
struct flight {
    struct throttle *throttle;
    struct send_job *const *jobs;
    uint32_t n, next; /* the number of jobs to send, and the index of the first unsent job */
    uint32_t unacked; /* messages that wait for their final acknowledgement */
    bool is_isolated; /* the last message sent must be acknowledged before the next is sent */
    bool has_refusal; /* the server has refused a message, and may disconnect for it */
};

/* A full or failing server is retried. A quota pauses the whole action. */
static void job_fail(struct flight *f, struct send_job *job, enum reason code)
{
    const enum failure_kind kind = mqtt_failure_of_ack(code);
    send_job_finish(job, kind == FAILURE_REFUSAL ? SEND_SUSPECT : SEND_RETRY, reason_name(code));
    job->denied_part = mqtt_failure_is_denial(code) ? "topic" : NULL;
    f->has_refusal |= kind == FAILURE_REFUSAL;
    f->n = f->next; /* send no more: later jobs of its client must wait */
    if (kind != FAILURE_QUOTA)
        return;
    throttle_on_quota(f->throttle, mono_ms());
    job->retry_after_ms = THROTTLE_PAUSE_MS_MIN; /* the job's own backoff makes the pause grow */
}

/* Reads and handles one acknowledgement. After false the caller must close the connection. */
static bool ack_receive(struct mqtt_client *m, struct flight *f)
{
    struct mqtt_packet packet;
    struct ack a;
    struct fault fault;
    if (!mqtt_client_await(m, &packet))
        return false;
    const enum packet_type type = packet.type;
    if ((type != PACKET_PUBACK && type != PACKET_PUBREC && type != PACKET_PUBCOMP) ||
        !decode_ack(type, packet.body, packet.n, m->version, &a, &fault) || a.packet_id > f->next ||
        f->jobs[a.packet_id - 1]->result != SEND_PENDING)
        return mqtt_client_fail_packet(m, &packet);
    struct send_job *job = f->jobs[a.packet_id - 1];
    const uint8_t code = (uint8_t)a.code;
    mqtt_client_consume(m, &packet);
    if (type == PACKET_PUBREC && code < 0x80) {
        mqtt_put_ack(&m->out, PACKET_PUBREL, a.packet_id);
        return true;
    }
    if (code >= 0x80) {
        job_fail(f, job, (enum reason)code);
    } else {
        job->result = SEND_OK;
        throttle_on_accepted(f->throttle, mono_ms());
    }
    f->unacked--;
    return true;
}

/* Waits until the throttle's rate allows another message. Returns false if the time is better spent on
 * reading an acknowledgement. */
static bool turn_await(struct flight *f)
{
    const uint64_t wait_ms = throttle_wait_ms(f->throttle, mono_ms());
    if (wait_ms && f->unacked)
        return false;
    poll(NULL, 0, wait_ms < 1000 ? (int)wait_ms : 1000);
    throttle_on_sent(f->throttle, mono_ms());
    return true;
}

/* Publishes until the inflight window is full. A job that has failed before is isolated, so that no later job
 * overtakes it if it fails again. */
static void window_send(struct mqtt_client *m, struct flight *f)
{
    uint32_t window = m->connack.receive_max < WINDOW_MAX ? m->connack.receive_max : WINDOW_MAX;
    window = f->throttle->window && f->throttle->window < window ? f->throttle->window : window;
    while (f->next < f->n && f->unacked < window && !(f->is_isolated && f->unacked)) {
        if (f->throttle->rate && !turn_await(f))
            return;
        struct send_job *job = f->jobs[f->next++];
        f->is_isolated = job->error[0];
        publish(m, job, (uint16_t)f->next);
        f->unacked += job->result == SEND_PENDING;
        if (send_needs_retry(job->result))
            f->n = f->next; /* later jobs of its client must wait */
    }
}

/* The first unacknowledged job may be the cause of the connection's end. The reason of a DISCONNECT counts
 * against it only if no other job was sent. The other jobs stay pending. */
static void end_blame(struct mqtt_client *m, struct flight *f)
{
    enum failure_kind kind = FAILURE_SERVER_ERROR;
    const bool is_blamed = !m->has_ended || mqtt_failure_of_disconnect(m->end_code, &kind);
    uint32_t first = 0;
    while (first < f->next && f->jobs[first]->result != SEND_PENDING)
        first++;
    if (first == f->next || f->has_refusal)
        return;
    struct send_job *job = f->jobs[first];
    if (m->has_ended ? is_blamed && kind == FAILURE_QUOTA : mqtt_client_confirm(m, PONG_MS_MAX))
        throttle_on_overrun(f->throttle, mono_ms());
    if (!is_blamed || kind == FAILURE_QUOTA) {
        send_job_finish(job, SEND_RETRY, m->error);
    } else if (kind == FAILURE_REFUSAL && f->next == 1) {
        send_job_finish(job, SEND_SUSPECT, m->error);
        job->denied_part = mqtt_failure_is_denial(m->end_code) ? "topic" : NULL;
    } else {
        send_job_finish(job, SEND_SERVER_ERROR, m->error);
    }
}

static void mqtt_send(void *instance, struct send_job *const *jobs, uint32_t n)
{
    struct mqtt_client *m = instance;
    struct flight f = {.throttle = &((struct mqtt_publisher *)instance)->throttle, .jobs = jobs, .n = n};
    throttle_tick(f.throttle, n, mono_ms());
    if (!ensure_connected(m)) {
        send_job_finish(jobs[0], SEND_RETRY, m->error);
        return;
    }
    bool is_ok = true;
    while (is_ok && (f.next < f.n || f.unacked)) {
        window_send(m, &f);
        is_ok = !f.unacked || ack_receive(m, &f);
    }
    is_ok = is_ok && mqtt_client_drain(m);
    for (uint32_t i = 0; i < f.next; i++) /* a message with QoS 0 is done once it is written */
        if (jobs[i]->result == SEND_IN_FLIGHT)
            jobs[i]->result = is_ok || !mqtt_queue_size(&m->out) ? SEND_OK : SEND_PENDING;
    /* Some brokers disconnect after a refusal. The next message must not get the blame for that. */
    if (is_ok && (!f.has_refusal || mqtt_client_confirm(m, option_request_ms(m->conf.connector))))
        return;
    end_blame(m, &f);
    mqtt_client_close(m);
}

/* ---- instances -------------------------------------------------------------------------------------- */

static void *mqtt_open(const struct connector_conf *conf)
{
    struct mqtt_publisher *p = mem_zalloc(sizeof *p);
    curl_global_init(CURL_GLOBAL_DEFAULT);
    p->client.conf = *conf;
    return p;
}

static void mqtt_close(void *instance)
{
    mqtt_client_close(instance);
    free(instance);
    curl_global_cleanup();
}

/* A login with the connector's own client id would disconnect the action or source that uses it. */
static bool mqtt_probe(void *instance, char error[CONNECTOR_ERROR_MAX])
{
    struct mqtt_client *m = instance;
    if (!*option_text(m->conf.connector, "clientid", "") || json_object_get(m->conf.parameters, "action_id"))
        return ensure_connected(m) || option_fail(error, "%s", m->error);
    CURL *e = client_connect_server(&m->conf, 1883, 8883, error);
    curl_easy_cleanup(e);
    return e != NULL;
}

const struct connector_type connector_mqtt = {
    .name = "mqtt",
    .validate = mqtt_connector_validate,
    .action_parse = action_parse,
    .parameters_inherit = parameters_inherit,
    .open = mqtt_open,
    .close = mqtt_close,
    .send = mqtt_send,
    .keep_alive = mqtt_keep_alive,
    .probe = mqtt_probe,
};
