/* SPDX-License-Identifier: Apache-2.0 */
/* Queries and rows of user sources. The first three bytes choose the dialect, the database and the number of
 * columns. The rest is lines: the template, the user name, and then the cells that each query gets as its
 * answer, with ~ for NULL. A user name never changes the shape of a query, and no row adds a line that is no
 * valid entry. */

#include "node/auth/dialect/dialect.h"
#include "node/rights/acl.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

struct database {
    struct lookup lookup;
    struct bytes cells;
    uint32_t columns_n;
};

static struct bytes line_take(struct bytes *in)
{
    const uint8_t *end = in->n ? memchr(in->p, '\n', in->n) : NULL;
    const struct bytes line = bytes_of(in->p, end ? (size_t)(end - in->p) : in->n);
    *in = bytes_of(in->p + line.n + !!end, in->n - line.n - !!end);
    return line;
}

static enum lookup_result on_fetch(struct lookup *l, const struct query *q, struct rows *out)
{
    const struct database *d = container_of(l, struct database, lookup);
    (void)q;
    out->columns_n = l->dialect->type == DATABASE_LDAP ? 3 : d->columns_n;
    for (struct bytes rest = d->cells; rest.n;) {
        const struct bytes cell = line_take(&rest);
        if (!rows_add(out, bytes_eq(cell, bytes_str("~")) ? bytes_of(NULL, 0) : cell))
            break;
    }
    return LOOKUP_OK;
}

static void shape_check(const struct dialect *d, struct bytes name)
{
    static const enum query_syntax syntaxes[] = {QUERY_PGSQL, QUERY_MYSQL, QUERY_REDIS, QUERY_LDAP_FILTER};
    struct query plain = {0}, given = {0};
    const char *fault =
        query_fill(&plain, d->kind, syntaxes[d->type], d->user_query, &(struct login){{bytes_str("a")}});
    CHECK(fault == query_fill(&given, d->kind, syntaxes[d->type], d->user_query, &(struct login){{name}}));
    CHECK(plain.n == given.n);
    if (plain.n && d->type <= DATABASE_MYSQL)
        CHECK(bytes_eq(plain.words[0], given.words[0]));
    query_fini(&plain);
    query_fini(&given);
}

static void lines_check(const char *text, enum lookup_result result)
{
    struct acl_fault fault;
    for (const char *line = text; *line; line = strchr(line, '\n') + 1)
        CHECK(strncmp(line, "allow all ", 10) == 0 || strncmp(line, "deny all ", 9) == 0 ||
              (result == LOOKUP_BAD_ROW && strcmp(line, "# unknown\n") == 0));
    struct acl *a = acl_parse_own(bytes_str(text), false, &fault);
    CHECK(a != NULL);
    acl_unref(a);
}

static void hash_check(const char *hash, struct bytes password)
{
    char *verifier = stored_hash_verifier(hash);
    CHECK(verifier && stored_hash_verifier_is_valid(verifier));
    if (!stored_hash_is_slow(hash))
        CHECK(stored_hash_verify(verifier, password) || !stored_hash_verify(hash, password));
    free(verifier);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    if (n < 3)
        return 0;
    struct bytes rest = bytes_of(data + 3, n - 3);
    const struct bytes first = line_take(&rest), name = line_take(&rest);
    char *template = mem_dup(first.p, first.n);
    const struct dialect dialect = {.kind = data[0] % 3,
                                    .type = data[1] % 4,
                                    .user_query = template,
                                    .superuser_query = template,
                                    .acl_query = template,
                                    .hash = {.name = "sha256"},
                                    .has_superusers = true,
                                    .ldap = {"dc=a", template, false, "p", "s", "pub", "sub", "all", "rule",
                                             "", "dc=g", template, "all", "acc", data[2] & 8 ? "uid" : ""}};
    struct database d = {
        {.dialect = &dialect, .login = {{name, bytes_str("id"), bytes_str("127.0.0.1")}}, .fetch = on_fetch},
        rest,
        1 + data[2] % 8u};
    struct source_user user;
    struct acl_lines lines = {0};
    shape_check(&dialect, name);
    if (dialect_user(&d.lookup, &user) == LOOKUP_OK)
        hash_check(user.hash, name);
    if (stored_hash_verifier_is_valid(template) && strncmp(template, "short$", 6) == 0)
        (void)stored_hash_verify(template, name);
    dialect_superuser(&d.lookup, &user.is_superuser);
    acl_lines_put(&lines, "");
    const enum lookup_result result = dialect_acl(&d.lookup, &lines);
    lines_check(lines.p, result);
    source_user_fini(&user);
    free(lines.p);
    free(template);
    return 0;
}
