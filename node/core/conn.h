/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_CONN_H
#define COVEY_CORE_CONN_H

/* One network connection as the core sees it: bytes come in, bytes go out, no socket. The I/O layer embeds
 * struct conn in its own structure and owns the memory.
 *
 *     NEW --CONNECT--> OPEN --DISCONNECT, fault, takeover--> CLOSING --flushed or given up--> (conn_fini)
 *      |                 \--transport lost: conn_on_lost()-> CLOSING
 *      \--fault, time-out--> CLOSING
 *
 * After conn_feed(), shard_on_mail(), shard_tick() and conn_on_writable() connections that have something to
 * write, are to be closed, or want reading paused or resumed are on the shard's dirty list; the I/O layer
 * takes each once a turn: while ((c = shard_dirty_take(sh))) { flush c->out; if (c->state == CONN_CLOSING)
 * ...; honour c->read_paused } A CLOSING connection has no session any more; the I/O layer writes what it
 * can, closes, and calls conn_fini(). It may do so at once or later, and must do so within a bounded time. */

#include "node/core/access/credential.h"
#include "node/kit/outbuf.h"
#include "node/core/settings.h"
#include "node/kit/traffic.h"
#include "node/kit/uidset.h"
#include "node/kit/wheel.h"

struct shard;
struct session;
struct alias_in;
struct alias_out;
struct replay;
struct pace;
struct pending;
struct parked;
struct identity;
struct enhanced;
struct exchange;
struct acl;
struct late;
struct edge;
struct qos0_wait;
struct login_entry;

/* CONN_EDGE: as OPEN, but the session is at the leader of its partition, see partition/tunnel/edge.h. */
enum conn_state { CONN_NEW, CONN_OPEN, CONN_CLOSING, CONN_EDGE };

/* Why a connection ended; counted, logged, and told in ctl and $SYS. */
enum conn_end {
    CONN_END_NONE,
    CONN_END_CLIENT,     /* DISCONNECT from the client */
    CONN_END_LOST,       /* closed or broken without DISCONNECT */
    CONN_END_KEEP_ALIVE, /* no packet in time [MQTT-3.1.2-22] */
    CONN_END_NO_CONNECT, /* no CONNECT in time */
    CONN_END_REFUSED,    /* CONNACK with a failure */
    CONN_END_FAULT,      /* malformed packet or protocol error */
    CONN_END_TAKEN_OVER,
    CONN_END_KICKED,
    CONN_END_TRANSPORT, /* TLS or WebSocket fault, or it would not read what it was owed */
    CONN_END_SHUTDOWN,
    CONN_END_MOVED,   /* to another node of the cluster */
    CONN_END_BANNED,  /* while it was connected */
    CONN_END_EXPIRED, /* what it was let in with, such as a token */
    CONN_END_CUT_OFF, /* other nodes took this one for dead and have published the will */
    CONN_END_STORE,   /* a promise could not be kept and 3.x has no code to say so */
    CONN_ENDS,
};
const char *conn_end_name(enum conn_end e); /* "client", "lost", "keep_alive", ... */
const char *conn_end_word(enum conn_end e); /* "normal", "tcp_closed": EMQX's word where it has one */
#define CONN_LOST_WORD "node_down"          /* the word for the hook `connection_lost` */
const char *conn_end_text(enum conn_end e); /* a sentence for people, without its stop */

/* What has happened to a connection's packets since node/watch/fleet_watch.c last looked. */
enum conn_outcome {
    CONN_PUBLISHED = 1,
    CONN_PUBLISH_DENIED = 2,
    CONN_SUBSCRIBED = 4,
    CONN_SUBSCRIBE_DENIED = 8,
    CONN_OBSERVED = 16,  /* it has looked before */
    CONN_WITHDRAWN = 32, /* it has found a subscription that the ACL denies */
    CONN_USER_DELETED = 64,
};

enum { CONN_ADDRESS_MAX = 40 }; /* the longest IPv6 address and its NUL */
/* Who is at the other end; copied by conn_init(). */
struct conn_peer {
    char address[CONN_ADDRESS_MAX]; /* text form of the IP address, "" for none */
    uint16_t port;
};

/* Acknowledgements that wait, in order: session/pending.h. */
struct acks {
    struct pending *first;
    struct pending **last;
};
struct ackq {
    struct acks next;
    struct acks late; /* PUBREL and PUBCOMP while the store cannot write: others do not wait for them */
    uint32_t n;
    uint32_t subacks; /* of them */
};

