/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_STATE_H
#define COVEY_CLUSTER_RAFT_STATE_H

/* What a node keeps in memory, for the files of this folder. From the bottom up:
 *
 *     state.c                      the clock, faults, events, peers by id
 *     outbox.c, witness.c          frames to peers; the check of their disks
 *     damage.c                     what is known to be damaged
 *     group.c, log_limits.c        one copy: log, votes, applying, cutting
 *     status.c, health.c           what nodes say about themselves, and what follows for a group
 *     fitness.c                    which nodes would lead well
 *     lead.c, reconfigure.c        a leadership; the moves of its group
 *     fill_send.c, fill_receive.c  the filling of a copy
 *     repair.c, log_repair.c       the repair of rows and of entries from peers
 *     scrubber.c                   the search for damage
 *     founding.c, recovery.c       where groups come from
 *     garbage.c, inbox.c           deleting dropped copies; frames from peers
 *     multiraft.c                  the phases of a node, and its turn */

#include "proto/base/buffer.h"
#include "cluster/raft/consensus.h"
#include "cluster/raft/multiraft.h"
#include "storage/scrub.h"

enum { SMALL_ENTRY_BYTES = 64 << 10 }; /* it never waits for a later commit */
enum { STATUS_INTERVAL_MS = 1000, PEER_ALIVE_MS = 3 * STATUS_INTERVAL_MS };
/* A node's answer may wait for the commit under way, and then for its own. A batch waits so at a follower,
 * and then at the leader. */
enum { ANSWER_COMMITS = 2, BATCH_COMMITS = 2 * ANSWER_COMMITS };

/* A copy as its node describes it: RaftCopy of raft.proto. */
struct copy_status {
    struct group_identity identity; /* id 0: the node has no copy */
    uint64_t term;
    uint64_t last_index, last_term;
    struct group_config config;
    bool is_config_committed, has_served, is_leader, is_serving;
    uint32_t behind;
    bool is_damaged, can_repair;
    struct log_position promised; /* see log_repair.h */
};

struct node_status {
    uint64_t zone;
    enum multiraft_mode mode;
    bool has_room, is_founded;
    uint64_t founder;
    struct copy_status *copies; /* one for each group */
    bool is_slow;
    uint32_t reached;
    uint32_t delay_ms, reached_steadily;
    uint64_t former_id;
    uint64_t capacity;
    bool is_nearly_full;
};

/* The fill that this node is sending to a peer. */
struct fill {
    uint64_t id; /* random; 0: there is none */
    uint32_t group;
    uint64_t epoch;  /* of the leadership that began it */
    uint64_t to;     /* the receiver's Raft id */
    uint64_t pieces; /* sent so far */
    uint64_t
        logged;    /* the entries up to this index are sent, or were applied before the first row was read */
    bool is_offer; /* until the receiver has taken the first piece, which is empty */
    bool are_rows_sent, is_last_sent;
    enum store_table table; /* the next row to send is at or behind this table and key */
    uint8_t key[STORE_KEY_MAX];
    uint32_t key_n;
    uint32_t burst;      /* how many pieces are sent together */
    uint32_t unanswered; /* pieces */
    uint64_t sent_ms, due_ms;
    uint64_t round_trip_ms; /* of the last piece that went alone */
};

/* A member. The node itself is one too, so that choices among members need no special case. */
struct peer {
    uint64_t member;
    bool is_linked;
    bool is_heard;           /* a frame for this start of the node has come from the peer's present start */
    uint64_t heard_ms;       /* the last such frame; before the first, the time since which none came */
    uint64_t gap_ms;         /* when the peer was last found silent, see fitness.c */
    struct peer_record disk; /* id 0: not known */
    bool is_disk_dirty;
    bool has_status;
    struct node_status status;
    struct buffer out; /* messages for the next frame */
    bool is_status_due;
    uint64_t status_sent_ms;
    uint64_t fills_wanted;                      /* a bit for each group */
    uint64_t fills_refused;                     /* the groups whose last fill it has refused */
    uint64_t fill_epochs[MULTIRAFT_GROUPS_MAX]; /* the last leadership in which it has needed a fill */
    struct fill fill;
    /* For each group: the entries up to `index` are in the link, or have arrived. */
    struct sent {
        uint64_t term, index;
    } sent[MULTIRAFT_GROUPS_MAX];
    uint64_t busy_ms;    /* when the link was last found busy, see inbox.c */
    bool is_receipt_due; /* the next frame says that this node is receiving a long one */
};

