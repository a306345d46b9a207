/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_SQL_SQL_H
#define COVEY_RULES_SQL_SQL_H

/* Parses the SQL of a rule, a SELECT or FOREACH statement, into a syntax tree (tree.h). */

#include "node/rules/sql/tree.h"

enum { SQL_BYTES_MAX = 64 * 1024, SQL_DEPTH_MAX = 64 };

struct sql_error {
    struct span span;
    char text[200]; /* "expected FROM or ',', found WHERE" */
};

/* Returns the statement, which has its own copy of the text. On failure returns NULL and fills in *error. */
struct rule_sql *sql_read(struct bytes text, struct sql_error *error);
void sql_free(struct rule_sql *sql); /* accepts NULL */

#endif
