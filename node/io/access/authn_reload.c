/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/access/authn_i.h"
#include "node/io/access/authn_jwt.h"
#include "node/io/access/authn_review.h"
#include "node/io/access/jwks.h"
#include "node/io/access/remember.h"
#include "proto/base/textfile.h"
#include "proto/base/check.h"

/* The admin thread's part of authn.h: reloads, and the conditions of alarms. */

bool authn_is_server_down(struct authn *a)
{
    return hook_pools_is_down(&a->http);
}

bool authn_server_has_fault(struct authn *a, char why[HOOK_FAULT_N])
{
    return hook_pools_has_fault(&a->http, why);
}

bool authn_is_jwks_failing(struct authn *a)
{
    return jwks_is_failing(a->jwks);
}

bool authn_lacks_jwks(struct authn *a)
{
    const struct authn_jwt_conf *c = &a->conf.jwt;
    const char *const others[] = {c->secret, c->secret_file, c->public_key, c->public_key_file, c->jwks_file};
    for (size_t i = 0; i < array_len(others); i++)
        if (others[i] && *others[i])
            return false;
    const bool has_none = !jwt_keys_count(jwks_lock(a->jwks));
    jwks_unlock(a->jwks);
    return has_none && jwks_is_failing(a->jwks);
}

bool authn_admits_strangers(const struct authn *a)
{
    return authn_jwt_admits_strangers(&a->conf.jwt);
}

bool authn_is_stale(struct authn *a)
{
    pthread_mutex_lock(&a->lock);
    bool is_stale = a->is_stale;
    pthread_mutex_unlock(&a->lock);
    return is_stale;
}

enum err authn_read(struct authn *a, const struct authn_conf *conf, struct authn_files **out,
                    struct file_fault *fault)
{
    enum err e = authn_files_read(out, conf, fault);
    const char *lost = e == OK ? authn_files_lost(a->files, *out) : NULL;
    if (lost) {
        file_fault_set(fault, lost, 0,
                       "is empty, and had users: is it whole? If nobody is to log in, a line with # says so");
        LOG(a->conf.log, LOG_ERROR, "auth password file empty file=\"%s\" users_before=%u", lost,
            authn_files_count(a->files, NULL));
        authn_files_free(*out);
        *out = NULL;
        e = ERR_INVALID;
    }
    if (e != OK)
        LOG(a->conf.log, LOG_ERROR, "auth not reloaded: what was read before stays in force");
    pthread_mutex_lock(&a->lock);
    a->is_stale = e != OK;
    pthread_mutex_unlock(&a->lock);
    return e;
}

enum err authn_salvage(struct authn *a, const struct authn_conf *conf, struct authn_files **out,
                       struct file_fault *fault)
{
    const enum err e = authn_files_salvage(out, a->files, conf, fault);
    pthread_mutex_lock(&a->lock);
    /* The failed reload may have named another file, which is the broken one. */
    a->is_stale |= e != OK || (*out)->has_broken_file;
    pthread_mutex_unlock(&a->lock);
    return e;
}

static bool names_are_equal(const char *const *a, const char *const *b, size_t n)
{
    while (n && strcmp(a[n - 1], b[n - 1]) == 0)
        n--;
    return n == 0;
}

struct authn_files *authn_keep(struct authn *a, const struct authn_conf *conf)
{
    const struct authn_conf *old = &a->conf;
    const bool has_same_files =
        old->password_files_n == conf->password_files_n && old->own_files_n == conf->own_files_n &&
        names_are_equal(old->password_files, conf->password_files, conf->password_files_n) &&
        names_are_equal(old->own_files, conf->own_files, conf->own_files_n) &&
        strcmp(old->jwt.secret_file, conf->jwt.secret_file) == 0 &&
        strcmp(old->jwt.public_key_file, conf->jwt.public_key_file) == 0 &&
        strcmp(old->jwt.jwks_file, conf->jwt.jwks_file) == 0;
    return has_same_files ? authn_files_share(a->files, conf) : NULL;
}

void authn_set(struct authn *a, const struct authn_conf *conf, struct authn_files *files)
{
    jwks_set(a->jwks, &conf->jwt);
    authn_review_files_note(a, a->files, files);
    __atomic_store_n(&a->password_change, conf->password_change, __ATOMIC_RELAXED);
    pthread_mutex_lock(&a->lock);
    struct authn_files *old = a->files;
    a->files = files;
    a->changes.users++;
    pthread_mutex_unlock(&a->lock);
    a->conf = *conf;
    remember_reset(a->remember);
    authn_files_unref(a, old);
}

enum err authn_reload(struct authn *a, struct file_fault *fault)
{
    struct authn_conf same = a->conf;
    struct authn_files *fresh;
    enum err e = authn_read(a, &same, &fresh, fault);
    if (e == OK)
        authn_set(a, &same, fresh);
    return e;
}
