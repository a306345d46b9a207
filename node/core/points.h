/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_POINTS_H
#define COVEY_CORE_POINTS_H

/* What happens on the way of a packet is told here, each event at one point with one struct. Who looks on, or
 * changes messages, is a feature: a folder above node/core that registers a function for a point. A point
 * that nobody listens to costs one branch.
 *
 *     static void on_connected(struct shard *sh, const struct told_connected *t) { ... }
 *     points_on_connected(sh, FEATURE_RULES, on_connected);    NULL: no longer
 *
 * Functions run on the shard's thread, in the order of enum feature. What they are given are views that end
 * with the call. Two kinds of points bind them:
 * - POINTS_WITHIN are told amid a delivery: nothing may be published and no connection closed there. Keep a
 *   copy, listen to `turn`, and do it there.
 * - POINTS_ASKED may change what they are given or refuse it. */

#include "node/core/events.h"
#include "node/core/feature.h"
#include "proto/base/check.h"
#include "proto/mqtt/packet.h"

struct conn;
struct match;
struct publication;
struct retained_change;
struct session;
struct settings;
struct shard;
struct slot;
struct subscription;
struct vet_answer;

/* Of several answers the last in this list counts. */
enum answer {
    ANSWER_GO_ON,
    ANSWER_CHANGED, /* something in the struct is another now */
    ANSWER_REFUSED, /* code and text of the struct say why; nobody else is asked */
    ANSWER_LATER,   /* likewise: it waits until the feature knows more. Only where the point says so */
};

/* ---- packets ---------------------------------------------------------------------------------------- */

/* One came that is not PUBLISH: its first byte and its body. */
struct told_packet_in {
    struct conn *conn;
    uint8_t first;
    struct bytes body;
};
/* One that is not PUBLISH is written: the last n bytes of conn->out. */
struct told_packet_out {
    struct conn *conn;
    uint32_t n;
};
/* A PUBLISH came; its topic is the one that counts, after aliases and rewriting. */
struct told_publish_in {
    struct conn *conn;
    const struct publish *publish;
};

/* ---- clients ---------------------------------------------------------------------------------------- */

/* A CONNECT came, well formed. */
struct told_connect {
    struct conn *conn;
    const struct connect *connect;
};
/* Asked of a CONNECT before its credentials are checked. A refusal counts as a ban. */
struct told_screen {
    const struct conn *conn;
    struct bytes client_id; /* as in the CONNECT */
    struct bytes username;
    const char *text; /* of a refusal; static */
};
/* Somebody was let in, or not, by his name and password, a token, ...; his CONNECT may yet be refused. */
struct told_authenticated {
    const struct conn *conn;
    struct bytes client_id; /* as in the CONNECT: n 0: it is yet to get one */
    struct bytes username;
    const struct vet_answer *answer;
};
#define told_identified told_connect /* a tenant's client has logged in: its CONNECT has the full id now */
/* Asked of a CONNECT that nothing else refuses. Unless it is refused here, session_created or session_resumed
 * follows before the next packet. */
struct told_admit {
    struct conn *conn;
    struct bytes client_id;
    struct bytes username;         /* whose rights it has; n 0: none */
    struct session *session;       /* that the client id has now; NULL: none */
    const struct message_in *will; /* NULL: none */
    enum reason code;              /* of a refusal */
    const char *text;              /* likewise; static */
};
/* Asked when a connection with a pace (pace.h) has used up its allowance, and at its end. */
struct told_sent {
    struct conn *conn;
    uint64_t messages, bytes;                 /* since the last time */
    bool is_last;                             /* the connection ends */
    uint64_t wait_ms;                         /* may be raised: reading pauses so long */
    uint64_t messages_allowed, bytes_allowed; /* may be lowered: the next allowance */
};
/* A CONNACK that refuses; the connection ends. */
struct told_refused {
    struct conn *conn;
    struct bytes client_id; /* n 0: not known */
    enum reason code;
    const char *text; /* never NULL */
};
/* The CONNACK is written, the session attached. */
struct told_connected {
    struct conn *conn;
    bool is_resumed; /* the client has its session again */
};
/* At an edge: the leader has accepted the client. */
struct told_edge_opened {
    struct bytes client_id;
};
/* The session has no connection any more; conn->end says why. It may end after this, by its expiry of 0. */
struct told_disconnected {
    struct session *session;
    const struct conn *conn;
    uint64_t connected_ms; /* wall clock: when it connected */
    bool *is_reported;     /* a feature sets it if it wants `departed` */
};
struct told_departed; /* see roam/inquiry.h */

