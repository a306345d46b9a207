/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_AUTH_DIALECT_ROWS_H
#define COVEY_AUTH_DIALECT_ROWS_H

/* The result of a database query: a table of byte strings with named columns. A cell whose p is NULL is SQL's
 * NULL; any other cell has a NUL byte behind it. */

#include "proto/base/bytes.h"

enum { ROWS_MAX = 10000, ROWS_BYTES_MAX = 4 << 20, ROWS_COLUMNS_MAX = 32 };

struct rows_cell;
struct rows {
    uint32_t columns_n;      /* set before the first cell is added */
    struct rows_cell *cells; /* the names of the columns, then row after row */
    uint32_t cells_n, cells_cap;
    char *text;
    size_t text_n, text_cap;
};

/* Adds the next cell. Returns false if the table would exceed one of the limits above. */
bool rows_add(struct rows *r, struct bytes cell);
void rows_copy(struct rows *to, const struct rows *from);
void rows_fini(struct rows *r); /* wipes the table, which may be filled again */

uint32_t rows_count(const struct rows *r);
size_t rows_bytes(const struct rows *r); /* of memory */
/* Returns the number of the column with this name in any case, or ROWS_COLUMNS_MAX. */
uint32_t rows_column(const struct rows *r, const char *name);
/* Returns what the i-th call of rows_add() has added. */
struct bytes rows_at(const struct rows *r, uint32_t i);
/* A cell outside the table is NULL. */
struct bytes rows_cell(const struct rows *r, uint32_t row, uint32_t column);
struct bytes rows_named(const struct rows *r, uint32_t row, const char *name);
/* Returns true if all cells are NULL, as when Redis does not have a key. */
bool rows_are_null(const struct rows *r);

bool cell_is(struct bytes cell, const char *text);
/* Returns true for "true" in any case, and for a whole number above 0. */
bool cell_is_true(struct bytes cell);

#endif
