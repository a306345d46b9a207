/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IMPORT_SOURCES_H
#define COVEY_IMPORT_SOURCES_H

/* The records of user_sources that an import writes. */

#include "node/import/import.h"

#include <jansson.h>

/* Sets a key of a record, which may be "SECTION.KEY". A NULL value sets nothing. */
void import_source_set(json_t *record, const char *key, const char *value);

/* In the other brokers, a database's ACL applies to every client. In Covey, that takes a source without
 * users. */
enum import_source_use {
    IMPORT_SOURCE_USERS,
    IMPORT_SOURCE_ACL,     /* for every client */
    IMPORT_SOURCE_OWN_ACL, /* users, and an ACL only for these */
};
/* Returns NULL, or why Covey would refuse the record for this use. */
const char *import_source_check(struct import *i, const json_t *record, enum import_source_use use);
/* Adds a copy of a record that has passed the check, under a name made of its type. */
void import_source_add(struct import *i, const json_t *record, enum import_source_use use);

#endif
