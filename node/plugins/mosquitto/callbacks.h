/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PLUGINS_MOSQUITTO_CALLBACKS_H
#define COVEY_PLUGINS_MOSQUITTO_CALLBACKS_H

/* The callbacks that the plugin has registered, for requests.c. */

#include "node/plugins/mosquitto/process_i.h"

struct callback {
    int event;
    MOSQ_FUNC_generic_callback fn;
    void *userdata;
    char *topic; /* for MOSQ_EVT_CONTROL */
};

/* A message as callbacks see it. They may change its fields in place or replace them. */
struct message_event {
    struct mosquitto_evt_message ed;
    struct buffer props; /* the encoded properties after all callbacks */
};

/* Returns the callback for a $CONTROL topic, or else the one with this function; NULL if there is none. */
struct callback *callback_find(int event, MOSQ_FUNC_generic_callback fn, const char *topic);
int callbacks_decide(int event, void *data, int otherwise);
void callbacks_emit(int event, void *data);
void callbacks_message_run(struct message_event *s, int event, struct plugin_response *resp);

#endif
