/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/access/authn_files.h"

#include "node/io/access/authn_jwt.h"
#include "node/file/filetext.h"
#include "proto/base/mem.h"
#include "proto/base/textfile.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { JWT_FILE_BYTES_MAX = 4 << 20 };

/* An unknown user is to take as long as a wrong password: his is compared with this. */
static enum err dummy_make(struct authn_users *u)
{
    uint8_t nobody[32];
    if (u->users.n) {
        snprintf(u->dummy, sizeof u->dummy, "%s", u->users.v[0].hash);
        return OK;
    }
    randombytes_buf(nobody, sizeof nobody);
    return crypto_pwhash_str(u->dummy, (const char *)nobody, sizeof nobody,
                             crypto_pwhash_OPSLIMIT_INTERACTIVE, crypto_pwhash_MEMLIMIT_INTERACTIVE) == 0
               ? OK
               : ERR_NOMEM;
}

static enum err users_read(struct authn_users *u, struct log_sink *log, struct file_fault *told)
{
    struct filetext t;
    struct users_fault fault;
    enum err e = filetext_read(&t, u->path, USERS_FILE_BYTES_MAX);
    if (e != OK) {
        LOG(log, LOG_ERROR, "auth password file not usable file=\"%s\" error=\"%s\"", u->path,
            filetext_why(e));
        file_fault_set(told, u->path, 0, filetext_why(e));
        return ERR_INVALID;
    }
    bool ok = users_parse(&u->users, bytes_of(t.p, t.n), &fault);
    if (!ok)
        file_fault_set(told, u->path, fault.line, fault.what);
    if (!ok)
        LOG(log, LOG_ERROR, "auth password file wrong at=\"%s:%u\" what=\"%s\"", u->path, fault.line,
            fault.what);
    if (ok && t.is_public)
        LOG(log, LOG_WARNING, "auth password file can be read by everybody file=\"%s\"", u->path);
    if (ok && u->users.is_blank)
        file_fault_set(told, u->path, 0, "is empty: nobody can log in with a password");
    filetext_fini(&t);
    return ok ? dummy_make(u) : ERR_INVALID;
}

/* A verifier that is invented must not tell in which of the files a name does not stand. */
static void scram_kinds_join(struct authn_users *files, uint32_t files_n)
{
    struct scram_kinds all = {0};
    struct scram_verifier v;
    for (uint32_t i = 0; files_n > 1 && i < files_n; i++)
        for (uint32_t n = 0; n < files[i].users.n; n++)
            if (scram_verifier_parse(&v, files[i].users.v[n].hash))
                scram_kinds_add(&all, &v);
    for (uint32_t i = 0; files_n > 1 && i < files_n; i++)
        files[i].users.scram_kinds = all;
}

/* New users wait for a whole reload, because the file that is to restrict them may be the broken one. Returns
 * true if a user of `before` is gone, or has another hash. */
static bool new_users_drop(struct authn_users *u, const struct authn_users *before,
                           const struct authn_files *old)
{
    uint32_t n = 0, unchanged = 0;
    for (const struct user *user = u->users.v; user < u->users.v + u->users.n; user++) {
        const struct authn_users *file = authn_files_users(old, u->listener ? u->listener : "", user->name);
        const struct user *same = users_find(&before->users, user->name);
        unchanged += same && strcmp(same->hash, user->hash) == 0;
        if (same || (file && users_find(&file->users, user->name)))
            u->users.v[n++] = *user;
    }
    u->users.n = n;
    return unchanged < before->users.n;
}

/* `read` is the result of users_read(). A listener whose own file was never usable gets no users. */
static enum err users_salvage(struct authn_files *f, struct authn_users *u, const struct authn_files *old,
                              enum err read)
{
    const struct authn_users *before = NULL;
    for (uint32_t i = 0; !before && i < old->users_n; i++)
        before = strcmp(old->users[i].path, u->path) == 0 ? &old->users[i] : NULL;
    if (read == OK && !(before && before->users.n && u->users.is_blank)) {
        f->has_withdrawals |= before && new_users_drop(u, before, old);
        return OK;
    }
    f->has_broken_file = true;
    users_fini(&u->users);
    if (before)
        u->users = users_copy(&before->users);
    else if (!u->listener || !users_parse(&u->users, bytes_str(""), &(struct users_fault){0}))
        return read;
    return dummy_make(u);
}

