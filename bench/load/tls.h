/* SPDX-License-Identifier: Apache-2.0 */
/*
 * TLS 1.3 under a connection of the load generator. One context for the process; certificates are not
 * checked. Reading and writing are as recv() and send() on a socket that does not block, with the same
 * errors.
 */
#ifndef BENCH_LOAD_TLS_H
#define BENCH_LOAD_TLS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct ssl_st;

/* resumes: each connection begins with the latest ticket of those before it. Dies on failure. */
void tls_init(bool resumes);

/* The handshake begins with the first tls_send(). */
struct ssl_st *tls_open(int fd);

/* Says nothing to the broker. The descriptor stays open; NULL is fine. */
void tls_close(struct ssl_st *ssl);

ssize_t tls_recv(struct ssl_st *ssl, uint8_t *buf, size_t len);

/* errno EINPROGRESS: the handshake waits for the broker; try again after the next tls_recv(). */
ssize_t tls_send(struct ssl_st *ssl, const uint8_t *data, size_t len);

/* Connections whose handshake was a resumed one, and all. */
void tls_counts(uint64_t *resumed, uint64_t *all);

/* Protocol, cipher and group of the first connection, "" before it: the machine and the broker choose them.
 */
const char *tls_kind(void);

#endif
