/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PLUGINS_HOOKS_HOOKS_H
#define COVEY_PLUGINS_HOOKS_HOOKS_H

/* Hook events: the notifications that ExHook servers can register for, in addition to the Mosquitto events of
 * frame.h. They have no response. A set of hooks has one bit for each. */

#include "node/plugins/hooks/frame.h"

enum plugin_hook {
    PLUGIN_ON_CONNECT,
    PLUGIN_ON_CONNACK,
    PLUGIN_ON_CONNECTED,
    PLUGIN_ON_DISCONNECTED,
    PLUGIN_ON_SUBSCRIBE,
    PLUGIN_ON_UNSUBSCRIBE,
    PLUGIN_ON_SESSION_CREATED,
    PLUGIN_ON_SESSION_SUBSCRIBED,
    PLUGIN_ON_SESSION_UNSUBSCRIBED,
    PLUGIN_ON_SESSION_RESUMED,
    PLUGIN_ON_SESSION_DISCARDED,
    PLUGIN_ON_SESSION_TAKENOVER,
    PLUGIN_ON_SESSION_TERMINATED,
    PLUGIN_ON_DELIVERED,
    PLUGIN_ON_ACKED,
    PLUGIN_ON_DROPPED,
    PLUGIN_HOOKS_N,
};
/* Returns EMQX's name of the hook, such as "client.connect", or NULL for an unknown hook. */
const char *plugin_hook_name(unsigned hook);

struct plugin_hook_event {
    enum plugin_hook hook;
    struct plugin_client client; /* the client concerned; for a message, the receiver */
    struct plugin_client from;   /* the publisher of a message; id.n 0: unknown */
    struct plugin_message m;     /* for a subscription: the filter, and the options byte as qos */
    uint64_t message_id;
    struct bytes text; /* the reason, in EMQX's wording where there is one */
};
void plugin_put_hook_event(struct buffer *b, const struct plugin_hook_event *t);
bool plugin_get_hook_event(struct cursor *c, struct plugin_hook_event *t);

/* True if the topic matches one of the filters, each of which ends with a NUL. An empty list matches every
 * topic. */
bool plugin_topics_match(struct bytes filters, struct bytes topic);

struct shard;
/* Sets the hooks that the shard emits from now on. */
void plugin_hooks_set(struct shard *sh, uint32_t hooks);

#endif
