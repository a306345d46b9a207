/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/sources/source_set.h"

#include "node/auth/jwt.h"
#include "node/io/access/credentials.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    RECHECK_MS = 3000,
    RECHECK_BLIND_MS = 60000, /* for a query that cannot be repeated, since it needs the client's password */
};

static void on_set_stop(void *ctx)
{
    const struct source_set *set = ctx;
    for (uint32_t i = 0; i < set->confs.n; i++)
        source_stop(set->sources[i]);
}

static void on_set_free(void *ctx)
{
    struct source_set *set = ctx;
    for (uint32_t i = 0; i < set->confs.n; i++) {
        source_free(set->sources[i]);
        unusable_rows_free(set->unusable[i]);
    }
    source_confs_fini(&set->confs);
    free(set);
    curl_global_cleanup();
}

struct hook_pool *source_set_new(const struct source_set_conf *conf)
{
    struct source_set *set = mem_zalloc(sizeof *set);
    uint32_t threads = UINT32_MAX;
    source_confs_read(&set->confs, conf->text, &(struct schema_report){.refuses_from = SCHEMA_FATAL});
    if (!set->confs.n) {
        free(set);
        return NULL;
    }
    curl_global_init(CURL_GLOBAL_DEFAULT);
    set->owner = conf->owner;
    set->log = conf->log;
    set->proven = conf->proven;
    for (uint32_t i = 0; i < set->confs.n; i++) {
        const struct source_conf *c = &set->confs.v[i];
        set->sources[i] = source_new(c, conf->allows_link_local, conf->log);
        set->unusable[i] = unusable_rows_new();
        threads = c->pool_size < threads ? c->pool_size : threads;
        if (c->refresh_ms && (!set->refresh_ms || c->refresh_ms < set->refresh_ms))
            set->refresh_ms = c->refresh_ms;
    }
    return hook_pool_new(&(struct hook_pool_conf){.threads = threads,
                                                  .ctx = set,
                                                  .run = conf->run,
                                                  .drop = conf->drop,
                                                  .ctx_stop = on_set_stop,
                                                  .ctx_free = on_set_free},
                         conf->log);
}

uint32_t source_set_find(const struct source_set *set, const char *name)
{
    for (uint32_t i = 0; i < set->confs.n; i++)
        if (strcmp(set->confs.v[i].name, name) == 0)
            return i;
    return SOURCES_MAX;
}

/* ---- inquiries ------------------------------------------------------------------------------------ */

static bool rows_are_relayed(struct inquiry *i, const struct query *q, struct rows *out)
{
    struct source *s = i->set->sources[i->at];
    const uint64_t asked_ms = mono_ms();
    if (!i->relay || !source_is_down(s) ||
        !relay_ask(i->relay, i->set->confs.v[i->at].name, i->question, &i->lookup.login, q, out))
        return false;
    source_cache_set(s, &i->lookup.login, q, out, asked_ms);
    return true;
}

static enum lookup_result on_fetch(struct lookup *l, const struct query *q, struct rows *out)
{
    struct inquiry *i = container_of(l, struct inquiry, lookup);
    const uint64_t began_ms = mono_ms();
    const enum lookup_result result =
        rows_are_relayed(i, q, out) ? LOOKUP_OK : source_fetch(i->set->sources[i->at], l, q, i->cache, out);
    if (i->on_query)
        i->on_query(i, q, result, out, mono_ms() - began_ms);
    return result;
}

static void on_unusable(struct lookup *l, bool is_left_out, const char *why)
{
    struct inquiry *i = container_of(l, struct inquiry, lookup);
    const bool is_blind = i->question == SOURCE_ASKS_USER && i->set->confs.v[i->at].needs_password;
    unusable_rows_add(
        i->set->unusable[i->at],
        &(struct unusable_row){.why = why,
                               .is_left_out = is_left_out,
                               .question = i->question,
                               .login = l->login,
                               .due_ms = mono_ms() + (is_blind ? RECHECK_BLIND_MS : RECHECK_MS)});
    if (is_left_out && i->on_left_out)
        i->on_left_out(i, why);
}

static struct lookup *lookup_at(struct inquiry *i, uint32_t at, enum source_question question)
{
    i->at = at;
    i->question = question;
    i->lookup.on_unusable = on_unusable;
    i->lookup.dialect = &i->set->confs.v[at].dialect;
    i->lookup.fetch = on_fetch;
    return &i->lookup;
}

