/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/table.h"

#include "node/admin/kit/text.h"
#include "proto/base/utf8.h"

#include <stdlib.h>

enum { WIDTH_MAX = 48 /* a longer cell moves the rest of its own row only */ };

static const json_t *field_of(const json_t *row, const char *name)
{
    const char *slash = strchr(name, '/');
    return slash ? json_object_get(json_object_getn(row, name, (size_t)(slash - name)), slash + 1)
                 : json_object_get(row, name);
}

/* row NULL: the heading. */
static void cell_write(struct text *cell, const json_t *row, const char *column)
{
    const json_t *v = field_of(row, column);
    const char *slash = strchr(column, '/');
    cell->n = 0;
    if (!row) {
        text_shown(cell, bytes_str(slash ? slash + 1 : column));
    } else if (json_is_string(v) && json_string_length(v)) {
        text_shown(cell, bytes_of(json_string_value(v), json_string_length(v)));
    } else if (!v || json_is_null(v) || json_is_string(v)) {
        text_add(cell, "-");
    } else {
        char *json = json_dumps(v, JSON_ENCODE_ANY | JSON_COMPACT | JSON_REAL_PRECISION(6));
        text_shown(cell, bytes_str(json));
        free(json);
    }
}

/* In a terminal, the characters of Chinese, Japanese and Korean take two places. */
static size_t width_of(const struct text *cell)
{
    size_t width = 0;
    for (uint32_t at = 0, n, c = 0; at < cell->n; at += n ? n : 1) {
        n = utf8_char((const uint8_t *)cell->p + at, (uint32_t)cell->n - at, &c);
        width += (c >= 0x2e80 && c <= 0xd7a3) || (c >= 0xff01 && c <= 0xff60) ? 2 : 1;
    }
    return width;
}

/* out NULL: only widens the columns. */
static void row_print(struct table *t, const json_t *row, FILE *out)
{
    const size_t all = json_array_size(t->columns), n = all < TABLE_COLUMNS_MAX ? all : TABLE_COLUMNS_MAX;
    struct text cell = {0};
    for (size_t i = 0; i < n; i++) {
        cell_write(&cell, row, json_string_value(json_array_get(t->columns, i)));
        const size_t width = width_of(&cell);
        if (width > t->widths[i] && width <= WIDTH_MAX)
            t->widths[i] = width;
        if (!out)
            continue;
        fwrite(cell.p, 1, cell.n, out);
        if (i + 1 < n)
            fprintf(out, "%*s", 2 + (int)(width < t->widths[i] ? t->widths[i] - width : 0), "");
        else
            fputc('\n', out);
    }
    text_fini(&cell);
}

void table_print(struct table *t, const json_t *rows, FILE *out)
{
    for (size_t i = 0; i < json_array_size(rows); i++)
        row_print(t, json_array_get(rows, i), NULL);
    if (!t->has_heading)
        row_print(t, NULL, out);
    t->has_heading = true;
    for (size_t i = 0; i < json_array_size(rows); i++)
        row_print(t, json_array_get(rows, i), out);
}

void table_fields_print(const json_t *fields, const json_t *row, FILE *out)
{
    struct text cell = {0};
    size_t width = 0;
    for (size_t i = 0; i < json_array_size(fields); i++)
        if (json_string_length(json_array_get(fields, i)) > width)
            width = json_string_length(json_array_get(fields, i));
    for (size_t i = 0; i < json_array_size(fields); i++) {
        const char *name = json_string_value(json_array_get(fields, i));
        if (!field_of(row, name))
            continue;
        cell_write(&cell, row, name);
        fprintf(out, "%-*s  %.*s\n", (int)width, name, (int)cell.n, cell.p);
    }
    text_fini(&cell);
}
