/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/dialect/dialect_i.h"

#include "node/auth/acl_conditions.h"
#include "node/kit/ip_net.h"
#include "node/kit/pattern.h"
#include "proto/base/check.h"

/* The tables and Redis keys of EMQX. Version 5 reads columns by name, and version 4 by position. */

/* ---- users ---------------------------------------------------------------------------------------- */

/* The i-th column of the first row, without counting a column "username". */
static struct bytes positional_cell(const struct rows *rows, uint32_t i)
{
    return rows_cell(rows, 0, i + (rows_column(rows, "username") <= i));
}

static enum lookup_result user_of_row(struct lookup *l, const struct rows *rows, struct source_user *out)
{
    const struct dialect *d = l->dialect;
    const bool is_5 = d->kind == DIALECT_EMQX5;
    struct bytes hash = is_5 ? rows_named(rows, 0, "password_hash") : positional_cell(rows, 0);
    if (is_5 && !hash.p)
        hash = rows_named(rows, 0, "password");
    if (!rows_count(rows) || (d->type == DATABASE_REDIS && (is_5 ? rows_are_null(rows) : !hash.p)))
        return lookup_fail(l, LOOKUP_NO_USER, "the query has found no user");
    if (is_5 && rows_column(rows, "password_hash") == rows_column(rows, "password"))
        return lookup_fail(l, LOOKUP_BAD_ROW, "the result has no column password_hash or password");
    const struct bytes salt = is_5 ? rows_named(rows, 0, "salt") : positional_cell(rows, 1);
    out->is_superuser = is_5 && d->has_superusers && cell_is_true(rows_named(rows, 0, "is_superuser"));
    const enum lookup_result result = user_hash_set(l, out, hash, stored_hash_of_emqx(&d->hash, hash, salt));
    return result == LOOKUP_OK ? user_name_set(l, out, rows_named(rows, 0, "username")) : result;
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

/* Each clears *is_meant if the condition leaves the client out. An empty condition leaves nobody out. */
static enum lookup_result address_check(struct lookup *l, struct bytes condition, bool *is_meant)
{
    struct ip_net net;
    uint8_t ip[16];
    if (!condition.n)
        return LOOKUP_OK;
    if (!ip_net_parse(&net, condition))
        return lookup_fail(l, LOOKUP_BAD_ROW, "ipaddr \"%.60s\" is no address or network",
                           (const char *)condition.p);
    *is_meant &=
        l->login.v[LOGIN_PEERHOST].n && ip_parse(ip, l->login.v[LOGIN_PEERHOST]) && ip_net_has(&net, ip);
    return LOOKUP_OK;
}

static enum lookup_result pattern_check(struct lookup *l, struct bytes condition, enum login_value value,
                                        bool *is_meant)
{
    char why[120];
    if (!condition.n)
        return LOOKUP_OK;
    struct pattern *p = pattern_new(condition, why, sizeof why);
    if (!p)
        return lookup_fail(l, LOOKUP_BAD_ROW, "the expression \"%.60s\": %s", (const char *)condition.p, why);
    const enum pattern_verdict v = l->login.v[value].p ? pattern_find(p, l->login.v[value]) : PATTERN_NO;
    pattern_free(p);
    *is_meant &= v == PATTERN_YES;
    return v == PATTERN_UNDECIDED
               ? lookup_fail(l, LOOKUP_BAD_ROW, "an expression takes too long for this client")
               : LOOKUP_OK;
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

static enum lookup_result subject_check(struct lookup *l, const json_t *rule, bool *is_meant)
{
    static const char *const texts[] = {"ipaddr", "username_re", "clientid_re"};
    for (size_t i = 0; i < array_len(foreign_conditions); i++)
        if (member(rule, foreign_conditions[i]).n)
            return lookup_fail(l, LOOKUP_BAD_ROW, "Covey has no condition %s", foreign_conditions[i]);
    for (size_t i = 0; i < array_len(texts); i++)
        if (json_object_get(rule, texts[i]) && !member(rule, texts[i]).p)
            return lookup_fail(l, LOOKUP_BAD_ROW, "%s is not a text", texts[i]);
    enum lookup_result result = address_check(l, member(rule, "ipaddr"), is_meant);
    if (result == LOOKUP_OK)
        result = pattern_check(l, member(rule, "username_re"), LOGIN_USERNAME, is_meant);
    return result == LOOKUP_OK ? pattern_check(l, member(rule, "clientid_re"), LOGIN_CLIENT_ID, is_meant)
                               : result;
}

enum lookup_result emqx_rule_add(struct lookup *l, struct acl_lines *out, const json_t *rule)
{
    char conditions[ACL_CONDITIONS_N];
    const json_t *topics = json_object_get(rule, "topics");
    bool is_meant = true;
    struct acl_entry e = {.allows = cell_is(member(rule, "permission"), "allow"),
                          .action = action_of_word(member(rule, "action")),
                          .topic = member(rule, "topic"),
                          .placeholders = TOPIC_DOLLAR,
                          .knows_eq = true,
                          .conditions = conditions};
    if (!e.allows && !cell_is(member(rule, "permission"), "deny"))
        return lookup_fail(l, LOOKUP_BAD_ROW, "permission is neither allow nor deny");
    if (!e.action)
        return lookup_fail(l, LOOKUP_BAD_ROW, "action is not publish, subscribe or all");
    if (!acl_conditions_of(rule, e.action, conditions))
        return lookup_fail(l, LOOKUP_BAD_ROW,
                           "qos is no list of 0, 1 and 2, or retain is not true, false or all");
    enum lookup_result result = subject_check(l, rule, &is_meant);
    if (result != LOOKUP_OK || !is_meant)
        return result;
    if (e.topic.p || !json_is_array(topics))
        return acl_entry_add(l, out, e);
    for (size_t i = 0; result == LOOKUP_OK && i < json_array_size(topics); i++) {
        e.topic = bytes_str(json_string_value(json_array_get(topics, i)));
        result = acl_entry_add(l, out, e);
    }
    return result;
}

/* Returns false if the cell is not NULL and no text. */
static bool member_set(json_t *rule, const char *name, struct bytes cell)
{
    return !cell.p || (!memchr(cell.p, 0, cell.n) &&
                       json_object_set_new(rule, name, json_stringn((const char *)cell.p, cell.n)) == 0);
}

static enum lookup_result sql_row_add_5(struct lookup *l, struct acl_lines *out, const struct rows *rows,
                                        uint32_t row)
{
    static const char *const columns[] = {"permission", "action", "topic",       "qos",
                                          "retain",     "ipaddr", "username_re", "clientid_re"};
    json_t *rule = json_object();
    bool is_text = true;
    for (size_t i = 0; i < array_len(columns); i++)
        is_text &= member_set(rule, columns[i], rows_named(rows, row, columns[i]));
    for (size_t i = 0; i < array_len(foreign_conditions); i++)
        is_text &= member_set(rule, foreign_conditions[i], rows_named(rows, row, foreign_conditions[i]));
    const enum lookup_result result = is_text
                                          ? emqx_rule_add(l, out, rule)
                                          : lookup_fail(l, LOOKUP_BAD_ROW, "a column is not text in UTF-8");
    json_decref(rule);
    return result;
}

/* The field is the topic, and the value an action or an object with action, qos and retain. */
static enum lookup_result redis_row_add_5(struct lookup *l, struct acl_lines *out, const struct rows *rows,
                                          uint32_t row)
{
    const struct bytes value = rows_cell(rows, row, 1);
    json_t *rule = action_of_word(value) ? json_pack("{ss}", "action", action_of_word(value))
                                         : json_loadb(value.n ? (const char *)value.p : "", value.n, 0, NULL);
    const bool is_entry = json_is_object(rule) && member_set(rule, "permission", bytes_str("allow")) &&
                          member_set(rule, "topic", rows_cell(rows, row, 0));
    const enum lookup_result result =
        is_entry ? emqx_rule_add(l, out, rule)
                 : lookup_fail(l, LOOKUP_BAD_ROW, "a value is neither an action nor an object in JSON");
    json_decref(rule);
    return result;
}

/* ---- entries of version 4 ------------------------------------------------------------------------- */

static enum lookup_result entry_add_4(struct lookup *l, struct acl_lines *out, struct acl_entry e,
                                      struct bytes access)
{
    e.action = cell_is(access, "1")   ? "subscribe"
               : cell_is(access, "2") ? "publish"
               : cell_is(access, "3") ? "all"
                                      : NULL;
    return e.action ? acl_entry_add(l, out, e) : lookup_fail(l, LOOKUP_BAD_ROW, "access is not 1, 2 or 3");
}

static enum lookup_result sql_row_add_4(struct lookup *l, struct acl_lines *out, const struct rows *rows,
                                        uint32_t row)
{
    enum { ALLOW, IPADDR, USERNAME, CLIENTID, ACCESS, TOPIC, COLUMNS };
    struct bytes c[COLUMNS];
    bool is_meant = true;
    for (uint32_t i = 0; i < COLUMNS; i++)
        c[i] = rows_cell(rows, row, i);
    if (rows->columns_n != COLUMNS)
        return lookup_fail(l, LOOKUP_BAD_ROW,
                           "the columns must be allow, ipaddr, username, clientid, access and topic");
    if (!cell_is(c[ALLOW], "1") && !cell_is(c[ALLOW], "0"))
        return lookup_fail(l, LOOKUP_BAD_ROW, "allow is neither 1 nor 0");
    if (!c[IPADDR].p && !c[USERNAME].p && !c[CLIENTID].p)
        return lookup_fail(l, LOOKUP_BAD_ROW, "ipaddr, username and clientid are all NULL");
    if (!cell_is(c[USERNAME], "$all")) {
        if (address_check(l, c[IPADDR], &is_meant) != LOOKUP_OK)
            return LOOKUP_BAD_ROW;
        is_meant &= !c[USERNAME].n || bytes_eq(c[USERNAME], l->login.v[LOGIN_USERNAME]);
        is_meant &= !c[CLIENTID].n || bytes_eq(c[CLIENTID], l->login.v[LOGIN_CLIENT_ID]);
    }
    const struct acl_entry e = {.allows = cell_is(c[ALLOW], "1"),
                                .topic = c[TOPIC],
                                .placeholders = TOPIC_PERCENT_LEVEL,
                                .knows_eq = true};
    return is_meant ? entry_add_4(l, out, e, c[ACCESS]) : LOOKUP_OK;
}

static enum lookup_result redis_row_add_4(struct lookup *l, struct acl_lines *out, const struct rows *rows,
                                          uint32_t row)
{
    const struct acl_entry e = {
        .allows = true, .topic = rows_cell(rows, row, 0), .placeholders = TOPIC_PERCENT};
    return entry_add_4(l, out, e, rows_cell(rows, row, 1));
}

/* In version 4 the last row that matches decides, and a hash in Redis denies whatever it does not allow. */
enum lookup_result emqx_acl_read(struct lookup *l, struct acl_lines *out)
{
    const bool is_4 = l->dialect->kind == DIALECT_EMQX4, is_redis = l->dialect->type == DATABASE_REDIS;
    struct rows rows;
    enum lookup_result result = lookup_ask(l, "acl", l->dialect->acl_query, &rows);
    const uint32_t n = rows_count(&rows);
    for (uint32_t i = 0; result == LOOKUP_OK && i < n; i++) {
        if (is_4)
            result = is_redis ? redis_row_add_4(l, out, &rows, i) : sql_row_add_4(l, out, &rows, n - 1 - i);
        else
            result = is_redis ? redis_row_add_5(l, out, &rows, i) : sql_row_add_5(l, out, &rows, i);
    }
    if (is_4 && is_redis && n)
        acl_rest_add(out, (struct acl_entry){.allows = false});
    rows_fini(&rows);
    return result;
}
