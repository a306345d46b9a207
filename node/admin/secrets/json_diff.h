/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SECRETS_JSON_DIFF_H
#define COVEY_ADMIN_SECRETS_JSON_DIFF_H

/* Compares two JSON values field by field. Objects are entered, and a list is one field. */

#include <jansson.h>

enum { JSON_DIFF_PATH_MAX = 256 };

/* Returns [[dotted path, before, after], ..] of the fields that differ, with null for an absent value. The
 * paths begin with `prefix`, which may be "". Either value may be NULL. An object whose path is cut at
 * JSON_DIFF_PATH_MAX is one field. */
json_t *json_diff(const char *prefix, const json_t *before, const json_t *after);

struct json_diff_field {
    const char *path;
    json_t *before, *after; /* NULL: absent */
};
/* Borrowed from the result of json_diff(). */
struct json_diff_field json_diff_at(const json_t *diff, size_t i);

#endif
