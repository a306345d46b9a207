/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SHARD_I_H
#define COVEY_CORE_SHARD_I_H

/* The inside of a shard, for the files of this folder only: each part belongs to one of them. What is done
 * with a part stands in the header of its own. */

#include "node/core/access/state.h"
#include "node/core/clock/state.h"
#include "node/core/counters.h"
#include "node/core/memory/state.h"
#include "node/core/node.h"
#include "node/core/overload.h"
#include "node/core/points.h"
#include "node/core/queue/state.h"
#include "node/core/retain/state.h"
#include "node/core/roam/state.h"
#include "node/core/session/bridge_queue_state.h"
#include "node/core/session/state.h"
#include "node/core/shard.h"
#include "node/kit/hlc.h"
#include "node/kit/outbuf.h"
#include "node/kit/ptrtab.h"
#include "node/kit/slotmap.h"
#include "node/kit/wheel.h"
#include "node/rights/bans.h"
#include "node/route/subs.h"
#include "proto/base/buffer.h"
#include "proto/mqtt/msg.h"

struct exclusive_wait;
struct fchunk;
struct old_debts;
struct partitions;
struct subscription;

/* The publish that is being delivered: encoded once per form, see deliver.c. */
struct encoder {
    uint8_t *buf[4]; /* by (5.0 or not) and (QoS or not) */
    uint32_t cap[4];
    uint32_t n[4];
    struct { /* the same, where connections share it */
        struct outshare *in;
        uint32_t at;
        uint32_t n;
    } shared[4];
};

/* Messages on their way to very many, and sessions that end piece by piece: wave.h. */
struct waves {
    struct list messages; /* the first one is under way */
    uint32_t messages_n;
    uint32_t number;     /* of the last one */
    bool is_crowded;     /* more wait than publishers may add to */
    struct list leaving; /* sessions that have ended but for their subscriptions */
    bool is_called;      /* the next piece is on its way */
    bool has_late;       /* sessions whose timers are due */
};

/* Exclusive subscriptions, and SUBACKs that wait for another node: exclusive.h. */
struct exclusives {
    struct subscription **v; /* of this shard */
    uint32_t n;
    uint32_t cap;
    uint64_t look_ms;
    struct exclusive_wait *waits; /* SUBACKs that wait for a node with a higher id */
    uint32_t waits_n;
    uint32_t waits_cap;
    bool is_release_due;   /* a session without a user may hold one */
    uint32_t release_left; /* the session slots that the search for those has yet to visit */
};

/* Room for properties with another Response Topic. */
struct mounted_props {
    uint8_t *p;
    size_t cap;
};

/* The last time that the shard did not get to run for long, see retained_stamp_read(). */
struct standstill {
    uint64_t began_ms; /* wall clock: its last turn before */
    uint64_t ended_ms; /* monotonic */
    uint32_t stamps;   /* that were given for that time */
    uint32_t count;    /* of all such times */
};

enum { PACE_SPARES_MAX = 64, RETAINED_CHANGED_SLOTS = 1024 };

