/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_OUTBOUND_CLIENT_TLS_H
#define COVEY_OUTBOUND_CLIENT_TLS_H

/* Applies the section "ssl" of a resolved connector or bridge to a handle of libcurl. A key that the record's
 * table lacks leaves libcurl's default in place. */

#include "node/outbound/outbound.h"

#include <curl/curl.h>

/* Checks what the table of keys cannot: the ALPN protocol, the lists of ciphers and the pre-shared key. */
bool client_tls_validate(const json_t *connector, char error[CONNECTOR_ERROR_MAX]);
/* `connector` must outlive the handle. */
void client_tls_prepare(CURL *e, const json_t *connector);
/* Adds the options of a raw connection. `connector` must outlive the handle. */
void client_tls_prepare_raw(CURL *e, const json_t *connector);

#endif
