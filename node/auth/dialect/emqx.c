/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/dialect/dialect_i.h"

#include "node/auth/acl_conditions.h"
#include "node/kit/ip_net.h"
#include "node/kit/pattern.h"
#include "proto/base/check.h"

#include <strings.h>

/* The tables and Redis keys of EMQX. Version 5 reads columns by name, and version 4 by position. */

/* ---- users ---------------------------------------------------------------------------------------- */

/* The i-th column, without counting a column "username". */
static uint32_t positional_column(const struct rows *rows, uint32_t i)
{
    return i + (rows_column(rows, "username") <= i);
}

static enum lookup_result user_of_row(struct lookup *l, const struct rows *rows, struct source_user *out)
{
    const struct dialect *d = l->dialect;
    const bool is_5 = d->kind == DIALECT_EMQX5;
    const uint32_t column =
        !is_5 ? positional_column(rows, 0)
              : rows_column(rows, rows_named(rows, 0, "password_hash").p ? "password_hash" : "password");
    const struct bytes hash = rows_cell(rows, 0, column);
    if (!rows_count(rows) || (d->type == DATABASE_REDIS && (is_5 ? rows_are_null(rows) : !hash.p)))
        return lookup_fail(l, LOOKUP_NO_USER, "the query has found no user");
    if (is_5 && rows_column(rows, "password_hash") == rows_column(rows, "password"))
        return lookup_fail(l, LOOKUP_BAD_ROW, "the result has no column password_hash or password");
    const struct bytes salt =
        is_5 ? rows_named(rows, 0, "salt") : rows_cell(rows, 0, positional_column(rows, 1));
    user_rows_check(l, rows, column);
    out->is_superuser = is_5 && d->has_superusers && cell_is_true(rows_named(rows, 0, "is_superuser"));
    enum lookup_result result = user_hash_set(l, out, hash, stored_hash_of_emqx(&d->hash, hash, salt));
    if (result == LOOKUP_OK)
        result = user_values_read(l, out, rows);
    return result == LOOKUP_OK ? user_name_read(l, out, rows) : result;
}

enum lookup_result emqx_user(struct lookup *l, struct source_user *out)
{
    struct rows rows;
    enum lookup_result result = lookup_ask(l, "user", l->dialect->user_query, &rows);
    if (result == LOOKUP_OK)
        result = user_of_row(l, &rows, out);
    rows_fini(&rows);
    return result;
}

/* ---- whom an entry is about ----------------------------------------------------------------------- */

/* Each returns true if the client meets the condition; an empty one is met by all. Each rejects the row, and
 * returns false, if the condition cannot be used. */
static bool address_is_meant(struct lookup *l, const struct acl_entry *e, struct bytes condition)
{
    struct ip_net net;
    uint8_t ip[16];
    if (!condition.n)
        return true;
    if (!ip_net_parse(&net, condition)) {
        row_reject(l, e, "ipaddr \"%.60s\" is no address or network", (const char *)condition.p);
        return false;
    }
    return l->login.v[LOGIN_PEERHOST].n && ip_parse(ip, l->login.v[LOGIN_PEERHOST]) && ip_net_has(&net, ip);
}

static bool name_is_meant(struct lookup *l, const struct acl_entry *e, struct bytes condition,
                          enum login_value value)
{
    char why[120];
    if (!condition.n)
        return true;
    struct pattern *p = pattern_new(condition, why, sizeof why);
    if (!p) {
        row_reject(l, e, "the expression \"%.60s\": %s", (const char *)condition.p, why);
        return false;
    }
    const enum pattern_verdict v = l->login.v[value].p ? pattern_find(p, l->login.v[value]) : PATTERN_NO;
    pattern_free(p);
    if (v == PATTERN_UNDECIDED)
        row_reject(l, e, "an expression takes too long for this client");
    return v == PATTERN_YES;
}

/* ---- entries of version 5 ------------------------------------------------------------------------- */

static struct bytes member(const json_t *rule, const char *name)
{
    return bytes_str(json_string_value(json_object_get(rule, name)));
}

static const char *action_of_word(struct bytes word)
{
    if (cell_is(word, "publish") || cell_is(word, "pub"))
        return "publish";
    if (cell_is(word, "subscribe") || cell_is(word, "sub"))
        return "subscribe";
    return cell_is(word, "all") ? "all" : NULL;
}

/* Conditions of later releases that Covey cannot check. Ignoring one would widen its entry. */
static const char *const foreign_conditions[] = {"zone", "zone_re", "listener", "listener_re"};

