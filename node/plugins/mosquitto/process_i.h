/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PLUGINS_MOSQUITTO_PROCESS_I_H
#define COVEY_PLUGINS_MOSQUITTO_PROCESS_I_H

/* The private types and functions of the plugin process. One process holds one plugin, so its state is
 * global. */

#include "node/plugins/hooks/frame.h"
#include "sdk/covey_plugin.h"

/* ---- output.c: frames to the node ------------------------------------------------------------------- */

/* Any thread. Locks and returns the buffer of the primary channel, until output_end(). Frames from the
 * callback thread are flushed after the current batch of requests, frames from other threads at once. */
struct buffer *output_begin(void);
/* Like output_begin(), for frames that belong to the current request: they use the channel that it came
 * on. */
struct buffer *output_response_begin(void);
void output_end(void);
void output_flush(void);
/* output_channel_set() selects the channel of the current request, counted from PLUGIN_PROCESS_FD, and
 * returns the previous one. */
enum { CHANNELS_MAX = 128 };
int output_channel_set(int channel);
void output_init(void);
void output_log(int level, const char *text);
/* Reports a fatal error to the node before the process exits. Any thread, even while a callback hangs. */
void output_failure(const char *error);

/* ---- library.c: libmosquitto, and the plugin --------------------------------------------------------- */

/* The functions of libmosquitto that the plugin process itself uses. */
struct library {
    int (*add_byte)(mosquitto_property **, int, uint8_t);
    int (*add_int32)(mosquitto_property **, int, uint32_t);
    int (*add_string)(mosquitto_property **, int, const char *);
    int (*add_binary)(mosquitto_property **, int, const void *, uint16_t);
    int (*add_string_pair)(mosquitto_property **, int, const char *, const char *);
    void (*free_all)(mosquitto_property **);
    int (*identifier)(const mosquitto_property *);
    const mosquitto_property *(*next)(const mosquitto_property *);
    const mosquitto_property *(*read_byte)(const mosquitto_property *, int, uint8_t *, bool);
    const mosquitto_property *(*read_int32)(const mosquitto_property *, int, uint32_t *, bool);
    const mosquitto_property *(*read_string)(const mosquitto_property *, int, char **, bool);
    const mosquitto_property *(*read_binary)(const mosquitto_property *, int, void **, uint16_t *, bool);
    const mosquitto_property *(*read_string_pair)(const mosquitto_property *, int, char **, char **, bool);
};
extern struct library library;

struct mosquitto_acl_msg {
    const char *topic;
    const void *payload;
    long payloadlen;
    int qos;
    bool retain;
};
/* The entry points of a version 4 plugin, which exports functions and registers no callbacks. NULL: not
 * exported. */
struct plugin_v4 {
    int (*unpwd_check)(void *, struct mosquitto *, const char *, const char *);
    int (*acl_check)(void *, int, struct mosquitto *, const struct mosquitto_acl_msg *);
    int (*psk_key_get)(void *, struct mosquitto *, const char *, const char *, char *, int);
};
struct loaded_plugin {
    int version; /* the version of the plugin API: 5 or 4; 0: not loaded yet */
    void *userdata;
    struct mosquitto_opt *options;
    int options_n;
    struct plugin_v4 v4;
    bool allows_special_chars, wants_certificates; /* from the plugin's configuration */
};
extern struct loaded_plugin plugin;

/* Loads and initializes the library at path. Returns NULL, or an error text that is valid until the next
 * call. */
const char *plugin_load(const char *path);
/* Returns NULL, or an error text if the plugin cannot check clients any more. */
const char *plugin_reload(struct mosquitto_opt *options, int n);
void plugin_unload(void);

/* ---- props.c ----------------------------------------------------------------------------------------- */

/* Convert properties from their encoding in a packet to libmosquitto's list, and back. */
mosquitto_property *props_read(struct bytes wire);
void props_write(const mosquitto_property *list, struct buffer *out);

/* ---- clients.c --------------------------------------------------------------------------------------- */

/* A client as plugins see it. Its strings are valid until it is freed, or until the next request about it. */
struct mosquitto {
    struct mosquitto *next;
    char *id, *username, *address;
    char *tenant;             /* NULL: none, or not logged in yet */
    char *username_before;    /* the plugin may still hold this pointer */
    struct bytes certificate; /* DER, from malloc(); n 0: none */
    uint16_t port, keep_alive_s;
    uint8_t version;
    bool is_clean, is_connected;
    uint32_t subs_n;
    uint64_t delayed; /* id of the request that mosquitto_complete_basic_auth() will answer; 0: none */
};
struct mosquitto *client_get(const struct plugin_client *c);
/* The client that this thread's callback is about, if that has logged in; else NULL. Its id means only this
 * client, and not those of other tenants. */
extern thread_local const struct mosquitto *callback_client;
/* A $CONTROL command manages the plugin's users, which all tenants share. */
extern thread_local bool callback_is_command;
/* Appends a client id or user name, qualified if it is that of callback_client. */
void client_name_put(struct buffer *b, const char *name, bool is_username);
struct mosquitto *client_find(const char *id); /* NULL: no such client */
/* Returns the client with this id that has waited longest for mosquitto_complete_basic_auth(), or NULL. */
struct mosquitto *client_find_delayed(const char *id);
void client_free(struct mosquitto *m);
int clients_each(int (*fn)(const struct mosquitto *m, void *arg), void *arg);
char *text_of(struct bytes b); /* a copy from malloc(), or NULL if b.p is NULL */

/* ---- callbacks.c ------------------------------------------------------------------------------------- */

uint32_t callbacks_events(void);
uint32_t callbacks_refused(void); /* unsupported events that the plugin tried to register for */
const char *plugin_name(void);    /* "": the plugin has not set it */
const char *plugin_release(void);
void reload_emit(void); /* runs the RELOAD callbacks with the new options */
/* The body of a function that exists only so that plugins load. Logs its name once, and returns
 * MOSQ_ERR_NOT_SUPPORTED. */
int function_refuse(const char *name, bool *is_logged);
/* Runs the TICK callbacks if they are due. Returns the milliseconds until the next tick, or -1 if there are
 * no such callbacks. */
int tick_run(void);
/* Sends the node the events that the plugin has registered for. */
void registration_send(void);
/* True while a command from another node is replayed. That node has published the replies already. */
extern bool is_replayed;

/* ---- requests.c -------------------------------------------------------------------------------------- */

/* Runs the callbacks for a request or an event from the node. */
void request_run(const struct plugin_request *q, bool needs_response);
/* Sends the response to a delayed authentication, for mosquitto_complete_basic_auth(). */
void delayed_auth_complete(struct mosquitto *m, int rc);

#endif
