/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_CERT_NAME_H
#define COVEY_IO_CERT_NAME_H

/* The names in a client's certificate. */

#include "node/io/io_conf.h"

#include <openssl/x509.h>

struct identity;

/* From malloc(). A name that is not there, or is none that a client may have, is left out. */
struct identity *cert_identity(X509 *cert, struct io_cert_names from);
/* Any thread. Sets whether identities made from now on include the certificate, which only plugins read. */
void cert_identity_keep_certificates(bool is_kept);

#endif
