/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TESTS_AUTH_FAKE_DATABASE_H
#define COVEY_TESTS_AUTH_FAKE_DATABASE_H

/* A database for the dialects that gives one table to every query. In the text of a table, each line is a row
 * with | between its cells, and ~ is NULL. The first line names the columns. */

#include "node/auth/dialect/dialect.h"
#include "proto/base/check.h"

#include <stdio.h>

struct fake_database {
    struct lookup lookup;
    const char *table; /* NULL: there are too many rows */
    unsigned left_out_n, refusing_n;
    char last_why[LOOKUP_WHY_N];
};

static inline enum lookup_result fake_fetch(struct lookup *l, const struct query *q, struct rows *out)
{
    const char *p = container_of(l, struct fake_database, lookup)->table;
    (void)q;
    if (!p)
        return LOOKUP_BAD_ROW;
    for (size_t i = 0; i <= strcspn(p, "\n"); i++)
        out->columns_n += p[i] == '|' || p[i] == '\n';
    for (size_t n; *p; p += n + 1) {
        n = strcspn(p, "|\n");
        CHECK(rows_add(out, n == 1 && *p == '~' ? bytes_of(NULL, 0) : bytes_of(p, n)));
    }
    return LOOKUP_OK;
}

static inline void fake_on_unusable(struct lookup *l, bool is_left_out, const char *why)
{
    struct fake_database *d = container_of(l, struct fake_database, lookup);
    ++*(is_left_out ? &d->left_out_n : &d->refusing_n);
    snprintf(d->last_why, sizeof d->last_why, "%s", why);
}

static inline struct fake_database fake_database_of(const struct dialect *d, const char *username,
                                                    const char *table)
{
    return (struct fake_database){
        .lookup = {.dialect = d,
                   .login = {{bytes_str(username), bytes_str("id"), bytes_str("127.0.0.1")}},
                   .fetch = fake_fetch,
                   .on_unusable = fake_on_unusable},
        .table = table};
}

static inline struct dialect fake_dialect(enum dialect_kind kind, enum database_type type)
{
    static const char *const filters[] = {"(uid=${username})", "(uid=%u)", "(uid=%s)"};
    return (struct dialect){.kind = kind,
                            .type = type,
                            .user_query = "",
                            .superuser_query = "",
                            .acl_query = type == DATABASE_REDIS ? "HGETALL acl" : "SELECT 1",
                            .hash = {.name = "plain"},
                            .ldap = {"dc=test", filters[kind], true, "userPassword", "isSuperuser", "pub",
                                     "sub", "all", "rule", "", "dc=test", filters[kind], "topic", "acc", ""}};
}

#endif