static enum err all_users_read(struct authn_files *f, const struct authn_files *old,
                               const struct authn_conf *conf, struct file_fault *told)
{
    uint32_t node_n = (uint32_t)conf->password_files_n, n = node_n + (uint32_t)conf->own_files_n / 2;
    f->users = mem_zalloc((n + 1) * sizeof *f->users);
    while (f->users_n < n) {
        uint32_t at = f->users_n++, own = 2 * (at - node_n);
        struct authn_users *u = &f->users[at];
        u->path = mem_text(at < node_n ? conf->password_files[at] : conf->own_files[own + 1]);
        u->listener = at < node_n ? NULL : mem_text(conf->own_files[own]);
        enum err e = users_read(u, conf->log, told);
        if (old)
            e = users_salvage(f, u, old, e);
        if (e != OK)
            return e;
    }
    scram_kinds_join(f->users, node_n);
    return OK;
}

const struct authn_users *authn_files_users(const struct authn_files *f, const char *listener,
                                            struct bytes name)
{
    const struct authn_users *first = NULL;
    bool has_own = false;
    for (uint32_t i = 0; i < f->users_n; i++)
        has_own |= f->users[i].listener && strcmp(f->users[i].listener, listener) == 0;
    for (uint32_t i = 0; i < f->users_n; i++) {
        const struct authn_users *u = &f->users[i];
        if (has_own ? !u->listener || strcmp(u->listener, listener) != 0 : u->listener != NULL)
            continue;
        if (name.p && users_find(&u->users, name))
            return u;
        if (!first || !first->users.n)
            first = u;
    }
    return first;
}

uint32_t authn_files_count(const struct authn_files *f, const char *path)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < f->users_n; i++)
        n += !path || strcmp(f->users[i].path, path) == 0 ? f->users[i].users.n : 0;
    return n;
}

const char *authn_files_lost(const struct authn_files *old, const struct authn_files *fresh)
{
    bool has_lost_all = !authn_files_count(fresh, NULL) && authn_files_count(old, NULL);
    for (uint32_t i = 0; i < fresh->users_n; i++)
        if (fresh->users[i].users.is_blank && (has_lost_all || authn_files_count(old, fresh->users[i].path)))
            return fresh->users[i].path;
    return NULL;
}

/* The secret is all of the file but for the newline that editors put at the end. */
static struct jwt_keys *jwt_secret_make(struct bytes text, const char **why)
{
    while (text.n && (text.p[text.n - 1] == '\n' || text.p[text.n - 1] == '\r'))
        text.n--;
    return jwt_keys_of_secret(text, why);
}

static void key_text_keep(struct authn_files *f, const void *text, size_t n)
{
    f->key_text = mem_dup(text, n);
    f->key_text_n = n;
}

static enum err jwt_file_read(struct authn_files *f, const struct authn_files *old,
                              const struct authn_conf *conf, const char *path,
                              struct jwt_keys *(*make)(struct bytes text, const char **why),
                              struct file_fault *told)
{
    struct filetext t;
    const char *why = NULL;
    if (!*path)
        return OK;
    enum err e = filetext_read(&t, path, JWT_FILE_BYTES_MAX);
    if (e == OK)
        f->jwt_keys = make(bytes_of((const uint8_t *)t.p, t.n), &why);
    if (e != OK)
        why = filetext_why(e);
    if (why)
        file_fault_set(told, path, 0, why);
    if (why)
        LOG(conf->log, LOG_ERROR, "auth jwt file not usable file=\"%s\" error=\"%s\"", path, why);
    else if (t.is_public && make == jwt_secret_make)
        LOG(conf->log, LOG_WARNING, "auth jwt secret can be read by everybody file=\"%s\"", path);
    if (f->jwt_keys && *jwt_keys_skipped(f->jwt_keys)) {
        LOG(conf->log, LOG_WARNING, "auth jwt key left out file=\"%s\" why=\"%s\"", path,
            jwt_keys_skipped(f->jwt_keys));
        file_fault_set(told, path, 0, jwt_keys_skipped(f->jwt_keys));
    }
    const struct bytes kept = old ? bytes_of(old->key_text, old->key_text_n) : bytes_of(NULL, 0);
    if (f->jwt_keys) {
        f->has_withdrawals |= !bytes_eq(kept, bytes_of(t.p, t.n));
        key_text_keep(f, t.p, t.n);
    } else if (kept.n) {
        f->has_broken_file = true;
        f->jwt_keys = make(kept, &why);
        key_text_keep(f, kept.p, kept.n);
    }
    filetext_fini(&t);
    return f->jwt_keys ? OK : ERR_INVALID;
}

