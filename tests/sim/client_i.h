/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_SIM_CLIENT_I_H
#define COVEY_SIM_CLIENT_I_H

/* The inside of the simulated clients, for the files that make them up. */

#include "tests/sim/client.h"

enum {
    CONNECT = 1,
    CONNACK,
    PUBLISH,
    PUBACK,
    PUBREC,
    PUBREL,
    PUBCOMP,
    SUBSCRIBE,
    SUBACK,
    UNSUBSCRIBE,
    UNSUBACK
};
enum { MESSAGES_MAX = 20000, DRAIN_STEPS = 20000 };

/* A message and what became of it. Sequence numbers of events order everything that clients saw. */
struct message {
    uint8_t publisher, topic, qos;
    uint32_t stint; /* of its publisher in one session; with QoS 0, at one node */
    bool acked;
    bool resent; /* by its publisher: it may come after younger ones, and more than once with QoS 1 */
    uint64_t sent_at, sent_ms;
    bool wanted[CLIENTS];   /* promised to this client once it is acked */
    bool is_asked[CLIENTS]; /* the client had a SUBACK for it when it was sent */
    bool got_qos2[CLIENTS];
    uint16_t got[CLIENTS]; /* deliveries within the client's present session */
};

/* A subscription as the client knows it. */
struct sub {
    enum { SUB_NONE, SUB_ASKED, SUB_ACTIVE, SUB_ENDING } state;
    uint8_t qos;
    uint16_t request;
    bool ever;         /* within this session */
    bool is_known;     /* every node has known of it at some time since its SUBACK */
    uint64_t ended_at; /* its UNSUBACK came */
};

struct open_publish {
    uint16_t id; /* 0: free */
    uint32_t message;
    bool released;
    uint64_t sent_ms; /* in this connection */
};

enum discard { DISCARD_NONE, DISCARD_ASKED, DISCARD_COMMITTED };

struct client {
    char id[8];                  /* in traces and verdicts */
    char client_id[WIRE_ID_MAX]; /* of its CONNECT; empty: the broker assigns one */
    bool has_no_id;              /* none of its own */
    int version;
    bool returns;    /* asks for its session when it comes again */
    bool persistent; /* its session outlives the present connection */
    bool is_clean;   /* its last CONNECT has asked for a clean start */
    bool online, must_be_present;
    struct pipe_end *pipe;
    uint32_t node;             /* of the pipe, or the last one */
    uint32_t sessions, moves;  /* that it has had so far */
    uint64_t connect_ms;       /* when it began to connect */
    uint64_t connect_troubles; /* sim_troubles() then */
    enum discard discard;      /* of a stored session, by this CONNECT */
    bool must_clean;           /* its clean start has reached no leader, so it asks for one again */
    uint64_t gone_ms;          /* when its last connection with a CONNACK ended */
    struct sub subs[FILTERS];
    struct open_publish open[OPEN_MAX];
    uint32_t open_n;
    uint16_t next_id;
    bool rx2[65536];
    uint32_t last[CLIENTS][TOPICS][3][3]; /* newest message of a publisher, topic, QoS, delivered QoS */
};

struct sim {
    struct world *world;
    struct client clients[CLIENTS];
    struct message *messages;
    uint32_t messages_n;
    uint64_t event;
    uint64_t delivered;
    struct sim_totals totals;
    bool draining;
    unsigned publish_percent; /* of a client in a step */
    uint32_t expiry_s;        /* of sessions of 5.0 */
    struct plan *plan;
    bool faulty; /* commits fail: what is refused and sent again comes late */
    char verdict[200];
};

extern const char *const sim_topics[TOPICS];
extern const char *const sim_filters[FILTERS];
/* Which topics a filter matches, written down by hand. */
extern const bool sim_matches[FILTERS][TOPICS];

/* ---- client.c ------------------------------------------------------------------------------------- */
__attribute__((format(printf, 2, 3))) void sim_fail(struct sim *s, const char *fmt, ...);
unsigned client_index(const struct sim *s, const struct client *c);
uint16_t client_id_take(struct client *c);
/* Grows with each fault of a cluster; UINT64_MAX while one lasts. */
uint64_t sim_troubles(const struct sim *s);

/* ---- plan.c --------------------------------------------------------------------------------------- */
void plan_turn(struct sim *s);

/* ---- judge.c -------------------------------------------------------------------------------------- */
/* Owed to a subscription when it is published now. */
bool owed_to(const struct sub *sub);
/* Subscriptions that every node knows by now, and clients that wait in vain. */
void judge_turn(struct sim *s);
/* A CONNACK for a clean start. */
void judge_clean_start(struct sim *s, struct client *c, bool is_present);
/* The client's session ends, so the messages that it has not got are no longer owed. */
void judge_session_end(struct sim *s, const struct client *c, enum excuse why);
void judge_double(struct sim *s, struct client *c, uint32_t number);
void judge_order(struct sim *s, struct client *c, uint32_t number, unsigned qos);
/* In the end: each client has got what it is owed. */
void judge_owed(struct sim *s);
/* In the end: nothing is left on the disks. */
void judge_rest(struct sim *s);

/* ---- client_session.c ----------------------------------------------------------------------------- */
void client_on_connack(struct sim *s, struct client *c, const struct wire_packet *k);
void client_connect(struct sim *s, struct client *c, bool clean);
void client_gone(struct sim *s, struct client *c);
void client_publish_send(struct sim *s, struct client *c, struct open_publish *o, bool dup);

/* ---- client_read.c -------------------------------------------------------------------------------- */
void client_read(struct sim *s, struct client *c);

/* ---- client_act.c --------------------------------------------------------------------------------- */
void client_act(struct sim *s, struct client *c);
/* Its connection ends, by its own will. */
void client_leave(struct sim *s, struct client *c);

#endif
