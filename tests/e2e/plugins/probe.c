/* SPDX-License-Identifier: Apache-2.0 */
#include "sdk/covey_plugin.h"

#include <ctype.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* A plugin for tests: does what topics and names ask for. The option "events" has a letter for each event
 * that it listens to. */

static unsigned ticks;
static char tick_topic[64];

static int starts(const char *s, const char *lead)
{
    return s && strncmp(s, lead, strlen(lead)) == 0;
}

static void set_payload(struct mosquitto_evt_message *m, const char *text)
{
    m->payload = mosquitto_strdup(text);
    m->payloadlen = (uint32_t)strlen(text);
}

static int on_message(int event, void *data, void *userdata)
{
    struct mosquitto_evt_message *m = data;
    (void)event;
    (void)userdata;
    if (starts(m->topic, "upper/"))
        for (uint32_t i = 0; i < m->payloadlen; i++)
            ((char *)m->payload)[i] = (char)toupper(((char *)m->payload)[i]);
    if (starts(m->topic, "moved/")) /* in place, and shorter */
        memcpy(m->topic, "new", 4);
    if (starts(m->topic, "longer/"))
        m->topic = mosquitto_strdup("much/longer/than/it/was/before");
    if (starts(m->topic, "other/"))
        set_payload(m, "something else");
    if (starts(m->topic, "empty/"))
        m->payloadlen = 0;
    if (starts(m->topic, "keep/"))
        m->retain = true;
    if (starts(m->topic, "wild/"))
        memcpy(m->topic, "a/#", 4);
    if (starts(m->topic, "sleep/"))
        usleep(1000000);
    if (starts(m->topic, "crash/")) {
        signal(SIGABRT, SIG_DFL); /* a sanitizer would report it as a fault of the broker */
        abort();
    }
    if (starts(m->topic, "exit/")) {
        printf("%.*s", (int)m->payloadlen, (const char *)m->payload);
        exit(3);
    }
    if (starts(m->topic, "hang/"))
        pause();
    if (starts(m->topic, "no/"))
        return MOSQ_ERR_ACL_DENIED;
    if (starts(m->topic, "quota/"))
        return MOSQ_ERR_QUOTA_EXCEEDED;
    if (starts(m->topic, "cut/"))
        return MOSQ_ERR_UNKNOWN;
    return mosquitto_property_add_string_pair(&m->properties, 0x26, "probe", mosquitto_client_id(m->client));
}

static int on_auth(int event, void *data, void *userdata)
{
    struct mosquitto_evt_basic_auth *a = data;
    (void)event;
    (void)userdata;
    if (starts(a->username, "slow"))
        sleep(4);
    if (starts(a->username, "unknown"))
        return MOSQ_ERR_PLUGIN_DEFER;
    if (starts(a->username, "unsure")) {
        mosquitto_set_username(a->client, "somebody");
        return MOSQ_ERR_PLUGIN_DEFER;
    }
    if (starts(a->username, "renamed"))
        mosquitto_set_username(a->client, "somebody");
    return !a->username || (a->password && strcmp(a->password, "right") == 0) ? MOSQ_ERR_SUCCESS
                                                                              : MOSQ_ERR_AUTH;
}

/* w/.. may only be written, r/.. only read, s/.. only subscribed to; i/.. is left to others. A read of
 * exit/.. ends the plugin. */
static int on_acl(int event, void *data, void *userdata)
{
    struct mosquitto_evt_acl_check *a = data;
    (void)event;
    (void)userdata;
    if (starts(a->topic, "exit/") && a->access == MOSQ_ACL_READ)
        exit(3);
    if (starts(a->topic, "i/"))
        return MOSQ_ERR_PLUGIN_IGNORE;
    if (starts(a->topic, "w/"))
        return a->access == MOSQ_ACL_WRITE ? MOSQ_ERR_SUCCESS : MOSQ_ERR_ACL_DENIED;
    if (starts(a->topic, "r/"))
        return a->access == MOSQ_ACL_READ ? MOSQ_ERR_SUCCESS : MOSQ_ERR_ACL_DENIED;
    if (starts(a->topic, "s/"))
        return a->access == MOSQ_ACL_SUBSCRIBE ? MOSQ_ERR_SUCCESS : MOSQ_ERR_ACL_DENIED;
    return MOSQ_ERR_SUCCESS;
}

