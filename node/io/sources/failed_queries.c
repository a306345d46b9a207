/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/sources/failed_queries.h"

#include <string.h>

void query_copy(struct query *to, const struct query *from)
{
    *to = *from;
    to->n = 0;
    for (uint32_t i = 0; i < from->n; i++)
        query_add(to, from->words[i]);
}

static bool failure_is_of(const struct failed_query *f, const struct query *q)
{
    bool is_same = strcmp(f->query.purpose, q->purpose) == 0 && (!f->query.n || f->query.n == q->n);
    for (uint32_t i = 0; is_same && i < f->query.n; i++)
        is_same = bytes_eq(f->query.words[i], q->words[i]);
    return is_same;
}

static void failure_del_at(struct failed_queries *all, uint32_t i)
{
    query_fini(&all->v[i].query);
    memmove(all->v + i, all->v + i + 1, (--all->n - i) * sizeof *all->v);
}

void failed_queries_add(struct failed_queries *all, const struct failed_query *failure)
{
    uint32_t i = 0;
    while (i < all->n && i < FAILED_QUERIES_MAX - 1 && !failure_is_of(&all->v[i], &failure->query))
        i++;
    struct failed_query *f = &all->v[i];
    if (i < all->n)
        query_fini(&f->query);
    else
        all->n++;
    *f = *failure;
    f->query = (struct query){.purpose = failure->query.purpose};
    if (!failure->query.secrets)
        query_copy(&f->query, &failure->query);
}

void failed_queries_del(struct failed_queries *all, const struct query *q)
{
    for (uint32_t i = all->n; i--;)
        if (failure_is_of(&all->v[i], q))
            failure_del_at(all, i);
}

bool failed_queries_has_passed(const struct failed_queries *all, const struct query *q)
{
    for (uint32_t i = 0; i < all->n; i++)
        if (all->v[i].has_passed && all->v[i].query.n && failure_is_of(&all->v[i], q))
            return true;
    return false;
}

void failed_queries_expire(struct failed_queries *all, uint64_t now_ms)
{
    for (uint32_t i = all->n; i--;)
        if (all->v[i].until_ms <= now_ms)
            failure_del_at(all, i);
}

bool failed_queries_find(const struct failed_queries *all, struct failed_query *out)
{
    for (uint32_t i = 0; i < all->n; i++) {
        if (!all->v[i].query.n)
            continue;
        *out = all->v[i];
        query_copy(&out->query, &all->v[i].query);
        return true;
    }
    return false;
}