struct shard {
    struct node *node;
    const struct settings *settings; /* the node's own, see shard_settings_set() */
    uint32_t number;
    uint64_t now_ms;
    uint64_t sample_us;     /* see shard_sample() */
    uint64_t acked_from_us; /* see shard_acked_from() */
    uint64_t wall_ms;
    struct time_correction correction; /* as far as this shard has applied it */
    uint32_t correction_version;
    struct standstill standstill;
    struct points points;
    struct overload overload;
    uint64_t random;
    struct wheel wheel;         /* of connections */
    struct wheel session_wheel; /* of sessions */
    struct outpool outpool;
    struct msg_pool msg_pool;
    struct payloads payloads;
    struct list dirty; /* connections */
    struct replays replays;
    uint64_t retained_mail_seen;    /* changes by other shards whose live messages have come */
    uint64_t retained_mail_awaited; /* what retained_mail_seen becomes when the shard's own call arrives */
    struct list conns;              /* all */
    uint32_t conns_n;
    uint32_t online_n;      /* sessions with a connection or a tunnel */
    uint32_t clients_n;     /* accepted clients with a socket here, wherever their sessions are */
    bool reports_losses;    /* a feature needs `connection_lost` after a crash, so connections are stored */
    bool guards_presence;   /* presence is on, or records of that time may still be on their way */
    struct ptrtab proxies;  /* sessions with is_proxy, by client id */
    struct ptrtab sessions; /* by client id */
    struct slotmap session_slots; /* the same, for listings */
    struct slotmap proxy_slots;   /* the proxies, for reviews */
    uint64_t session_next;
    struct subs subs;
    struct persist persist;
    struct waves waves;
    struct handoffs handoffs; /* in the next batch */
    struct handoffs handoffs_sealed;
    uint64_t handoff_taking; /* number of the one that is being delivered; 0: none is */
    struct counters counters;
    struct encoder encoder;
    struct collected *collected; /* sessions that one publish reaches by several filters */
    uint32_t collected_cap;
    uint32_t *collected_ids;
    uint32_t collected_ids_cap;
    struct store_reader *reader; /* NULL without a store */
    bool retained_is_damaged;    /* and that was told */
    uint64_t tick_ms;            /* of the last tick */
    uint64_t expiry_cost;        /* since that tick, see session/queue_expiry.c */
    uint64_t patience_ms;        /* no keep alive ends before: the node itself stood still */
    bool has_late_timers;        /* the next turn goes on with the timers of connections */
    uint32_t input_waits_n;      /* see shard_awaits_input() */
    uint64_t sweep_ms;           /* when the next look for expired retained messages is due */
    uint32_t sweep_n;            /* how far the last one came */
    uint8_t sweep_key[STORE_KEY_MAX];
    uint32_t meta_sweep_n; /* the same of stamps */
    uint8_t meta_sweep_key[STORE_KEY_MAX];
    struct mailbag *outbox[NODE_SHARDS_MAX + 1]; /* the last one for MAIL_TO_CLUSTER */
    struct fchunk *chunks[PEERS_MAX];            /* publishes for the peers, this turn's */
    uint64_t chunks_open;                        /* a bit for each that there is */
    uint64_t uid_next;
    struct claims claims;
    struct inquiries inquiries;
    struct notices notices, leader_notices;
    struct missed_wills missed_wills;
    struct vets vets;
    struct login_order login_order;
    struct gate gate;
    struct reviews reviews;
    struct list releases;          /* that wait for a will, see release.h */
    struct old_debts *old_debts;   /* NULL: there are none */
    struct partitions *partitions; /* NULL: sessions are not replicated */
    struct groups *groups;         /* NULL: it has seen no shared subscription */
    uint32_t backlogs_n;           /* those of `sessions` that are backlogs; atomic for other threads */
    struct histories *histories;   /* NULL: it has seen no history */
    struct bridge_queues bridge_queues;
    struct long_queues long_queues;
    struct queue_alarms queue_alarms;
    struct memory_walks memory_walks;
    struct list frames; /* that are being filled in this turn, see partition/message.h */
    struct bans bans;
    struct ban_changes ban_changes;
    struct exclusives exclusives;
    struct bytes connecting;      /* client id of the CONNECT that may be refused, until it is answered */
    struct bytes connecting_user; /* its user name; valid only while connecting.p is not NULL */
    struct mounted_props mounted_props, seen_props;
    struct buffer publisher_props; /* see publisher.h */
    uint8_t *mounted;              /* where mount.c puts topics together; NULL: nobody has a mountpoint */
    struct delayed delayed;
    struct list congested; /* connections that wait: for a peer's link, or a shard (waves_pace()) */
    struct list paced;     /* struct pace of connections that send too fast */
    struct pace *pace_spares[PACE_SPARES_MAX]; /* freed ones, for the next connections */
    uint32_t pace_spares_n;
    /* By the hash of a topic: retained_given as of the last change of its message; atomic. */
    uint64_t retained_changed[RETAINED_CHANGED_SLOTS];
    struct retained_digest *retained_digests; /* see retained_defer.c; NULL until first used */

    /* While a message of the HTTP API is routed: that message, and the call's client id or NULL. */
    const struct publication *api_message;
    const char *api_client;
    /* While a dead letter is routed: topic_tenant_prefix() of its job. */
    struct bytes letter_tenant_prefix;
};

