/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PLUGINS_HOOKS_PLUGINS_I_H
#define COVEY_PLUGINS_HOOKS_PLUGINS_I_H

/* The plugin state of a shard, and the private functions of the files that run on a shard's thread. */

#include "node/core/access/gate_ask.h"
#include "node/core/access/late.h"
#include "node/core/shard_i.h"
#include "node/kit/recall.h"
#include "node/plugins/hooks/plugins.h"

#define SUBSCRIBE_EVENTS   (PLUGIN_BIT(PLUGIN_EVT_ACL) | PLUGIN_BIT(PLUGIN_EVT_SUBSCRIBE))
#define UNSUBSCRIBE_EVENTS (PLUGIN_BIT(PLUGIN_EVT_ACL) | PLUGIN_BIT(PLUGIN_EVT_UNSUBSCRIBE))

/* A PUBLISH, or one filter of a SUBSCRIBE or UNSUBSCRIBE. */
struct deferred_item {
    struct plugin_call *call; /* NULL: no plugin is called */
    bool has_response;
    bool is_settled; /* the ACL or the authorization server has decided */
    uint8_t grantors;
    char *denied; /* their reason for denying the filter, or NULL */
};

/* A packet that waits for the verdict of plugins. */
struct deferred_packet {
    struct late late;
    uint32_t left; /* responses that are still missing */
    uint32_t at;   /* index of the next filter to process */
    uint32_t n;
    uint64_t sent_ms;
    bool is_publish;
    uint8_t *rewritten; /* the changed topic and properties, or the changed filter */
    struct deferred_item items[];
};

enum { WINDOW_MIN = 32, WINDOW_MAX = 256 };

/* The plugin state of one shard. */
struct plugins_state {
    struct plugin_registration *registration; /* NULL: no registration has arrived yet */
    struct ask_ops will_acl;                  /* lets the core authorize wills through plugins */
    struct recall read_cache;                 /* LRU cache of read checks, by struct gate_ident and topic */
    struct deferred_packet *last;             /* the packet being processed points into this */
    struct call_pool call_pool;
    bool has_flush_due;                   /* the end of this turn flushes the channels */
    const struct plugin_call *fresh_call; /* a read check has just completed, and counts for one message */
    bool is_fresh_allowed;
    uint64_t fresh;          /* number of the struct gate_ident that it is for */
    struct list message_out; /* connections with newly queued messages (message_out.c) */
    uint32_t window;         /* how many calls one publisher may have in flight */
    struct {
        const void *publisher; /* a connection, or the session of a will; NULL: none */
        uint64_t id;
    } resumed;            /* the message that the plugins have answered about, and that is routed next */
    uint64_t *id_aliases; /* see message_id.c; atomic, since other shards read them */
};
static inline struct plugins_state *plugins_state(const struct shard *sh)
{
    return points_state(sh, FEATURE_PLUGINS);
}

/* Describes a connection's client for plugins. */
struct plugin_client plugin_client_of(const struct conn *c);
void plugins_call(struct shard *sh, struct plugin_call *call);
void plugins_emit_hook(struct shard *sh, const struct plugin_hook_event *t);
/* Schedules a flush, and the calls of message_out.c, for the end of this turn. */
void plugins_flush_later(struct shard *sh);

/* ---- deferred.c ---- */
struct deferred_packet *deferred_new(uint32_t n, bool is_publish);
void deferred_free(struct deferred_packet *h,
                   /* Frees the packet and returns its calls to the pool s. NULL is fine. */
                   struct call_pool *s);
/* Makes `ready` the packet being processed, and frees the previous one. ready is the deferred state of a
 * packet that is fed again, or NULL. The result is valid until the next call. */
struct deferred_packet *deferred_take(struct plugins_state *state, struct late *ready);
/* Calls the plugins for the packet's i-th item. allows: the result if no plugin decides. */
void deferred_call(struct shard *sh, struct deferred_packet *h, uint32_t i, const struct plugin_request *q,
                   bool allows);
void deferred_on_response(struct plugin_call *call);
/* Disposes of a call after the shard has stopped. */
void deferred_on_drop(struct plugin_call *call);
/* Resumes, unchanged, the deferred packets of a kind that no plugin is registered for any more. */
void deferred_release(struct shard *sh, bool published, bool subscribed);

/* ---- publish.c, subscribe.c ---- */
/* Returns the topic as plugins see it: the suffix that is left without the $delayed prefix and the
 * mountpoint. */
struct bytes plugins_topic_visible(struct shard *sh, const struct session *s, struct bytes topic);
/* Applies the changes in a call to the session's message m, which then points into the call and into
 * *rewritten; the caller frees that. Logs and returns false if the result is no valid message. */
bool plugins_message_change(const struct session *s, const struct settings *set,
                            const struct plugin_call *call, struct message_in *m, uint8_t **rewritten);
enum answer plugins_on_publish(struct shard *sh, struct told_permit *t);
enum answer plugins_on_filters(struct shard *sh, struct told_permit_filters *t);
enum answer plugins_on_filter(struct shard *sh, struct told_permit_filter *t);

/* ---- message_id.c ---- */
/* An id for a message that is not routed yet. */
uint64_t message_id_new(struct shard *sh);
/* Gives that id to the next message that is routed for the publisher. */
void message_id_resume(struct shard *sh, const void *publisher, uint64_t id);
uint64_t message_id_of(const struct shard *sh, const struct publication *p);
/* is_on: a server wants events about messages. */
void message_id_listen(struct shard *sh, bool is_on);

/* ---- will_acl.c ---- */
bool will_acl_call(void *sh, struct gate_question *q);
void will_acl_on_response(struct shard *sh, struct plugin_call *call);

/* ---- will_message.c ---- */
bool will_message_hold(struct session *s, const struct message_in *m);
void will_message_on_response(struct shard *sh, struct plugin_call *call);

/* ---- control.c ---- */
void plugins_on_command(struct shard *sh, const struct told_command *t);

/* ---- enhanced_auth.c ---- */
enum answer plugins_on_enhanced_auth(struct shard *sh, struct told_exchange *t);
void enhanced_auth_on_response(struct plugin_call *call);

/* ---- message_out.c ---- */
enum answer plugins_on_message_out(struct shard *sh, struct told_reach *t);
void message_out_on_response(struct plugin_call *call);
void message_out_on_drop(struct plugin_call *call);
/* Call at the end of a turn: pumps the sessions with newly queued messages. */
void message_out_pump(struct plugins_state *state);
/* Call when the connection closes. */
void message_out_end(struct conn *c);
/* Call when no plugin is registered for MESSAGE_OUT any more: waiting messages are sent unchanged. */
void message_out_release(struct shard *sh);

/* ---- read_acl.c ---- */
enum answer plugins_on_read(struct shard *sh, struct told_reach *t);
void read_acl_on_response(struct shard *sh, struct plugin_call *call);

#endif
