/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_CERTS_H
#define COVEY_IO_CERTS_H

/* The certificate and key of one listener, as an SSL_CTX that all workers share. The files are looked at now
 * and then; when they have changed and are good, new connections get the new ones and existing connections
 * keep theirs. When they are bad the old ones stay in use, the log says why, and each look tries them again.
 */

#include "node/io/io_conf.h"
#include "proto/base/err.h"
#include "proto/base/log.h"

#include <openssl/ssl.h>

struct certs;
struct file_fault;
struct psks;

enum certs_verdict { CERTS_GOOD, CERTS_OUT_OF_DATE, CERTS_UNUSABLE };
/* What is to be said of the files that conf names; *fault says it, of others than CERTS_GOOD. Logs nothing. A
 * certificate that is out of date is used at the start, when the clock may be wrong, and is an alarm; it does
 * not replace one that is in date. */
enum certs_verdict certs_judge(const struct io_tls_conf *conf, struct file_fault *fault);

/* Reads the files. ERR_INVALID: they cannot be used; logged. conf outlives it. */
MUST_USE enum err certs_new(struct certs **out, const char *listener, const struct io_tls_conf *conf,
                            struct log_sink *log);
void certs_free(struct certs *c); /* NULL is fine; connections keep what they use */

/* A reference to what is in use now: SSL_CTX_free() it. *names: of the configuration in use. Any
 * thread. */
SSL_CTX *certs_ref(struct certs *c, struct io_cert_names *names);
/* What a listener with this configuration would use; NULL: its files cannot be used, logged, and *fault says
 * why. Any thread. */
SSL_CTX *certs_try(struct certs *c, const struct io_tls_conf *conf, struct file_fault *fault);
/* New connections get ctx, of certs_try(), which c takes; NULL: the one in use stays, unless conf has another
 * certificate as text. conf outlives c or the next certs_set(). */
void certs_set(struct certs *c, const struct io_tls_conf *conf, SSL_CTX *ctx);
/* Looks at the files. Any thread. */
void certs_check(struct certs *c);
/* The keys of a context; NULL: none. */
const struct psks *certs_psks(const SSL_CTX *ctx);
/* Is it the name of a cipher or of a group of them? What adds or removes some, with a sign in front, counts.
 */
bool certs_knows_cipher(const char *name);
/* The certificate in use is out of date: what clients say who refuse it. Any thread. */
bool certs_is_out_of_date(struct certs *c, struct file_fault *fault);
/* The files have changed and cannot be used, so what was read before is in use. Any thread. */
bool certs_is_stale(struct certs *c);

#endif
