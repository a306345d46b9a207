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

enum { OTHER_QUIET_MS = 500 };

/* Another node, from when it is first seen with a link. */
struct other {
    struct list link;
    struct replica *replica;
    char name[MEMBER_NAME_MAX];
    uint64_t linked_ms; /* which link it is */
    bool is_seen;       /* in the look that is under way */
    bool is_linked;
    bool is_met;        /* it has said of which cluster it is */
    bool is_of_home;    /* of ours, at the last answer */
    bool is_asked;      /* an answer is to come */
    bool wants_all;     /* whatever the digests say: logins are not in them */
    json_t *outbox;     /* items that it is to be told */
    size_t outbox_at;   /* of these, as many are on their way */
    uint64_t queued;    /* items that have been put there so far */
    uint64_t known;     /* of these, as many need not be waited for */
    uint32_t under_way; /* items of the request */
    uint32_t failures;  /* in a row: it has no such table, or not yet, or is in trouble */
    bool is_silent;     /* the last one: there was no answer */
    bool has_nobody;    /* the last one: nobody was there to answer, yet */
    uint64_t quiet_ms;  /* monotonic: until then it is asked for nothing */
    uint64_t compare_ms;
    struct device_sync devices;
    bool is_fetched;         /* its records of devices have been fetched over this link (catch_up.h) */
    bool is_newcomer;        /* the peer waited for the cluster's records itself then (newcomer.h) */
    uint64_t fetch_until_ms; /* monotonic; the end of the wait for more of them; 0: none are expected */
};

struct other *other_find(const struct list *all, const char *name);
/* What waits for it is not sent: the next comparison finds it. */
void other_drop_outbox(struct other *o);
/* It has not answered as it should: it is left alone for a while, each time for longer. */
void other_fail(struct other *o);
bool other_is_quiet(const struct other *o);
void other_free(struct other *o);
/* Looks which nodes are linked. r: of those that are new. True: a link is. */
bool others_look(struct list *all, const struct cluster_view_ops *view, struct replica *r);
/* False: one is linked that others_look() has not seen. */
bool others_are_seen(const struct list *all, const struct cluster_view_ops *view);

#endif
