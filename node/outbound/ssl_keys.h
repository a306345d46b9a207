/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_OUTBOUND_SSL_KEYS_H
#define COVEY_OUTBOUND_SSL_KEYS_H

/* The rows of the section "ssl", which connectors, bridges and user sources share. */

#include "node/schema/schema.h"

/* clang-format off */
#define SSL_KEYS(enable_help_) \
    SCHEMA_KEY("ssl", SECTION, "TLS to the server"), \
    SCHEMA_KEY("ssl.enable", SWITCH, enable_help_, .def = "false"), \
    SCHEMA_KEY("ssl.verify", CHOICE, "whether the server's certificate is verified", .def = "verify_peer", \
        .flags = SCHEMA_LAX, .choices = (const char *const[]){"verify_peer", "verify_none", NULL}), \
    SCHEMA_KEY("ssl.cacertfile", STRING, "PEM file with the CAs of the server's certificate; those of the system if absent"), \
    SCHEMA_KEY("ssl.certfile", STRING, "PEM file with the client certificate of this node"), \
    SCHEMA_KEY("ssl.keyfile", STRING, "PEM file with the key of the client certificate")
#define SSL_TEXT_KEYS \
    SCHEMA_KEY("ssl.cacert", STRING, "the CAs of the server's certificate as PEM text, in place of cacertfile"), \
    SCHEMA_KEY("ssl.cert", STRING, "the client certificate as PEM text, in place of certfile"), \
    SCHEMA_KEY("ssl.key", STRING, "the key of that certificate as PEM text")
/* clang-format on */

#endif