struct node {
    struct node_conf conf;
    const struct settings *settings; /* of the admin thread, which changes it */
    struct routes *routes;
    struct memory_use memory;
    struct shard *shards[NODE_SHARDS_MAX];
    uint64_t retained_given[NODE_SHARDS_MAX];   /* retained changes put into a shard's batches, atomic */
    uint64_t retained_done[NODE_SHARDS_MAX];    /* of those, stored or failed, atomic */
    uint64_t handoff_next;                      /* atomic */
    uint64_t replays_waiting;                   /* bit per shard, atomic */
    uint64_t retained_mailed[NODE_SHARDS_MAX];  /* changes of other nodes sent to a shard, atomic */
    uint64_t retained_arrived[NODE_SHARDS_MAX]; /* of those, stored or failed, atomic */
    uint64_t retained_given_awaited[NODE_SHARDS_MAX];  /* the latest fence, see retained.h; atomic */
    uint64_t retained_mailed_awaited[NODE_SHARDS_MAX]; /* its other half; atomic */
    uint64_t retained_arriving;                        /* bytes of changes of other nodes, atomic */
    uint64_t crowded;                                  /* shards, a bit each, see waves_pace(); atomic */
    uint64_t delayed_count;                            /* given so far, not 0 when some are stored, atomic */
    uint64_t tag; /* of this life of the node: one after a crash may use a stamp again */
    struct presence_shared presence;
    struct node_clock clock;
    struct hlc hlc;
    struct peers peers;
    /* For each partition, the generation of the link over which its routes were last announced; atomic. */
    uint64_t route_generations[PARTITIONS_MAX];
    struct roster_entry roster[PEERS_MAX];    /* by number, as of the start */
    uint64_t queue_excess_bytes[QUEUE_POOLS]; /* see queue/budget.h; atomic */
    uint64_t copied_bytes[PEERS_MAX + 1];     /* by link, see partition/tunnel/payload_budget.h; atomic */
    uint64_t budget_waits, budget_overdue_ms; /* as in struct payload_budget_figures; atomic */
    uint64_t transfer_bytes[PEERS_MAX + 1];   /* by link, see partition/tunnel/transfer.h; atomic */
    uint64_t history_readers[1024];           /* see history/reader_count.c; atomic */
};

#define COUNT(sh, id) ((sh)->counters.v[C_##id]++)

/* Grows whenever clients may have been at another node unheard: a link has ended or begun, or the shard has
 * stood still, and the others may have lost this node, which has not noticed that yet. */
static inline uint32_t shard_link_changes(const struct shard *sh)
{
    return peers_link_changes(&sh->node->peers) + sh->standstill.count;
}

/* Whether an answer of another node is overdue. After a standstill of its own, the shard first reads the
 * answers that have come. */
static inline bool shard_answer_is_overdue(const struct shard *sh, uint64_t since_ms)
{
    since_ms = since_ms > sh->standstill.ended_ms ? since_ms : sh->standstill.ended_ms;
    return sh->now_ms >=
           since_ms + sh->node->conf.partitions.forward_ms + peers_disk_wait_ms(&sh->node->peers);
}

/* xorshift64*: for picking members, never for secrets. */
static inline uint64_t shard_random(struct shard *sh)
{
    uint64_t x = sh->random;
    x ^= x >> 12;
    x ^= x << 25;
    x ^= x >> 27;
    sh->random = x;
    return x * 0x2545F4914F6CDD1Dull;
}

/* A number for a message that this shard accepted, unique in the cluster: 24 bits of the node's life, 6 of
 * the shard, one that tells whether it is stored before it goes to other shards and nodes (struct
 * publication's hold), 33 of a counter that starts anew with the life. */
enum { UID_COUNT_BITS = 33, UID_SHARD_SHIFT = 34, UID_LIFE_SHIFT = 40 };
uint64_t shard_uid(struct shard *sh, bool hold);

/* The shard that the client id lived on when the store was last used. */
uint32_t node_home_before(const struct node *n, struct bytes client_id);

/* Appends to the outbox for shard `to`. */
void mail_push(struct shard *sh, uint32_t to, const struct mail *m);

/* Calls fn when the I/O layer has read the sockets that are ready now. arg is from malloc(), and is freed if
 * the node ends first. */
void shard_call_after_input(struct shard *sh, void (*fn)(struct shard *sh, void *arg), void *arg);

/* When the node has started, by its own time. */
static inline uint64_t shard_start_ms(const struct shard *sh)
{
    return sh->node->conf.boot_wall_ms - (uint64_t)sh->correction.back_ms;
}

/* The moment from which a record of since_ms ages. It is later while the node's downtime is in doubt. */
static inline uint64_t shard_ages_from(const struct shard *sh, uint64_t since_ms)
{
    return unlikely(sh->correction.doubt_ms) && since_ms < shard_start_ms(sh)
               ? since_ms + (uint64_t)sh->correction.doubt_ms
               : since_ms;
}

#endif
