/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TESTS_SIM_RAFT_SIM_H
#define COVEY_TESTS_SIM_RAFT_SIM_H

/* The simulator of the replicated store: real nodes of cluster/raft in one thread, with simulated time, disks
 * and links, all from one seed.
 *
 *     world.c, disk.c, net.c   nodes and the loop; disks; links
 *     damage.c                 damaged records and pages, and the check of what is given up
 *     snapshot.c               old disks, with and without memory
 *     writer.c                 what leaders write
 *     oracle.c, rest.c         the rules that always hold; what must come true in time
 *     faults.c, scenarios_*.c  random runs; single stories */

#include "cluster/raft/state.h"
#include "storage/store_ops.h"

enum {
    NODES_MAX = 12,
    WRITER_TABLES = 2,
    WRITER_KEYS = 16,
    INFLIGHT_MAX = 8,
    FLAWS_MAX = 8,
    SCRUB_RATE = 100000
};

enum flaw_kind {
    FLAW_VALUE,      /* the record reads as damaged until it is written or deleted */
    FLAW_KEY,        /* the same, but it has moved to a key with one more byte */
    FLAW_PAGE,       /* reads of a range of keys fail without a key, and so do all commits after one to it */
    FLAW_BAD_SECTOR, /* the same, since a store reports a bad block as a damaged page */
    FLAW_KINDS,
};

struct flaw {
    enum flaw_kind kind;
    enum store_table table;
    uint8_t first[16], last[16];
    uint32_t first_n, last_n;
};

struct disk {
    struct store *store;
    struct store_ops ops; /* those of the store in memory, with the damage added to reads */
    const struct store_ops *sound_ops;
    uint64_t id;                          /* the Raft id that it has been seen to hold */
    uint64_t capacity;                    /* in bytes; 0: no limit */
    uint64_t terms[MULTIRAFT_GROUPS_MAX]; /* the highest that it has been seen to hold */
    bool is_restored;
    uint64_t former_id; /* of the snapshot whose copies it has kept */
    struct flaw flaws[FLAWS_MAX];
    uint32_t flaws_n;
    uint64_t unreadable_until_ms; /* all reads fail */
    bool is_damaged;              /* it has a flaw, or its node has yet to repair what one has left */
    bool refuses_commits, is_rebuild_due, may_be_set_aside;
    bool is_inspected; /* a checker is reading, and sees no damage */
};

/* A leader's memory of its group, as a shard would have it. */
struct writer {
    uint64_t group_id, epoch; /* epoch 0: this node does not lead */
    bool is_superseded;
    uint32_t serial;                           /* of the last batch that it has submitted or loaded */
    uint64_t rows[WRITER_TABLES][WRITER_KEYS]; /* the hash of each row; 0: there is none */
    uint32_t inflight[INFLIGHT_MAX];
    uint32_t inflight_n;
};

struct snapshot {
    struct disk *disk;      /* NULL: there is none */
    struct multiraft *raft; /* NULL: it is without memory */
    struct writer writers[MULTIRAFT_GROUPS_MAX];
};

struct packet;
struct queue {
    struct packet *first, *last;
    size_t bytes;
};

enum link_fault { LINK_SOUND, LINK_HOLDS, LINK_DROPS };

struct node {
    uint32_t number;
    uint64_t member, zone;
    bool is_member;
    struct disk *disk;
    struct snapshot snapshot;
    struct multiraft *raft; /* NULL: down */
    uint32_t starts;
    enum multiraft_mode mode;
    uint64_t due_ms;
    uint64_t start_ms;   /* while it is down; UINT64_MAX: it stays down */
    uint64_t stop_ms;    /* while it stops: when it gives up the hand-over */
    uint64_t members_ms; /* when it learns the list of members; UINT64_MAX: it knows it */
    uint64_t stalled_until_ms, slow_until_ms, hung_until_ms, failing_until_ms, tight_until_ms;
    uint32_t slow_ms;
    uint32_t sync_ms;  /* added to each commit that waits for the disk */
    uint32_t piece_ms; /* for which each piece of a fill keeps the node busy */
    bool is_doomed;    /* loses power at the end of this turn */
    struct store_batch *batch;
    enum store_way way;
    bool is_written; /* the commit is on the disk, and not reported yet */
    enum err result;
    uint64_t commit_ms, commits;
    uint64_t write_ms;
    struct writer writers[MULTIRAFT_GROUPS_MAX];
    uint64_t seen_applied[MULTIRAFT_GROUPS_MAX];
    struct log_sink log;
    /* The links to this node, by the number of the other one. */
    struct queue inbox[NODES_MAX];
    uint32_t connection[NODES_MAX]; /* the one that this node believes in; 0: none */
    enum link_fault link_fault[NODES_MAX];
    uint64_t link_fault_until_ms[NODES_MAX];
};