struct jwt_keys *authn_jwt_keys_of_text(const struct authn_jwt_conf *conf, const char **why)
{
    *why = NULL;
    if (conf->secret && *conf->secret)
        return jwt_keys_of_secret(bytes_str(conf->secret), why);
    return conf->public_key && *conf->public_key ? jwt_keys_of_pem(bytes_str(conf->public_key), why) : NULL;
}

static enum err jwt_read(struct authn_files *f, const struct authn_files *old, const struct authn_conf *conf,
                         struct file_fault *told)
{
    const char *why;
    if ((f->jwt_keys = authn_jwt_keys_of_text(&conf->jwt, &why)))
        return OK;
    if (why) {
        file_fault_set(told, "authentication.jwt", 0, why);
        return ERR_INVALID;
    }
    enum err e = jwt_file_read(f, old, conf, conf->jwt.secret_file, jwt_secret_make, told);
    if (e == OK)
        e = jwt_file_read(f, old, conf, conf->jwt.public_key_file, jwt_keys_of_pem, told);
    return e == OK ? jwt_file_read(f, old, conf, conf->jwt.jwks_file, jwt_keys_of_jwks, told) : e;
}

static struct authn_files *authn_files_new(const struct authn_conf *conf)
{
    struct authn_files *f = mem_zalloc(sizeof *f);
    f->refs = 1;
    f->has_jwks_url = conf->jwt.jwks_url && *conf->jwt.jwks_url;
    authn_jwt_conf_copy(&f->jwt, &conf->jwt);
    return f;
}

struct authn_files *authn_files_share(struct authn_files *old, const struct authn_conf *conf)
{
    const char *why;
    struct jwt_keys *keys = authn_jwt_keys_of_text(&conf->jwt, &why);
    if (!keys && why)
        return NULL;
    const bool has_key_file = *conf->jwt.secret_file || *conf->jwt.public_key_file || *conf->jwt.jwks_file;
    struct authn_files *f = authn_files_new(conf);
    f->base = old->base ? old->base : old;
    __atomic_add_fetch(&f->base->sharers, 1, __ATOMIC_RELAXED);
    f->users = old->users;
    f->users_n = old->users_n;
    f->jwt_keys = !keys && has_key_file ? f->base->jwt_keys : keys;
    return f;
}

enum err authn_files_salvage(struct authn_files **out, const struct authn_files *old,
                             const struct authn_conf *conf, struct file_fault *fault)
{
    struct authn_files *f = authn_files_new(conf);
    enum err e = all_users_read(f, old, conf, fault);
    if (e == OK)
        e = jwt_read(f, old, conf, fault);
    if (e != OK) {
        authn_files_free(f);
        return e;
    }
    for (uint32_t i = 0; i < f->users_n; i++)
        LOG(conf->log, LOG_NOTICE, "auth password file read file=\"%s\" users=%u", f->users[i].path,
            f->users[i].users.n);
    *out = f;
    return OK;
}

enum err authn_files_read(struct authn_files **out, const struct authn_conf *conf, struct file_fault *fault)
{
    return authn_files_salvage(out, NULL, conf, fault);
}

bool authn_files_judge(const struct authn_conf *conf, struct file_fault *fault)
{
    struct authn_conf quiet = *conf;
    struct authn_files *f;
    quiet.log = NULL;
    if (authn_files_read(&f, &quiet, fault) != OK)
        return false;
    authn_files_free(f);
    return true;
}

static void base_release(struct authn_files *f)
{
    if (__atomic_fetch_sub(&f->sharers, 1, __ATOMIC_ACQ_REL))
        return;
    for (uint32_t i = 0; i < f->users_n; i++) {
        users_fini(&f->users[i].users);
        free(f->users[i].path);
        free(f->users[i].listener);
    }
    free(f->users);
    if (f->key_text)
        sodium_memzero(f->key_text, f->key_text_n);
    free(f->key_text);
    jwt_keys_free(f->jwt_keys);
    authn_jwt_conf_fini(&f->jwt);
    free(f);
}

void authn_files_free(struct authn_files *f)
{
    struct authn_files *base = f->base ? f->base : f;
    if (f != base) {
        if (f->jwt_keys != base->jwt_keys)
            jwt_keys_free(f->jwt_keys);
        authn_jwt_conf_fini(&f->jwt);
        free(f);
    }
    base_release(base);
}
