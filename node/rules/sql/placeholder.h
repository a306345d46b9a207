/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_SQL_PLACEHOLDER_H
#define COVEY_RULES_SQL_PLACEHOLDER_H

/* Parses one ${..} placeholder of a template. A placeholder takes every path of the SQL: a.b, a."b.c",
 * a.'b', a[1], a[-1], a[1..2] and a[b.i]. A key without quotes may also have "-", ":" and "@", which are no
 * operators here. Spaces may stand inside the braces, and a dot before the path.
 * `| raw` after the path asks for the value without escaping. */

#include "node/rules/sql/tree.h"

enum part_kind { PART_TEXT, PART_DOLLAR, PART_RESULT, PART_PATH };
struct template_part {
    enum part_kind kind;
    bool is_quoted;           /* the placeholder is inside a JSON string */
    bool is_raw;              /* the value is not escaped in JSON or in a form */
    bool is_members;          /* the placeholder stands where a JSON object has whole members */
    struct bytes text;        /* the constant text, or the placeholder as it is written */
    const struct step *steps; /* PART_PATH; otherwise NULL */
};

/* Parses the placeholder at the start of `text`. Returns false if there is no valid one. *out lives in the
 * arena and points into `text`. */
bool placeholder_read(struct arena *a, struct bytes text, struct template_part *out);
/* Returns the length of the placeholder at the start of a string, or 0 if there is no valid one. */
size_t placeholder_length(const char *text);

#endif
