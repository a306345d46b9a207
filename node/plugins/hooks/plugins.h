/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PLUGINS_HOOKS_PLUGINS_H
#define COVEY_PLUGINS_HOOKS_PLUGINS_H

/* Plugins as a shard sees them: an asynchronous service that gives verdicts on clients, topics and messages.
 * The shard does not know how many plugins there are or how they run; node/plugins/supervisor implements
 * struct plugin_ops. Without plugins, no point (node/core/points.h) has a listener.
 *
 *     packet -> point permit, permit_filters or reach -> ops->call()
 *            ... plugin_on_response() -> the packet is processed again */

#include "node/core/shard.h"
#include "node/plugins/hooks/hooks.h"
#include "proto/base/list.h"
#include "proto/mqtt/packet.h"

enum plugin_verdict {
    PLUGIN_IGNORE,     /* no plugin has decided: proceed as without plugins */
    PLUGIN_ALLOW,      /* the call's q includes the plugins' changes */
    PLUGIN_DENY,       /* with the call's code and text */
    PLUGIN_DISCONNECT, /* deny, and close the connection */
    PLUGIN_CONSUME,    /* the message was a command for a plugin, and is not routed */
    PLUGIN_CONTINUE,   /* enhanced authentication needs another step */
    PLUGIN_AGAIN,      /* of a delivery: no verdict yet, call again if the client is still there */
};

/* A request on its way through the chain of plugins, and its verdict. The callee (struct plugin_ops) owns the
 * call until it completes, and does not touch the shard's fields. */
struct plugin_call {
    struct list link;
    struct plugin_request q; /* points into memory that the call owns */
    uint32_t shard;
    uint32_t is_cancelled;      /* atomic; set when nobody waits for the verdict any more */
    const uint32_t *is_gone;    /* of a login, atomic: its client has left, so no further plugin is asked */
    bool is_allowed_by_default; /* the result if no plugin decides */

    /* The callee's fields. */
    uint64_t until_ms;         /* deadline, on the coarse monotonic clock */
    uint32_t remaining_events; /* events that have not been sent yet */
    uint32_t sent_events;      /* events in the current request */
    uint32_t position;         /* number of the plugin that was called last */
    uint32_t skip;             /* number of a plugin that did not respond */
    uint64_t sent_us;          /* 0: the latency is not measured */
    bool is_deferred, is_granted;
    uint8_t timeouts, exits; /* of a delivery: how often its answer was overdue, or its plugin has ended */
    bool is_replayed;        /* a command that another node has applied */
    uint64_t number;         /* the command's sequence number */

    /* The result. */
    enum plugin_verdict verdict;
    uint8_t changed; /* PLUGIN_CHANGED_* */
    enum reason code;
    /* For callers other than shards: called on any thread when the call completes. NULL:
     * plugin_on_response() is called on the shard. */
    void (*done)(struct plugin_call *call);

    /* The shard's fields. */
    void *waiter; /* NULL: nobody waits */
    uint32_t item;
    struct gate_question *will; /* the will that is being authorized, or NULL */
    struct held_will *held;     /* the will that ExHook servers see before it is published, or NULL */
    struct plugin_copy *copies; /* memory of the values that plugins have changed */
    bool is_pooled;             /* has the size of the calls in struct call_pool */
    uint32_t data_n;
    /* The reason string of a refusal, for the client. A new call is zeroed only up to its first byte. */
    char text[96];
    uint8_t data[]; /* the strings of the original request */
};

/* A free list of completed calls. A shard makes one call for each message, so their memory is reused. */
struct call_pool {
    struct plugin_call *v; /* linked by `waiter` */
    uint32_t n;
};
void call_pool_fini(struct call_pool *s);

/* Creates a call with a copy of q and its strings. */
struct plugin_call *plugin_call_new(const struct plugin_request *q, uint32_t shard);
void plugin_call_free(struct plugin_call *call); /* NULL is fine */
/* Like plugin_call_new() and plugin_call_free(), but with memory from the pool where it fits. */
struct plugin_call *plugin_call_take(struct call_pool *s, const struct plugin_request *q, uint32_t shard);
void plugin_call_release(struct call_pool *s, struct plugin_call *call);
/* Copies the changes in a plugin's response into the call's request. */
void plugin_call_apply_changes(struct plugin_call *call, const struct plugin_response *resp);

