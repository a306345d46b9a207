/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/dialect/dialect_i.h"

#include "node/auth/attr_templates.h"
#include "node/auth/users.h"
#include "proto/base/mem.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum lookup_result lookup_fail(struct lookup *l, enum lookup_result result, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    vsnprintf(l->why, sizeof l->why, fmt, args);
    va_end(args);
    return result;
}

/* SQL has NULL for a value that the client lacks, and other conditions may still hold. */
enum lookup_result lookup_run(struct lookup *l, struct query *q, struct rows *out)
{
    const bool is_sql = l->dialect->type == DATABASE_PGSQL || l->dialect->type == DATABASE_MYSQL;
    const bool is_void = q->missing && (!is_sql || (q->missing == q->used && strcmp(q->purpose, "acl") != 0));
    l->has_used_name |= (q->used & 1u << LOGIN_USERNAME) != 0;
    *out = (struct rows){0};
    const enum lookup_result result = is_void ? LOOKUP_OK : l->fetch(l, q, out);
    query_fini(q);
    return result;
}

static enum query_syntax syntax_of(const struct dialect *d)
{
    return d->type == DATABASE_PGSQL ? QUERY_PGSQL : d->type == DATABASE_MYSQL ? QUERY_MYSQL : QUERY_REDIS;
}

enum lookup_result lookup_ask(struct lookup *l, const char *purpose, const char *template, struct rows *out)
{
    struct query q = {.purpose = purpose};
    const char *fault = query_fill(&q, l->dialect->kind, syntax_of(l->dialect), template, &l->login);
    if (!fault)
        return lookup_run(l, &q, out);
    *out = (struct rows){0};
    query_fini(&q);
    return lookup_fail(l, LOOKUP_UNAVAILABLE, "the query %s", fault);
}

enum lookup_result user_hash_set(struct lookup *l, struct source_user *u, struct bytes stored, char *hash)
{
    u->hash = hash;
    if (!stored.n)
        return lookup_fail(l, LOOKUP_REFUSED, "the user has no password hash");
    u->revision = mem_dup(stored.p, stored.n);
    if (hash)
        return LOOKUP_OK;
    u->has_unusable_hash = true;
    lookup_fail(l, LOOKUP_REFUSED, "the stored hash, of %u bytes, is not of the kind that is configured",
                (unsigned)stored.n);
    if (l->on_unusable && stored.p[0] != '!' && stored.p[0] != '*') /* these lock a user on purpose */
        l->on_unusable(l, false, l->why);
    return LOOKUP_REFUSED;
}

void user_rows_check(struct lookup *l, const struct rows *rows, uint32_t column)
{
    for (uint32_t row = 1; l->on_unusable && row < rows_count(rows); row++) {
        if (!bytes_eq(rows_cell(rows, row, column), rows_cell(rows, 0, column))) {
            if (!strcasestr(l->dialect->user_query, "order by"))
                l->on_unusable(l, true,
                               "there are rows with different password hashes, and only the first counts");
            return;
        }
    }
}

enum lookup_result user_name_set(struct lookup *l, struct source_user *u, struct bytes name)
{
    u->is_name_checked = name.p != NULL;
    if (!name.p || bytes_eq(name, l->login.v[LOGIN_USERNAME]))
        return LOOKUP_OK;
    if (user_name_judge(name))
        return lookup_fail(l, LOOKUP_BAD_ROW, "the stored user name cannot be one: %s",
                           user_name_judge(name));
    u->name = mem_dup(name.p, name.n);
    return LOOKUP_OK;
}

bool name_is_alike(struct bytes a, struct bytes b)
{
    for (uint32_t i = 0, k = 0;; i++, k++) {
        while (i < a.n && a.p[i] == ' ')
            i++;
        while (k < b.n && b.p[k] == ' ')
            k++;
        if (i == a.n || k == b.n)
            return i == a.n && k == b.n;
        if (tolower(a.p[i]) != tolower(b.p[k]))
            return false;
    }
}

static bool is_in_identifier(char c)
{
    return isalnum((uint8_t)c) || c == '_' || c == '{';
}

/* A query that has the word "username" selects or compares that column on purpose; a mere * does not. A query
 * that ignores the client's name has nothing but that column to tell who the client is. */
bool dialect_locates_name(const struct dialect *d)
{
    struct query q = {0};
    if (d->type == DATABASE_LDAP)
        return directory_locates_name(d);
    for (const char *p = d->user_query; (p = strcasestr(p, "username")); p++)
        if ((p == d->user_query || !is_in_identifier(p[-1])) && !is_in_identifier(p[strlen("username")]))
            return true;
    query_fill(&q, d->kind, syntax_of(d), d->user_query, &(struct login){0});
    query_fini(&q);
    return !(q.used & 1u << LOGIN_USERNAME);
}

enum lookup_result user_name_read(struct lookup *l, struct source_user *u, const struct rows *rows)
{
    const struct bytes name = rows_named(rows, 0, "username");
    const bool is_own =
        name.p && (name_is_alike(name, l->login.v[LOGIN_USERNAME]) || dialect_locates_name(l->dialect));
    return is_own ? user_name_set(l, u, name) : LOOKUP_OK;
}

static struct bytes column_find(const void *rows, const char *name)
{
    return rows_named(rows, 0, name);
}

