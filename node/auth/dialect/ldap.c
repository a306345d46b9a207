/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/dialect/dialect_i.h"

#include "proto/base/check.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

/* Users and ACLs in an LDAP directory. EMQX keeps the ACL in the user's entry, and go-auth in groups. */

enum { DN, ATTRIBUTE, VALUE }; /* the columns of a search */
enum { ATTRIBUTE_N = 64 };

/* `attributes` ends with NULL; empty ones are left out. */
static enum lookup_result search(struct lookup *l, const char *purpose, const char *base, const char *filter,
                                 const char *const *attributes, struct rows *out)
{
    struct query q = {.purpose = purpose};
    query_add(&q, bytes_str("search"));
    const char *fault = query_fill(&q, l->dialect->kind, QUERY_LDAP_DN, base, &l->login);
    fault = fault ? fault : query_fill(&q, l->dialect->kind, QUERY_LDAP_FILTER, filter, &l->login);
    for (; *attributes; attributes++)
        if (**attributes)
            query_add(&q, bytes_str(*attributes));
    if (!fault)
        return lookup_run(l, &q, out);
    *out = (struct rows){0};
    query_fini(&q);
    return lookup_fail(l, LOOKUP_UNAVAILABLE, "the search %s", fault);
}

static bool begins_entry(const struct rows *rows, uint32_t row)
{
    return !rows_cell(rows, row, ATTRIBUTE).p;
}

static uint32_t entries_count(const struct rows *rows)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < rows_count(rows); i++)
        n += begins_entry(rows, i);
    return n;
}

/* Returns the next value of an attribute behind *row, within the same entry, and moves *row to it. */
static struct bytes value_next(const struct rows *rows, uint32_t *row, const char *attribute)
{
    while (!begins_entry(rows, ++*row))
        if (strcasecmp((const char *)rows_cell(rows, *row, ATTRIBUTE).p, attribute) == 0)
            return rows_cell(rows, *row, VALUE);
    return bytes_of(NULL, 0);
}

static struct bytes value_first(const struct rows *rows, uint32_t entry, const char *attribute)
{
    return value_next(rows, &entry, attribute);
}

/* ---- users ---------------------------------------------------------------------------------------- */

/* Finds the attribute that a template compares with the whole user name, as in "(uid=${username})". */
static bool name_attribute_find(const char *template, const char *comparison, char out[ATTRIBUTE_N])
{
    const char *end = strstr(template, comparison), *start = end;
    if (!end || !strchr("), ", end[strlen(comparison)]))
        return false;
    while (start > template && (isalnum((uint8_t)start[-1]) || start[-1] == '-'))
        start--;
    snprintf(out, ATTRIBUTE_N, "%.*s", (int)(end - start), start);
    return start < end;
}

/* A server ignores case and some spaces. So a client has many names for one entry, and Covey takes the
 * entry's. */
static bool is_alike(struct bytes a, struct bytes b)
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

static struct bytes own_name(const struct lookup *l, const struct rows *rows, const char *attribute)
{
    struct bytes name;
    for (uint32_t row = 0; (name = value_next(rows, &row, attribute)).p;)
        if (is_alike(name, l->login.v[LOGIN_USERNAME]))
            return name;
    return value_first(rows, 0, attribute);
}

/* A bind with an empty password is anonymous, and a server may accept it (RFC 4513, 5.1.2). */
static enum lookup_result password_bind(struct lookup *l, struct bytes dn, struct source_user *out)
{
    struct query q = {.purpose = "bind", .secrets = 1u << 2};
    struct rows rows;
    if (!l->login.v[LOGIN_PASSWORD].n || !dn.n)
        return LOOKUP_OK;
    query_add(&q, bytes_str("bind"));
    query_add(&q, dn);
    query_add(&q, l->login.v[LOGIN_PASSWORD]);
    const enum lookup_result result = lookup_run(l, &q, &rows);
    out->is_verified = result == LOOKUP_OK && rows_count(&rows) == 1;
    rows_fini(&rows);
    return result;
}

static enum lookup_result user_of_entry(struct lookup *l, const struct rows *rows, const char *name_attribute,
                                        struct source_user *out)
{
    const struct dialect *d = l->dialect;
    const struct bytes enabled = value_first(rows, 0, "isEnabled");
    if (entries_count(rows) == 0)
        return lookup_fail(l, LOOKUP_NO_USER, "the search has found no entry");
    if (entries_count(rows) > 1)
        return lookup_fail(l, LOOKUP_REFUSED, "the search has found more than one entry");
    if (enabled.p && !cell_is_true(enabled))
        return lookup_fail(l, LOOKUP_REFUSED, "the user is disabled by isEnabled");
    out->is_superuser = d->has_superusers && cell_is_true(value_first(rows, 0, d->ldap.superuser_attribute));
    const enum lookup_result result = user_name_set(l, out, own_name(l, rows, name_attribute));
    if (result != LOOKUP_OK)
        return result;
    if (d->ldap.binds)
        return password_bind(l, rows_cell(rows, 0, DN), out);
    const struct bytes hash = value_first(rows, 0, d->ldap.password_attribute);
    return user_hash_set(l, out, hash, stored_hash_of_ldap(hash));
}

