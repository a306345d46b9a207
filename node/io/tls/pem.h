/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_PEM_H
#define COVEY_IO_PEM_H

/* Why certificates and keys cannot be used, in words, with what to do about it. OpenSSL says "PEM lib" of a
 * file in another format, and "key values mismatch" of a chain that stands upside down. Asked only after it
 * has refused them. */

enum pem_part { PEM_CERTIFICATE, PEM_KEY, PEM_REVOKED };

struct pem_fault {
    const char *file;
    char text[400];
};

/* False: nothing is wrong with it that is known here. */
bool pem_explain(struct pem_fault *out, const char *file, enum pem_part part);
/* The same of a certificate and a key that were both read and do not fit each other. */
bool pem_explain_pair(struct pem_fault *out, const char *certfile, const char *keyfile);

/* For OpenSSL, which would ask the terminal for the passphrase of an encrypted key. */
int pem_no_passphrase(char *buf, int size, int rwflag, void *arg);

#endif
