/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_STATE_H
#define COVEY_CORE_BACKLOG_STATE_H

/* Shared subscriptions as work queues. docs/internals/backlogs.md has the design.
 *
 * A job is a QoS 1 or 2 message for a shared subscription. The backlog of a group is the queue of a session
 * that no client can connect to, with the id $backlog/GROUP/FILTER. The shard that runs this session leases
 * its jobs to the group's connected members, wherever they are. */

#include "node/core/partition/state.h"

/* A job that has left the backlog's queue, and is not done. */
struct lease {
    struct list link;
    uint64_t seq; /* of the job in the queue */
    uint64_t since_ms;
    uint32_t attempts;
};

/* A connected member, as its backlog knows it. */
struct consumer {
    struct endpoint end;
    struct group_backlog *backlog;
    struct list leases;     /* that it has been sent, oldest first */
    struct list parked;     /* jobs that a hash has chosen it for, while it has no room */
    uint64_t sent;          /* jobs so far */
    uint64_t allowed;       /* jobs so far that its member has had room for */
    uint64_t hung_until_ms; /* a job was taken back from it; others are preferred until then, or until it
                               answers */
    uint32_t rank;          /* a hash of the client id, which orders the consumers */
    uint32_t node;          /* see job_node() */
    uint8_t qos;
    uint8_t partition; /* as in struct session */
    bool is_retired;   /* it has unsubscribed, and finishes its jobs */
};

struct group_backlog {
    struct list link, due_link;
    struct shard *shard;
    struct partition *partition; /* NULL: its session is local */
    struct session *session;     /* NULL: it has had no job yet */
    struct consumer **consumers; /* by rank */
    uint32_t consumers_n, consumers_cap;
    uint32_t hash;       /* of the id */
    uint32_t turn;       /* of round robin */
    struct list retries; /* leases that nobody has, and that go before the queue */
    uint64_t since_ms;   /* when this shard has heard of it */
    bool had_route;      /* this node has known a member since */
    uint16_t id_n;
    char id[];
};

/* A shared subscription of a connected client. */
struct group_member {
    struct endpoint end; /* to the backlog */
    struct list link, due_link;
    struct group_member *next; /* of the same connection */
    struct session *session;
    struct subscription *sub; /* NULL: it has unsubscribed, and finishes its jobs */
    uint64_t received;        /* jobs from the backlog, since it has joined */
    uint64_t allowed;         /* as the backlog was last told */
    uint64_t taken_end;       /* sendq.next behind its last QoS 2 job */
    uint64_t deliveries;      /* of all jobs on this connection */
    uint64_t sent_at_look;    /* sendq.sent at the last look, if messages were waiting; else 0 */
    uint64_t done_at_look;    /* 1 + its finished jobs at the last look, if it held leases; else 0 */
    uint32_t number;          /* names it in the slots of its jobs; never 0 */
    uint32_t leases;
    uint8_t qos;         /* as the backlog was told */
    bool is_holding_up;  /* it has finished none of its leases between the last two looks */
    bool is_passed_over; /* while its session is stalled, its jobs go to the backlog */
    uint16_t id_n;
    char id[]; /* of the backlog */
};

struct groups {
    struct ptrtab by_id; /* struct group_backlog */
    struct list backlogs, backlogs_due;
    struct list members, members_due;
    struct endpoints consumers, joined;
    uint32_t member_number;
    uint64_t look_ms; /* of the next look at all backlogs and members */
};

/* The shard's, made when it is first needed. */
struct groups *groups_get(struct shard *sh);

#endif
