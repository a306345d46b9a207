/* SPDX-License-Identifier: Apache-2.0 */
/* The section `user_sources` of the configuration. */
#include "node/admin/kit/json.h"
#include "node/io/access/authn.h"
#include "node/io/sources/source_conf.h"
#include "node/io/sources/trial.h"
#include "node/schema/section.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* A misspelled key may be the one that denies, so it stops a start too. */
static void *user_sources_parse(const char *text, struct schema_report *report)
{
    const enum schema_level usual = report->refuses_from;
    struct source_confs confs;
    report->refuses_from = SCHEMA_UNKNOWN_KEY;
    source_confs_read(&confs, text, report);
    source_confs_fini(&confs);
    report->refuses_from = usual;
    return NULL;
}

/* Each node may have its own way to the database of a user source, as to the server of a connector. */
static void source_connections_drop(json_t *source)
{
    static const char *const keys[] = {"server",
                                       "target_session_attrs",
                                       "username",
                                       "password",
                                       "ssl",
                                       "pool_size",
                                       "request_timeout",
                                       "connection_max_age",
                                       "connection_max_overdue",
                                       "connection_max_idle",
                                       "cache_ttl"};
    for (size_t i = 0; i < array_len(keys); i++)
        json_object_del(source, keys[i]);
}

static void on_no_job(void *set, struct pool_job *j)
{
    (void)set, (void)j;
}

/* The pool's threads never start: this one asks. */
static char *source_record_try(const json_t *record, bool allows_link_local)
{
    const struct bytes name = bytes_str(SETTING_TRIAL_NAME);
    const struct login client = {{[LOGIN_USERNAME] = name,
                                  [LOGIN_CLIENT_ID] = name,
                                  [LOGIN_PEERHOST] = bytes_str("127.0.0.1"),
                                  [LOGIN_CERT_NAME] = name,
                                  [LOGIN_PASSWORD] = name}};
    size_t n;
    json_t *all = json_pack("{sO}", "trial", record);
    char *text = json_text(all, &n), *why = NULL;
    struct hook_pool *pool = source_set_new(&(struct source_set_conf){
        .text = text, .allows_link_local = allows_link_local, .run = on_no_job, .drop = on_no_job});
    json_t *answer = pool ? source_trial_run(hook_pool_ctx(pool), &client) : NULL;
    const json_t *steps = json_object_get(answer, "steps");
    for (size_t i = 0; !why && i < json_array_size(steps); i++)
        if (json_str(json_array_get(steps, i), "error"))
            why = mem_text(json_str(json_array_get(steps, i), "error"));
    json_decref(answer);
    hook_pool_free(pool);
    free(text);
    json_decref(all);
    return why;
}

/* A source with users is not asked for the ACL of an unknown client, so a second trial leaves the users out.
 */
static char *user_source_try(const json_t *section, bool allows_link_local)
{
    json_t *record = json_deep_copy(section);
    json_put(record, "request_timeout", json_integer(SETTING_TRIAL_MS));
    char *why = source_record_try(record, allows_link_local);
    json_put(record, "authenticate", json_false());
    why = why ? why : source_record_try(record, allows_link_local);
    json_decref(record);
    return why;
}

const struct setting_section user_sources_section = {
    .key = "user_sources",
    .meaning = "databases with users and ACLs by their names, see docs/guide/user-sources.md; empty: none",
    .when = "Name a PostgreSQL, MySQL, Redis or LDAP server here to keep the users that it has.",
    .example =
        "{fleet: {type: redis, server: db, user_query: \"HMGET mqtt_user:${username} password_hash salt\"}}",
    .schema = source_schema,
    .flags = SETTING_ACCESS | SETTING_DENIES_IF_FAILED | SETTING_SECRETS | SETTING_UNCOMPARED_IN_0_3,
    .precedes = "authorization.file",
    .parse = user_sources_parse,
    .try_server = user_source_try,
    .per_node_drop = source_connections_drop,
};