/* In place of `disconnected`, for a connection of which nothing is left: its node has crashed, or its edge
 * has not come back. */
struct told_connection_lost {
    struct session *session;
};

/* The connection goes, of whoever never got a session as well: conn->session is still there. */
struct told_closed {
    struct conn *conn;
    uint8_t end; /* enum conn_end */
};

/* Asked of each step of enhanced authentication by a method that the server does not have. ANSWER_LATER: the
 * feature calls enhanced_on_said() with the exchange. */
struct exchange;
struct told_exchange {
    struct conn *conn;
    struct exchange *exchange;
    struct bytes method;
    struct bytes data;      /* p NULL: none */
    struct bytes client_id; /* as in the CONNECT; of re-authentication n 0, and the session has it */
    struct bytes username;  /* likewise; p NULL: none */
    bool is_first;
};

/* ---- topics ----------------------------------------------------------------------------------------- */

/* Asked wherever a client, or the API, names a topic or filter, before anything else looks at it: another one
 * may take its place, a view until the next such question. */
enum told_kind { TOLD_NAME, TOLD_FILTER /* as in SUBSCRIBE, with $share/GROUP/ */ };
struct told_topic {
    struct bytes topic;
    enum told_kind kind;
    struct bytes client_id; /* without its tenant; n 0: the API */
    struct bytes username;  /* n 0: none */
};

/* ---- subscriptions ---------------------------------------------------------------------------------- */

/* Asked after authorization. The item may be changed. */
struct told_subscribe {
    struct session *session;
    struct subscribe_item *item;
    enum reason code; /* of a refusal; as it comes RC_NOT_AUTHORIZED */
    const char *text; /* likewise; static */
    bool is_reader; /* a new reader of a history, with its inner filter; a change of the item has no effect */
};
struct told_reader_ended {
    struct session *session;
};
struct told_subscribed {
    struct session *session;
    const struct subscription *sub;
    struct bytes filter; /* as subscribed, with $share/GROUP/ */
    bool is_new;         /* false: it was there, and has new options */
};
struct told_unsubscribed {
    struct session *session;
    struct bytes filter;
};

/* The rules about topics were asked whether a client may publish to the topic, or subscribe to the filter. */
struct told_authorized {
    struct session *session;
    struct bytes topic;
    bool is_publish;
    const char *denied; /* why it may not; NULL: it may */
};

/* ---- messages --------------------------------------------------------------------------------------- */

/* A client's PUBLISH is good, and waits for nobody: it is about to be authorized. */
struct told_publish_taken {
    struct conn *conn;
    const struct publish *publish;
};
/* Asked of a client's PUBLISH that is good, before it is authorized. With ANSWER_LATER the packet waits, see
 * access/late.h. What was changed has to be good as well, and to live until the next packet. */
struct told_permit {
    struct conn *conn;
    struct publish *publish;
    const struct match *match; /* until something else is matched */
    enum reason code;          /* of a refusal; as it comes RC_NOT_AUTHORIZED */
    const char *text;          /* likewise */
    bool ends;                 /* a refusal that ends the connection */
    bool is_granted;           /* the rules need not be asked */
    bool is_taken;             /* it was for the feature: it goes nowhere */
};
/* Asked of a SUBSCRIBE or UNSUBSCRIBE, for all its filters at once; the same. Then of each, before it is
 * authorized. */
struct told_permit_filters {
    struct conn *conn;
    const struct subscribe *subscribe;
    bool is_end; /* UNSUBSCRIBE */
};
struct told_permit_filter {
    struct conn *conn;
    struct subscribe_item *item; /* may be changed; its filter has neither mountpoint nor a wrong form. Of
                                    UNSUBSCRIBE it has nothing else */
    const char *text;            /* of a refusal */
    bool is_settled;             /* the rules need not be asked */
    uint8_t grantors;            /* as of gate_subscribe() */
};
/* Asked of each message that is about to be sent to a client, before it is put into its queue and when it
 * leaves that. With ANSWER_LATER it waits there, until session_pump() is called. */
struct told_reach {
    struct session *session;
    struct message_in *m; /* with ANSWER_CHANGED another one. qos and retain: as the client gets it */
    bool is_queued;       /* it is the first that waits in the queue (sendq.sent); else it has just come */
    bool is_again;        /* it was sent before, and not acknowledged */
};