/* In SQL, all users have the same columns. So a missing one is a fault of the source, and says nothing about
 * the user. A login needs only the tenant's, since a source may never have had the others. */
static enum lookup_result attr_columns_check(struct lookup *l, const struct rows *rows)
{
    struct bytes templates = l->login.v[LOGIN_ATTR_TEMPLATES];
    struct placeholder p;
    char name[ATTR_VALUE_BYTES_MAX];
    for (struct attr t; l->dialect->type != DATABASE_REDIS && attrs_next(&templates, &t);) {
        if (!placeholder_next(&t.value, PLACEHOLDER_LOGIN, &p))
            continue;
        snprintf(name, sizeof name, "%.*s", (int)p.name.n, (const char *)p.name.p);
        if (rows_column(rows, name) != ROWS_COLUMNS_MAX)
            continue;
        const bool is_tenant = bytes_eq(t.name, bytes_str(ATTR_TENANT));
        const bool is_needed = is_tenant || attrs_find(l->login.v[LOGIN_ATTRS], t.name).p;
        if (is_tenant)
            lookup_fail(l, LOOKUP_UNAVAILABLE, "the result has no column %s for the tenant", name);
        else
            lookup_fail(l, LOOKUP_UNAVAILABLE, "the result has no column %s for client_attrs", name);
        if (l->on_unusable)
            l->on_unusable(l, !is_needed, l->why);
        if (is_needed)
            return LOOKUP_UNAVAILABLE;
    }
    return LOOKUP_OK;
}

enum lookup_result user_values_read(struct lookup *l, struct source_user *u, const struct rows *rows)
{
    u->login_values =
        login_values_collect(l->login.v[LOGIN_ATTR_TEMPLATES], PLACEHOLDER_LOGIN, column_find, rows);
    return attr_columns_check(l, rows);
}

void source_user_fini(struct source_user *u)
{
    free(u->name);
    free(u->login_values);
    free(u->revision);
    stored_hash_free(u->hash);
    *u = (struct source_user){0};
}

static bool has_fixed_keys(const struct dialect *d)
{
    return d->type == DATABASE_REDIS && d->kind == DIALECT_GO_AUTH;
}

bool dialect_has_users(const struct dialect *d)
{
    return *d->user_query || d->type == DATABASE_LDAP || has_fixed_keys(d);
}

bool dialect_has_acl(const struct dialect *d)
{
    return *d->acl_query || d->type == DATABASE_LDAP || d->kind == DIALECT_GO_AUTH;
}

/* Reports an answer that cannot be used as a whole. */
static enum lookup_result answer_report(struct lookup *l, enum lookup_result result)
{
    if (result == LOOKUP_BAD_ROW && l->on_unusable)
        l->on_unusable(l, false, l->why);
    return result;
}

enum lookup_result dialect_user(struct lookup *l, struct source_user *out)
{
    *out = (struct source_user){0};
    l->has_used_name = false;
    const enum lookup_result result = l->dialect->type == DATABASE_LDAP     ? directory_user(l, out)
                                      : l->dialect->kind == DIALECT_GO_AUTH ? go_auth_user(l, out)
                                                                            : emqx_user(l, out);
    out->is_name_checked |= l->has_used_name;
    return answer_report(l, result);
}

static enum lookup_result superuser_ask(struct lookup *l, bool *is_superuser)
{
    const struct dialect *d = l->dialect;
    struct rows rows;
    if (!d->has_superusers)
        return LOOKUP_OK;
    if (d->type == DATABASE_LDAP)
        return directory_superuser(l, is_superuser);
    if (has_fixed_keys(d))
        return go_auth_superuser(l, is_superuser);
    if (!*d->superuser_query)
        return LOOKUP_OK;
    const enum lookup_result result = lookup_ask(l, "superuser", d->superuser_query, &rows);
    const struct bytes cell = rows_cell(&rows, 0, 0);
    if (d->kind == DIALECT_EMQX4)
        *is_superuser |= cell_is(cell, "1") || (d->type == DATABASE_PGSQL && cell_is(cell, "true"));
    else
        *is_superuser |= cell_is_true(cell);
    rows_fini(&rows);
    return result;
}

enum lookup_result dialect_superuser(struct lookup *l, bool *is_superuser)
{
    return answer_report(l, superuser_ask(l, is_superuser));
}

/* Only the tables of EMQX have an order. Other rows are sorted, so that equal rows give equal lines. */
enum lookup_result dialect_acl(struct lookup *l, struct acl_lines *out)
{
    const struct dialect *d = l->dialect;
    const size_t from = out->n;
    if (d->acl_skips_dollar_users && bytes_starts(l->login.v[LOGIN_USERNAME], bytes_str("$")))
        return LOOKUP_OK;
    l->has_bad_row = false;
    const enum lookup_result result = d->type == DATABASE_LDAP     ? directory_acl(l, out)
                                      : d->kind == DIALECT_GO_AUTH ? go_auth_acl(l, out)
                                                                   : emqx_acl_read(l, out);
    if (d->type == DATABASE_LDAP || d->type == DATABASE_REDIS || d->kind == DIALECT_GO_AUTH)
        acl_lines_sort(out, from);
    if (answer_report(l, result) == LOOKUP_BAD_ROW)
        acl_lines_put(out, ACL_LINE_UNKNOWN "\n");
    return result == LOOKUP_OK && l->has_bad_row ? LOOKUP_BAD_ROW : result;
}