/* What few connections have, or only for a moment. */
struct conn_extra {
    struct conn *conn;
    struct list congested_link; /* in the shard's list of those that may not publish for now */
    struct parked *parked;      /* the CONNECT waits, see parked.h */
    struct login_entry *login;  /* its place in the order of CONNECTs, see login_order.h; NULL: it has none */
    struct enhanced *enhanced;  /* of enhanced authentication, while it goes on; NULL: none */
    struct late *late;          /* its next packet waits to be allowed, see late.h; NULL: it does not */
    struct exchange *exchange;  /* of that: a feature is asked, and nobody reads meanwhile; NULL: none is */
    uint64_t again_ms;          /* re-authentication is to be finished by then, monotonic; 0: none goes on */
    char *auth_method;          /* of enhanced authentication by a feature; NULL: none, or the server's own */
    void *going;                /* what a feature keeps of messages that it is asked about (told_reach) */
    struct identity *identity;  /* NULL: the transport knows nothing of it; owned */
    struct acl *acl;            /* rules that came with it, from its token; NULL: none; a reference */
    char *login_name;           /* see vet_login_name_keep(); NULL: none; owned */
    uint64_t until_ms;          /* own time: it ends then; 0: at no such time */
    struct edge *edge;          /* NULL: the connection has nothing to do with a partition's leader */
    struct group_member *members;      /* its shared subscriptions, see backlog/member.h */
    struct qos0_wait *qos0_wait;       /* NULL: no message waits, see session/qos0_wait.h */
    char *attrs;                       /* see access/client_attrs.h; NULL: none; owned */
    struct uidset *renewed;            /* hashes of topics, see retained_renew() in publish.c; may be NULL */
    struct verification *verification; /* see access/verifier.h; NULL: none; owned */
};
/* Many idle connections have one, and glibc serves up to 184 bytes from a chunk of 192. */
_Static_assert(sizeof(struct conn_extra) <= 184, "struct conn_extra needs a larger allocation");

struct conn {
    struct shard *shard;
    struct session *session; /* while OPEN; a proxy while EDGE */
    const struct settings *settings;
    struct outbuf out;
    struct list dirty_link;
    struct list all_link;     /* in the shard's list of connections */
    struct conn_extra *extra; /* NULL: there is nothing in it; see conn_extra() */
    struct pace *pace;        /* its limits of messages and bytes a second; NULL: none */
    struct wheel_timer timer; /* CONNECT time-out, then keep alive */
    uint64_t rx_ms;           /* when the last packet came */
    struct ackq *ackq;        /* acknowledgements that wait, in order */
    struct alias_in *alias_in;
    struct alias_out *alias_out;
    struct replay *replay; /* retained messages still to be sent */
    char *username;        /* NULL: none */
    struct credential credential;
    uint64_t recv_packets, recv_bytes, send_packets, send_bytes;
    struct traffic traffic;    /* of PUBLISH packets */
    uint32_t keep_alive_ms;    /* 0: none; already multiplied */
    uint32_t packet_size_max;  /* the client's; 0: none */
    uint32_t traced;           /* numbers of traces of it, a bit each, see trace.h */
    uint8_t state;             /* enum conn_state */
    uint8_t version;           /* enum mqtt_version */
    uint8_t end;               /* enum conn_end */
    uint8_t will_asked : 6;    /* enum hook_outcome, see gate_ask.h */
    uint8_t will_asked_of : 2; /* who has said that, see proto/record/grantors.h */
    uint8_t review_round;      /* reviews.round when its login began */
    uint8_t problem_info : 1;
    uint8_t read_paused : 1;   /* the I/O layer must not read */
    uint8_t write_blocked : 1; /* set by the I/O layer: the socket would not take more; cleared by it too */
    uint8_t is_bridge : 1;
    uint8_t is_enhanced : 1;   /* its CONNECT named an Authentication Method */
    uint8_t is_superuser : 1;  /* authorization lets it do everything, see vet.h */
    uint8_t is_mounted : 1;    /* its topics have a mountpoint, the session's */
    uint8_t own_form : 1;      /* what it is sent is encoded for it alone */
    uint8_t out_waits : 1;     /* more is to be written once there is room in out */
    uint8_t out_held : 1;      /* the I/O layer must not write yet; the connection gets dirty when it may */
    uint8_t awaits_commit : 1; /* see session/qos0_wait.h */
    uint8_t is_unkept : 1;  /* a promise to it was broken, and its version has no code for that: it ends with
                               the turn */
    uint8_t is_relayed : 1; /* set by the I/O layer: it comes through a proxy, from anywhere */
    uint8_t is_address_counted : 1; /* set by the I/O layer: it counts for the limits of its address */
    uint8_t is_tunnel : 1;          /* it is the one of a struct tunnel, and has no socket */
    uint8_t is_edge : 1;            /* a leader has its session */
    uint8_t is_delegated : 1; /* of a tunnel: its edge authorizes and counts its packets and deliveries */
    uint8_t
        replaces_remote : 1; /* another node has closed a connection of the same user and client id for it */
    uint8_t login_step : 2;  /* enum login_step, see login_order.h */
    uint8_t is_id_assigned : 1;      /* its CONNECT had no client id, and got one by client_id.h */
    uint8_t is_edge_full : 1;        /* the edge takes no packets now */
    uint8_t is_amended : 1;          /* its messages go through publisher_amend() */
    uint8_t has_bypassed_leader : 1; /* see roam/leader_notice.h */
    uint16_t receive_used;           /* QoS 1 and 2 from the client not yet acknowledged [MQTT-3.3.4-7] */
    uint16_t alias_out_max;          /* the client's Topic Alias Maximum */
    struct conn_peer peer;
    uint8_t outcomes; /* enum conn_outcome */
};

