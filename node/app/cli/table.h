/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_TABLE_H
#define COVEY_APP_CLI_TABLE_H

/* Prints JSON rows as a table for people. A long list comes in batches: the heading is printed once, and a
 * column widens when a later batch needs it. */

#include "node/admin/kit/json.h"

#include <stdio.h>

enum { TABLE_COLUMNS_MAX = 64 };

struct table {
    json_t *columns; /* names of fields, borrowed; "a/b" is the field b of the object a */
    size_t widths[TABLE_COLUMNS_MAX];
    bool has_heading;
};

/* Without rows, prints only the heading. What clients have chosen is escaped, so a row stays one line. */
void table_print(struct table *t, const json_t *rows, FILE *out);
/* Prints one row, with a line for each of these fields that it has. */
void table_fields_print(const json_t *fields, const json_t *row, FILE *out);

#endif
