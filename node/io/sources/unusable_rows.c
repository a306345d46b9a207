/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/sources/unusable_rows.h"

#include "node/auth/jwt.h"
#include "proto/base/mem.h"
#include "proto/topic/utf8.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

enum { UNUSABLE_ROWS_MAX = 16, USER_SHOWN_MAX = 40 };

struct unusable_rows {
    pthread_mutex_t lock;
    struct unusable_row *v[UNUSABLE_ROWS_MAX]; /* NULL: free */
    uint64_t changes[UNUSABLE_ROWS_MAX];       /* how often each has been set */
};

struct unusable_rows *unusable_rows_new(void)
{
    struct unusable_rows *u = mem_zalloc(sizeof *u);
    pthread_mutex_init(&u->lock, NULL);
    return u;
}

void unusable_rows_free(struct unusable_rows *u)
{
    for (uint32_t i = 0; i < UNUSABLE_ROWS_MAX; i++)
        free(u->v[i]);
    pthread_mutex_destroy(&u->lock);
    free(u);
}

/* The copy is one allocation. */
static struct unusable_row *unusable_row_copy(const struct unusable_row *row)
{
    const struct bytes why = bytes_of(row->why, strlen(row->why) + 1);
    struct login login = row->login;
    size_t n = why.n;
    login.v[LOGIN_PASSWORD] = bytes_of(NULL, 0);
    for (enum login_value v = 0; v < LOGIN_VALUES; v++)
        n += login.v[v].n;
    struct unusable_row *copy = mem_alloc(sizeof *copy + n);
    uint8_t *at = (uint8_t *)(copy + 1);
    *copy = *row;
    copy->why = (const char *)bytes_keep(&at, why).p;
    for (enum login_value v = 0; v < LOGIN_VALUES; v++)
        copy->login.v[v] = bytes_keep(&at, login.v[v]);
    return copy;
}

/* Under the lock, as the next function. `row` may be NULL. */
static void place_set(struct unusable_rows *u, uint32_t at, const struct unusable_row *row)
{
    free(u->v[at]);
    u->v[at] = row ? unusable_row_copy(row) : NULL;
    u->changes[at]++;
}

/* Returns the place of the same row, or a free one, or that of a less grave row, or UNUSABLE_ROWS_MAX. */
static uint32_t place_find(const struct unusable_rows *u, const struct unusable_row *row)
{
    uint32_t empty = UNUSABLE_ROWS_MAX, lesser = UNUSABLE_ROWS_MAX;
    for (uint32_t i = UNUSABLE_ROWS_MAX; i--;) {
        if (!u->v[i])
            empty = i;
        else if (strcmp(u->v[i]->why, row->why) == 0)
            return i;
        else if (u->v[i]->is_left_out && !row->is_left_out)
            lesser = i;
    }
    return empty < UNUSABLE_ROWS_MAX ? empty : lesser;
}

void unusable_rows_add(struct unusable_rows *u, const struct unusable_row *row)
{
    pthread_mutex_lock(&u->lock);
    const uint32_t at = place_find(u, row);
    if (at < UNUSABLE_ROWS_MAX)
        place_set(u, at, row);
    pthread_mutex_unlock(&u->lock);
}

void unusable_rows_recheck(struct unusable_rows *u, uint64_t now_ms,
                           bool (*ask)(void *ctx, const struct unusable_row *row), void *ctx)
{
    uint32_t at = 0;
    pthread_mutex_lock(&u->lock);
    for (uint32_t i = 0; i < UNUSABLE_ROWS_MAX; i++)
        if (u->v[i] && (!u->v[at] || u->v[i]->due_ms < u->v[at]->due_ms))
            at = i;
    struct unusable_row *row = u->v[at] && u->v[at]->due_ms <= now_ms ? unusable_row_copy(u->v[at]) : NULL;
    const uint64_t changes = u->changes[at];
    if (row) /* if the source does not answer, the other rows have their turn first */
        u->v[at]->due_ms = now_ms + 1000;
    pthread_mutex_unlock(&u->lock);
    const bool has_answered = row && ask(ctx, row);
    free(row);
    pthread_mutex_lock(&u->lock);
    if (has_answered && u->changes[at] == changes)
        place_set(u, at, NULL);
    pthread_mutex_unlock(&u->lock);
}

static void unusable_row_describe(const struct unusable_row *row, char out[UNUSABLE_ROW_TEXT_N])
{
    const struct bytes user = jwt_name_shown(row->login.v[LOGIN_USERNAME]);
    if (user.n && user.n <= USER_SHOWN_MAX)
        snprintf(out, UNUSABLE_ROW_TEXT_N, "for the user %.*s, %s", (int)user.n, (const char *)user.p,
                 row->why);
    else
        snprintf(out, UNUSABLE_ROW_TEXT_N, "%s", row->why);
    const bool is_valid = utf8_is_valid(bytes_str(out));
    for (char *p = out; *p; p++)
        if ((uint8_t)*p < ' ' || *p == 0x7f || (!is_valid && (uint8_t)*p > 0x7f))
            *p = '?';
}

bool unusable_rows_describe(struct unusable_rows *u, char out[UNUSABLE_ROW_TEXT_N])
{
    const struct unusable_row *gravest = NULL;
    pthread_mutex_lock(&u->lock);
    for (uint32_t i = 0; i < UNUSABLE_ROWS_MAX; i++)
        if (u->v[i] && (!gravest || (gravest->is_left_out && !u->v[i]->is_left_out)))
            gravest = u->v[i];
    if (gravest)
        unusable_row_describe(gravest, out);
    pthread_mutex_unlock(&u->lock);
    return gravest != NULL;
}
