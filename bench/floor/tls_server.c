/* SPDX-License-Identifier: Apache-2.0 */
#include "bench/floor/tls_server.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>

static SSL_CTX *ctx;

void tls_server_init(const char *certfile, const char *keyfile)
{
    ctx = SSL_CTX_new(TLS_server_method());
    if (!ctx || SSL_CTX_use_certificate_chain_file(ctx, certfile) != 1 ||
        SSL_CTX_use_PrivateKey_file(ctx, keyfile, SSL_FILETYPE_PEM) != 1) {
        fprintf(stderr, "covey-floor: %s with %s: ", certfile, keyfile);
        ERR_print_errors_fp(stderr);
        exit(1);
    }
    SSL_CTX_set_mode(ctx, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    signal(SIGPIPE, SIG_IGN); /* OpenSSL writes with write() */
}

SSL *tls_server_open(int fd)
{
    SSL *ssl = SSL_new(ctx);
    if (!ssl || !SSL_set_fd(ssl, fd))
        abort();
    SSL_set_accept_state(ssl);
    return ssl;
}

void tls_server_close(SSL *ssl)
{
    SSL_free(ssl);
}

static ssize_t failure(SSL *ssl)
{
    const int error = SSL_get_error(ssl, 0);
    ERR_clear_error();
    errno = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? EAGAIN : ECONNRESET;
    return -1;
}

ssize_t tls_server_recv(SSL *ssl, int fd, void *buf, size_t cap)
{
    size_t all = 0, n = SSL3_RT_MAX_PLAIN_LENGTH;
    if (!ssl)
        return recv(fd, buf, cap, 0);
    /* Whole records, so that OpenSSL keeps nothing that no event announces. More follows a full one. */
    while (n == SSL3_RT_MAX_PLAIN_LENGTH && cap - all >= n) {
        if (SSL_read_ex(ssl, (char *)buf + all, cap - all, &n) != 1) {
            const ssize_t failed = failure(ssl);
            return all ? (ssize_t)all : failed;
        }
        all += n;
    }
    return (ssize_t)all;
}

ssize_t tls_server_send(SSL *ssl, int fd, const void *buf, size_t n)
{
    size_t done;
    if (!ssl)
        return send(fd, buf, n, MSG_NOSIGNAL);
    return SSL_write_ex(ssl, buf, n, &done) == 1 ? (ssize_t)done : failure(ssl);
}
