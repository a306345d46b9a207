/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/hooks/hooks.h"

#include "proto/topic/topic.h"

const char *plugin_hook_name(unsigned hook)
{
    static const char *const names[PLUGIN_HOOKS_N] = {
        [PLUGIN_ON_CONNECT] = "client.connect",
        [PLUGIN_ON_CONNACK] = "client.connack",
        [PLUGIN_ON_CONNECTED] = "client.connected",
        [PLUGIN_ON_DISCONNECTED] = "client.disconnected",
        [PLUGIN_ON_SUBSCRIBE] = "client.subscribe",
        [PLUGIN_ON_UNSUBSCRIBE] = "client.unsubscribe",
        [PLUGIN_ON_SESSION_CREATED] = "session.created",
        [PLUGIN_ON_SESSION_SUBSCRIBED] = "session.subscribed",
        [PLUGIN_ON_SESSION_UNSUBSCRIBED] = "session.unsubscribed",
        [PLUGIN_ON_SESSION_RESUMED] = "session.resumed",
        [PLUGIN_ON_SESSION_DISCARDED] = "session.discarded",
        [PLUGIN_ON_SESSION_TAKENOVER] = "session.takenover",
        [PLUGIN_ON_SESSION_TERMINATED] = "session.terminated",
        [PLUGIN_ON_DELIVERED] = "message.delivered",
        [PLUGIN_ON_ACKED] = "message.acked",
        [PLUGIN_ON_DROPPED] = "message.dropped",
    };
    return hook < PLUGIN_HOOKS_N ? names[hook] : NULL;
}

/* The client and the message are encoded as a nested request frame. */
void plugin_put_hook_event(struct buffer *b, const struct plugin_hook_event *t)
{
    size_t begin = plugin_frame_begin(b, PLUGIN_FRAME_EVENT);
    plugin_put(b, t->hook);
    plugin_put_bytes(b, t->text);
    plugin_put_bytes(b, t->from.id);
    plugin_put_bytes(b, t->from.username);
    plugin_put_bytes(b, t->from.address);
    plugin_put_bytes(b, t->from.edge);
    plugin_put_request(b, PLUGIN_FRAME_EVENT,
                       &(struct plugin_request){.client = t->client, .m = t->m, .message_id = t->message_id});
    plugin_frame_end(b, begin);
}

bool plugin_get_hook_event(struct cursor *c, struct plugin_hook_event *t)
{
    uint64_t hook;
    struct bytes header;
    struct plugin_request q = {0};
    *t = (struct plugin_hook_event){0};
    if (!plugin_get(c, &hook) || !plugin_get_bytes(c, &t->text) || !plugin_get_bytes(c, &t->from.id) ||
        !plugin_get_bytes(c, &t->from.username) || !plugin_get_bytes(c, &t->from.address) ||
        !plugin_get_bytes(c, &t->from.edge) || !cursor_bytes(c, PLUGIN_FRAME_HEADER_N, &header) ||
        !plugin_get_request(c, &q))
        return false;
    t->hook = (enum plugin_hook)hook;
    t->client = q.client;
    t->m = q.m;
    t->message_id = q.message_id;
    return hook < PLUGIN_HOOKS_N;
}

bool plugin_topics_match(struct bytes filters, struct bytes topic)
{
    const char *at = (const char *)filters.p, *end = at + filters.n;
    bool matches = filters.n == 0;
    for (; at < end && !matches; at += strlen(at) + 1)
        matches = topic_match(bytes_str(at), topic);
    return matches;
}
