/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PLUGINS_HOOKS_FRAME_H
#define COVEY_PLUGINS_HOOKS_FRAME_H

/* The protocol between the node and a plugin process, over socket pairs. A frame is a be32 length of the
 * rest, one byte of enum plugin_frame, and the body. Both sides are the same program, so the format is
 * private and has no version.
 *
 *     node                     plugin process
 *     LOAD           ---->     loads the library
 *                    <----     LOADED and REGISTER, or FAILED and exit
 *     REQUEST id     ---->     runs the plugin's callbacks
 *                    <----     RESPONSE id
 *     REPLAY id      ---->     runs the callbacks, and discards what they publish
 *                    <----     RESPONSE id
 *     EVENT, RELOAD  ---->     runs the callbacks; no response
 *                    <----     PUBLISH, KICK, WILL, LOG, REGISTER: at any time
 *                    <----     FAILED and exit: a callback hangs
 *     STOP           ---->     cleans up and exits */

#include "proto/base/buffer.h"
#include "proto/base/bytes.h"

enum plugin_frame {
    PLUGIN_FRAME_LOAD = 1,
    PLUGIN_FRAME_REQUEST,
    PLUGIN_FRAME_EVENT,
    /* A command that another node has applied; that node has published the plugin's replies. */
    PLUGIN_FRAME_REPLAY,
    PLUGIN_FRAME_RELOAD,
    PLUGIN_FRAME_STOP,
    PLUGIN_FRAME_LOADED,
    PLUGIN_FRAME_FAILED,
    PLUGIN_FRAME_REGISTER,
    PLUGIN_FRAME_RESPONSE,
    PLUGIN_FRAME_PUBLISH,
    PLUGIN_FRAME_KICK,
    PLUGIN_FRAME_LOG,
    PLUGIN_FRAME_WILL,
};

/* Events, with Mosquitto's numbers. A set of events has one bit for each: PLUGIN_BIT(). */
enum plugin_event {
    PLUGIN_EVT_RELOAD = 1,
    PLUGIN_EVT_ACL = 2,
    PLUGIN_EVT_AUTH = 3,
    PLUGIN_EVT_EXT_AUTH_START = 4,
    PLUGIN_EVT_EXT_AUTH_CONTINUE = 5,
    PLUGIN_EVT_CONTROL = 6,
    PLUGIN_EVT_MESSAGE = 7,
    PLUGIN_EVT_PSK = 8,
    PLUGIN_EVT_TICK = 9,
    PLUGIN_EVT_DISCONNECT = 10,
    PLUGIN_EVT_CONNECT = 11,
    PLUGIN_EVT_SUBSCRIBE = 12,
    PLUGIN_EVT_UNSUBSCRIBE = 13,
    PLUGIN_EVT_MESSAGE_OUT = 27,
    PLUGIN_EVT_OFFLINE = 28,
    /* Covey's own event: ACL_CHECK for a delivery, which not every authorizing plugin wants. */
    PLUGIN_EVT_READ = 31,
    PLUGIN_EVENTS_N = 32,
};
#define PLUGIN_BIT(event) (1u << (event))
/* Returns the event's name, such as "message" or "acl_check", or NULL for an unknown event. */
const char *plugin_event_name(unsigned event);

/* The kind of access in an ACL check, with Mosquitto's numbers. */
enum plugin_access { PLUGIN_READ = 1, PLUGIN_WRITE = 2, PLUGIN_SUBSCRIBE = 4, PLUGIN_UNSUBSCRIBE = 8 };

enum {
    PLUGIN_FRAME_HEADER_N = 5,
    PLUGIN_FRAME_BYTES_MAX = 300 << 20, /* larger than the largest MQTT packet */
    PLUGIN_NO_RESPONSE = INT32_MIN,     /* as an rc: no verdict, the failure policy applies */
};

/* The client that a request is about. Address and port identify the connection. */
struct plugin_client {
    struct bytes id;       /* n 0: not assigned yet */
    struct bytes username; /* p NULL: none */
    struct bytes
        tenant; /* n 0: none. With one, id may be a full id; plugins get the id that the client knows */
    struct bytes address;
    struct bytes cert_name;   /* common name of the client's certificate; n 0: none */
    struct bytes certificate; /* DER; p NULL: none, or no plugin wants certificates */
    struct bytes edge;        /* the node that it is connected to; n 0: this one */
    uint16_t port;
    uint16_t sockport; /* the listener's port; 0: none */
    uint16_t keep_alive_s;
    uint8_t version; /* 3, 4 or 5, as in CONNECT */
    bool is_clean;
    bool is_superuser;
    uint32_t subs_n;
};