/* A name that cannot be in its column is the name of no user. */
enum lookup_result inquiry_user_at(struct inquiry *i, uint32_t at, struct source_user *out)
{
    const enum lookup_result result = dialect_user(lookup_at(i, at, SOURCE_ASKS_USER), out);
    if (i->set->proven &&
        proven_hashes_contradict(i->set->proven, credential_origin_of(i->set->confs.v[at].name), out))
        on_unusable(&i->lookup, false,
                    "the password no longer matches the same stored hash: its salt or the hash settings "
                    "have changed");
    return result == LOOKUP_BAD_VALUE ? LOOKUP_NO_USER : result;
}

enum lookup_result inquiry_user(struct inquiry *i, struct source_user *out)
{
    enum lookup_result result = LOOKUP_NO_USER;
    *out = (struct source_user){0};
    for (uint32_t at = 0; result == LOOKUP_NO_USER && at < i->set->confs.n; at++)
        if (i->set->confs.v[at].has_users)
            result = inquiry_user_at(i, at, out);
    return result;
}

/* The first source with a row that refuses logins. */
struct row_refusal {
    uint32_t at; /* SOURCES_MAX: there is none */
    char why[LOOKUP_WHY_N];
};

/* Adds the ACLs that stand before the file, or those that stand behind it. Goes on after LOOKUP_BAD_ROW. */
static enum lookup_result acls_add(struct inquiry *i, uint32_t home, bool is_after_file,
                                   struct acl_lines *out, struct row_refusal *refusal)
{
    for (uint32_t at = 0; at < i->set->confs.n; at++) {
        const struct source_conf *c = &i->set->confs.v[at];
        if (!c->has_acl || c->is_after_file != is_after_file || (c->has_users && at != home))
            continue;
        acl_lines_put(out, is_after_file ? "after_file\nsource " : "source ");
        acl_lines_put(out, c->name);
        acl_lines_put(out, "\n");
        const enum lookup_result result = dialect_acl(lookup_at(i, at, SOURCE_ASKS_ACL), out);
        if (result != LOOKUP_OK && result != LOOKUP_BAD_ROW)
            return result;
        if (result == LOOKUP_BAD_ROW && refusal->at == SOURCES_MAX) {
            refusal->at = at;
            memcpy(refusal->why, i->lookup.why, LOOKUP_WHY_N);
        }
    }
    return LOOKUP_OK;
}

enum lookup_result inquiry_rights(struct inquiry *i, uint32_t home, struct source_rights *rights)
{
    struct row_refusal refusal = {.at = SOURCES_MAX};
    enum lookup_result result = LOOKUP_OK;
    if (home != SOURCES_MAX && !rights->is_superuser)
        result = dialect_superuser(lookup_at(i, home, SOURCE_ASKS_SUPERUSER), &rights->is_superuser);
    if (result != LOOKUP_OK || rights->is_superuser)
        return result;
    result = acls_add(i, home, false, &rights->lines, &refusal);
    if (result == LOOKUP_OK)
        result = acls_add(i, home, true, &rights->lines, &refusal);
    if (result != LOOKUP_OK) {
        free(rights->lines.p);
        rights->lines = (struct acl_lines){0};
    }
    if (result != LOOKUP_OK || refusal.at == SOURCES_MAX)
        return result;
    i->at = refusal.at;
    memcpy(i->lookup.why, refusal.why, LOOKUP_WHY_N);
    return LOOKUP_BAD_ROW;
}

/* Returns true if the ACL of a token leaves nothing for the sources to decide. */
static bool own_acl_is_whole(const struct acl *a)
{
    return a && acl_decides(a, acl_rules(a));
}

/* An ACL without entries is not the same as none: with it, authorization.no_match applies. */
enum lookup_result inquiry_acl_make(struct inquiry *i, struct acl *of_token,
                                    const struct source_rights *rights, struct acl **out)
{
    if (!rights->lines.p || own_acl_is_whole(of_token)) {
        *out = acl_ref(of_token);
        return LOOKUP_OK;
    }
    const struct bytes first = acl_text(of_token), second = bytes_str(rights->lines.p);
    struct acl_fault fault;
    uint8_t *text = mem_alloc((size_t)first.n + second.n);
    bytes_put(bytes_put(text, first), second);
    *out = acl_parse_own(bytes_of(text, (size_t)first.n + second.n), false, &fault);
    free(text);
    if (*out)
        return LOOKUP_OK;
    snprintf(i->lookup.why, sizeof i->lookup.why, "an ACL entry is not valid: %s", fault.what);
    return LOOKUP_BAD_ROW;
}

