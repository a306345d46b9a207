/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/parked.h"

#include "node/core/conn_i.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <sodium.h>
#include <stdlib.h>

struct parked *parked_new(struct list *waiting, struct conn *c, uint64_t token, const uint8_t *body,
                          uint32_t n)
{
    struct parked *p = mem_alloc(sizeof *p + n);
    CHECK(!conn_extra(c)->parked);
    *p = (struct parked){.conn = c, .token = token, .n = n};
    memcpy(p->body, body, n);
    list_push(waiting, &p->link);
    conn_extra_get(c)->parked = p;
    conn_pace(c);
    return p;
}

/* From both ends: most answers are to the oldest questions, and under overload to the newest. */
static struct parked *parked_find(struct list *waiting, uint64_t token)
{
    for (struct list *a = waiting->next, *b = waiting->prev; a != waiting; a = a->next, b = b->prev) {
        if (container_of(a, struct parked, link)->token == token)
            return container_of(a, struct parked, link);
        if (container_of(b, struct parked, link)->token == token)
            return container_of(b, struct parked, link);
    }
    return NULL;
}

struct parked *parked_take(struct list *waiting, uint64_t token)
{
    struct parked *p = parked_find(waiting, token);
    if (!p)
        return NULL;
    list_del(&p->link);
    if (p->conn) {
        p->conn->extra->parked = NULL;
        conn_extra_trim(p->conn);
        conn_pace(p->conn);
    }
    return p;
}

void parked_forget(struct conn *c)
{
    struct parked *p = conn_extra(c)->parked;
    if (!p)
        return;
    if (p->is_gone)
        __atomic_store_n(p->is_gone, 1, __ATOMIC_RELAXED);
    if (p->on_gone)
        p->on_gone(c->shard, p->token);
    p->conn = NULL;
    c->extra->parked = NULL;
}

void parked_free(struct parked *p)
{
    if (p)
        sodium_memzero(p->body, p->n);
    free(p);
}

void parked_free_all(struct list *waiting)
{
    struct list *l;
    while ((l = list_pop(waiting)))
        parked_free(container_of(l, struct parked, link));
}
