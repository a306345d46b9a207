/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/tls/certs.h"

#include "node/io/tls/certs_i.h"
#include "proto/base/mem.h"
#include "proto/base/textfile.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

/* ---- dates ----------------------------------------------------------------------------------------- */

static const char *date_text(const ASN1_TIME *t, char out[40])
{
    struct tm tm;

    if (!ASN1_TIME_to_tm(t, &tm) || !strftime(out, 40, "%Y-%m-%d %H:%M UTC", &tm))
        snprintf(out, 40, "an unknown time");
    return out;
}

static bool is_out_of_date(const SSL_CTX *ctx, const char *file, struct file_fault *fault)
{
    const X509 *x = SSL_CTX_get0_certificate(ctx);
    char date[40], what[100];

    if (!x)
        return false;
    if (X509_cmp_current_time(X509_get0_notAfter(x)) < 0)
        snprintf(what, sizeof what, "the certificate has expired at %s",
                 date_text(X509_get0_notAfter(x), date));
    else if (X509_cmp_current_time(X509_get0_notBefore(x)) > 0)
        snprintf(what, sizeof what, "the certificate is not valid before %s",
                 date_text(X509_get0_notBefore(x), date));
    else
        return false;
    file_fault_set(fault, is_set(file) ? file : "cert", 0, what);
    return true;
}

/* Clients refuse what is out of date, so it does not replace what they take. A text may be a cluster setting
 * that a node gets late, and must not fail its whole reload. */
static bool is_worse(const struct certs *c, const struct io_tls_conf *conf, const SSL_CTX *fresh,
                     struct file_fault *fault)
{
    struct file_fault ignored;

    if (is_set(conf->cert) || !is_out_of_date(fresh, conf->certfile, fault) ||
        is_out_of_date(c->ctx, "", &ignored))
        return false;
    LOG(c->log, LOG_ERROR, "tls certificate_out_of_date listener=%s error=\"%s\"", c->listener, fault->text);
    return true;
}

enum certs_verdict certs_judge(const struct io_tls_conf *conf, struct file_fault *fault)
{
    struct certs c = {.listener = "-", .conf = conf, .fault = fault};
    SSL_CTX *ctx;

    ctx = certs_ctx_new(&c);
    if (!ctx)
        return CERTS_UNUSABLE;
    bool is_old = is_out_of_date(ctx, conf->certfile, fault);
    SSL_CTX_free(ctx);
    return is_old ? CERTS_OUT_OF_DATE : CERTS_GOOD;
}

bool certs_is_out_of_date(struct certs *c, struct file_fault *fault)
{
    pthread_mutex_lock(&c->lock);
    bool is_old = is_out_of_date(c->ctx, c->conf->certfile, fault);
    pthread_mutex_unlock(&c->lock);
    return is_old;
}

/* ---- files ----------------------------------------------------------------------------------------- */

static void mark(const char *file, struct file_mark *m)
{
    struct stat st;

    *m = (struct file_mark){0};
    /* stat() follows links: secrets that are mounted change by a link that points elsewhere. */
    if (is_set(file) && stat(file, &st) == 0)
        *m = (struct file_mark){st.st_dev, st.st_ino, st.st_size, st.st_mtim};
}

static void marks_read(const struct certs *c, struct file_mark marks[FILES])
{
    mark(c->conf->certfile, &marks[0]);
    mark(c->conf->keyfile, &marks[1]);
    mark(c->conf->cafile, &marks[2]);
    mark(c->conf->crlfile, &marks[3]);
    mark(c->conf->pskfile, &marks[4]);
}

static bool mark_eq(const struct file_mark *a, const struct file_mark *b)
{
    return a->dev == b->dev && a->ino == b->ino && a->size == b->size && a->mtime.tv_sec == b->mtime.tv_sec &&
           a->mtime.tv_nsec == b->mtime.tv_nsec;
}

/* Takes note of the files as they are now; true when they differ from the last time. */
static bool marks_update(struct certs *c)
{
    struct file_mark now[FILES];
    bool changed = false;

    marks_read(c, now);
    for (int i = 0; i < FILES; i++)
        changed |= !mark_eq(&now[i], &c->marks[i]);
    memcpy(c->marks, now, sizeof now);
    return changed;
}

