/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_RULING_H
#define COVEY_CORE_RULING_H

/* Features are asked whether a client may publish or subscribe, and then the rules (gate.h). */

#include "node/core/access/filter_resolve.h"
#include "node/core/conn.h"

struct match;
struct publish;
struct subscribe;
struct subscribe_item;

/* What features have decided about a PUBLISH, in publication.ruling. */
enum ruling {
    RULING_NONE,         /* nothing: the rules count */
    RULING_ALLOWED,      /* the rules need not be asked any more; the message may be another one */
    RULING_DENIED,       /* struct gate's ruling says why */
    RULING_TAKEN,        /* it was for the feature, and goes nowhere */
    RULING_EDGE_ALLOWED, /* the edge of a tunnel has decided, and has counted and noted that */
    RULING_EDGE_DENIED,  /* likewise; struct gate's ruling says why */
    RULING_LATER,        /* the packet waits */
    RULING_FAULT,        /* the connection is closing */
};
/* match: of its topic, before and afterwards. */
enum ruling ruling_publish(struct conn *c, struct publish *p, const struct match **match);
/* True: the packet waits, see late.h. */
bool ruling_subscribe(struct conn *c, const struct subscribe *sub);
bool ruling_unsubscribe(struct conn *c, const struct subscribe *sub);
/* May the client end this subscription? The filter may become another one. NULL: yes. */
const char *ruling_unsubscribe_filter(struct conn *c, struct bytes *filter);
/* May the client subscribe to this filter? By features, and the rules where these say nothing. NULL: yes.
 * *grantors as of gate_subscribe(). */
const char *ruling_filter(struct conn *c, const struct resolved_filter *f, struct subscribe_item *item,
                          uint8_t *grantors);

#endif
