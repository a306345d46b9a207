/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_REPLICA_OTHERS_H
#define COVEY_ADMIN_REPLICA_OTHERS_H

/* The other nodes, as replica.h knows them: which are linked, what each is to be told, and who is left alone
 * for a while. */

#include "cluster/core/member.h"
#include "node/admin/devices/device_sync.h"
#include "node/admin/kit/cluster_view.h"
#include "proto/base/list.h"

struct replica;

enum {
    OTHER_QUIET_MS = 500,
    OTHER_RELINK_MS =
        1000, /* two nodes that dial each other at once replace their first link within this time */
};

/* Another node, from when it is first seen with a link. */
struct other {
    struct list link;
    struct replica *replica;
    char name[MEMBER_NAME_MAX];
    uint64_t linked_ms; /* identifies the current link */
    bool is_seen;       /* in the look that is under way */
    bool is_linked;
    bool is_relinking; /* the link has just broken: the outbox is kept, and changes wait for the peer */
    bool is_asked_before_link; /* the request under way is older than the current link */
    bool is_met;               /* the peer has named its cluster */
    bool is_of_home;           /* the last answer named this node's cluster */
    bool is_asked;             /* an answer is to come */
    bool wants_all;            /* whatever the digests say: logins are not in them */
    json_t *outbox;            /* items that it is to be told */
    size_t outbox_at;          /* items of the outbox that are already sent */
    uint64_t queued;           /* items that have been put there so far */
    uint64_t known;            /* queued items that need no more waiting */
    uint32_t under_way;        /* items of the request */
    uint32_t failures;         /* in a row: it has no such table, or not yet, or is in trouble */
    bool is_silent;            /* the last one: there was no answer */
    bool has_nobody;           /* the last one: nobody was there to answer, yet */
    uint64_t quiet_ms;         /* monotonic: until then it is asked for nothing */
    uint64_t compare_ms;
    struct device_sync devices;
    bool is_fetched;         /* the peer's records of devices were fetched over this link (catch_up.h) */
    bool is_newcomer;        /* the peer waited for the cluster's records itself then (newcomer.h) */
    uint64_t fetch_until_ms; /* monotonic; the end of the wait for more of them; 0: none are expected */
};

struct other *other_find(const struct list *all, const char *name);
/* Drops the items that wait for the peer; the next comparison finds them. */
void other_drop_outbox(struct other *o);
/* Backs off from a peer that has not answered properly, each time for longer. */
void other_fail(struct other *o);
bool other_is_quiet(const struct other *o);
void other_free(struct other *o);
/* Looks which nodes are linked. r: of those that are new. True: a link is. */
bool others_look(struct list *all, const struct cluster_view_ops *view, struct replica *r);
/* False: one is linked that others_look() has not seen. */
bool others_are_seen(const struct list *all, const struct cluster_view_ops *view);

#endif