/*     NONE -> STARTING -> SERVING -> HANDING_OVER       A leadership ends in any state. If the node is still
 *                      -> FOUNDING                      Raft's leader then, the next one begins with
 * STARTING.
 *                      -> SUPERSEDED -> ENDING */
enum lead_state {
    LEAD_NONE,
    LEAD_STARTING, /* the barrier is not applied yet */
    LEAD_FOUNDING, /* a new group waits for its second voter */
    LEAD_SERVING,
    LEAD_SUPERSEDED,
    LEAD_HANDING_OVER,
    LEAD_ENDING,
};

struct lead {
    enum lead_state state;
    uint64_t term;
    uint64_t epoch;     /* the index of the barrier */
    uint64_t reported;  /* by MULTIRAFT_APPLIED */
    uint64_t successor; /* not 0 while it serves: the caller has been given notice */
    uint64_t hand_over_until_ms;
    bool is_transfer_sent;
    bool has_founded; /* this leadership has founded the group */
    /* A server keeps up if it has `mark`: the commit index of one to two seconds ago. */
    uint64_t mark, next_mark, mark_ms;
    uint64_t preferred, preferred_since_ms; /* the preferred leader, while it keeps up */
    uint64_t probe_index, probe_due_ms;     /* it has to have this entry by then */
    uint64_t fitter, fitter_since_ms;       /* a voter that would lead better, see fitness.h */
    uint64_t log_lost;                      /* a server that has to be removed, and added again */
};

/* The copy that this node is receiving, beside the one that it has. */
struct staging {
    uint32_t copy; /* 0: none */
    uint64_t fill, pieces, heard_ms;
    int64_t slack; /* at the last piece: what this store may hold, less what the sender's holds */
};

/* Fills of a copy that did not fit the store. */
struct fill_overflow {
    uint64_t since_ms; /* 0: there are none */
    uint64_t heard_ms; /* when a leader last wanted to fill it, or could not for the full store */
    uint64_t retry_ms; /* the next fill is taken at this time, or with clearly more slack */
    int64_t slack;
};

/* What is known of damage to the rows of a copy. */
struct damage {
    bool is_found;          /* stored, with the gaps */
    struct buffer gaps;     /* spans whose rows a rebuild could not copy */
    bool is_found_again;    /* since the present round of the repair has begun */
    bool is_met;            /* the caller has resigned for it */
    bool is_needed;         /* the caller has resigned for it in the leadership waiting_epoch */
    bool is_waiting;        /* a round of the repair has ended, and has left damage */
    bool is_repaired;       /* a repair of this copy has ended since it was loaded */
    uint64_t waiting_epoch; /* the last leadership that began to serve with is_waiting */
};

/*     IDLE -> READING -> ASKING <-> MERGING -> CONCLUDING -> ENDING -> IDLE
 *                                                                   -> PAUSED -> READING */
enum repair_stage {
    REPAIR_IDLE,
    REPAIR_READING, /* its own copy, to find the spans */
    REPAIR_ASKING,
    REPAIR_MERGING, /* an answer waits until its index is applied */
    REPAIR_CONCLUDING,
    REPAIR_ENDING,
    REPAIR_PAUSED,
};