struct world {
    uint64_t seed, random, now_ms, housekeeping_ms;
    const char *story;
    bool is_tracing;
    struct multiraft_conf conf;
    struct node nodes[NODES_MAX];
    uint32_t nodes_n;
    uint32_t latency_ms, disk_ms, write_ms; /* the most that each usually takes; write_ms 0: nobody writes */
    uint32_t value_bytes, journal_cost;
    uint64_t used_bytes, free_bytes; /* what nodes are told of a store without a capacity */
    uint32_t trap_percent; /* of the frames that change a group: the sender loses power, or the link breaks */
    uint64_t acked[MULTIRAFT_GROUPS_MAX];
    uint64_t disks_lost, commits_failed, fills, recoveries, imports, elections, frames;
    struct scrub_conf scrub;
    bool needs_all_rows; /* leaders resign for a damaged row also while its repair waits */
    uint64_t repaired, lost, rebuilds;
    uint32_t lost_rows[MULTIRAFT_GROUPS_MAX]; /* a bit for each row that was reported as lost */
};

extern struct world world;

/* ---- world.c ---- */
/* The nodes are members with empty disks, and down. */
void world_init(uint64_t seed, uint32_t nodes, uint32_t groups);
void world_fini(void);
void world_run(uint64_t ms);
/* Runs until `obstacle` returns NULL. After `ms`, the run fails with what it returns. */
void world_await(const char *(*obstacle)(void), uint64_t ms);
uint32_t random_below(uint32_t n);
_Noreturn void fail(const char *format, ...) __attribute__((format(printf, 1, 2)));
void trace(const char *format, ...) __attribute__((format(printf, 1, 2)));
#define EXPECT(condition) ((condition) ? (void)0 : fail("%s:%d: %s", __FILE__, __LINE__, #condition))

enum death { DEATH_KILL, DEATH_POWER }; /* after the first, peers see their links close */
void node_start(struct node *n);
void node_die(struct node *n, enum death how, uint64_t down_ms); /* UINT64_MAX: for good */
/* Gives a node that is down another disk. */
void node_disk_replace(struct node *n, struct disk *disk);
void node_set_mode(struct node *n, enum multiraft_mode mode);
struct node *node_add(void);
/* Takes a node out of the cluster with its disk. */
void node_forget(struct node *n);
struct node *node_by_id(uint64_t id); /* NULL: no member's disk has this Raft id */
uint32_t members_count(void);

/* ---- disk.c ---- */
struct disk *disk_new(void);
struct disk *disk_clone(struct disk *d);
void disk_free(struct disk *d);
uint64_t disk_used(const struct disk *d);
/* A snapshot that shows no damage. */
struct store_reader *disk_inspect(struct disk *d);
void disk_inspect_end(struct disk *d, struct store_reader *reader);
struct group_record disk_group(struct disk *d, uint32_t group);
void disk_commit_begin(void *node, struct store_batch *batch, bool is_lazy);
/* Moves the node's commit on, if its time has come. */
void disk_commit_step(struct node *n);
/* The node has died: its commit is on the disk or not. */
void disk_commit_cut(struct node *n);

/* ---- snapshot.c ---- */
enum snapshot_kind { SNAPSHOT_OF_DISK, SNAPSHOT_WITH_MEMORY };
/* Replaces the node's snapshot. With memory, the node must run, and have no commit under way. */
void snapshot_take(struct node *n, enum snapshot_kind kind);
/* Puts the node back to its snapshot, from which it goes on after so long. */
void snapshot_restore(struct node *n, uint64_t down_ms);
void snapshot_drop(struct node *n);
/* Whether this disk of a peer has stored that the node has gone on since its snapshot. */
bool snapshot_is_outdated(const struct node *n, struct disk *witness);
/* The disk that takes the place of a stale one whose copies are kept. */
struct disk *snapshot_copies_keep(struct node *n);

/* ---- damage.c ---- */
/* Damages the record with this key, or the range up to `last`. Returns false if the disk takes no such flaw.
 */
bool flaw_add(struct disk *d, enum flaw_kind kind, enum store_table table, struct bytes key,
              struct bytes last);
