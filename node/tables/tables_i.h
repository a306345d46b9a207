/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TABLES_TABLES_I_H
#define COVEY_TABLES_TABLES_I_H

/* The state of the engine, and the calls between its files. */

#include "node/tables/tables.h"
#include "proto/base/check.h"
#include "proto/base/list.h"

enum { PEER_PAUSE_MS = 500, IDENTITY_PAST_MAX = 8 };

/* The buckets that are still to be fetched from one peer. */
struct bucket_fetch {
    uint16_t todo[TABLE_BUCKETS];
    uint32_t n, at;
    uint32_t step; /* buckets in one request */
};

/* Another node, from its first link on. */
struct tables_peer {
    struct list link;
    struct tables *tables;
    char name[TABLES_NAME_MAX];
    uint64_t linked_ms;
    bool is_linked, is_relinking, awaits_bans;
    bool is_legacy;  /* the peer has refused this release's request over this link */
    bool is_met;     /* the peer has named its cluster over this link */
    bool is_of_home; /* its last answer named this node's cluster */

    json_t *request; /* in flight; NULL: none */
    bool is_request_legacy;
    bool is_request_stale; /* it is older than the link */
    bool wants_all;        /* the next request asks for all items, whatever the digests say */
    uint64_t compare_ms;
    struct bucket_fetch fetch;

    json_t *outbox;     /* changes to be sent */
    size_t outbox_at;   /* those before it are sent */
    uint64_t queued;    /* changes that were ever put into the outbox */
    uint64_t settled;   /* those of them that need no more waiting */
    uint32_t in_flight; /* changes in the request */

    uint32_t failures; /* in a row */
    bool is_silent;    /* the last request got no answer */
    bool has_nobody;   /* the last answer was empty */
    uint64_t pause_until_ms;

    bool is_fetched;         /* the peer's records were fetched over this link */
    bool is_newcomer;        /* the peer was a newcomer at that time */
    bool is_damaged;         /* the peer lacks a record that may restrict access */
    uint64_t fetch_until_ms; /* the end of the wait for more of its records; 0: none are expected */
};

struct identity {
    struct tables_identity stored;
    char first[TABLES_ID_N];                   /* the last tables_origin.first_user that was not "" */
    char past[IDENTITY_PAST_MAX][TABLES_ID_N]; /* a ring of the ids that the records have had */
    uint32_t past_n;
    bool is_empty;       /* the node counts as one without records */
    bool is_guest;       /* the node has given up the records that it had under `first` */
    uint64_t started_ms; /* wall clock; 0: not sent yet */
    char joined[TABLES_ID_N];
    char saved_for[TABLES_ID_N];
    char saved_digest[TABLE_DIGEST_N];
};

struct startup {
    enum tables_state state;
    bool is_newcomer, is_marked, has_warned;
    bool has_contact, has_heard, has_met_peer;
};

struct tables {
    struct tables_conf conf;
    const struct table *bulk; /* the one with TABLE_SYNC_BUCKETS, or NULL */
    struct tables_view view;  /* without its links */
    struct list peers;
    struct list waiters;
    struct identity identity;
    struct startup startup;
    bool is_stopped;
};

#define tables_each(table_, t)                                                                          \
    for (const struct table *table_ = (t)->conf.tables; table_ < (t)->conf.tables + (t)->conf.tables_n; \
         table_++)

static inline struct tables_peer *tables_peer_of(const struct list *l)
{
    return container_of((struct list *)(uintptr_t)l, struct tables_peer, link);
}

static inline void tables_emit(const struct tables *t, enum tables_event event)
{
    t->conf.ops->on_event(t->conf.ctx, event);
}

static inline uint32_t table_count(const struct table *table)
{
    return table && table->count ? table->count(table->ctx) : 0;
}

/* Returns a table's part of a message, or NULL. */
static inline json_t *table_part(const struct table *table, const json_t *message)
{
    return table ? json_object_get(json_object_get(message, "parts"), table->name) : NULL;
}

/* peer.c */
struct tables_peer *tables_peer_find(const struct tables *t, const char *name);
void tables_peers_see(struct tables *t, const struct tables_view *view);
bool tables_peer_is_paused(const struct tables_peer *p);
/* Drops the peer's outbox, and leaves the peer alone, each time for longer. */
void tables_peer_fail(struct tables_peer *p);
void tables_peer_free(struct tables_peer *p);

/* exchange.c: sends the requests that are due. */
void exchange_send(struct tables *t);

/* buckets.c */
bool buckets_are_open(const struct bucket_fetch *f);
void buckets_forget(struct bucket_fetch *f);
json_t *buckets_want(struct bucket_fetch *f);
/* Notes the buckets that differ. Returns true if the part describes the peer's buckets, and none differs. */
bool buckets_take(struct bucket_fetch *f, const struct table *table, const json_t *part);
void buckets_describe(const struct table *table, json_t *part);
json_t *buckets_items(const struct table *table, const json_t *want);

/* identity.c */
enum identity_rank {
    IDENTITY_SAME,
    IDENTITY_OURS,    /* this node's cluster wins */
    IDENTITY_THEIRS,  /* the peer's cluster wins */
    IDENTITY_PENDING, /* one of the two has no id yet, and is about to take the other's */
};
void identity_update(struct tables *t);
json_t *identity_item(struct tables *t);
enum identity_rank identity_rank(struct tables *t, const json_t *message);
/* Joins the sender's cluster if that is due. Returns true if the tables that cross clusters may be merged. */
bool identity_meet(struct tables *t, const json_t *message);

/* startup.c */
void startup_init(struct tables *t);
void startup_fill_begin(struct tables *t);
/* is_level: the answer describes the peer's records, and this node has them all by now. */
void startup_on_answer(struct tables_peer *p, const json_t *answer, enum identity_rank rank, bool is_level);
void startup_poll(struct tables *t);

#endif
