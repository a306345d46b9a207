/* SPDX-License-Identifier: Apache-2.0 */
#include "node/emqx_api/metric_names.h"

const struct emqx_metric emqx_metrics[] = {
    /* EMQX's connections include the sessions of offline clients. */
    {"stats", "connections.count", .terms = {"sessions.count"}},
    {"stats", "connections.max", .terms = {"sessions.max"}},
    {"stats", .name = "live_connections.count", .only = EMQX_5},
    {"stats", .name = "live_connections.max", .only = EMQX_5},
    {"stats", .name = "sessions.count"},
    {"stats", .name = "sessions.max"},
    {"stats", "channels.count", .terms = {"sessions.count"}, .only = EMQX_4, .series = ""},
    {"stats", "channels.max", .terms = {"sessions.max"}, .only = EMQX_4, .series = ""},
    {"stats", "channels.count", .terms = {"sessions.count"}, .only = EMQX_5},
    {"stats", "channels.max", .terms = {"sessions.max"}, .only = EMQX_5},
    {"stats", .name = "subscriptions.count"},
    {"stats", .name = "subscriptions.max"},
    {"stats", "suboptions.count", .terms = {"subscriptions.count"}},
    {"stats", "suboptions.max", .terms = {"subscriptions.max"}},
    {"stats", "subscribers.count", .terms = {"subscriptions.count"}},
    {"stats", "subscribers.max", .terms = {"subscriptions.max"}},
    {"stats", .name = "topics.count"},
    {"stats", .name = "topics.max"},
    {"stats", "routes.count", .terms = {"topics.count"}, .only = EMQX_4},
    {"stats", "routes.max", .terms = {"topics.max"}, .only = EMQX_4},
    {"stats", .name = "retained.count"},
    {"stats", .name = "retained.max"},
    {"stats", .name = "delayed.count", .only = EMQX_5},

    {"packets", .name = "bytes.received"},
    {"packets", .name = "bytes.sent"},
    {"packets", .name = "packets.received"},
    {"packets", .name = "packets.sent"},
    {"packets", .name = "packets.connect.received", .series = "packets_connect"},
    {"packets", "packets.connack.sent", .terms = {"client.connected", "client.refused"}},
    {"packets", "packets.connack.error", .terms = {"client.refused"}},
    {"packets", "packets.connack.auth_error",
     .terms = {"client.refused.not_authorized", "client.refused.bad_username_or_password"}},
    {"packets", .name = "packets.publish.received"},
    {"packets", .name = "packets.publish.sent"},
    {"packets", .name = "packets.subscribe.received"},
    {"packets", .name = "packets.unsubscribe.received"},
    {"packets", .name = "packets.pingreq.received"},
    {"packets", .name = "packets.disconnect.received"},
    {"packets", .name = "packets.disconnect.sent"},
    {"packets", .name = "packets.auth.received"},
    {"packets", .name = "packets.auth.sent"},
    {"packets", "packets.publish.auth_error", .terms = {"authorization.deny.publish"}},
    {"packets", "packets.subscribe.auth_error", .terms = {"authorization.deny.subscribe"}},

    {"messages", .name = "messages.received"},
    {"messages", .name = "messages.sent"},
    {"messages", .name = "messages.qos0.received"},
    {"messages", .name = "messages.qos0.sent"},
    {"messages", .name = "messages.qos1.received"},
    {"messages", .name = "messages.qos1.sent"},
    {"messages", .name = "messages.qos2.received"},
    {"messages", .name = "messages.qos2.sent"},
    {"messages", .name = "messages.publish"},
    {"messages", .name = "messages.retained"},
    {"messages", .name = "messages.delayed"},
    {"messages", .name = "messages.acked"},
    {"messages", "messages.delivered", .terms = {"messages.sent"}},
    {"messages", "messages.forward", .terms = {"cluster.messages.forwarded"}},

    /* Covey's messages.dropped is the sum of EMQX's messages.dropped and delivery.dropped. */
    {"messages", "messages.dropped",
     .terms = {"messages.dropped.no_subscribers", "messages.dropped.await_pubrel_timeout"}},
    {"messages", .name = "messages.dropped.no_subscribers"},
    {"messages", .name = "messages.dropped.await_pubrel_timeout", .series = "messages_dropped_expired"},
    {"delivery", "delivery.dropped",
     .terms = {"messages.dropped", "-messages.dropped.no_subscribers",
               "-messages.dropped.await_pubrel_timeout"}},
    {"delivery", "delivery.dropped.no_local", .terms = {"messages.dropped.no_local"}},
    {"delivery", "delivery.dropped.too_large", .terms = {"messages.dropped.too_large"}},
    {"delivery", "delivery.dropped.queue_full", .terms = {"messages.dropped.queue_full"}},
    {"delivery", "delivery.dropped.expired", .terms = {"messages.dropped.expired"}},
    {"delivery", "delivery.dropped.qos0_msg", .terms = {"messages.dropped.offline_qos0"}},

    {"client", .name = "client.connected"},
    {"client", .name = "client.disconnected"},
    {"client", "client.connect", .terms = {"packets.connect.received"}, .only = EMQX_4, .series = ""},
    {"client", "client.connect", .terms = {"packets.connect.received"}, .only = EMQX_5},
    {"client", "client.connack", .terms = {"client.connected", "client.refused"}, .only = EMQX_4,
     .series = ""},
    {"client", "client.connack", .terms = {"client.connected", "client.refused"}, .only = EMQX_5},
    {"client", "client.subscribe", .terms = {"packets.subscribe.received"}},
    {"client", "client.unsubscribe", .terms = {"packets.unsubscribe.received"}},
    {"client", "client.authenticate",
     .terms = {"authentication.success", "authentication.success.anonymous", "authentication.failure"}},
    {"client", "client.auth.success", .terms = {"authentication.success", "authentication.success.anonymous"},
     .only = EMQX_4, .series = ""},
    {"client", "client.auth.success.anonymous", .terms = {"authentication.success.anonymous"},
     .only = EMQX_4},
    {"client", "client.auth.failure", .terms = {"authentication.failure"}, .only = EMQX_4, .series = ""},
    {"client", "client.acl.deny", .terms = {"authorization.deny.publish", "authorization.deny.subscribe"},
     .only = EMQX_4, .series = ""},
    {"client", "client.auth.anonymous", .terms = {"authentication.success.anonymous"}, .only = EMQX_5},
    {"client", "authentication.success",
     .terms = {"authentication.success", "authentication.success.anonymous"}, .only = EMQX_5},
    {"client", .name = "authentication.success.anonymous", .only = EMQX_5},
    {"client", .name = "authentication.failure", .only = EMQX_5},
    {"client", "authorization.deny", .terms = {"authorization.deny.publish", "authorization.deny.subscribe"},
     .only = EMQX_5},
    {"client", .name = "authorization.cache_hit", .only = EMQX_5},
    {"client", .name = "authorization.cache_miss", .only = EMQX_5},

    {"session", .name = "session.created"},
    {"session", .name = "session.resumed"},
    {"session", .name = "session.discarded"},
    {"session", .name = "session.terminated"},
    {"session", "session.takeovered", .terms = {"session.takenover"}, .only = EMQX_4},
    {"session", .name = "session.takenover", .only = EMQX_5},
    {0},
};

bool emqx_metric_value(const struct emqx_metric *m, enum emqx_version version, const json_t *values,
                       int64_t *out)
{
    if (m->only && m->only != version)
        return false;
    *out = 0;
    for (size_t i = 0; i < EMQX_METRIC_TERMS_MAX && (i == 0 || m->terms[i]); i++) {
        const char *term = m->terms[i] ? m->terms[i] : m->name;
        const int64_t value = json_int(values, term + (*term == '-'), -1);
        if (value < 0)
            return false;
        *out += *term == '-' ? -value : value;
    }
    return true;
}
