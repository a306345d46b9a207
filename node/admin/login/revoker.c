/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/login/revoker.h"

#include "node/admin/api_parts.h"
#include "node/admin/login/revocations.h"
#include "node/admin/login/logins.h"
#include "node/file/file_replace.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <event2/event.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct revoker {
    struct api *api;
    struct revocations *revocations;
    json_t *admitted; /* see scopes_admitted(); NULL: unknown, as at the first start */
    json_t *untold;   /* items for the other nodes */
    /* Sends them in a later turn: a merge of the shared tables may revoke, and must not send. */
    struct event *tell;
    char path[PATH_MAX];
};

/* ---- the file ---- */

static void revoker_load(struct revoker *r)
{
    json_t *file = json_load_file(r->path, 0, NULL);
    const json_t *items = json_object_get(file, "items");
    const int64_t now_ms = (int64_t)wall_ms(), at_ms = json_int(file, "at", now_ms);
    const int64_t down_ms = at_ms > 0 && at_ms < now_ms ? now_ms - at_ms : 0;
    for (size_t i = 0; i < json_array_size(items); i++) {
        json_t *item = json_array_get(items, i), *record = json_object_get(item, "record");
        const int64_t age_ms = json_int(record, "age", TOKEN_LIFE_MS);
        if (age_ms >= TOKEN_LIFE_MS)
            continue;
        json_put(record, "age", json_integer(age_ms + down_ms));
        revocation_merge(r->revocations, item, mono_ms());
    }
    r->admitted = json_incref(json_object_get(file, "admitted"));
    json_decref(file);
}

/* Waits for the disk: revocations are rare, and must be stored before a reload answers. */
static void revoker_save(const struct revoker *r)
{
    json_t *items = json_array();
    size_t n;
    revoker_items(r, items);
    json_t *file =
        json_pack("{so sO* so}", "at", json_of_u64(wall_ms()), "admitted", r->admitted, "items", items);
    char *text = json_text(file, &n);
    if (!file_replace(r->path, bytes_of(text, n), 0600))
        LOG(r->api->env->conf.log, LOG_ERROR, "api revocations not stored path=\"%s\" system=\"%s\"", r->path,
            strerror(errno));
    free(text);
    json_decref(file);
}

/* ---- ending logins ---- */

static void untold_send(struct revoker *r)
{
    json_t *items = r->untold;
    r->untold = json_array();
    replica_tell_all(r->api->replica, items, NULL, NULL);
}

static void on_untold(evutil_socket_t fd, short what, void *arg)
{
    struct revoker *r = arg;
    (void)fd, (void)what;
    if (json_array_size(r->untold))
        untold_send(r);
}

/* Each login also ends as by a logout, which earlier releases understand. */
static void covered_logins_end(struct revoker *r)
{
    struct tokens *tokens = r->api->tokens;
    const uint64_t now_ms = mono_ms();
    const size_t before = json_array_size(r->untold);
    for (uint32_t i = tokens_count(tokens, now_ms); i-- > 0;) {
        const struct token_view login = token_at(tokens, i, now_ms);
        if (revocations_cover(r->revocations, &login, now_ms))
            json_push(r->untold, token_end_at(tokens, i, now_ms));
    }
    if (json_array_size(r->untold) != before)
        logins_write(r->api->logins, NULL, NULL);
    if (json_array_size(r->untold))
        event_active(r->tell, EV_TIMEOUT, 0);
}

int64_t revoker_login_stamp(const struct revoker *r)
{
    return revocations_next_stamp(r->revocations, (int64_t)wall_ms());
}

/* Returns a stamp that also follows all known logins. */
static int64_t revocation_stamp(const struct revoker *r)
{
    const uint64_t now_ms = mono_ms();
    int64_t stamp = revoker_login_stamp(r);
    for (uint32_t i = tokens_count(r->api->tokens, now_ms); i-- > 0;) {
        const int64_t other = token_at(r->api->tokens, i, now_ms).stamp;
        stamp = other >= stamp ? other + 1 : stamp;
    }
    return stamp;
}

static void scope_revoke(struct revoker *r, const char *scope, int64_t stamp)
{
    char text[LOG_ESCAPED_MAX];
    json_t *item = revocation_item(scope, stamp, 0);
    revocation_merge(r->revocations, item, mono_ms());
    json_push(r->untold, item);
    LOG(r->api->env->conf.log, LOG_NOTICE, "api logins ended scope=\"%s\"",
        log_escape(text, bytes_str(scope)));
}

void revoker_end_user(struct revoker *r, const char *user)
{
    char scope[SCOPE_TEXT_N];
    scope_revoke(r, scope_of_user(scope, user), revocation_stamp(r));
    revoker_save(r);
    covered_logins_end(r);
    untold_send(r);
}

/* A scope that this node has never admitted is left alone: another node may have got it first. */
void revoker_follow_settings(struct revoker *r)
{
    json_t *before = r->admitted, *value;
    const int64_t stamp = revocation_stamp(r);
    const char *scope;
    r->admitted = scopes_admitted(&r->api->env->conf.sso);
    json_object_foreach (before, scope, value)
        if (!json_object_get(r->admitted, scope))
            scope_revoke(r, scope, stamp);
    if (!json_equal(before, r->admitted))
        revoker_save(r);
    covered_logins_end(r);
    json_decref(before);
}

/* ---- the shared table ---- */

void revoker_items(const struct revoker *r, json_t *out)
{
    revocations_items(r->revocations, mono_ms(), out);
}

void revoker_merge(struct revoker *r, const json_t *items)
{
    bool has_news = false;
    for (size_t i = 0; i < json_array_size(items); i++)
        has_news |= revocation_merge(r->revocations, json_array_get(items, i), mono_ms());
    if (has_news)
        revoker_save(r);
    covered_logins_end(r);
}

/* ---- life ---- */

struct revoker *revoker_new(struct api *api)
{
    struct revoker *r = mem_zalloc(sizeof *r);
    r->api = api;
    r->revocations = revocations_new();
    r->untold = json_array();
    r->tell = evtimer_new(api->env->base, on_untold, r);
    CHECK(r->tell);
    snprintf(r->path, sizeof r->path, "%s/revocations", api->env->conf.data_dir);
    revoker_load(r);
    if (!api->env->conf.is_conf_stale) /* else a reload follows at once */
        revoker_follow_settings(r);
    return r;
}

void revoker_free(struct revoker *r)
{
    event_free(r->tell);
    revocations_free(r->revocations);
    json_decref(r->admitted);
    json_decref(r->untold);
    free(r);
}
