/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TABLES_TABLES_H
#define COVEY_TABLES_TABLES_H

/* Keeps the shared tables (table.h) equal on all nodes. A node sends each of its changes to every peer at
 * once. Over a new link, after a failure and every TABLES_COMPARE_MS it also compares all tables with the
 * peer, and fetches what differs. Each table merges, so the order of the changes does not matter.
 *
 *     request  {"tables": {"home", "items": [changes], "parts": {NAME: {"digest"} | {"want"} | {"items"}}}}
 *     answer   {"home", "newcomer", "damaged", "parts": {NAME: {"digest", "items", "buckets", "records"}}}
 *
 * An empty "digest" asks for all items. "want" and "buckets" are in buckets.c, "home" is in identity.c,
 * "newcomer" and "damaged" in startup.c. Releases 0.1.0 and 0.2.0 have other messages: legacy.h.
 *
 * No I/O and no clock: the caller reports the time and the links by tables_see() before the other calls. */

#include "node/tables/table.h"
#include "proto/base/log.h"

struct tables;
struct tables_peer;

enum {
    TABLES_WAIT_MS = 4000,     /* a change waits so long for the peers */
    TABLES_COMPARE_MS = 30000, /* between two comparisons with a peer */
    TABLES_HEAR_MS = 10000,    /* after its start a node waits so long for the peers */
    TABLES_ITEMS_MAX = 1000,   /* the most items of one change that are sent; the peers fetch more */
    TABLES_NAME_MAX = 256,
    TABLES_ID_N = 48,
};

/* The start-up state: does this node have the records of its cluster? */
enum tables_state {
    TABLES_CURRENT,
    TABLES_BEHIND,  /* the node has just started, and may lack changes */
    TABLES_FILLING, /* the node had no records, and has only a part of them */
};

/* The events that the engine reports to its host. */
enum tables_event {
    TABLES_FILL_BEGINS,
    TABLES_ARE_CURRENT,
    TABLES_FIRST_CONTACT, /* the peers have answered once, or are not waited for any more */
    TABLES_NEWCOMER_BEGINS,
    TABLES_NEWCOMER_ENDS,   /* the host stores these two, for tables_conf.is_newcomer */
    TABLES_PEER_IS_DAMAGED, /* a newcomer may lack any restriction, also a ban, until TABLES_ARE_CURRENT */
    TABLES_JOINED,          /* the node has joined a cluster in which it has never been */
};

/* The cluster that the records belong to, as it is stored. */
struct tables_identity {
    char id[TABLES_ID_N]; /* "": nobody has chosen users yet */
    uint32_t nodes;       /* the most nodes that it has had */
};

/* Where the id of a cluster comes from. Both are "" on a node that knows no dashboard user. */
struct tables_origin {
    char first_user[TABLES_ID_N]; /* names the user of the first start, while that user is unchanged */
    char oldest[TABLES_ID_N];     /* names the oldest record */
};

struct tables_ops {
    /* Sends a request. The host then calls tables_on_answer() or tables_on_silence() once, perhaps at once.
     */
    void (*send)(void *ctx, struct tables_peer *peer, const char *node, struct bytes request);
    void (*on_event)(void *ctx, enum tables_event event);
    void (*origin)(void *ctx, struct tables_origin *out);
    void (*identity_store)(void *ctx, const struct tables_identity *identity);
    /* Saves the records before the node gives them up. False: the node has to keep them. */
    bool (*save)(void *ctx);
    /* Does the node check clients against the shared users or ACL entries? */
    bool (*needs_records)(void *ctx);
    /* Does the node have records that are in none of the tables? */
    bool (*has_other_records)(void *ctx);
    /* The peer has named its cluster, for the first time over this link. */
    void (*on_met)(void *ctx, const char *node);
};

struct tables_conf {
    struct table tables[TABLES_MAX]; /* the first one has the dashboard's users, and is TABLE_SYNC_DIGEST */
    uint32_t tables_n;
    const struct tables_ops *ops;
    void *ctx;
    struct tables_identity identity;
    bool is_newcomer, had_members; /* as stored */
    bool is_salvaged; /* the node's records may be incomplete, whatever it checks clients against */
    bool waits_for_absent_peers; /* the first contact also waits for peers that are known to be down */
    struct log_sink *log;
};

struct tables_link {
    const char *name;
    uint64_t since_ms; /* identifies the link */
    bool is_linked;
    bool is_relinking; /* the link has just broken, and will probably be back */
    bool awaits_bans;  /* the peer's list of bans has not come */
};

struct tables_view {
    uint64_t now_ms;    /* monotonic */
    uint64_t uptime_ms; /* since tables_new() */
    uint64_t wall_ms;
    bool is_ready;     /* the node has looked for its seeds */
    uint32_t expected; /* the other nodes that the seeds or the membership name */
    const struct tables_link *links;
    uint32_t links_n;
    bool is_dialing;  /* an expected node has no link, and is not known to be down */
    bool is_damaged;  /* the node has lost a record that may restrict access */
    bool awaits_bans; /* the bans of a linked peer are not yet in force here */
};

/* The state begins as TABLES_BEHIND. */
struct tables *tables_new(const struct tables_conf *conf);
void tables_free(struct tables *t); /* NULL is fine; no request is in flight */
void tables_see(struct tables *t, const struct tables_view *view);
/* Sends what is due, and advances the start-up state. Call it once a second, and for each new link. */
void tables_poll(struct tables *t);
/* Ends all waits; nothing is sent any more. */
void tables_stop(struct tables *t);

/* Is a peer's request about the tables? Then tables_serve() returns its answer. */
bool tables_is_request(const json_t *request);
json_t *tables_serve(struct tables *t, const json_t *request);
/* `answer` is {"status", "answer"}, or empty if the peer has nobody to answer. */
void tables_on_answer(struct tables_peer *peer, struct bytes answer);
enum tables_silence { TABLES_NO_ANSWER, TABLES_NOT_SENT };
void tables_on_silence(struct tables_peer *peer, enum tables_silence why);

/* Sends changes to all peers; `items` is borrowed. True: tables_settle() calls done(arg) when the reachable
 * peers have them, or after TABLES_WAIT_MS. False: there is nobody to wait for. done may be NULL. */
bool tables_tell(struct tables *t, json_t *items, void (*done)(void *arg), void *arg);
void tables_settle(struct tables *t);
/* Compares with all peers now: a table has changed without tables_tell(). */
void tables_compare(struct tables *t);

enum tables_peer_state {
    TABLES_PEER_CONFIRMED, /* the peer has answered for all that it was sent */
    TABLES_PEER_ASKED,     /* the peer's answer is still to come */
    TABLES_PEER_SILENT,
    TABLES_PEER_NO_TABLES, /* the peer answers, but is an earlier release without HTTP */
};
enum tables_peer_state tables_peer_state(const struct tables *t, const char *node);
/* Returns true if the node has fetched the records of this peer, which is no newcomer and has lost none. */
bool tables_has_all_of(const struct tables *t, const char *node);
/* Has a peer answered since the start, or is none awaited? */
bool tables_has_heard(const struct tables *t);
/* Returns true from TABLES_FIRST_CONTACT on. */
bool tables_has_contact(const struct tables *t);
/* Returns true while a node that has never had members expects peers, and none has answered. */
bool tables_awaits_first_peer(const struct tables *t);

#endif
