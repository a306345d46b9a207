/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BENCH_TLS_SERVER_H
#define COVEY_BENCH_TLS_SERVER_H

/* TLS for the relay, with as little work for OpenSSL as it allows: a connection keeps its buffers. */

#include <stddef.h>
#include <sys/types.h>

struct ssl_st;

/* Ends the program on an error. */
void tls_server_init(const char *certfile, const char *keyfile);
struct ssl_st *tls_server_open(int fd);
void tls_server_close(struct ssl_st *ssl);

/* As recv() and send(), which they are for a NULL `ssl`. The handshake runs within tls_server_recv(). */
ssize_t tls_server_recv(struct ssl_st *ssl, int fd, void *buf, size_t cap);
ssize_t tls_server_send(struct ssl_st *ssl, int fd, const void *buf, size_t n);

#endif
