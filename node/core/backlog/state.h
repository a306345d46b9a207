/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_STATE_H
#define COVEY_CORE_BACKLOG_STATE_H

/* Shared subscriptions as work queues. docs/internals/backlogs.md has the design.
 *
 * A job is a QoS 1 or 2 message for a shared subscription. The backlog of a group is the queue of a session
 * that no client can connect to, with the id $backlog/GROUP/FILTER. The shard that runs this session leases
 * its jobs to the group's connected members, wherever they are. */

#include "node/core/backlog/totals.h"
#include "node/core/partition/state.h"

/* A job that has left the backlog's queue, and is not done. */
struct lease {
    struct list link;
    struct list key_link;
    struct key_jobs *key;    /* NULL: the order of the job does not matter */
    struct consumer *holder; /* NULL: the job waits, or has moved to a worker that has left */
    uint32_t *declined_by;   /* consumer.number of those that cannot take the job */
    uint64_t seq;            /* of the job in the queue */
    uint64_t sent_ms;
    uint64_t begun_ms; /* since when its worker can have been at it; 0: it is behind an older job there */
    uint32_t declined_n;
    uint32_t bytes;
    uint32_t attempts;      /* its own failures */
    uint32_t rank;          /* of the consumer that the job has moved to */
    uint8_t orderly_leaves; /* of workers whose oldest job it was */
    bool was_sent;
    bool is_blocked; /* see key_order.h */
    bool is_moved;   /* see lease_moved.c */
    bool is_suspect; /* it goes out alone */
    bool is_alone;   /* its worker has had no other job beside it */
};

/* A connected member, as its backlog knows it. */
struct consumer {
    struct endpoint end;
    struct group_backlog *backlog;
    struct list leases; /* that it has been sent, oldest first */
    struct list parked; /* jobs that it is chosen for, while it cannot take them */
    struct list moved;  /* leases of the QoS 2 jobs that its worker has not finished */
    char *username;     /* NULL: none */
    char *client_id;
    uint64_t sent;            /* jobs so far */
    uint64_t allowed;         /* jobs so far that its member has had room for */
    uint64_t answered_ms;     /* of its last acknowledgement */
    uint64_t hung_until_ms;   /* a job was taken back from it; others are preferred until then, or until it
                                 answers */
    uint64_t hung_on;         /* the job since whose beginning it has not answered; 0: none */
    uint64_t paused_until_ms; /* it has declined a QoS 2 job, and gets no jobs until then */
    uint64_t held_bytes;      /* of `leases` */
    uint32_t held;            /* the length of `leases` */
    uint32_t number;          /* within its backlog, never used again */
    uint32_t rank;            /* a hash of the client id, which orders the consumers */
    uint32_t node;            /* see job_node() */
    uint16_t mount_n;         /* so many bytes of the group's filter are its mountpoint */
    uint8_t qos;
    uint8_t partition;                   /* as in struct session */
    bool is_retired;                     /* it has unsubscribed, and finishes its jobs */
    bool is_owner;                       /* the backlog counts for its user */
    bool reports_finished, has_old_jobs; /* as in struct message_join */
};

/* See affinity.h. */
struct affinity {
    struct ptrtab keys;  /* struct key_jobs; made for the first one */
    struct list blocked; /* leases that wait for older jobs of their key */
    struct list away;    /* moved leases whose consumers have left */
    uint64_t digest;     /* consumers_digest() when the parked jobs were chosen for */
    uint64_t renewal_ms; /* until when jobs wait for those of an earlier strategy; 0: they do not */
    uint8_t strategy;    /* enum share_strategy, by which the waiting jobs have their keys */
    struct list qos0;    /* messages that wait for their consumer */
    uint64_t qos0_bytes;
    uint64_t incomplete_ms; /* since when members are missing; 0: none is */
    uint64_t regroup_ms;    /* members may still come back until then; 0: none was lost */
};

struct group_backlog {
    struct list link, due_link;
    struct shard *shard;
    struct partition *partition; /* NULL: its session is local */
    struct session *session;     /* NULL: it has had nothing to store yet */
    struct consumer **consumers; /* by rank */
    uint32_t consumers_n, consumers_cap;
    uint32_t consumer_number;
    uint32_t hash;                               /* of the id */
    uint32_t turn;                               /* of round robin */
    uint32_t prefetch;                           /* as in struct group_settings */
    struct list retries;                         /* leases that nobody has, and that go before the queue */
    struct list declined;                        /* leases that no connected member can take */
    uint64_t declined_due_ms, declined_pause_ms; /* until those are offered again */
    uint64_t unheld, unheld_bytes;               /* the leases without a holder */
    struct affinity affinity;
    struct job_totals totals;
    struct job_rates rates;
    struct letter_losses losses;
    uint64_t letters_kept;     /* of dead letters: how many it has taken */
    uint64_t retry_end;        /* of dead letters: those below this number go back to their backlog */
    uint64_t since_ms;         /* when this shard has heard of it, or has last known a member */
    uint64_t attended_ms;      /* when it last had a consumer, or else its first look; 0: before that */
    const char *expiry_reason; /* names the setting by which it is no longer kept; NULL: none has expired */
    bool had_route;            /* this node has known a member */
    bool is_counted;           /* `totals` has the jobs that were loaded or imported */
    bool has_owner, is_owner_connected;
    uint16_t id_n;
    char id[];
};

/* Why a member leaves. Only LEAVE_BY_WORKER is a failure of a job. */
enum leave_cause { LEAVE_BY_WORKER, LEAVE_ORDERLY, LEAVE_BY_BROKER };

/* A QoS 2 job with a ticket, in a member's session. */
struct moved_job {
    uint64_t seq;    /* in the session's queue */
    uint32_t number; /* of the ticket */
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
    uint64_t quiet_ms;        /* since when it owes an acknowledgement */
    uint64_t old_end;         /* sendq.next at its join, until the messages below are finished; else 0 */
    struct moved_job *moved;  /* those that the worker has not finished */
    uint32_t moved_n, moved_cap;
    uint32_t number; /* names it in the slots of its jobs; odd. See member_take_over() for number + 1 */
    uint32_t leases;
    uint8_t qos;         /* as the backlog was told */
    uint8_t excuse;      /* enum leave_cause, if the worker's side ends the connection */
    bool has_joined;     /* at any time */
    bool is_local;       /* its last join went to a local backlog */
    bool has_answered;   /* since its last job */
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
    uint64_t held_bytes; /* of all consumers */
    uint32_t member_number;
    uint64_t look_ms; /* of the next look at all backlogs and members */
};

/* The shard's, made when it is first needed. */
struct groups *groups_get(struct shard *sh);

/* NULL: the list is empty. */
static inline struct lease *lease_first(const struct list *leases)
{
    return list_is_empty(leases) ? NULL : container_of(leases->next, struct lease, link);
}

static inline bool lease_is_declined_by(const struct lease *l, const struct consumer *c)
{
    for (uint32_t i = 0; i < l->declined_n; i++)
        if (l->declined_by[i] == c->number)
            return true;
    return false;
}

#endif
