/* SPDX-License-Identifier: Apache-2.0 */
#include "sdk/covey_plugin.h"

#include <stdio.h>
#include <string.h>

/* A plugin for tests that works as those for tokens do: the password says which topics the client may use,
 * and the plugin remembers that from the login on. It denies a client whose login it has not seen. */

static struct grant {
    char client_id[64], prefix[64];
} grants[256];
static unsigned grants_n;

static struct grant *grant_of(const struct mosquitto *client)
{
    for (unsigned i = 0; i < grants_n; i++)
        if (strcmp(grants[i].client_id, mosquitto_client_id(client)) == 0)
            return &grants[i];
    return NULL;
}

static int on_auth(int event, void *data, void *userdata)
{
    const struct mosquitto_evt_basic_auth *a = data;
    struct grant *g = grant_of(a->client);
    (void)event, (void)userdata;
    if (!a->password || (!g && grants_n == sizeof grants / sizeof *grants))
        return MOSQ_ERR_AUTH;
    g = g ? g : &grants[grants_n++];
    snprintf(g->client_id, sizeof g->client_id, "%s", mosquitto_client_id(a->client));
    snprintf(g->prefix, sizeof g->prefix, "%s", a->password);
    return MOSQ_ERR_SUCCESS;
}

static int on_acl(int event, void *data, void *userdata)
{
    const struct mosquitto_evt_acl_check *a = data;
    const struct grant *g = grant_of(a->client);
    const char *group_end = strncmp(a->topic, "$share/", 7) == 0 ? strchr(a->topic + 7, '/') : NULL;
    const char *topic = group_end ? group_end + 1 : a->topic;
    (void)event, (void)userdata;
    return g && strncmp(topic, g->prefix, strlen(g->prefix)) == 0 ? MOSQ_ERR_SUCCESS : MOSQ_ERR_ACL_DENIED;
}

int mosquitto_plugin_version(int n, const int *versions);
int mosquitto_plugin_init(mosquitto_plugin_id_t *id, void **userdata, struct mosquitto_opt *options, int n);

int mosquitto_plugin_version(int n, const int *versions)
{
    (void)n, (void)versions;
    return 5;
}

int mosquitto_plugin_init(mosquitto_plugin_id_t *id, void **userdata, struct mosquitto_opt *options, int n)
{
    (void)userdata, (void)options, (void)n;
    mosquitto_callback_register(id, MOSQ_EVT_BASIC_AUTH, on_auth, NULL, NULL);
    return mosquitto_callback_register(id, MOSQ_EVT_ACL_CHECK, on_acl, NULL, NULL);
}
