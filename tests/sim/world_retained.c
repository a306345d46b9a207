/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/retain/retained_meta.h"
#include "node/core/clock/own_time.h"
#include "proto/base/check.h"
#include "storage/walk.h"
#include "tests/sim/world_i.h"

#include <stdio.h>

/* Do the nodes have the same retained messages? */

struct table {
    const struct world_node *node;
    struct store_reader *reader;
    struct bytes key, value;
    enum err e;
};

/* Only what counts: stamps that have not faded. */
static void table_skip(struct table *t)
{
    struct retained_meta m;
    while (t->e == OK && retained_meta_read(&m, t->key, t->value) &&
           retained_has_faded(m.fades_ms, world_node_own_ms(t->node) - own_time_back(t->node->node)))
        t->e = store_next(t->reader, &t->key, &t->value);
}

static void table_begin(struct table *t, const struct world_node *n, enum store_table which)
{
    *t = (struct table){.node = n};
    CHECK(store_look_begin(&t->reader, n->store) == OK);
    t->e = store_seek(t->reader, which, bytes_of(NULL, 0), &t->key, &t->value);
}

/* But for times: each node has them by its own clock. */
static bool is_same(enum store_table which, struct bytes a, struct bytes b)
{
    struct message_in m[2];
    uint64_t origin[2];
    if (which == STORE_RETAINED_META)
        return a.n == b.n && bytes_eq(bytes_of(a.p, STORE_RANK_N), bytes_of(b.p, STORE_RANK_N));
    return msg_record_view(a, 0, &m[0], &origin[0]) && msg_record_view(b, 0, &m[1], &origin[1]) &&
           origin[0] == origin[1] && m[0].qos == m[1].qos && m[0].has_expiry == m[1].has_expiry &&
           bytes_eq(m[0].topic, m[1].topic) && bytes_eq(m[0].props, m[1].props) &&
           bytes_eq(m[0].payload, m[1].payload);
}

static const char *tables_compare(struct world *w, uint32_t a, uint32_t b, enum store_table which)
{
    struct table t[2];
    const uint32_t head = which == STORE_RETAINED_META ? 2 : 0; /* the bucket */
    const char *differs = NULL;
    table_begin(&t[0], &w->nodes[a], which);
    table_begin(&t[1], &w->nodes[b], which);
    for (;;) {
        for (int i = 0; i < 2 && which == STORE_RETAINED_META; i++)
            table_skip(&t[i]);
        if (t[0].e != t[1].e ||
            (t[0].e == OK && (!bytes_eq(t[0].key, t[1].key) || !is_same(which, t[0].value, t[1].value))))
            differs = w->disagreement;
        if (differs || t[0].e != OK)
            break;
        for (int i = 0; i < 2; i++)
            t[i].e = store_next(t[i].reader, &t[i].key, &t[i].value);
    }
    if (differs && t[0].e == OK)
        snprintf(w->disagreement, sizeof w->disagreement, "nodes %u and %u differ about retained %.*s", a, b,
                 (int)(t[0].key.n - head), (const char *)t[0].key.p + head);
    else if (differs)
        snprintf(w->disagreement, sizeof w->disagreement, "node %u lacks retained ones of node %u", a, b);
    store_look_end(t[0].reader);
    store_look_end(t[1].reader);
    return differs;
}

const char *retained_disagreement(struct world *w)
{
    const char *differs = NULL;
    for (uint32_t i = 1; i < w->nodes_n && !differs; i++) {
        differs = tables_compare(w, 0, i, STORE_RETAINED);
        if (!differs)
            differs = tables_compare(w, 0, i, STORE_RETAINED_META);
    }
    return differs;
}