struct repair {
    enum repair_stage stage;
    uint64_t due_ms, until_ms; /* the next step; when the peer that is asked is given up */
    uint64_t hold_until;       /* no step is taken until the count of commits has reached this */
    struct buffer spans, cursor;
    uint64_t ask_id;
    RaftRows *answer;
    struct {
        uint64_t id;
        bool has_answered; /* with all its rows */
    } asked[CONFIG_SERVERS_MAX];
    uint32_t asked_n;
    bool is_peer_damaged;  /* the one that is asked */
    bool has_changed_keys; /* rows have appeared or gone, which a leader's memory does not reflect */
    uint32_t open;         /* the spans that are reported as found, and not yet as repaired or lost */
    uint32_t full_rounds;  /* in a row, in which all peers that could answer have done so */
    uint64_t peers_digest; /* of their states in those rounds */
};

struct group {
    struct multiraft *m;
    uint32_t number;
    struct group_record record; /* as the next commit stores it; the log's fields are in `log` */
    bool is_dirty;
    struct group_log log;
    struct buffer lost_rows; /* spans that were reported as lost since the copy was loaded, for its peers */
    struct consensus *consensus; /* NULL: this node takes no part in the group */
    struct group_config config;  /* the latest in the log */
    uint64_t config_index;
    bool is_removed;         /* the leader has committed a configuration without this node */
    uint64_t commit;         /* the highest that the library has ever reported */
    uint64_t apply_to;       /* what is committed behind this index may wait, see apply_limit() */
    uint64_t applied_synced; /* record.applied as it is on disk */
    uint64_t keep_after;     /* every server has the log up to here */
    bool is_install_due;     /* a fill has ended since the last commit began */
    struct {
        uint64_t last_index, applied;
        bool is_install;
    } sealed;            /* what the commit under way stores, and is still true */
    uint64_t hold_until; /* messages wait in `held` until the count of commits has reached this */
    struct buffer held;
    uint32_t delay_ms; /* of the commits of its quickest majority, see fitness.h; 0 without a majority */
    struct lead lead;
    struct staging staging;
    struct fill_overflow overflow;
    struct damage damage;
    struct repair repair;
    uint64_t cut_to;       /* an applied entry is damaged, so the log is cut up to here */
    bool is_log_damaged;   /* `log` ends before record.last_index, see log_repair.h */
    uint64_t log_asked_ms; /* since when peers are asked for the next entry; 0: not yet */
    struct multiraft_loss loss;
    uint64_t lost_since_ms; /* 0: the statuses do not show the group as lost */
};

/*     STARTING -> RUNNING -> SUSPENDED -> STARTING        SET_ASIDE follows any of them, and is final. */
enum phase {
    PHASE_STARTING, /* loaded; silent until a first commit has shown that the disk works */
    PHASE_RUNNING,
    PHASE_SUSPENDED, /* the disk has failed or hangs; nothing is loaded */
    PHASE_SET_ASIDE,
};

struct multiraft {
    struct multiraft_conf conf;
    uint64_t now_ms, started_ms, tick_due_ms;
    uint64_t random;
    enum phase phase;
    enum err fault;     /* not OK: the phase changes before anything more is stored or sent */
    bool needs_rebuild; /* the fault is damage */
    bool keeps_copies;  /* the fault is that the store is an unchanged snapshot */
    uint64_t unreadable_since_ms, unreadable_ms; /* the first and the last of a run of read errors; 0: none */
    uint64_t resume_ms;
    bool is_suspension_untold;
    enum multiraft_mode mode;
    uint64_t used_bytes, free_bytes; /* see multiraft_set_usage() */
    uint64_t capacity;               /* see multiraft_set_capacity() */
    bool has_room, has_members;
    uint64_t
        long_logs_bytes; /* what the logs of all groups may take, where that is more than log_bytes each */

