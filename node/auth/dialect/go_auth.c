/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/dialect/dialect_i.h"

#include "proto/base/check.h"

#include <stdio.h>

/* The tables and Redis keys of mosquitto-go-auth. Its entries only allow. */

const char *const go_auth_actions[GO_AUTH_ACCESSES] = {"receive", "publish", "subscribe_only"};

enum lookup_result go_auth_user(struct lookup *l, struct source_user *out)
{
    const struct dialect *d = l->dialect;
    struct rows rows;
    enum lookup_result result =
        lookup_ask(l, "user", d->type == DATABASE_REDIS ? "GET %s" : d->user_query, &rows);
    const uint32_t column = rows_column(&rows, "username") == 0;
    const struct bytes hash = rows_cell(&rows, 0, column);
    user_rows_check(l, &rows, column);
    if (result == LOOKUP_OK && (!rows_count(&rows) || (d->type == DATABASE_REDIS && !hash.p)))
        result = lookup_fail(l, LOOKUP_NO_USER, "the query has found no user");
    if (result == LOOKUP_OK)
        result = user_hash_set(l, out, hash, stored_hash_of_go_auth(hash, d->is_salt_text));
    if (result == LOOKUP_OK)
        result = user_name_read(l, out, &rows);
    if (result == LOOKUP_OK)
        result = user_values_read(l, out, &rows);
    rows_fini(&rows);
    return result;
}

enum lookup_result go_auth_superuser(struct lookup *l, bool *is_superuser)
{
    struct rows rows;
    const enum lookup_result result = lookup_ask(l, "superuser", "GET %s:su", &rows);
    *is_superuser |= cell_is(rows_cell(&rows, 0, 0), "true");
    rows_fini(&rows);
    return result;
}

/* Adds an entry like `e` for each topic in the first column, and another with `also` as its action. */
static enum lookup_result topics_allow(struct lookup *l, struct acl_lines *out, const char *template,
                                       struct acl_entry e, const char *also)
{
    const char *const actions[] = {e.action, also};
    struct rows rows;
    const enum lookup_result result = lookup_ask(l, "acl", template, &rows);
    for (uint32_t i = 0; i < rows_count(&rows); i++) {
        e.topic = rows_cell(&rows, i, 0);
        for (size_t k = 0; k < array_len(actions) && (e.action = actions[k]); k++)
            acl_entry_add(l, out, e);
    }
    rows_fini(&rows);
    return result;
}

/* Only the common sets have placeholders. */
static enum lookup_result redis_sets_allow(struct lookup *l, struct acl_lines *out)
{
    static const struct {
        const char *name, *action, *also;
    } sets[] = {{"sacls", "subscribe_only", NULL},
                {"racls", "receive", NULL},
                {"wacls", "publish", NULL},
                {"rwacls", "publish", "receive"}};
    enum lookup_result result = LOOKUP_OK;
    for (size_t i = 0; result == LOOKUP_OK && i < 2 * array_len(sets); i++) {
        const bool is_common = i >= array_len(sets);
        const size_t k = i % array_len(sets);
        const struct acl_entry e = {.allows = true,
                                    .action = sets[k].action,
                                    .placeholders = is_common ? TOPIC_PERCENT : TOPIC_AS_IT_STANDS};
        char template[32];
        snprintf(template, sizeof template, "SMEMBERS %s:%s", is_common ? "common" : "%s", sets[k].name);
        result = topics_allow(l, out, template, e, sets[k].also);
    }
    return result;
}

enum lookup_result go_auth_acl(struct lookup *l, struct acl_lines *out)
{
    static const char *const accesses[GO_AUTH_ACCESSES] = {"1", "2", "4"};
    enum lookup_result result = LOOKUP_OK;
    if (!l->login.v[LOGIN_USERNAME].p) /* go-auth allows nothing to a client without a name */
        return LOOKUP_OK;
    if (l->dialect->type == DATABASE_REDIS)
        return redis_sets_allow(l, out);
    if (!*l->dialect->acl_query) {
        acl_rest_add(out, (struct acl_entry){.allows = true});
        return LOOKUP_OK;
    }
    for (size_t i = 0; result == LOOKUP_OK && i < GO_AUTH_ACCESSES; i++) {
        const struct acl_entry e = {
            .allows = true, .action = go_auth_actions[i], .placeholders = TOPIC_PERCENT};
        l->login.v[LOGIN_ACCESS] = bytes_str(accesses[i]);
        result = topics_allow(l, out, l->dialect->acl_query, e, NULL);
    }
    l->login.v[LOGIN_ACCESS] = bytes_of(NULL, 0);
    return result;
}
