/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/mosquitto/callbacks.h"

#include "proto/base/mem.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

static struct callback *callbacks;
static size_t callbacks_n;
static uint32_t refused;
static char *name, *release;
bool is_replayed;

enum { TICK_MS = 100, TICK_MS_MAX = 60 * 60 * 1000 };

static const uint32_t supported =
    PLUGIN_BIT(MOSQ_EVT_RELOAD) | PLUGIN_BIT(MOSQ_EVT_EXT_AUTH_START) |
    PLUGIN_BIT(MOSQ_EVT_EXT_AUTH_CONTINUE) | PLUGIN_BIT(MOSQ_EVT_ACL_CHECK) |
    PLUGIN_BIT(MOSQ_EVT_BASIC_AUTH) | PLUGIN_BIT(MOSQ_EVT_CONTROL) | PLUGIN_BIT(MOSQ_EVT_MESSAGE) |
    PLUGIN_BIT(MOSQ_EVT_TICK) | PLUGIN_BIT(MOSQ_EVT_DISCONNECT) | PLUGIN_BIT(MOSQ_EVT_CONNECT) |
    PLUGIN_BIT(MOSQ_EVT_SUBSCRIBE) | PLUGIN_BIT(MOSQ_EVT_UNSUBSCRIBE) | PLUGIN_BIT(MOSQ_EVT_PSK_KEY) |
    PLUGIN_BIT(MOSQ_EVT_MESSAGE_OUT) | PLUGIN_BIT(MOSQ_EVT_CLIENT_OFFLINE);

/* ---- registration ---------------------------------------------------------------------------------- */

struct callback *callback_find(int event, MOSQ_FUNC_generic_callback fn, const char *topic)
{
    for (size_t i = 0; i < callbacks_n; i++) {
        struct callback *c = &callbacks[i];
        bool is_topic = topic ? c->topic && strcmp(c->topic, topic) == 0 : !c->topic;
        if (c->event == event && is_topic && (topic || c->fn == fn))
            return c;
    }
    return NULL;
}

int mosquitto_callback_register(mosquitto_plugin_id_t *id, int event, MOSQ_FUNC_generic_callback fn,
                                const void *event_data, void *userdata)
{
    const char *topic = event == MOSQ_EVT_CONTROL ? event_data : NULL;
    (void)id;
    if (event <= 0 || event >= PLUGIN_EVENTS_N || !fn || (event == MOSQ_EVT_CONTROL && !topic))
        return MOSQ_ERR_INVAL;
    if (!(supported >> event & 1)) {
        refused |= PLUGIN_BIT(event);
        return MOSQ_ERR_NOT_SUPPORTED;
    }
    if (callback_find(event, fn, topic))
        return MOSQ_ERR_ALREADY_EXISTS;
    callbacks = mem_realloc(callbacks, (callbacks_n + 1) * sizeof *callbacks);
    callbacks[callbacks_n++] = (struct callback){
        .event = event, .fn = fn, .userdata = userdata, .topic = topic ? mem_text(topic) : NULL};
    registration_send();
    return MOSQ_ERR_SUCCESS;
}

int mosquitto_callback_unregister(mosquitto_plugin_id_t *id, int event, MOSQ_FUNC_generic_callback fn,
                                  const void *event_data)
{
    struct callback *c = callback_find(event, fn, event == MOSQ_EVT_CONTROL ? event_data : NULL);
    (void)id;
    if (!c)
        return MOSQ_ERR_NOT_FOUND;
    free(c->topic);
    *c = callbacks[--callbacks_n];
    registration_send();
    return MOSQ_ERR_SUCCESS;
}

int mosquitto_plugin_set_info(mosquitto_plugin_id_t *id, const char *plugin_is, const char *version)
{
    (void)id;
    free(name);
    free(release);
    name = plugin_is ? mem_text(plugin_is) : NULL;
    release = version ? mem_text(version) : NULL;
    registration_send();
    return MOSQ_ERR_SUCCESS;
}

const char *plugin_name(void)
{
    return name ? name : "";
}

const char *plugin_release(void)
{
    return release ? release : "";
}

uint32_t callbacks_events(void)
{
    uint32_t events = (plugin.v4.unpwd_check ? PLUGIN_BIT(MOSQ_EVT_BASIC_AUTH) : 0) |
                      (plugin.v4.psk_key_get ? PLUGIN_BIT(MOSQ_EVT_PSK_KEY) : 0) |
                      (plugin.v4.acl_check ? PLUGIN_BIT(MOSQ_EVT_ACL_CHECK) : 0);
    for (size_t i = 0; i < callbacks_n; i++)
        events |= PLUGIN_BIT(callbacks[i].event);
    return events;
}

uint32_t callbacks_refused(void)
{
    return refused;
}

/* ---- running --------------------------------------------------------------------------------------- */

/* Runs the callbacks of an event until one decides. The loop uses an index, because a callback may register
 * others. */
int callbacks_decide(int event, void *data, int otherwise)
{
    int rc = otherwise;
    for (size_t i = 0; i < callbacks_n; i++) {
        if (callbacks[i].event != event)
            continue;
        int result = callbacks[i].fn(event, data, callbacks[i].userdata);
        if (result != MOSQ_ERR_PLUGIN_DEFER && result != MOSQ_ERR_PLUGIN_IGNORE)
            return result;
        rc = rc == MOSQ_ERR_PLUGIN_DEFER ? rc : result;
    }
    return rc;
}

/* Runs all callbacks of an event that has no result. */
void callbacks_emit(int event, void *data)
{
    for (size_t i = 0; i < callbacks_n; i++)
        if (callbacks[i].event == event)
            callbacks[i].fn(event, data, callbacks[i].userdata);
}

void callbacks_message_run(struct message_event *s, int event, struct plugin_response *resp)
{
    for (size_t i = 0; i < callbacks_n && resp->rc == 0; i++) {
        void *topic = s->ed.topic, *payload = s->ed.payload;
        if (callbacks[i].event != event)
            continue;
        resp->rc = callbacks[i].fn(event, &s->ed, callbacks[i].userdata);
        if (s->ed.topic != topic)
            free(topic);
        if (s->ed.payload != payload)
            free(payload);
    }
}

void reload_emit(void)
{
    callbacks_emit(MOSQ_EVT_RELOAD, &(struct mosquitto_evt_reload){.options = plugin.options,
                                                                   .option_count = plugin.options_n});
}

int tick_run(void)
{
    static struct timespec due;
    struct timespec now, wall;
    clock_gettime(CLOCK_MONOTONIC, &now);
    if (!(callbacks_events() >> MOSQ_EVT_TICK & 1))
        return -1;
    long left = (due.tv_sec - now.tv_sec) * 1000 + (due.tv_nsec - now.tv_nsec) / 1000000;
    if (left > 0)
        return (int)left;
    clock_gettime(CLOCK_REALTIME, &wall);
    struct mosquitto_evt_tick ed = {.now_s = wall.tv_sec, .now_ns = wall.tv_nsec};
    callbacks_emit(MOSQ_EVT_TICK, &ed);
    /* next_ns holds milliseconds: later versions of Mosquitto call it next_ms */
    long wait = ed.next_s > 0 || ed.next_ns > 0 ? (long)ed.next_s * 1000 + ed.next_ns : TICK_MS;
    wait = wait < 1 ? 1 : wait > TICK_MS_MAX ? TICK_MS_MAX : wait;
    due.tv_sec = now.tv_sec + wait / 1000;
    due.tv_nsec = now.tv_nsec + wait % 1000 * 1000000;
    return (int)wait;
}
