/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_CERTS_I_H
#define COVEY_IO_CERTS_I_H

/* The state that certs.c and certs_context.c share. */

#include "node/io/tls/certs.h"

#include <pthread.h>
#include <sys/stat.h>

enum { FILES = 5 };

/* What tells that a file is another one than before. */
struct file_mark {
    dev_t dev;
    ino_t ino;
    off_t size;
    struct timespec mtime;
};

struct certs {
    const char *listener;
    struct log_sink *log;
    struct file_fault *fault; /* gets what is wrong, while files are judged; else NULL */
    pthread_mutex_t lock;     /* over what follows, and over one check at a time */
    const struct io_tls_conf *conf;
    SSL_CTX *ctx;
    struct file_mark marks[FILES];
    bool is_stale; /* the files of the last look could not be used */
};

static inline bool is_set(const char *s)
{
    return s && s[0];
}

/* Makes a context from c->conf. Returns NULL if that cannot be used, and logs why. */
SSL_CTX *certs_ctx_new(const struct certs *c);

#endif