/* Asked of each message that is published on this node (by a client, as a will, by the API, or when its delay
 * is over), after authorization and before it is retained and delivered. Here a feature may publish others.
 * In message->m all may be changed; what it points to has to live until the turn ends. To have the
 * publisher's acknowledgement wait, take a reference by publication_wait(). */
struct told_publish {
    struct publication *message;
    enum reason code; /* of a refusal; as it comes RC_NOT_AUTHORIZED */
    const char *text; /* likewise; static */
};
/* The same, after everybody was asked, of messages whose topic is watched (subs_watch()). Here others may be
 * published, and their acknowledgements waited for. */
struct told_watched {
    struct publication *message;
    const struct match *match; /* until something is published */
};
/* It has gone to all whom it matches. */
struct told_routed {
    const struct publication *message;
    const struct match *match;
};
/* Written to a subscriber. */
struct told_delivered {
    struct conn *conn;
    const struct publication *message;
    unsigned qos;
    uint16_t packet_id;
};
/* Asked before a message waits in the queue of a session. Amid a delivery, as POINTS_WITHIN are. */
struct told_enqueue {
    struct session *session;
    size_t bytes;
    const char *text; /* of a refusal; static */
};
/* Asked before a backlog is kept for a filter that a client has chosen, see backlog/keep.h. */
struct told_keep_backlog {
    struct session *session;
};
/* Put into the queue of a session that cannot have it yet. */
struct told_queued {
    struct session *session;
    const struct publication *message;
    unsigned qos;
};
/* PUBACK or PUBREC came. While somebody listens, messages in flight are kept until then. */
struct told_acknowledged {
    struct session *session;
    const struct slot *slot; /* its msg may be NULL: nobody had to keep it as it was sent */
};
/* Not given to a subscriber, or to nobody at all. */
struct told_dropped {
    enum journal_what why;
    struct session *session; /* who should have had it; NULL: all */
    const struct message_in *m;
    const struct publication *message; /* NULL: it waited in a queue */
    const char *text;                  /* NULL: the reason's own */
    uint64_t hash;                     /* of the topic, where nobody has subscribed to it; 0: not at hand */
};
/* Asked before the topic's retained message is replaced or removed. A removal cannot be refused. */
#define told_retain told_delay /* without a key */
/* Asked before a delayed message is stored. */
struct told_delay {
    const struct publication *message;
    struct bytes key; /* in STORE_DELAYED */
    const char *text; /* of a refusal; static */
    bool is_charged;  /* a feature has charged it to its tenant, see publication_tenant.h */
};
/* The delayed message with this key is published next, with DELIVER_PACED. */
struct told_delay_over {
    struct bytes key;
};
/* Asked of a request of a rule that a lost node has left. ANSWER_CHANGED: the feature has put it into the
 * shard's next batch. */
struct told_request {
    uint64_t action; /* the start of its key in STORE_REQUESTS */
    struct bytes record;
};
/* The topic's retained message has been replaced, or without payload removed. */
struct told_retained {
    const struct publication *message;
};
/* Another node's change below $presence/ is in the batch of its client's home shard. */
struct told_presence_arrived {
    const struct retained_change *change;
};

/* Something else that is rare, for people: see note.h. */
struct told_noted {
    enum journal_what what;
    struct conn *conn; /* NULL: it is about none */
    struct session *session;
    struct bytes client; /* its id; n 0: none */
    struct bytes topic;  /* likewise */
    const char *text;    /* NULL: the event's own */
    uint64_t peers;      /* other nodes, a bit for each number */
    uint32_t detail;
    unsigned qos;
};

/* ---- sessions --------------------------------------------------------------------------------------- */

struct told_session_created {
    struct session *session;
};
struct told_session_resumed {
    struct session *session;
};
/* Another connection has the client id now; told while the old one is still there. */
struct told_session_taken_over {
    struct session *session;
};
/* A replicated session leaves this shard, or loses its tunnel, and nothing ends: another leader or tunnel
 * goes on. A feature frees what it keeps for the session, and for its connection if it still has one. */
struct told_session_suspended {
    struct session *session;
};

/* A replicated session has a tunnel again, for the connection that it had. */
struct told_session_reopened {
    struct session *session;
};
/* A connection whose CONNECT another shard has read goes on here, see partition/tunnel/tunnel.h. */
struct told_tunnel_opened {
    struct conn *conn;
    struct bytes client_id;
};