static bool client_is_meant(struct lookup *l, const struct acl_entry *e, const json_t *rule)
{
    static const char *const texts[] = {"ipaddr", "username_re", "clientid_re"};
    for (size_t i = 0; i < array_len(foreign_conditions); i++) {
        if (member(rule, foreign_conditions[i]).n) {
            row_reject(l, e, "Covey has no condition %s", foreign_conditions[i]);
            return false;
        }
    }
    for (size_t i = 0; i < array_len(texts); i++) {
        if (json_object_get(rule, texts[i]) && !member(rule, texts[i]).p) {
            row_reject(l, e, "%s is not a text", texts[i]);
            return false;
        }
    }
    return address_is_meant(l, e, member(rule, "ipaddr")) &&
           name_is_meant(l, e, member(rule, "username_re"), LOGIN_USERNAME) &&
           name_is_meant(l, e, member(rule, "clientid_re"), LOGIN_CLIENT_ID);
}

/* The permission "Allow" is not valid, but it is no denial either. */
static struct acl_entry entry_of_5(struct bytes permission, struct bytes action, struct bytes topic)
{
    return (struct acl_entry){.allows = permission.p && strcasecmp((const char *)permission.p, "allow") == 0,
                              .action = action_of_word(action),
                              .topic = topic,
                              .placeholders = TOPIC_DOLLAR,
                              .knows_eq = true,
                              .cells = {permission, action}};
}

static void topics_add(struct lookup *l, struct acl_lines *out, struct acl_entry e, const json_t *topics)
{
    if (e.topic.p || !json_is_array(topics)) {
        acl_entry_add(l, out, e);
        return;
    }
    for (size_t i = 0; i < json_array_size(topics); i++) {
        e.topic = bytes_str(json_string_value(json_array_get(topics, i)));
        acl_entry_add(l, out, e);
    }
}

void emqx_rule_add(struct lookup *l, struct acl_lines *out, const json_t *rule)
{
    char conditions[ACL_CONDITIONS_N];
    const struct bytes permission = member(rule, "permission");
    struct acl_entry e = entry_of_5(permission, member(rule, "action"), member(rule, "topic"));
    e.conditions = conditions;
    if (!cell_is(permission, "allow") && !cell_is(permission, "deny"))
        row_reject(l, &e, "permission is neither allow nor deny");
    else if (!e.action)
        row_reject(l, &e, "action is not publish, subscribe or all");
    else if (!acl_conditions_of(rule, e.action, conditions))
        row_reject(l, &e, "qos is no list of 0, 1 and 2, or retain is not true, false or all");
    else if (client_is_meant(l, &e, rule))
        topics_add(l, out, e, json_object_get(rule, "topics"));
}

/* Returns false if the cell is not NULL and no text. */
static bool member_set(json_t *rule, const char *name, struct bytes cell)
{
    return !cell.p || (!memchr(cell.p, 0, cell.n) &&
                       json_object_set_new(rule, name, json_stringn((const char *)cell.p, cell.n)) == 0);
}

static void sql_row_add_5(struct lookup *l, struct acl_lines *out, const struct rows *rows, uint32_t row)
{
    static const char *const columns[] = {"permission", "action", "topic",       "qos",
                                          "retain",     "ipaddr", "username_re", "clientid_re"};
    json_t *rule = json_object();
    bool is_text = true;
    for (size_t i = 0; i < array_len(columns); i++)
        is_text &= member_set(rule, columns[i], rows_named(rows, row, columns[i]));
    for (size_t i = 0; i < array_len(foreign_conditions); i++)
        is_text &= member_set(rule, foreign_conditions[i], rows_named(rows, row, foreign_conditions[i]));
    const struct acl_entry e = entry_of_5(rows_named(rows, row, "permission"),
                                          rows_named(rows, row, "action"), rows_named(rows, row, "topic"));
    if (is_text)
        emqx_rule_add(l, out, rule);
    else
        row_reject(l, &e, "a column is not text in UTF-8");
    json_decref(rule);
}

/* The field is the topic, and the value an action or an object with action, qos and retain. It allows,
 * unless the object has another permission. Adds the row if `allows` says the same. */
static void redis_row_add_5(struct lookup *l, struct acl_lines *out, const struct rows *rows, uint32_t row,
                            bool allows)
{
    const struct bytes value = rows_cell(rows, row, 1);
    json_t *rule = action_of_word(value) ? json_pack("{ss}", "action", action_of_word(value))
                                         : json_loadb(value.n ? (const char *)value.p : "", value.n, 0, NULL);
    if (json_is_object(rule) && !json_object_get(rule, "permission"))
        member_set(rule, "permission", bytes_str("allow"));
    const bool is_due = allows == (!json_is_object(rule) || cell_is(member(rule, "permission"), "allow"));
    if (is_due && json_is_object(rule) && member_set(rule, "topic", rows_cell(rows, row, 0)))
        emqx_rule_add(l, out, rule);
    else if (is_due)
        row_reject(l,
                   &(struct acl_entry){.allows = allows, .topic = rows_cell(rows, row, 0), .cells = {value}},
                   "a value is neither an action nor an object in JSON");
    json_decref(rule);
}

/* ---- entries of version 4 ------------------------------------------------------------------------- */