enum lookup_result directory_user(struct lookup *l, struct source_user *out)
{
    const struct dialect *d = l->dialect;
    const bool is_emqx = d->kind != DIALECT_GO_AUTH;
    const char *comparison = is_emqx ? "=${username}" : "=%s";
    char name[ATTRIBUTE_N] = "";
    struct rows rows;
    if (!name_attribute_find(d->ldap.filter, comparison, name))
        name_attribute_find(d->ldap.base_dn, comparison, name);
    const char *const attributes[] = {name, d->ldap.binds ? "" : d->ldap.password_attribute,
                                      is_emqx ? "isEnabled" : "",
                                      d->kind == DIALECT_EMQX5 ? d->ldap.superuser_attribute : "", NULL};
    enum lookup_result result = search(l, "user", d->ldap.base_dn, d->ldap.filter, attributes, &rows);
    if (result == LOOKUP_OK)
        result = user_of_entry(l, &rows, name, out);
    rows_fini(&rows);
    return result;
}

enum lookup_result directory_superuser(struct lookup *l, bool *is_superuser)
{
    const struct dialect *d = l->dialect;
    struct rows rows;
    if (!*d->ldap.superuser_filter)
        return LOOKUP_OK;
    const enum lookup_result result =
        search(l, "superuser", d->ldap.base_dn, d->ldap.superuser_filter, (const char *const[]){NULL}, &rows);
    *is_superuser |= entries_count(&rows) == 1;
    rows_fini(&rows);
    return result;
}

/* ---- ACLs ----------------------------------------------------------------------------------------- */

static void values_allow(struct lookup *l, struct acl_lines *out, const struct rows *rows, uint32_t entry,
                         const char *attribute, const char *action)
{
    const bool is_5 = l->dialect->kind == DIALECT_EMQX5;
    struct acl_entry e = {.allows = true,
                          .action = action,
                          .placeholders = is_5 ? TOPIC_DOLLAR : TOPIC_AS_IT_STANDS,
                          .knows_eq = is_5,
                          .cells = {rows_cell(rows, entry, DN), bytes_str(attribute)}};
    while ((e.topic = value_next(rows, &entry, attribute)).p)
        acl_entry_add(l, out, e);
}

/* A value is one entry in JSON, or a list of them. */
static void rules_add(struct lookup *l, struct acl_lines *out, struct bytes value)
{
    json_t *rules = json_loadb((const char *)value.p, value.n, 0, NULL);
    if (!rules)
        row_reject(l, &(struct acl_entry){.topic = value}, "a value of %.60s is not JSON",
                   l->dialect->ldap.rule_attribute);
    else if (json_is_object(rules))
        emqx_rule_add(l, out, rules);
    for (size_t i = 0; i < json_array_size(rules); i++)
        emqx_rule_add(l, out, json_array_get(rules, i));
    json_decref(rules);
}

static enum lookup_result entry_acl(struct lookup *l, struct acl_lines *out)
{
    static const char *const actions[] = {"all", "publish", "subscribe"};
    const struct dialect *d = l->dialect;
    const char *const attributes[] = {d->ldap.all_attribute, d->ldap.publish_attribute,
                                      d->ldap.subscribe_attribute,
                                      d->kind == DIALECT_EMQX5 ? d->ldap.rule_attribute : "", NULL};
    struct rows rows;
    struct bytes value;
    enum lookup_result result = search(l, "acl", d->ldap.base_dn, d->ldap.filter, attributes, &rows);
    if (result == LOOKUP_OK && entries_count(&rows) > 1)
        result = lookup_fail(l, LOOKUP_BAD_ROW, "the search has found more than one entry");
    for (size_t i = 0; result == LOOKUP_OK && i < array_len(actions); i++)
        values_allow(l, out, &rows, 0, attributes[i], actions[i]);
    for (uint32_t row = 0;
         result == LOOKUP_OK && (value = value_next(&rows, &row, d->ldap.rule_attribute)).p;)
        rules_add(l, out, value);
    rows_fini(&rows);
    return result;
}

/* A group without the attribute of access allows all three kinds. */
static void group_allow(struct lookup *l, struct acl_lines *out, const struct rows *rows, uint32_t entry)
{
    const struct bytes access = value_first(rows, entry, l->dialect->ldap.access_attribute);
    if (access.n > 9 || (access.n && strspn((const char *)access.p, "0123456789") != access.n)) {
        row_reject(
            l, &(struct acl_entry){.allows = true, .topic = access, .cells = {rows_cell(rows, entry, DN)}},
            "the access of a group is not a number");
        return;
    }
    const unsigned long bits = access.n ? strtoul((const char *)access.p, NULL, 10) : 7;
    for (unsigned i = 0; i < GO_AUTH_ACCESSES; i++)
        if (bits & 1u << i)
            values_allow(l, out, rows, entry, l->dialect->ldap.topic_attribute, go_auth_actions[i]);
}

static enum lookup_result groups_acl(struct lookup *l, struct acl_lines *out)
{
    const struct dialect *d = l->dialect;
    const char *const attributes[] = {d->ldap.topic_attribute, d->ldap.access_attribute, NULL};
    const bool is_checked = *attributes[0] || *attributes[1];
    struct rows rows;
    if (!is_checked && l->login.v[LOGIN_USERNAME].p)
        acl_rest_add(out, (struct acl_entry){.allows = true});
    if (!is_checked || !*d->ldap.group_dn)
        return LOOKUP_OK;
    const enum lookup_result result =
        search(l, "acl", d->ldap.group_dn, d->ldap.group_filter, attributes, &rows);
    for (uint32_t row = 0; row < rows_count(&rows); row++)
        if (begins_entry(&rows, row))
            group_allow(l, out, &rows, row);
    rows_fini(&rows);
    return result;
}

enum lookup_result directory_acl(struct lookup *l, struct acl_lines *out)
{
    return l->dialect->kind == DIALECT_GO_AUTH ? groups_acl(l, out) : entry_acl(l, out);
}