struct told_session_ended {
    struct session *session;
    const char *reason; /* "expired", "discarded", or the word for the end of its connection */
    const char *why;
    uint32_t lost; /* messages that waited in it */
};

/* A plugin of another node has taken a command; told on shard 0. */
struct told_command {
    struct bytes body; /* Command of cluster.proto; n 0: one has come that is to hear how many there were */
};

/* ---- the shard -------------------------------------------------------------------------------------- */

/* The packets and mail of this turn are worked off, and nothing is amid its delivery. Who has nothing to do
 * here should not listen. */
struct told_turn {
    char nothing;
};
/* Every WHEEL_TICK_MS or so. */
struct told_tick {
    char nothing;
};
/* The shard has other settings. */
struct told_settings {
    const struct settings *before;
};
#define told_stopping told_turn /* the node stops, and the shard has closed its connections */
/* The shard is about to be freed: so is the feature's part of it. */
struct told_end {
    char nothing;
};

#define POINTS_ASKED(X) \
    X(exchange)         \
    X(screen)           \
    X(admit)            \
    X(delay)            \
    X(request)          \
    X(sent)             \
    X(enqueue)          \
    X(keep_backlog)     \
    X(retain)           \
    X(topic)            \
    X(subscribe)        \
    X(permit)           \
    X(permit_filters)   \
    X(permit_filter)    \
    X(reach)            \
    X(publish)
#define POINTS_WITHIN(X) X(routed) X(queued) X(acknowledged) X(dropped) X(noted) X(retained)
/* These are about one connection. Through a tunnel, FEATURES_AT_EDGE hear of them at the client's node, and
 * the other features at the leader. packet_out and delivered are told amid a delivery. */
/* clang-format off */
#define POINTS_OF_CONN(X) \
    X(packet_in) X(packet_out) X(publish_in) X(publish_taken) X(delivered) X(connected) X(disconnected) \
    X(closed)
#define POINTS_TOLD(X) \
    X(watched) X(reader_ended) X(delay_over) X(connect) X(authenticated) X(refused) X(edge_opened) \
    X(connection_lost) X(authorized) X(subscribed) X(unsubscribed) X(session_created) X(session_resumed) \
    X(session_taken_over) X(session_suspended) X(session_reopened) X(tunnel_opened) X(session_ended) \
    X(identified) X(departed) X(presence_arrived) X(command) X(turn) X(tick) X(settings) X(stopping) X(end)
/* clang-format on */

enum point {
#define X(id) POINT_##id,
    POINTS_ASKED(X) POINTS_WITHIN(X) POINTS_OF_CONN(X) POINTS_TOLD(X)
#undef X
        POINTS
};
static_assert(POINTS <= 64, "a bit for each");

/* Of a shard. */
struct points {
    uint64_t on; /* a bit for each point that somebody listens to */
    struct points_table *table;
    void *state[FEATURES]; /* each feature's own */
};
void points_init(struct points *p);
/* Tells the end; nothing is told any more. */
void points_end(struct shard *sh);

/* The feature's part of the shard: what it put there. */
void *points_state(const struct shard *sh, enum feature who);
void points_state_set(struct shard *sh, enum feature who, void *state);

#define X(id)                                                                      \
    void points_on_##id(struct shard *sh, enum feature who,                        \
                        void (*fn)(struct shard * sh, const struct told_##id *t)); \
    void points_tell_##id(struct shard *sh, const struct told_##id *t);
POINTS_WITHIN(X)
POINTS_OF_CONN(X)
POINTS_TOLD(X)
#undef X

#define X(id)                                                                        \
    void points_on_##id(struct shard *sh, enum feature who,                          \
                        enum answer (*fn)(struct shard * sh, struct told_##id * t)); \
    enum answer points_ask_##id(struct shard *sh, struct told_##id *t);
POINTS_ASKED(X)
#undef X

/* What counts where this is named: see told_topic. */
struct bytes points_topic(struct shard *sh, struct told_topic t);

/* ---- for the way of the packet ---------------------------------------------------------------------- */

/* Does anybody listen? */
#define POINT_IS_ON(sh, id) unlikely((sh)->points.on & 1ull << POINT_##id)
/* TELL(sh, connected, .conn = c): the struct is made only when somebody listens. */
#define TELL(sh, id, ...)                                             \
    do {                                                              \
        if (POINT_IS_ON(sh, id))                                      \
            points_tell_##id((sh), &(struct told_##id){__VA_ARGS__}); \
    } while (0)

#endif