struct plugin_message {
    struct bytes topic; /* topic name or filter */
    struct bytes payload;
    struct bytes props; /* encoded as in an MQTT 5 PUBLISH, including the expiry */
    uint8_t qos;        /* for a SUBSCRIBE, the whole options byte */
    bool retain;
};

struct plugin_request {
    uint64_t id;
    uint32_t events; /* the callbacks to run, in the order of node/plugins/supervisor/chain.c */
    uint8_t access;  /* enum plugin_access, for ACL_CHECK */
    struct plugin_client client;
    struct bytes password; /* p NULL: none */
    struct plugin_message m;
    uint64_t message_id; /* one value in all requests and events about a message; 0: none */
    /* In a DISCONNECT event, Mosquitto's reason. In a request, 1 if the access is allowed unless a plugin
     * denies it. */
    uint32_t reason;
};

/* Bits for the fields that a plugin has changed. */
enum {
    PLUGIN_CHANGED_TOPIC = 1,
    PLUGIN_CHANGED_PAYLOAD = 2,
    PLUGIN_CHANGED_PROPS = 4,
    PLUGIN_CHANGED_RETAIN = 8,
    PLUGIN_CHANGED_USERNAME = 16,
    PLUGIN_CHANGED_QOS = 32,
};
struct plugin_response {
    uint64_t id;
    uint32_t event;      /* the last event whose callback ran; 0: none ran */
    int32_t rc;          /* that callback's result, a MOSQ_ERR_* value */
    bool is_provisional; /* the next plugin is asked too, and may overrule rc */
    uint8_t changed;
    struct plugin_message m; /* only the changed fields are valid */
    struct bytes username;
    struct bytes text; /* reason string for the client; p NULL: none */
};

/* ---- writing -------------------------------------------------------------------------------------- */

/* Begins a frame. Returns its offset, for plugin_frame_end(). */
size_t plugin_frame_begin(struct buffer *b, enum plugin_frame kind);
void plugin_frame_end(struct buffer *b, size_t begin);
void plugin_put(struct buffer *b, uint64_t number); /* 8 bytes */
void plugin_put_bytes(struct buffer *b, struct bytes v);
/* Appends bytes without a length prefix. */
void plugin_put_raw(struct buffer *b, struct bytes v);
void plugin_put_message(struct buffer *b, const struct plugin_message *m);
void plugin_put_request(struct buffer *b, enum plugin_frame kind, const struct plugin_request *q);
void plugin_put_response(struct buffer *b, const struct plugin_response *resp);

/* ---- reading: results point into the frame; false means that it is truncated ------------------------ */

/* Parses the first frame in p. Returns its length including the header, 0 if it is incomplete, or SIZE_MAX if
 * it is malformed. */
size_t plugin_frame_peek(struct bytes p, enum plugin_frame *kind, struct bytes *body);
/* Makes room for a read behind in->n, and returns how many bytes fit there. */
size_t plugin_read_room(struct buffer *in);
/* Calls on_frame() for each complete frame of `in`, and removes them. False: the next frame is malformed. */
bool plugin_frames_take(struct buffer *in,
                        void (*on_frame)(void *ctx, enum plugin_frame kind, struct bytes body), void *ctx);
/* How a plugin process handles the frames that the node sends, by their kind; NULL: not at all. */
struct plugin_handlers {
    void (*of[PLUGIN_FRAME_STOP + 1])(struct bytes body);
};
/* False: there is no handler for this kind. */
bool plugin_frame_handle(const struct plugin_handlers *h, enum plugin_frame kind, struct bytes body);
bool plugin_get(struct cursor *c, uint64_t *number);
bool plugin_get_bytes(struct cursor *c, struct bytes *v);
bool plugin_get_message(struct cursor *c, struct plugin_message *m);
bool plugin_get_request(struct cursor *c, struct plugin_request *q);
bool plugin_get_response(struct cursor *c, struct plugin_response *resp);

#endif
