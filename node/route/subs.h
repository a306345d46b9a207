/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ROUTE_SUBS_H
#define COVEY_ROUTE_SUBS_H

/* The subscriptions of one shard, by route, and its cache topic -> what matches. Only the shard's thread
 * touches them; the route table (routes.h) tells the other shards that there is somebody here. */

#include "node/route/routes.h"
#include "proto/mqtt/packet.h"
#include "proto/topic/topic.h"

struct session;

struct subscription {
    struct session *session;
    struct route *route;
    uint32_t id;    /* Subscription Identifier, 0: none */
    uint32_t slot;  /* place in the route's list */
    uint32_t index; /* place in the session's array */
    uint8_t qos : 2;
    uint8_t grantors : 2; /* see proto/record/grantors.h */
    uint8_t stored_in;    /* the batch that has its record, see persist_has_sub(); 0: none */
    uint8_t retain_handling : 2;
    uint8_t no_local : 1;
    uint8_t retain_as_published : 1;
    uint8_t is_contested : 1; /* see exclusive.h */
    uint8_t is_replayed : 1;  /* it is still to get retained messages */
    uint8_t is_kept : 1;      /* it counts in share.kept */
    uint8_t pass;             /* see gate.h; 0: not yet held against the ACL */
};

/* Passes that no ACL has: the subscription gets nothing any more; each of its messages is looked at. */
enum { SUBS_PASS_NEVER = 4, SUBS_PASS_LOOK = UINT8_MAX };
static inline void sub_pass_reset(struct subscription *sub)
{
    if (sub->pass != SUBS_PASS_NEVER)
        sub->pass = sub->is_replayed ? SUBS_PASS_LOOK : 0;
}

/* Subscribers of one route on this shard. Of a shared route the first `online` ones are connected; of another
 * one they have been served with a message that the rest are still to get (subs_walk.h). */
struct sublist {
    union {
        struct subscription *one; /* n 1 */
        struct subscription **v;
    } u;
    uint32_t n;
    uint32_t online;
};

static inline struct subscription *const *sublist_items(const struct sublist *l)
{
    return l->n > 1 ? l->u.v : &l->u.one;
}

/* Topics that are not only names. */
enum topic_special {
    TOPIC_PLAIN,
    TOPIC_RESERVED, /* $SYS/.., $share/..: not for clients to publish, or to have for their wills */
    TOPIC_DELAYED,  /* $delayed/.., see delayed.h */
    TOPIC_DOLLAR,   /* others with $: not for clients with a mountpoint, which they would not be under */
};
enum topic_special topic_special_of(struct bytes topic); /* which is not empty */

/* What a topic matches. Valid until the next subs_match() or subs_add/del. */
struct match {
    uint64_t hash;
    uint64_t version;
    uint64_t remote;     /* other shards with plain subscribers, a bit each */
    uint64_t peers;      /* slots of peers with plain subscribers, a bit each */
    uint64_t partitions; /* replicated ones with plain subscribers, a bit each */
    uint32_t local_n;    /* plain routes with subscribers here: their lists */
    uint32_t shared_n;   /* shared routes, wherever their members are */
    uint16_t topic_n;
    uint16_t levels;
    uint8_t special;    /* enum topic_special */
    uint32_t watched_n; /* routes of the watched filters: ids there */
    const uint32_t *watched;
    struct sublist *const *local;
    struct route *const *shared;
    const char *topic;
};

enum { SUBS_PAGE = 128 };

struct subs {
    struct routes *routes;
    uint32_t shard;
    struct sublist **pages; /* lists by route id, SUBS_PAGE each; a list stays where it is */
    uint32_t lists_n;       /* ids from here on have none */
    uint64_t count;
    uint64_t shared_count; /* the shared subscriptions of clients; the caller counts them */
    struct cells *cells;   /* where the subscriptions are */
    struct match **cache;  /* buckets of four */
    uint32_t cache_mask;
    uint32_t cached;
    uint64_t cache_misses; /* since the cache last grew */
    uint64_t made;         /* matches; those that were there stay until there is another one */
    struct match *uncached;
    const struct match *last; /* that subs_match() has answered; it is still there. NULL: none */
    struct route_list found;
    struct routes *watched; /* see subs_watch() */
    struct route_list found_watched;
    bool reserves_presence;
};

/* shard SUBS_NO_SHARD: only for matching, nobody subscribes here; match.remote is then all shards. */
enum { SUBS_NO_SHARD = 64 };
void subs_init(struct subs *s, struct routes *routes, uint32_t shard);
/* Subscriptions are gone before. */
void subs_fini(struct subs *s);

/* Filters that nobody subscribes to, but that matches tell of (match.watched): such as those of rules. They
 * do not change while they are watched. NULL: none. */
void subs_watch(struct subs *s, struct routes *watched);
/* Sets whether the topics below $presence/ are TOPIC_RESERVED. */
void subs_reserve_presence(struct subs *s, bool is_reserved);
/* As topic_special_of(), with that setting. */
enum topic_special subs_special(const struct subs *s, struct bytes topic);

/* Makes a subscription of the session to a well-formed filter; the caller links it to the session and fills
 * in the options. */
struct subscription *subs_add(struct subs *s, struct session *session, const struct topic_filter *f);
void subs_del(struct subs *s, struct subscription *sub);
/* Its session outlives its connection: other nodes are told so of the route. */
void subs_keep(struct subs *s, const struct subscription *sub);
/* The subscription, shared or not, is stored. */
void subs_member_keep(struct subscription *sub);
/* A shared member's connection came or went. */
enum subs_member { SUBS_OFFLINE, SUBS_ONLINE };
void subs_member_set(struct subs *s, struct subscription *sub, enum subs_member state);

static inline const struct sublist *subs_list(const struct subs *s, uint32_t route_id)
{
    static const struct sublist empty;
    const struct sublist *page = route_id < s->lists_n ? s->pages[route_id / SUBS_PAGE] : NULL;
    return page ? &page[route_id % SUBS_PAGE] : &empty;
}

/* What `topic` matches, from the cache if it can. NULL: the topic is not well formed, *verdict says how.
 * Topics with more than UINT16_MAX levels cannot be. */
const struct match *subs_match(struct subs *s, struct bytes topic, enum topic_verdict *verdict);
/* The same again, after others were matched: m, if it is still there and right. made: as s->made was when m
 * was got. */
const struct match *subs_match_again(struct subs *s, const struct match *m, uint64_t made,
                                     struct bytes topic);

#endif
