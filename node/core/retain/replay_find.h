/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_REPLAY_FIND_H
#define COVEY_CORE_REPLAY_FIND_H

/* Which of a client's subscriptions that wait for retained messages a topic is for. A few are looked through;
 * many are in a table of filters of their own, so that a live message costs one look-up. */

#include "node/core/retain/replay_item.h"

struct replay_table;

struct replay_items {
    struct session *session;
    uint32_t hash; /* the session's */
    struct list list;
    uint32_t n;
    struct replay_table *table; /* the same by filter; NULL: there are few */
    struct replay_item **found; /* see replay_items_find() */
    uint32_t found_cap;
    uint64_t looks; /* at items, for topics, ever */
};

/* A session has one such set at most. */
void replay_items_init(struct replay_items *all, struct session *s);
/* Frees the items too. */
void replay_items_fini(struct replay_items *all);
/* NULL: the session has none. */
struct replay_items *replay_items_of(const struct session *s);
/* For a subscription without an item. */
struct replay_item *replay_items_add(struct replay_items *all, struct subscription *sub);
/* Frees the item. */
void replay_items_del(struct replay_items *all, struct replay_item *it);
/* NULL: the subscription has all its retained messages. */
struct replay_item *replay_item_of(const struct subscription *sub);
/* How many the topic is for; they are in all->found until the next such question. */
uint32_t replay_items_find(struct replay_items *all, struct bytes topic);

#endif