/* ---- life ------------------------------------------------------------------------------------------ */

enum err certs_new(struct certs **out, const char *listener, const struct io_tls_conf *conf,
                   struct log_sink *log)
{
    struct certs *c = mem_zalloc(sizeof *c);
    struct file_fault fault;

    c->listener = listener;
    c->conf = conf;
    c->log = log;
    pthread_mutex_init(&c->lock, NULL);
    marks_read(c, c->marks);
    c->ctx = certs_ctx_new(c);
    if (!c->ctx) {
        certs_free(c);
        return ERR_INVALID;
    }
    if (is_out_of_date(c->ctx, conf->certfile, &fault))
        LOG(log, LOG_WARNING, "tls certificate_out_of_date listener=%s error=\"%s\"", listener, fault.text);
    *out = c;
    return OK;
}

void certs_free(struct certs *c)
{
    if (!c)
        return;
    SSL_CTX_free(c->ctx);
    pthread_mutex_destroy(&c->lock);
    free(c);
}

SSL_CTX *certs_ref(struct certs *c, struct io_cert_names *names)
{
    SSL_CTX *ctx;

    pthread_mutex_lock(&c->lock);
    ctx = c->ctx;
    *names = c->conf->names;
    SSL_CTX_up_ref(ctx);
    pthread_mutex_unlock(&c->lock);
    return ctx;
}

SSL_CTX *certs_try(struct certs *c, const struct io_tls_conf *conf, struct file_fault *fault)
{
    struct certs other = {.listener = c->listener, .conf = conf, .log = c->log, .fault = fault};
    SSL_CTX *fresh = certs_ctx_new(&other);

    if (!fresh)
        return NULL;
    pthread_mutex_lock(&c->lock); /* certs_check() may replace what it is held against */
    bool is_refused = is_worse(c, conf, fresh, fault);
    pthread_mutex_unlock(&c->lock);
    if (!is_refused)
        return fresh;
    SSL_CTX_free(fresh);
    return NULL;
}

void certs_set(struct certs *c, const struct io_tls_conf *conf, SSL_CTX *ctx)
{
    SSL_CTX *old = NULL;

    pthread_mutex_lock(&c->lock);
    const bool has_new_text = !ctx && !bytes_eq(bytes_str(c->conf->cert), bytes_str(conf->cert));
    c->is_stale |= has_new_text;
    c->conf = conf;
    if (ctx) {
        old = c->ctx;
        c->ctx = ctx;
        c->is_stale = false;
        marks_read(c, c->marks);
    }
    pthread_mutex_unlock(&c->lock);
    SSL_CTX_free(old);
    if (has_new_text)
        certs_check(c);
}

/* A refusal may end without a change of the files: a certificate becomes valid, or a key readable. So refused
 * files are tried at each check, and only the first refusal is logged. */
void certs_check(struct certs *c)
{
    SSL_CTX *fresh, *old = NULL;
    struct file_fault fault;

    pthread_mutex_lock(&c->lock);
    const bool has_changed = marks_update(c);
    if (has_changed || c->is_stale) {
        const struct certs trial = {
            .listener = c->listener, .log = has_changed ? c->log : NULL, .conf = c->conf, .ctx = c->ctx};
        fresh = certs_ctx_new(&trial);
        if (fresh && is_worse(&trial, c->conf, fresh, &fault)) {
            SSL_CTX_free(fresh);
            fresh = NULL;
        }
        c->is_stale = !fresh;
        if (fresh) {
            old = c->ctx;
            c->ctx = fresh;
            LOG(c->log, LOG_NOTICE, "tls certificate_loaded listener=%s file=%s", c->listener,
                c->conf->certfile);
        } else {
            LOG(trial.log, LOG_ERROR, "tls certificate_kept listener=%s file=%s", c->listener,
                c->conf->certfile);
        }
    }
    pthread_mutex_unlock(&c->lock);
    SSL_CTX_free(old);
}

bool certs_is_stale(struct certs *c)
{
    pthread_mutex_lock(&c->lock);
    bool is_stale = c->is_stale;
    pthread_mutex_unlock(&c->lock);
    return is_stale;
}
