/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ROUTE_SUBS_WALK_H
#define COVEY_ROUTE_SUBS_WALK_H

/* A walk over the plain subscriptions that match a topic, which may pause while subscriptions come and go. It
 * returns each subscription that is there throughout. Its position is in sublist.online, so a table has one
 * walk at a time. */

#include "node/route/subs.h"

/* Begins as zeros. */
struct subs_walk {
    struct sublist **lists;
    uint32_t lists_n;
    uint32_t at;
    bool has_begun;
};

/* The list that has the next subscriptions; NULL: the walk is over. Ask again after each pause. */
struct sublist *subs_walk_list(struct subs_walk *w, struct subs *s, struct bytes topic);
/* The next subscription of that list; NULL: it has no more. */
static inline struct subscription *subs_walk_next(struct sublist *l)
{
    return l->online < l->n ? sublist_items(l)[l->online++] : NULL;
}
void subs_walk_fini(struct subs_walk *w);

#endif