static int on_control(int event, void *data, void *userdata)
{
    struct mosquitto_evt_control *c = data;
    (void)event;
    (void)userdata;
    return mosquitto_broker_publish_copy(NULL, "probe/heard", (int)c->payloadlen, c->payload, 1, false, NULL);
}

static int on_tick(int event, void *data, void *userdata)
{
    char text[32];
    struct mosquitto_evt_tick *t = data;
    (void)event;
    (void)userdata;
    snprintf(text, sizeof text, "%u", ++ticks);
    return t->now_s ? mosquitto_broker_publish_copy(NULL, tick_topic, (int)strlen(text), text, 0, false, NULL)
                    : 0;
}

/* Once: the folder is still there when it is started again. */
static int on_tick_hang(int event, void *data, void *userdata)
{
    (void)event;
    (void)data;
    (void)userdata;
    return mkdir("hung", 0700) == 0 ? pause() : 0;
}

static int on_end(int event, void *data, void *userdata)
{
    char topic[128];
    struct mosquitto_evt_disconnect *d = data;
    (void)userdata;
    if (starts(mosquitto_client_id(d->client), "watch"))
        return 0;
    snprintf(topic, sizeof topic, "probe/event/%d/%s", event, mosquitto_client_id(d->client));
    return mosquitto_broker_publish_copy(NULL, topic, 0, NULL, 0, false, NULL);
}

static int on_subscribe(int event, void *data, void *userdata)
{
    struct mosquitto_evt_subscribe *s = data;
    (void)event;
    (void)userdata;
    if (starts(s->data.topic_filter, "qos0/"))
        s->data.options &= (uint8_t)~3u;
    return 0;
}

/* The method ECHO: what the client says after "ask" is its answer, and "right" is right. */
static int on_exchange(int event, void *data, void *userdata)
{
    struct mosquitto_evt_extended_auth *e = data;
    const char *in = e->data_in ? e->data_in : "";
    (void)userdata;
    if (strcmp(e->auth_method, "ECHO") != 0)
        return MOSQ_ERR_NOT_SUPPORTED;
    e->data_out = mosquitto_strdup(event == MOSQ_EVT_EXT_AUTH_START ? "go on" : "welcome");
    e->data_out_len = (uint16_t)strlen(e->data_out);
    if (event == MOSQ_EVT_EXT_AUTH_START)
        return MOSQ_ERR_AUTH_CONTINUE;
    if (e->data_in_len != 5 || memcmp(in, "right", 5) != 0)
        return MOSQ_ERR_AUTH;
    mosquitto_set_username(e->client, "echo");
    return MOSQ_ERR_SUCCESS;
}

/* stay/.. cannot be left; gone/.. is another filter. */
static int on_unsubscribe(int event, void *data, void *userdata)
{
    struct mosquitto_evt_subscribe *s = data;
    (void)event;
    (void)userdata;
    if (starts(s->data.topic_filter, "gone/"))
        s->data.topic_filter = mosquitto_strdup("real/#");
    return starts(s->data.topic_filter, "stay/") ? MOSQ_ERR_ACL_DENIED : MOSQ_ERR_SUCCESS;
}

/* What each client gets: its name stands in the payload; secret/.. is for "boss" alone. */
static int on_message_out(int event, void *data, void *userdata)
{
    struct mosquitto_evt_message *m = data;
    const char *id = mosquitto_client_id(m->client);
    char text[256];
    (void)event;
    (void)userdata;
    if (starts(m->topic, "secret/") && strcmp(id, "boss") != 0)
        return MOSQ_ERR_ACL_DENIED;
    if (starts(m->topic, "plain/"))
        return MOSQ_ERR_SUCCESS;
    if (starts(m->topic, "moved/"))
        m->topic = mosquitto_strdup("new");
    snprintf(text, sizeof text, "%.*s for %s", (int)m->payloadlen, (const char *)m->payload, id);
    set_payload(m, text);
    return MOSQ_ERR_SUCCESS;
}

