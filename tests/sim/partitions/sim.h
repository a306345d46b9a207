/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_SIM_PARTITIONS_SIM_H
#define COVEY_SIM_PARTITIONS_SIM_H

/* The whole stack of replicated sessions in the simulated world: real shards, meshes and Raft, and MQTT
 * clients that go from node to node. */

#include "proto/base/check.h"
#include "tests/sim/world_i.h"

enum { TOPICS = 3, CLIENTS = 13, MESSAGES_MAX = 20000, CONNECTIONS_MAX = 4000, WINDOW = 6 };

/* Each kind of run has the faults of the kinds before it. */
enum faults { FAULTS_LEADERS, FAULTS_LINKS, FAULTS_NODES, FAULTS_OUTAGES, FAULT_KINDS };

/* Why the judge says nothing about a message and one of its subscribers. */
enum unjudged {
    UNJUDGED_SUBSCRIPTION, /* the SUBACK came while a node was out of reach */
    UNJUDGED_CLEAN,        /* the subscriber is clean, and a node died or counted as dead before it came */
    UNJUDGED_LOCAL,  /* the publisher or the subscriber has had a local session for want of a majority */
    UNJUDGED_IMPORT, /* order and duplicates, while sessions are imported under faults */
    UNJUDGED_KINDS,
};

struct totals {
    uint64_t judged, unjudged[UNJUDGED_KINDS]; /* pairs of an acknowledged message and a subscriber */
    uint64_t answers, answer_ms_max;           /* that progress.c has judged */
    uint64_t acked, delivered, leaders, connections, wills, disks_lost;
    uint64_t recorded, read, gaps; /* of histories */
};

struct run {
    struct world *world;
    uint64_t seed;
    enum faults faults;
    /* With --imports the run begins without partitions, and founds them amid the traffic. */
    bool has_imports;
    bool is_growing;         /* then node 0 has all local sessions, and no fault comes during their import */
    bool has_only_breaks;    /* with --breaks no leader changes, and links break for a moment */
    bool has_only_handovers; /* with --handovers leaders change in order, and all clients stay */
    bool has_blobs;
    bool has_mirrors;    /* with --mirrors some messages are delayed, and the others make requests */
    bool has_sick_node;  /* with --sick there is one fault, and it lasts */
    uint32_t ailing;     /* nodes that a fault is at work on, a bit each; a cut link has none */
    uint64_t changed_ms; /* when a fault last began or ended */
    enum { STAGE_LOCAL, STAGE_IMPORTING, STAGE_REPLICATED } stage;
    bool is_ending;           /* no faults and no new messages any more */
    uint64_t troubled_ms;     /* the last time that a node or a link was in trouble */
    uint64_t outage_until_ms; /* a node was, or is, cut off for longer than a tunnel's grace */
    struct totals totals;
};

extern struct run run;

/* Prints the seed, the text and the end of the trace, and ends the program. */
_Noreturn void finding(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

/* ---- balance.c ---- */

void balance_step(void);

/* ---- budgets.c ---- */

void budgets_step(void);
bool budgets_are_free(void);

/* ---- clients.c ---- */

enum role {
    PUBLISHER,
    CLEAN_PUBLISHER,
    SUBSCRIBER,
    LATE_SUBSCRIBER,
    CLEAN_SUBSCRIBER,
    WORKER,
    CLEAN_WORKER,
    WILL_WATCHER
};

enum role client_role(uint32_t client);
static inline bool client_is_worker(uint32_t client)
{
    return client_role(client) == WORKER || client_role(client) == CLEAN_WORKER;
}
void clients_init(void);
/* Clean clients connect without a client id. So do persistent ones of 5.0, until one is assigned to them. */
void clients_drop_ids(void);
void clients_fini(void);
void clients_step(void);
/* All are connected, and no packet of theirs waits for an answer. */
bool clients_are_settled(void);
void clients_start_publishing(void);

/* ---- progress.c ---- */

enum { RECOVERY_MS = 15000 };

void progress_init(void);
/* At each step, for a persistent client that waits for an answer of this node. */
void progress_waits(uint32_t client, uint32_t node);
/* It has got one, or has left by its own will. */
void progress_answered(uint32_t client);
/* It does not connect for so long. */
void progress_pauses(uint32_t client, uint64_t ms);
void progress_refused(uint32_t client, uint32_t node);

/* ---- readers.c ---- */

enum { HISTORY_WHOLE, HISTORY_SHORT, HISTORIES };

void readers_init(void);
/* Gives node 0 the histories as local sessions, as if it had run alone before. */
void readers_add_local_histories(void);
void readers_step(void);
/* As judge_missing(). At the end of a run it has the histories judged, and deletes them. */
const char *readers_missing(void);

/* ---- recorded.c ---- */

/* A reader has got a message. Its topic is TOPICS if it reads all. */
struct read_step {
    uint32_t reader, topic, message;
    bool has_gap;
    uint64_t previous, position;
};

void recorded_init(void);
void recorded_note(const struct read_step *step);
/* The next position for a reader of this topic, as far as any reader knows; 0: none. */
uint64_t recorded_next(uint32_t topic, uint64_t position);
const char *recorded_missing(void);
void recorded_judge(void);

/* ---- requests.c ---- */

void requests_init(void);
void requests_step(void);

/* ---- judge.c ---- */

void judge_init(void);
/* The order of a publisher's messages counts within one session. Returns the message's number. */
uint32_t judge_published(uint32_t client, uint32_t session, uint32_t topic, unsigned qos, bool is_local);
struct published {
    uint32_t client, session, topic, qos;
    bool is_acked;
};
uint32_t judge_messages(void);
struct published judge_message(uint32_t message);
/* The message is published to $delayed, for so long. */
void judge_delayed(uint32_t message, uint32_t ms);
/* The server has got the message's request. */
void judge_requested(uint32_t message);
/* The imports begin: under faults, what is not acknowledged yet may come twice. */
void judge_on_founding(void);
/* Whether the message was published wholly before or after all imports under faults. */
bool judge_is_exact(uint32_t message);
/* Its publisher has sent it again. */
void judge_repeated(uint32_t message);
void judge_acked(uint32_t message);
/* From now on the client is owed the messages that are published to these topics, a bit each. */
void judge_subscribed(uint32_t client, uint32_t topics);
/* The client has subscribed to these topics, and is not owed their messages. */
void judge_not_owed(uint32_t client, uint32_t topics, enum unjudged why);
/* The session of the clean subscriber has ended. */
void judge_session_ended(uint32_t client);
/* At each step: a death excuses the messages that a clean subscriber has not got yet. */
void judge_deaths(void);
/* The client has been given a local session beside its stored one. */
void judge_forked(uint32_t client);
bool judge_has_forked(uint32_t client);
void judge_received(uint32_t client, uint32_t message, unsigned qos);
/* A worker has acknowledged the job. */
void judge_done(uint32_t message);

enum will_fate { WILL_OPEN, WILL_DUE, WILL_FORBIDDEN };
/* A connection with a will begins; returns its number. Its fate is open until it is told. */
uint32_t judge_will_new(uint32_t client);
void judge_will_fate(uint32_t will, enum will_fate fate);
void judge_will_received(uint32_t will, uint16_t packet_id);

/* What is still missing or left over; NULL: nothing. */
const char *judge_missing(void);
/* Adds what was judged, and what was not, to the totals. */
void judge_count(void);

/* ---- payloads.c ---- */

/* The result lasts until the next call. */
const char *payload_text(uint32_t message);
void payload_check(uint32_t message, uint64_t hash);

#endif