enum {
    COLUMN_ALLOW,
    COLUMN_IPADDR,
    COLUMN_USERNAME,
    COLUMN_CLIENTID,
    COLUMN_ACCESS,
    COLUMN_TOPIC,
    COLUMNS_4
};

static void entry_add_4(struct lookup *l, struct acl_lines *out, struct acl_entry e, struct bytes access)
{
    e.action = cell_is(access, "1")   ? "subscribe"
               : cell_is(access, "2") ? "publish"
               : cell_is(access, "3") ? "all"
                                      : NULL;
    if (e.action)
        acl_entry_add(l, out, e);
    else
        row_reject(l, &e, "access is not 1, 2 or 3");
}

static bool cell_admits(struct bytes cell, struct bytes value)
{
    return !cell.n || bytes_eq(cell, value);
}

static void sql_row_add_4(struct lookup *l, struct acl_lines *out, const struct rows *rows, uint32_t row)
{
    struct bytes c[COLUMNS_4];
    for (uint32_t i = 0; i < COLUMNS_4; i++)
        c[i] = rows_cell(rows, row, i);
    const struct acl_entry e = {.allows = cell_is(c[COLUMN_ALLOW], "1"),
                                .topic = c[COLUMN_TOPIC],
                                .placeholders = TOPIC_PERCENT_LEVEL,
                                .knows_eq = true,
                                .cells = {c[COLUMN_ALLOW], c[COLUMN_ACCESS]}};
    if (!e.allows && !cell_is(c[COLUMN_ALLOW], "0"))
        row_reject(l, &e, "allow is neither 1 nor 0");
    else if (!c[COLUMN_IPADDR].p && !c[COLUMN_USERNAME].p && !c[COLUMN_CLIENTID].p)
        row_reject(l, &e, "ipaddr, username and clientid are all NULL");
    else if (cell_is(c[COLUMN_USERNAME], "$all") ||
             (address_is_meant(l, &e, c[COLUMN_IPADDR]) &&
              cell_admits(c[COLUMN_USERNAME], l->login.v[LOGIN_USERNAME]) &&
              cell_admits(c[COLUMN_CLIENTID], l->login.v[LOGIN_CLIENT_ID])))
        entry_add_4(l, out, e, c[COLUMN_ACCESS]);
}

static void redis_row_add_4(struct lookup *l, struct acl_lines *out, const struct rows *rows, uint32_t row)
{
    const struct bytes access = rows_cell(rows, row, 1);
    const struct acl_entry e = {
        .allows = true, .topic = rows_cell(rows, row, 0), .placeholders = TOPIC_PERCENT, .cells = {access}};
    entry_add_4(l, out, e, access);
}

/* ---- all entries ---------------------------------------------------------------------------------- */

/* Wrong columns are a fault of the query, and say nothing about any row. */
static enum lookup_result columns_check(struct lookup *l, const struct rows *rows)
{
    static const char *const needed[] = {"permission", "action", "topic"};
    if (l->dialect->kind == DIALECT_EMQX4)
        return rows->columns_n == COLUMNS_4
                   ? LOOKUP_OK
                   : lookup_fail(l, LOOKUP_BAD_ROW,
                                 "the columns must be allow, ipaddr, username, clientid, access and topic");
    for (size_t i = 0; i < array_len(needed); i++)
        if (rows_column(rows, needed[i]) == ROWS_COLUMNS_MAX)
            return lookup_fail(l, LOOKUP_BAD_ROW, "the result has no column %s", needed[i]);
    return LOOKUP_OK;
}

/* In version 4 the last row that matches decides, and a hash in Redis denies whatever it does not allow, also
 * if all of its rows are left out. */
enum lookup_result emqx_acl_read(struct lookup *l, struct acl_lines *out)
{
    const bool is_4 = l->dialect->kind == DIALECT_EMQX4, is_redis = l->dialect->type == DATABASE_REDIS;
    struct rows rows;
    enum lookup_result result = lookup_ask(l, "acl", l->dialect->acl_query, &rows);
    const uint32_t n = rows_count(&rows);
    if (n && !is_redis)
        result = columns_check(l, &rows);
    for (uint32_t i = 0; result == LOOKUP_OK && is_redis && !is_4 && i < n; i++)
        redis_row_add_5(l, out, &rows, i, false); /* a hash has no order, so its denials come first */
    for (uint32_t i = 0; result == LOOKUP_OK && i < n; i++) {
        if (is_redis && is_4)
            redis_row_add_4(l, out, &rows, i);
        else if (is_redis)
            redis_row_add_5(l, out, &rows, i, true);
        else if (is_4)
            sql_row_add_4(l, out, &rows, n - 1 - i);
        else
            sql_row_add_5(l, out, &rows, i);
    }
    if (is_4 && is_redis && n)
        acl_rest_add(out, (struct acl_entry){.allows = false});
    rows_fini(&rows);
    return result;
}
