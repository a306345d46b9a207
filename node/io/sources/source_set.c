/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/sources/source_set.h"

#include "node/auth/jwt.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>

static void on_set_stop(void *ctx)
{
    const struct source_set *set = ctx;
    for (uint32_t i = 0; i < set->confs.n; i++)
        source_stop(set->sources[i]);
}

static void on_set_free(void *ctx)
{
    struct source_set *set = ctx;
    for (uint32_t i = 0; i < set->confs.n; i++)
        source_free(set->sources[i]);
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
    for (uint32_t i = 0; i < set->confs.n; i++) {
        const struct source_conf *c = &set->confs.v[i];
        set->sources[i] = source_new(c, conf->allows_link_local, conf->log);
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

static enum lookup_result on_fetch(struct lookup *l, const struct query *q, struct rows *out)
{
    struct inquiry *i = container_of(l, struct inquiry, lookup);
    const uint64_t began_ms = mono_ms();
    const enum lookup_result result = source_fetch(i->set->sources[i->at], l, q, i->cache, out);
    if (i->on_query)
        i->on_query(i, q, result, out, mono_ms() - began_ms);
    return result;
}

static struct lookup *lookup_at(struct inquiry *i, uint32_t at)
{
    i->at = at;
    i->lookup.dialect = &i->set->confs.v[at].dialect;
    i->lookup.fetch = on_fetch;
    return &i->lookup;
}

/* A name that cannot be in its column is the name of no user. */
enum lookup_result inquiry_user_at(struct inquiry *i, uint32_t at, struct source_user *out)
{
    const enum lookup_result result = dialect_user(lookup_at(i, at), out);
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

/* Adds the ACLs that stand before the file, or those that stand behind it. */
static enum lookup_result acls_add(struct inquiry *i, uint32_t home, bool is_after_file,
                                   struct acl_lines *out)
{
    enum lookup_result result = LOOKUP_OK;
    for (uint32_t at = 0; result == LOOKUP_OK && at < i->set->confs.n; at++) {
        const struct source_conf *c = &i->set->confs.v[at];
        if (!c->has_acl || c->is_after_file != is_after_file || (c->has_users && at != home))
            continue;
        acl_lines_put(out, is_after_file ? "after_file\nsource " : "source ");
        acl_lines_put(out, c->name);
        acl_lines_put(out, "\n");
        result = dialect_acl(lookup_at(i, at), out);
    }
    return result;
}

enum lookup_result inquiry_rights(struct inquiry *i, uint32_t home, struct source_rights *rights)
{
    enum lookup_result result = LOOKUP_OK;
    if (home != SOURCES_MAX && !rights->is_superuser)
        result = dialect_superuser(lookup_at(i, home), &rights->is_superuser);
    if (result != LOOKUP_OK || rights->is_superuser)
        return result;
    result = acls_add(i, home, false, &rights->lines);
    return result == LOOKUP_OK ? acls_add(i, home, true, &rights->lines) : result;
}

/* An ACL without entries is not the same as none: with it, authorization.no_match applies. */
enum lookup_result inquiry_acl_make(struct inquiry *i, struct acl *of_token,
                                    const struct source_rights *rights, struct acl **out)
{
    if (!rights->lines.p || (of_token && acl_decides(of_token, acl_rules(of_token)))) {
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
