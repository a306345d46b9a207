/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_JSON_H
#define COVEY_ADMIN_API_JSON_H

/* JSON values of the HTTP API, on jansson. A function that makes one gives a reference to the caller; one
 * that puts takes the reference it is given. Memory that cannot be had is a CHECK: what a peer can make large
 * is bounded before. */

#include "node/tables/json_fields.h"

/* A string; what is not UTF-8 becomes '?'. */
json_t *json_of_bytes(struct bytes b);
json_t *json_of_str(const char *s);
json_t *json_of_u64(uint64_t v);
/* A rate, given in tenths. A whole number, and any from 100 on, is an integer. */
json_t *json_of_tenths(uint64_t tenths);
/* "2026-11-23T10:00:00.123Z" */
json_t *json_of_time(uint64_t wall_ms);

struct text;
/* Appends the value as one line; takes value. */
void json_line_put(struct text *out, json_t *value);
/* Appends the strings of an array as text_shown() does, with commas between them. */
void json_names_put(struct text *out, const json_t *names);

#endif