/* The interval that its client keeps to; 0: none. */
static inline uint32_t conn_keep_alive_s(const struct conn *c)
{
    return c->keep_alive_ms / 10 / c->settings->keep_alive_percent;
}

/* For reading; never NULL. */
static inline const struct conn_extra *conn_extra(const struct conn *c)
{
    static const struct conn_extra none;
    return c->extra ? c->extra : &none;
}
/* For writing: made when there is none. */
struct conn_extra *conn_extra_get(struct conn *c);
/* Something in it has ended; it goes with the last. */
void conn_extra_trim(struct conn *c);
/* What the transport knows of the peer, before the first byte is fed. Takes it; NULL: nothing. */
void conn_set_identity(struct conn *c, struct identity *identity);

/* c is the caller's memory; settings outlive it. Starts the CONNECT time-out. */
void conn_init(struct conn *c, struct shard *sh, const struct settings *settings,
               const struct conn_peer *peer);
/* The same for the connection of a tunnel, which has no timer and does not count as one of the shard's. */
void conn_init_tunnel(struct conn *c, struct shard *sh, const struct settings *settings,
                      const struct conn_peer *peer);
/* Makes a tunnel's connection CLOSING without ending it: its session waits for another tunnel. */
void conn_suspend(struct conn *c);
/* Frees what the core holds for c. State is CLOSING (or NEW: counted as lost). */
void conn_fini(struct conn *c);

/* Works off every whole packet at buf (whose bytes it may change) and answers how many bytes it used. What is
 * left is the beginning of a packet: the caller keeps it and passes it again with more behind it. Stops
 * early, with whole packets left, when the connection is closing or reading is paused. */
size_t conn_feed(struct conn *c, uint8_t *buf, size_t n);

/* The same for one packet of a tunnel, which its edge has authorized. */
size_t conn_feed_judged(struct conn *c, uint8_t *packet, size_t n);
/* How many bytes from p on the caller should gather before calling conn_feed() again; at least n + 1. Never
 * asks for more than the packet size that is allowed; grow buffers as bytes come, not to this size at once.
 */
size_t conn_need(const uint8_t *p, size_t n);

/* Whether the CONNECT waits, and the end of the transport would now mean that its client has given up. The
 * n bytes at p have come behind the CONNECT. While this holds, the I/O layer reads on despite read_paused,
 * keeps the bytes, and calls conn_on_lost() at the end. It does not hold for a client that goes on without
 * waiting for its CONNACK: that client's packets count although it has closed the connection. */
bool conn_is_abandonable(const struct conn *c, const uint8_t *p, size_t n);

/* The transport is gone or broke its own rules (end: CONN_END_LOST or CONN_END_TRANSPORT). Afterwards c is
 * CLOSING; the will and the session are dealt with. Does nothing when it is CLOSING already. */
void conn_on_lost(struct conn *c, enum conn_end end);

/* Whatever state it is in, it is to be looked at by the I/O layer this turn. */
void conn_mark_dirty(struct conn *c);

/* The transport has taken all of c->out after it had refused some: go on with what waited for room. */
void conn_on_writable(struct conn *c);

/* Ends the connection from our side: v5 clients get DISCONNECT with the code and text (may be NULL). */
void conn_close(struct conn *c, enum reason code, const char *text, enum conn_end end);

/* The connection is about to be closed, and its will is not to be published. */
void conn_drop_will(struct conn *c);
/* Tells the client to use another server (5.0, 0x9C) and closes; reference ("": none) says which. */
void conn_redirect(struct conn *c, const char *text, const char *reference);

/* ---- before a connection has a shard -------------------------------------------------------------- */

/* Looks at the first bytes of a connection for the client id whose home the connection belongs to. */
enum conn_peek {
    CONN_PEEK_MORE, /* not a whole CONNECT yet; gather as conn_need() says */
    CONN_PEEK_HERE, /* nothing to look up (malformed, no client id, not MQTT): any shard serves it */
    CONN_PEEK_ID,   /* *client_id is set */
};
enum conn_peek conn_peek(const uint8_t *p, size_t n, const struct settings *settings,
                         struct bytes *client_id);

#endif
