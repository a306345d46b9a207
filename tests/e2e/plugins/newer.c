/* SPDX-License-Identifier: Apache-2.0 */
#include "sdk/covey_plugin.h"

#include <stdio.h>
#include <string.h>

/* Calls functions that came with Mosquitto 2.1. */

struct mosquitto_control_cmd {
    struct mosquitto *client;
    void *j_responses, *j_command;
    char *correlation_data;
    const char *command_name;
};
int mosquitto_client_will_set(const char *clientid, const char *topic, int payloadlen, const void *payload,
                              int qos, bool retain, mosquitto_property *properties);
int mosquitto_plugin_publish(const char *topic, int payloadlen, const void *payload, int qos, bool retain,
                             mosquitto_property *properties);
int mosquitto_plugin_publish_copy(const char *topic, int payloadlen, const void *payload, int qos,
                                  bool retain, mosquitto_property *properties);
unsigned mosquitto_client_id_hashv(const struct mosquitto *client);
void mosquitto_control_command_reply(struct mosquitto_control_cmd *cmd, const char *error);
int mosquitto_control_generic_callback(struct mosquitto_evt_control *event_data, const char *response_topic,
                                       void *userdata,
                                       int (*cmd_cb)(struct mosquitto_control_cmd *cmd, void *userdata));
int mosquitto_persist_client_add(void *client);
int mosquitto_persist_retain_msg_set(const char *topic, uint64_t store_id);
int mosquitto_subscription_delete(const char *clientid, const char *filter);
int mosquitto_plugin_version(int n, const int *versions);
int mosquitto_plugin_init(mosquitto_plugin_id_t *id, void **userdata, struct mosquitto_opt *options, int n);

static int on_command(struct mosquitto_control_cmd *cmd, void *userdata)
{
    (void)userdata;
    mosquitto_control_command_reply(cmd, strcmp(cmd->command_name, "greet") ? "unheard of" : NULL);
    return MOSQ_ERR_SUCCESS;
}

static int on_control(int event, void *data, void *userdata)
{
    (void)event;
    return mosquitto_control_generic_callback(data, "$CONTROL/newer/v1/response", userdata, on_command);
}

/* will/ID: that client gets another will. */
static int on_message(int event, void *data, void *userdata)
{
    struct mosquitto_evt_message *m = data;
    char text[16];
    (void)event;
    (void)userdata;
    if (strncmp(m->topic, "will/", 5) == 0) {
        int rc = mosquitto_client_will_set(m->topic + 5, "last/words", 3, "bye", 1, false, NULL);
        snprintf(text, sizeof text, "%d", rc);
        mosquitto_plugin_publish_copy("said/will", (int)strlen(text), text, 0, false, NULL);
    }
    if (strncmp(m->topic, "tell/", 5) == 0)
        mosquitto_broker_publish_copy(m->topic + 5, "told", (int)m->payloadlen, m->payload, 1, false, NULL);
    if (strcmp(m->topic, "hash") == 0) {
        snprintf(text, sizeof text, "%08x", mosquitto_client_id_hashv(m->client));
        mosquitto_plugin_publish("said/hash", (int)strlen(text), text, 0, false, NULL);
    }
    return MOSQ_ERR_SUCCESS;
}

int mosquitto_plugin_version(int n, const int *versions)
{
    return n && versions ? 5 : -1;
}

/* Does not begin unless it is told what is not supported. */
int mosquitto_plugin_init(mosquitto_plugin_id_t *id, void **userdata, struct mosquitto_opt *options, int n)
{
    (void)userdata;
    (void)options;
    (void)n;
    if (mosquitto_persist_client_add(NULL) != MOSQ_ERR_NOT_SUPPORTED ||
        mosquitto_persist_client_add(NULL) != MOSQ_ERR_NOT_SUPPORTED ||
        mosquitto_persist_retain_msg_set("t", 1) != MOSQ_ERR_NOT_SUPPORTED ||
        mosquitto_subscription_delete("c", "t") != MOSQ_ERR_NOT_SUPPORTED)
        return MOSQ_ERR_UNKNOWN;
    mosquitto_callback_register(id, MOSQ_EVT_MESSAGE, on_message, NULL, NULL);
    return mosquitto_callback_register(id, MOSQ_EVT_CONTROL, on_control, "$CONTROL/newer/v1", NULL);
}