/* A client without an ACL, such as a former superuser, gets an empty one, so that no_match applies to it. */
struct acl *source_rights_narrow(struct acl *current, const struct source_rights *rights)
{
    struct acl_lines lines = {0};
    struct acl_fault fault;
    acl_lines_put(&lines, "");
    const bool is_changed =
        rights->lines.p && !own_acl_is_whole(current) &&
        (acl_lines_narrow(acl_text(current), bytes_str(rights->lines.p), &lines) || !current);
    struct acl *narrowed = is_changed ? acl_parse_own(bytes_str(lines.p), false, &fault) : NULL;
    free(lines.p);
    return narrowed ? narrowed : acl_ref(current);
}

void inquiry_log(const struct inquiry *i)
{
    const uint64_t now_ms = mono_ms();
    char name[LOG_ESCAPED_MAX], why[LOG_ESCAPED_MAX];
    if (now_ms < __atomic_load_n(&i->set->log_after_ms, __ATOMIC_RELAXED))
        return;
    __atomic_store_n(&i->set->log_after_ms, now_ms + 1000, __ATOMIC_RELAXED);
    LOG(i->set->log, LOG_WARNING, "auth source refuses source=%s username=\"%s\" reason=\"%s\"",
        i->set->confs.v[i->at].name, log_escape(name, jwt_name_shown(i->lookup.login.v[LOGIN_USERNAME])),
        log_escape(why, bytes_str(i->lookup.why)));
}

/* Asks the source i->at only for the sake of what the callbacks are told. */
static enum lookup_result question_ask(struct inquiry *i, enum source_question question, struct login login)
{
    struct lookup *l = lookup_at(i, i->at, question);
    struct source_user user = {0};
    struct acl_lines lines = {0};
    l->login = login;
    const enum lookup_result result = question == SOURCE_ASKS_USER ? inquiry_user_at(i, i->at, &user)
                                      : question == SOURCE_ASKS_ACL
                                          ? dialect_acl(l, &lines)
                                          : dialect_superuser(l, &user.is_superuser);
    source_user_fini(&user);
    free(lines.p);
    return result;
}

/* ---- queries for other nodes ---------------------------------------------------------------------- */

struct relayed_inquiry {
    struct inquiry inquiry;
    const json_t *request;
    json_t *answer;
};

static void on_relayed_query(struct inquiry *i, const struct query *q, enum lookup_result result,
                             const struct rows *rows, uint64_t took_ms)
{
    struct relayed_inquiry *r = container_of(i, struct relayed_inquiry, inquiry);
    (void)took_ms;
    if (result == LOOKUP_OK && !r->answer && relay_request_is_for(r->request, q))
        r->answer = relay_answer_of(rows);
}

json_t *source_set_serve(struct source_set *set, const json_t *request)
{
    const uint32_t at = source_set_find(set, option_text(request, RELAY_KEY, ""));
    struct relayed_inquiry r = {
        .inquiry = {.set = set, .cache = SOURCE_CACHE_WRITE, .on_query = on_relayed_query, .at = at},
        .request = request};
    enum source_question question;
    struct login login;
    if (at != SOURCES_MAX && relay_request_read(request, &question, &login))
        question_ask(&r.inquiry, question, login);
    return r.answer;
}

/* ---- unusable rows -------------------------------------------------------------------------------- */

static bool on_recheck(void *inquiry, const struct unusable_row *row)
{
    return question_ask(inquiry, row->question, row->login) != LOOKUP_UNAVAILABLE;
}

void source_set_recheck(struct source_set *set)
{
    for (uint32_t at = 0; at < set->confs.n; at++)
        unusable_rows_recheck(set->unusable[at], mono_ms(), on_recheck,
                              &(struct inquiry){.set = set, .cache = SOURCE_CACHE_WRITE, .at = at});
}

void source_set_row_show(const struct source_set *set, uint32_t at, json_t *element)
{
    char text[UNUSABLE_ROW_TEXT_N];
    if (!unusable_rows_describe(set->unusable[at], text))
        return;
    json_object_set_new(element, "unusable_row", json_string(text));
    if (strcmp(option_text(element, "status", ""), "ok") == 0)
        json_object_set_new(element, "status", json_string("unusable_row"));
}
