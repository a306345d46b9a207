/* SPDX-License-Identifier: Apache-2.0 */
#include "node/route/subs_walk.h"

#include "proto/base/mem.h"

#include <stdlib.h>

static void walk_begin(struct subs_walk *w, struct subs *s, struct bytes topic)
{
    enum topic_verdict verdict;
    const struct match *match = subs_match(s, topic, &verdict);
    w->has_begun = true;
    w->lists_n = match ? match->local_n : 0;
    w->lists = w->lists_n ? mem_dup(match->local, w->lists_n * sizeof(struct sublist *)) : NULL;
}

/* A list that matched when the walk began may belong to another route by now. */
static bool list_matches(const struct sublist *l, struct bytes topic)
{
    const struct route *r = l->n ? sublist_items(l)[0]->route : NULL;
    return r && !route_is_shared(r) && topic_match(route_filter(r), topic);
}

struct sublist *subs_walk_list(struct subs_walk *w, struct subs *s, struct bytes topic)
{
    if (!w->has_begun)
        walk_begin(w, s, topic);
    for (; w->at < w->lists_n; w->at++) {
        struct sublist *l = w->lists[w->at];
        if (!list_matches(l, topic))
            continue;
        if (l->online < l->n)
            return l;
        l->online = 0;
    }
    return NULL;
}

void subs_walk_fini(struct subs_walk *w)
{
    free(w->lists);
}
