/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_OUTBOUND_PEM_FILES_H
#define COVEY_OUTBOUND_PEM_FILES_H

/* The client libraries of PostgreSQL, MySQL and Kafka read certificates and keys from files. A connector's
 * PEM texts become files in memory while it connects, so they never reach a temporary directory. */

#include "node/outbound/outbound.h"

/* The keys of the section "ssl" that take the same thing as a text and as a file. */
enum { PEM_FIELDS = 3 };
extern const struct pem_field {
    const char *text, *file;
} pem_fields[PEM_FIELDS];

struct pem_files {
    struct connector_conf conf; /* its record names a file for each text */
    json_t *record;
    int fds[PEM_FIELDS];
};

/* Returns false and fills `error` on failure. Call pem_files_fini() in any case. */
bool pem_files_init(struct pem_files *f, const struct connector_conf *conf, char error[CONNECTOR_ERROR_MAX]);
void pem_files_fini(struct pem_files *f);

#endif