/* Damages a random record or page of a table. */
void flaw_add_any(struct disk *d, enum store_table table);
/* Damages the same row in the copies of a group on some of the disks. */
void flaws_add_same_row(uint32_t group);
void disk_unreadable_set(struct disk *d, uint64_t ms);
/* What a read gives that has found *key at or behind `from` with the result e. */
enum err flaws_read(const struct disk *d, enum store_table table, enum err e, struct bytes from,
                    struct bytes *key);
/* Returns false if the disk refuses the batch. Else forgets the flaws that the batch overwrites. */
bool flaws_write(struct disk *d, const struct store_batch *batch);
/* Ends disk->is_damaged once all is repaired. */
void damage_update(struct node *n);
/* Gives a node that is down the store that rebuild_store() makes. Returns false if it has to try again. */
bool damage_rebuild(struct node *n);
/* multiraft_conf.on_damage. Checks that a row which is given up has no good copy. */
void damage_on_report(void *node, const struct multiraft_damage *damage);

/* ---- net.c ---- */
void net_send(void *node, uint64_t member, struct bytes head, struct bytes body);
size_t net_backlog(void *node, uint64_t member);
void net_deliver(struct node *n);
uint64_t net_due_ms(const struct node *n);
/* Opens the links that can be opened, and closes those that have been silent. */
void net_update(void);
void net_on_death(struct node *n, enum death how);
void net_reset(struct node *a, struct node *b);
/* Holds back or drops all that `from` sends to `to`, for a time. */
void net_cut(struct node *from, struct node *to, enum link_fault fault, uint64_t ms);
/* Cuts all links between the nodes whose bits are set and the others. */
void net_partition(uint32_t side, uint64_t ms);
void net_fini(void);

/* ---- writer.c ---- */
void writer_on_event(struct node *n, const struct multiraft_event *e);
void writer_write(struct node *n);
/* Reads a copy's rows, and checks them against those that the leader had after the last batch. Returns that
 * batch's serial; UINT32_MAX: the rows are damaged. `rows` gets the rows that the copy has, and may be NULL.
 */
uint32_t writer_read(struct store_reader *reader, uint32_t copy, uint64_t rows[WRITER_TABLES][WRITER_KEYS]);
/* The key in ROWS_TABLE of a row, and the other way round. Rows are numbered through all tables. */
struct bytes writer_key(uint8_t out[STORE_KEY_MAX], uint32_t copy, uint32_t row);
uint32_t writer_row(enum store_table table, struct bytes key);

/* ---- oracle.c ---- */
/* Numbers a batch that was submitted at an index, on top of the batch `parent`. */
uint32_t oracle_batch(uint32_t parent, uint64_t index, const uint64_t *rows);
/* The hashes of all rows after a batch, by the number of the row. */
const uint64_t *oracle_rows(uint32_t serial);
uint32_t oracle_next_serial(void);
uint64_t oracle_index(uint32_t serial);
/* A copy of a group has the rows of this batch at this index. */
void oracle_observe(uint64_t group_id, uint64_t index, uint32_t serial);
void oracle_on_commit(struct node *n);
void oracle_on_frame(struct node *from, const RaftFrame *frame);
void oracle_on_lead(struct node *n, const struct multiraft_event *e);
void oracle_on_import(uint64_t group_id, uint32_t serial);
/* An operator orders a forced recovery. */
void oracle_on_recovery(uint32_t group, const struct multiraft_loss *loss);
/* The group of this number that is left has this id: all others must be accounted for. */
void oracle_on_rest(uint32_t group, uint64_t group_id);
void oracle_fini(void);

/* ---- rest.c: each returns NULL, or what is not so ---- */
/* Every group has three voters that run and have its latest configuration, and no disk is in doubt. */
const char *rest_redundant(void);
/* Every group whose voters run in a majority has had a batch acknowledged since rest_progress_reset(). */
const char *rest_progress(void);
void rest_progress_reset(void);
/* Copies and leaders are where placement wants them, the copies are equal, and nothing else is stored. */
const char *rest_reached(void);
/* Stops the writers, waits for rest_reached(), and sees that no disk is written after that. */
void rest_verify(void);
struct node *rest_leader(uint32_t group); /* NULL: no node serves it */
/* An operator recovers the groups that a node reports as lost. Returns their number. */
uint32_t operator_recover(struct node *n);

/* ---- faults.c, scenarios_*.c ---- */
/* One random run. nodes 0: the seed chooses. */
void faults_run(uint64_t seed, uint32_t nodes);
struct scenario {
    const char *name;
    void (*run)(uint64_t seed);
};
/* Each list ends with a NULL name. */
extern const struct scenario scenarios_leaders[], scenarios_members[], scenarios_damage[],
    scenarios_fitness[], scenarios_snapshots[];

#endif