    struct node_record record; /* its generation is that on disk */
    bool is_dirty;
    bool is_witnessed;          /* a peer has accepted this start */
    uint64_t commits;           /* done since this start */
    uint64_t sealed_generation; /* of the commit under way */
    uint64_t boot, boot_generation;
    uint64_t contact_generation; /* see witness.h */
    struct store_reader *reader;
    bool is_reading;
    struct store_batch pending, committing;
    bool is_committing;
    bool is_lazy;              /* the commit under way */
    uint64_t commit_bytes_max; /* what the disk writes in a tick, see fitness.h */
    uint64_t commit_began_ms;
    uint64_t flushed_before;   /* store_flushes.ended at that moment */
    bool is_slow;              /* see fitness.h */
    uint32_t contrary_commits; /* in a row that speak against is_slow as it is */
    uint64_t garbage_until;    /* there may be garbage until the count of commits has passed this */
    uint64_t garbage_due_ms;
    struct scrub scrub;
    bool is_scrubbing;
    uint64_t scrub_began_ms, scrub_due_ms; /* the last pass, 0 before the first; the next step */

    uint32_t delay_ms, reached_steadily; /* for this node's status */
    uint32_t kept_delay_ms;              /* of the last commit, or of a much slower one shortly before it */
    uint64_t delay_kept_until_ms;

    struct group *groups;
    struct peer *peers; /* the first is this node */
    uint32_t peers_n;
    struct buffer status;       /* this node's, encoded */
    bool is_status_changed;     /* look at it before the next tick */
    uint64_t status_hold_until; /* as hold_until of a group */
    uint64_t founding_since_ms; /* 0: too few members want this node to found the groups */
    struct buffer events;
    size_t events_taken;
    struct buffer scratch;
};

static inline struct peer *multiraft_self(const struct multiraft *m)
{
    return &m->peers[0];
}

/* The count of commits once all that has been changed so far is on disk. */
static inline uint64_t multiraft_next_commit(const struct multiraft *m)
{
    return m->commits + 1 + m->is_committing;
}

uint64_t multiraft_random(struct multiraft *m); /* never 0 */
void multiraft_emit(struct group *g, enum multiraft_event_kind kind, uint64_t index);
/* Notes that the store cannot be relied on: for good if e is ERR_CORRUPT, else for now. */
void multiraft_fail(struct multiraft *m, enum err e, const char *what);
/* Notes that a read has failed below the level of single records. ERR_CORRUPT is a damaged page, and has the
 * store rebuilt. So has ERR_IO once it has lasted; until then the caller tries again later. */
void multiraft_on_read_error(struct multiraft *m, enum err e, const char *what);
/* Notes a fault if a read has failed that the node cannot do without. Returns true if e is OK. */
bool multiraft_read_ok(struct multiraft *m, enum err e, const char *what);
/* A snapshot that has all commits that are done, open until the end of the turn. NULL: a fault is noted. */
struct store_reader *multiraft_reader(struct multiraft *m);
void multiraft_read_end(struct multiraft *m);
/* Takes a number for a new copy. */
uint32_t multiraft_copy_new(struct multiraft *m);
/* Notes that a copy was dropped. */
void multiraft_on_garbage(struct multiraft *m);

/* Sets now_ms. The time by which a tick is overdue is this thread's own delay: it has sent no heartbeat, and
 * has looked for no answer and no result of a commit. So that time counts against neither peers nor disk. */
void multiraft_now_set(struct multiraft *m, uint64_t now_ms);

/* These return NULL if there is no such peer. */
struct peer *peer_by_member(const struct multiraft *m, uint64_t member);
struct peer *peer_by_id(const struct multiraft *m, uint64_t id);
/* NULL: the server is gone for good, because its member is forgotten or has another disk. */
struct peer *peer_of_server(const struct multiraft *m, const struct server *s);
/* Whether the peer has described itself, and has been heard within so many milliseconds. */
bool peer_is_heard(const struct multiraft *m, const struct peer *p, uint32_t within_ms);
/* The peer is known to be silent from now on, so the groups that it has led elect sooner. */
void peer_on_gone(struct multiraft *m, const struct peer *p);

#endif
