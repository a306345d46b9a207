/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/exhook/registry.h"

#include "node/plugins/exhook/pipe.h"
#include "proto/base/check.h"
#include "proto/topic/topic.h"
#include "sdk/covey_plugin.h"

#include <string.h>

enum { PUBLISHED = PLUGIN_HOOKS_N };

/* The topic filters of each message hook, in the format of plugin_topics_match(). The index is an enum
 * plugin_hook, or PUBLISHED for message.publish. */
static struct buffer filters[PLUGIN_HOOKS_N + 1];
static uint32_t events, hooks;

void registry_reset(void)
{
    for (size_t i = 0; i < array_len(filters); i++)
        filters[i].n = 0;
    events = hooks = 0;
}

static void filters_add(struct buffer *to, const char *name, char *const *topics, size_t n)
{
    struct topic_filter f;
    for (size_t i = 0; i < n; i++) {
        if (topic_filter_parse(bytes_str(topics[i]), 0, &f) != TOPIC_OK) {
            pipe_log(MOSQ_LOG_WARNING, "%s: \"%s\" is no topic filter", name, topics[i]);
            /* Use a filter that no message matches: an empty list would match all topics. */
            f.filter = bytes_str("$SYS");
        }
        plugin_put_raw(to, f.filter);
        plugin_put_raw(to, bytes_of("", 1));
    }
}

bool registry_add(const char *name, char *const *topics, size_t n)
{
    static const struct {
        const char *name;
        unsigned event;
    } valued[] = {{"client.authenticate", PLUGIN_EVT_AUTH},
                  {"client.authorize", PLUGIN_EVT_ACL},
                  {"message.publish", PLUGIN_EVT_MESSAGE}};
    bool is_about_messages = strncmp(name, "message.", 8) == 0;
    size_t at = PUBLISHED;
    uint32_t event = 0, hook = 0;
    for (size_t i = 0; i < array_len(valued); i++)
        if (strcmp(name, valued[i].name) == 0)
            event = PLUGIN_BIT(valued[i].event);
    for (unsigned i = 0; i < PLUGIN_HOOKS_N; i++) {
        if (strcmp(name, plugin_hook_name(i)) != 0)
            continue;
        hook = 1u << i;
        at = i;
    }
    events |= event;
    hooks |= hook;
    if ((event || hook) && is_about_messages)
        filters_add(&filters[at], name, topics, n);
    return event || hook;
}

uint32_t registry_events(void)
{
    return events;
}

uint32_t registry_hooks(void)
{
    return hooks;
}

struct bytes registry_topics(void)
{
    return bytes_of(filters[PUBLISHED].p, filters[PUBLISHED].n);
}

bool registry_wants_publish(struct bytes topic)
{
    return plugin_topics_match(registry_topics(), topic);
}

bool registry_wants_event(enum plugin_hook hook, struct bytes topic)
{
    return hooks >> hook & 1 && plugin_topics_match(bytes_of(filters[hook].p, filters[hook].n), topic);
}
