/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/exhook/exhook_i.h"
#include "node/plugins/exhook/fields.h"
#include "node/plugins/exhook/client_queue.h"
#include "node/plugins/exhook/registry.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

/* Sends hook events to the ExHook server. If the server cannot keep up, events beyond a limit are dropped. */

enum { WAITING_MAX = 10000, WAITING_BYTES_MAX = 64 << 20 };

struct pending_event {
    struct job job;
    const char *method;
    size_t n;
    uint8_t request[];
};
static size_t waiting, waiting_bytes;

/* ---- encoding --------------------------------------------------------------------------------------- */

static struct bytes connect_pack(const struct plugin_hook_event *t)
{
    char version[4];
    const struct plugin_client *c = &t->client;
    MSG(ConnInfo) info = EMQX__EXHOOK__V2__CONN_INFO__INIT;
    MSG(ClientConnectRequest) m = EMQX__EXHOOK__V2__CLIENT_CONNECT_REQUEST__INIT;
    MSG(ClientConnackRequest) ack = EMQX__EXHOOK__V2__CLIENT_CONNACK_REQUEST__INIT;
    snprintf(version, sizeof version, "%u", c->version);
    info.node = field_node(c);
    info.clientid = field_text(c->id);
    info.username = field_text(c->username);
    info.peerhost = field_text(c->address);
    info.peerport = c->port;
    info.sockport = c->sockport;
    info.proto_name = field_constant(c->version == 3 ? "MQIsdp" : "MQTT");
    info.proto_ver = version;
    info.keepalive = c->keep_alive_s;
    m.conninfo = ack.conninfo = &info;
    m.meta = ack.meta = field_meta();
    ack.result_code = field_text(t->text);
    return fields_pack(t->hook == PLUGIN_ON_CONNECT ? &m.base : &ack.base);
}

/* Encodes an event that has only the client and perhaps a reason. All such requests have the same field
 * numbers, so two message types serve for all. */
static struct bytes client_pack(const struct plugin_hook_event *t, bool has_reason)
{
    MSG(ClientConnectedRequest) m = EMQX__EXHOOK__V2__CLIENT_CONNECTED_REQUEST__INIT;
    MSG(ClientDisconnectedRequest) end = EMQX__EXHOOK__V2__CLIENT_DISCONNECTED_REQUEST__INIT;
    m.clientinfo = end.clientinfo = field_client(&t->client, bytes_of(NULL, 0));
    m.meta = end.meta = field_meta();
    end.reason = field_text(t->text);
    return fields_pack(has_reason ? &end.base : &m.base);
}

static struct bytes filters_pack(const struct plugin_hook_event *t)
{
    uint8_t options = t->m.qos;
    MSG(SubOpts) opts = EMQX__EXHOOK__V2__SUB_OPTS__INIT;
    MSG(TopicFilter) filter = EMQX__EXHOOK__V2__TOPIC_FILTER__INIT, *filters = &filter;
    MSG(ClientSubscribeRequest) m = EMQX__EXHOOK__V2__CLIENT_SUBSCRIBE_REQUEST__INIT;
    MSG(SessionSubscribedRequest) done = EMQX__EXHOOK__V2__SESSION_SUBSCRIBED_REQUEST__INIT;
    MSG(SessionUnsubscribedRequest) gone = EMQX__EXHOOK__V2__SESSION_UNSUBSCRIBED_REQUEST__INIT;
    opts.qos = filter.qos = options & 3;
    opts.nl = options >> 2 & 1;
    opts.rap = options >> 3 & 1;
    opts.rh = options >> 4 & 3;
    filter.subopts = done.subopts = &opts;
    filter.name = done.topic = gone.topic = field_text(t->m.topic);
    m.topic_filters = &filters;
    m.n_topic_filters = 1;
    m.clientinfo = done.clientinfo = gone.clientinfo = field_client(&t->client, bytes_of(NULL, 0));
    m.meta = done.meta = gone.meta = field_meta();
    return fields_pack(t->hook == PLUGIN_ON_SESSION_SUBSCRIBED     ? &done.base
                       : t->hook == PLUGIN_ON_SESSION_UNSUBSCRIBED ? &gone.base
                                                                   : &m.base);
}

static struct bytes message_pack(const struct plugin_hook_event *t)
{
    MSG(MessageDeliveredRequest) m = EMQX__EXHOOK__V2__MESSAGE_DELIVERED_REQUEST__INIT;
    MSG(MessageDroppedRequest) dropped = EMQX__EXHOOK__V2__MESSAGE_DROPPED_REQUEST__INIT;
    m.clientinfo = field_client(&t->client, bytes_of(NULL, 0));
    m.message = dropped.message = field_message(&t->m, t->message_id, &t->from);
    m.meta = dropped.meta = field_meta();
    dropped.reason = field_text(t->text);
    return fields_pack(t->hook == PLUGIN_ON_DROPPED ? &dropped.base : &m.base);
}

