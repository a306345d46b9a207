/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TABLES_JSON_FIELDS_H
#define COVEY_TABLES_JSON_FIELDS_H

/* Reads and writes the fields of jansson objects. Memory that cannot be had is a CHECK. */

#include "proto/base/bytes.h"

#include <jansson.h>

void json_put(json_t *object, const char *name, json_t *value); /* takes value */
void json_push(json_t *array, json_t *value);                   /* takes value */

/* A field that is missing or has another type is NULL or the fallback. */
const char *json_str(const json_t *object, const char *name);
int64_t json_int(const json_t *object, const char *name, int64_t fallback);
bool json_bool(const json_t *object, const char *name, bool fallback);
/* The bytes of a string, which the object owns. n 0: not there. */
struct bytes json_bytes(const json_t *object, const char *name);

/* As text on one line, from malloc(); *n without the NUL. */
char *json_text(const json_t *value, size_t *n);

#endif
