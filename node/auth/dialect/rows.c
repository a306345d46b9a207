/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/dialect/rows.h"

#include "proto/base/mem.h"

#include <sodium.h>
#include <stdlib.h>
#include <strings.h>

struct rows_cell {
    uint32_t at, n; /* in the text; at is UINT32_MAX for NULL */
};

bool rows_add(struct rows *r, struct bytes cell)
{
    if (r->columns_n > ROWS_COLUMNS_MAX || r->cells_n >= (ROWS_MAX + 1) * r->columns_n ||
        r->text_n + cell.n > ROWS_BYTES_MAX)
        return false;
    r->cells = mem_room(r->cells, r->cells_n, &r->cells_cap, sizeof *r->cells);
    r->cells[r->cells_n++] = (struct rows_cell){cell.p ? (uint32_t)r->text_n : UINT32_MAX, cell.n};
    if (r->text_n + cell.n >= r->text_cap) {
        r->text_cap = 2 * (r->text_n + cell.n) + 128;
        r->text = mem_realloc(r->text, r->text_cap);
    }
    *bytes_put((uint8_t *)r->text + r->text_n, cell) = 0;
    r->text_n += cell.n + 1;
    return true;
}

void rows_copy(struct rows *to, const struct rows *from)
{
    *to = (struct rows){.columns_n = from->columns_n};
    if (!from->cells_n)
        return;
    to->cells_n = to->cells_cap = from->cells_n;
    to->cells = mem_dup(from->cells, from->cells_n * sizeof *from->cells);
    to->text_n = to->text_cap = from->text_n;
    to->text = mem_dup(from->text, from->text_n);
}

void rows_fini(struct rows *r)
{
    if (r->text)
        sodium_memzero(r->text, r->text_n);
    free(r->text);
    free(r->cells);
    *r = (struct rows){0};
}

uint32_t rows_count(const struct rows *r)
{
    return r->columns_n && r->cells_n >= r->columns_n ? r->cells_n / r->columns_n - 1 : 0;
}

size_t rows_bytes(const struct rows *r)
{
    return r->text_n + r->cells_n * sizeof *r->cells;
}

struct bytes rows_at(const struct rows *r, uint32_t i)
{
    return r->cells[i].at == UINT32_MAX ? bytes_of(NULL, 0)
                                        : bytes_of(r->text + r->cells[i].at, r->cells[i].n);
}

uint32_t rows_column(const struct rows *r, const char *name)
{
    for (uint32_t i = 0; i < r->columns_n && i < r->cells_n; i++)
        if (rows_at(r, i).p && strcasecmp((const char *)rows_at(r, i).p, name) == 0)
            return i;
    return ROWS_COLUMNS_MAX;
}

struct bytes rows_cell(const struct rows *r, uint32_t row, uint32_t column)
{
    if (row >= rows_count(r) || column >= r->columns_n)
        return bytes_of(NULL, 0);
    return rows_at(r, (row + 1) * r->columns_n + column);
}

struct bytes rows_named(const struct rows *r, uint32_t row, const char *name)
{
    return rows_cell(r, row, rows_column(r, name));
}

bool rows_are_null(const struct rows *r)
{
    for (uint32_t i = r->columns_n; i < r->cells_n; i++)
        if (rows_at(r, i).p)
            return false;
    return true;
}

bool cell_is(struct bytes cell, const char *text)
{
    return cell.p && bytes_eq(cell, bytes_str(text));
}

bool cell_is_true(struct bytes cell)
{
    const char *text = (const char *)cell.p;
    return text && ((cell.n == 4 && strcasecmp(text, "true") == 0) ||
                    (strspn(text, "0123456789") == cell.n && strspn(text, "0") < cell.n));
}