static struct bytes event_pack(const struct plugin_hook_event *t, const char **method)
{
    static const char *const methods[PLUGIN_HOOKS_N] = {
        [PLUGIN_ON_CONNECT] = "OnClientConnect",
        [PLUGIN_ON_CONNACK] = "OnClientConnack",
        [PLUGIN_ON_CONNECTED] = "OnClientConnected",
        [PLUGIN_ON_DISCONNECTED] = "OnClientDisconnected",
        [PLUGIN_ON_SUBSCRIBE] = "OnClientSubscribe",
        [PLUGIN_ON_UNSUBSCRIBE] = "OnClientUnsubscribe",
        [PLUGIN_ON_SESSION_CREATED] = "OnSessionCreated",
        [PLUGIN_ON_SESSION_SUBSCRIBED] = "OnSessionSubscribed",
        [PLUGIN_ON_SESSION_UNSUBSCRIBED] = "OnSessionUnsubscribed",
        [PLUGIN_ON_SESSION_RESUMED] = "OnSessionResumed",
        [PLUGIN_ON_SESSION_DISCARDED] = "OnSessionDiscarded",
        [PLUGIN_ON_SESSION_TAKENOVER] = "OnSessionTakenover",
        [PLUGIN_ON_SESSION_TERMINATED] = "OnSessionTerminated",
        [PLUGIN_ON_DELIVERED] = "OnMessageDelivered",
        [PLUGIN_ON_ACKED] = "OnMessageAcked",
        [PLUGIN_ON_DROPPED] = "OnMessageDropped",
    };
    *method = methods[t->hook];
    switch (t->hook) {
    case PLUGIN_ON_CONNECT:
    case PLUGIN_ON_CONNACK:
        return connect_pack(t);
    case PLUGIN_ON_DISCONNECTED:
    case PLUGIN_ON_SESSION_TERMINATED:
        return client_pack(t, true);
    case PLUGIN_ON_SUBSCRIBE:
    case PLUGIN_ON_UNSUBSCRIBE:
    case PLUGIN_ON_SESSION_SUBSCRIBED:
    case PLUGIN_ON_SESSION_UNSUBSCRIBED:
        return filters_pack(t);
    case PLUGIN_ON_DELIVERED:
    case PLUGIN_ON_ACKED:
    case PLUGIN_ON_DROPPED:
        return message_pack(t);
    case PLUGIN_ON_CONNECTED:
    case PLUGIN_ON_SESSION_CREATED:
    case PLUGIN_ON_SESSION_RESUMED:
    case PLUGIN_ON_SESSION_DISCARDED:
    case PLUGIN_ON_SESSION_TAKENOVER:
    case PLUGIN_HOOKS_N:
        break;
    }
    return client_pack(t, false);
}

/* ---- sending ---------------------------------------------------------------------------------------- */

static void on_event_done(void *arg, const struct grpc_reply *r)
{
    struct pending_event *t = arg;
    if (r->status != GRPC_OK)
        server_warn(t->method, r->text);
    waiting--;
    waiting_bytes -= t->n;
    client_queue_remove(&t->job);
    free(t);
}

static void begin(struct job *job)
{
    struct pending_event *t = container_of(job, struct pending_event, job);
    server_call(t->method, bytes_of(t->request, t->n), on_event_done, t);
}

void event_enqueue(struct bytes body)
{
    struct plugin_hook_event t;
    const char *method;
    struct cursor c = cursor_of(body);
    CHECK(plugin_get_hook_event(&c, &t)); /* the frame comes from the same program */
    if (!registry_wants_event(t.hook, t.m.topic))
        return;
    struct bytes request = event_pack(&t, &method);
    if (waiting >= WAITING_MAX || waiting_bytes + request.n > WAITING_BYTES_MAX) {
        server_warn(method, "more happens than the server takes: it is not told of all");
        return;
    }
    struct pending_event *one = mem_alloc(sizeof *one + request.n);
    *one =
        (struct pending_event){.job = {.is_event = true, .begin = begin}, .method = method, .n = request.n};
    bytes_put(one->request, request);
    waiting++;
    waiting_bytes += request.n;
    client_queue_add(t.hook == PLUGIN_ON_DROPPED ? &t.from : &t.client, &one->job);
}