/* "known.." has a key, "slow.." after a while, and others none. */
static int on_psk(int event, void *data, void *userdata)
{
    struct mosquitto_evt_psk_key *k = data;
    (void)event;
    (void)userdata;
    if (starts(k->identity, "slow"))
        sleep(3);
    if (!starts(k->identity, "slow") && !starts(k->identity, "known"))
        return MOSQ_ERR_PLUGIN_DEFER;
    snprintf(k->key, (size_t)k->max_key_len, "%s", "00112233445566778899aabbccddeeff");
    return MOSQ_ERR_SUCCESS;
}

static int on_reload(int event, void *data, void *userdata)
{
    struct mosquitto_evt_reload *r = data;
    (void)event;
    (void)userdata;
    const char *first = r->option_count ? r->options[0].value : "";
    return mosquitto_broker_publish_copy(NULL, "probe/reload", (int)strlen(first), first, 0, false, NULL);
}

int mosquitto_plugin_version(int n, const int *versions);
int mosquitto_plugin_init(mosquitto_plugin_id_t *id, void **userdata, struct mosquitto_opt *options, int n);
int mosquitto_plugin_cleanup(void *userdata, struct mosquitto_opt *options, int n);

int mosquitto_plugin_version(int n, const int *versions)
{
    (void)n;
    (void)versions;
    return 5;
}

int mosquitto_plugin_init(mosquitto_plugin_id_t *id, void **userdata, struct mosquitto_opt *options, int n)
{
    static const struct {
        char letter;
        int event;
        MOSQ_FUNC_generic_callback fn;
    } all[] = {{'m', MOSQ_EVT_MESSAGE, on_message},
               {'a', MOSQ_EVT_BASIC_AUTH, on_auth},
               {'c', MOSQ_EVT_ACL_CHECK, on_acl},
               {'x', MOSQ_EVT_CONTROL, on_control},
               {'t', MOSQ_EVT_TICK, on_tick},
               {'h', MOSQ_EVT_TICK, on_tick_hang},
               {'d', MOSQ_EVT_DISCONNECT, on_end},
               {'o', MOSQ_EVT_CLIENT_OFFLINE, on_end},
               {'s', MOSQ_EVT_SUBSCRIBE, on_subscribe},
               {'u', MOSQ_EVT_UNSUBSCRIBE, on_unsubscribe},
               {'g', MOSQ_EVT_MESSAGE_OUT, on_message_out},
               {'e', MOSQ_EVT_EXT_AUTH_START, on_exchange},
               {'e', MOSQ_EVT_EXT_AUTH_CONTINUE, on_exchange},
               {'n', MOSQ_EVT_CONNECT, on_end},
               {'p', MOSQ_EVT_PSK_KEY, on_psk},
               {'r', MOSQ_EVT_RELOAD, on_reload}};
    const char *events = "m";
    (void)userdata;
    snprintf(tick_topic, sizeof tick_topic, "probe/tick");
    for (int i = 0; i < n; i++) {
        if (strcmp(options[i].key, "events") == 0)
            events = options[i].value;
        if (strcmp(options[i].key, "fail") == 0)
            return MOSQ_ERR_UNKNOWN;
    }
    printf("probe begins events=%s\n", events);
    mosquitto_plugin_set_info(id, "Probe", "1.2");
    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        if (strchr(events, all[i].letter))
            mosquitto_callback_register(id, all[i].event, all[i].fn,
                                        all[i].event == MOSQ_EVT_CONTROL ? "$CONTROL/probe/v1" : NULL, NULL);
    return MOSQ_ERR_SUCCESS;
}

int mosquitto_plugin_cleanup(void *userdata, struct mosquitto_opt *options, int n)
{
    (void)userdata;
    (void)options;
    (void)n;
    printf("probe ends\n");
    return MOSQ_ERR_SUCCESS;
}
