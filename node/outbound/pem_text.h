/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_OUTBOUND_PEM_TEXT_H
#define COVEY_OUTBOUND_PEM_TEXT_H

/* Certificates and keys that are given as PEM text instead of as files, for listeners, bridges and
 * connectors. The text may be as people paste it: with a BOM, CRLF or indented lines.
 *
 * A function that uses a text returns why it cannot, as a static string, or NULL. */

#include <openssl/ssl.h>

/* Returns the text without the BOM, empty lines, and blanks around lines. From malloc(). */
char *pem_text_tidy(const char *text);

/* Returns the first private key, which the caller frees, or NULL. */
EVP_PKEY *pem_text_key_read(const char *text);

/* Returns the first private key of `key`, followed by `chain`, as one text from malloc(). There has to be
 * one. */
char *pem_text_bundle(const char *chain, const char *key);

/* The first certificate is the context's own, and the others are its chain. */
const char *pem_text_chain_use(SSL_CTX *ctx, const char *text);
/* After the chain. */
const char *pem_text_key_use(SSL_CTX *ctx, const char *text);
/* A server, if given, also names these CAs to its clients. */
const char *pem_text_cas_add(X509_STORE *store, SSL_CTX *server, const char *text);
const char *pem_text_crls_add(X509_STORE *store, const char *text);

#endif