struct plugin_ops {
    void *ctx;
    /* Any thread. Takes ownership of the call, which completes exactly once. */
    void (*call)(void *ctx, struct plugin_call *call);
    /* True if a plugin authenticates clients at the moment. */
    bool (*checks_clients)(void *ctx);
    /* Sends a Mosquitto event that has no response; q is copied. */
    void (*emit)(void *ctx, uint32_t shard, const struct plugin_request *q);
    /* Writes out the requests and events that the shard has buffered. */
    void (*flush)(void *ctx, uint32_t shard);
    /* Replays a $CONTROL command that another node has applied. */
    void (*control)(void *ctx, const struct plugin_request *q, uint64_t number);
    /* Returns the number of $CONTROL commands in the cluster so far. announced: the number that another node
     * has reported, or 0. */
    uint64_t (*commands)(void *ctx, uint64_t announced);
    /* Sends a hook event to the ExHook servers; there is no response, and t is copied. */
    void (*emit_hook)(void *ctx, uint32_t shard, const struct plugin_hook_event *t);
};

/* The union of the registrations of all plugins, as a shard needs it. From malloc(). */
struct plugin_registration {
    const struct plugin_ops *ops; /* NULL: no plugin is active */
    uint64_t number;              /* several threads post registrations, so an older one may arrive later */
    uint32_t events;              /* bits of enum plugin_event */
    uint32_t hooks;               /* bits of enum plugin_hook */
    uint32_t read_cache_ms;       /* how long the result of a read check is cached; 0: not at all */
    bool sees_wills;              /* an ExHook server has registered for PLUGIN_EVT_MESSAGE */
    uint32_t topics_n;
    uint8_t topics[]; /* filters for PLUGIN_EVT_MESSAGE, see plugin_topics_match() */
};
/* This function and the next two are MAIL_CALLs. Takes ownership of a struct plugin_registration, and clears
 * the read cache. */
void plugins_set(struct shard *sh, void *registration);
/* Clears the read cache after permissions have changed. arg is unused. */
void plugins_cache_clear(struct shard *sh, void *arg);
/* Hands a completed struct plugin_call to its waiter. plugin_call_drop() disposes of it if the shard has
 * stopped. */
void plugin_on_response(struct shard *sh, void *arg);
void plugin_call_drop(void *arg);

/* ---- actions of plugins: MAIL_CALLs that free their argument ---------------------------------------- */

struct plugin_publication {
    struct plugin_message m;                  /* points into data */
    struct bytes client;                      /* the only receiver; n 0: all subscribers */
    uint32_t delay_s;                         /* the Will Delay Interval, for a will */
    void (*run)(struct shard *sh, void *pub); /* what the client's shard is to do */
    uint8_t data[];
};
struct plugin_publication *plugin_publication_new(const struct plugin_message *m, struct bytes client);
void plugin_publish(struct shard *sh, void *pub);
/* Replaces the will of the client, if it is connected to this shard. */
void plugin_will_set(struct shard *sh, void *pub);

struct plugin_kick {
    struct bytes name;
    /* False: name is a client id. An empty username matches clients without one; an empty id matches all
     * clients. */
    bool is_username;
    bool has_will;
    uint8_t data[];
};
struct plugin_kick *plugin_kick_new(struct bytes name, bool is_username, bool has_will);
void plugin_kick(struct shard *sh, void *kick);

/* Replication of a $CONTROL command. plugins_control_new() encodes it; plugins_control_send() is a MAIL_CALL
 * that takes the result and sends it to the other nodes. */
void *plugins_control_new(const struct plugin_request *q, uint64_t number);
void plugins_control_send(struct shard *sh, void *arg);

/* ---- properties ----------------------------------------------------------------------------------- */

/* Encodes a message's properties as plugins see them, with the Message Expiry Interval among them. out needs
 * m->props.n + 5 bytes. Returns the length. */
uint32_t plugin_props_join(uint8_t *out, const struct message_in *m);
/* The inverse of plugin_props_join(): sets the expiry and the properties of m from those that a plugin has
 * returned. out needs props.n bytes. Returns false if they are malformed or include a Topic Alias. */
bool plugin_props_split(struct bytes props, uint8_t *out, struct message_in *m);

#endif
