/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/dialect/dialect_i.h"

#include "proto/base/mem.h"
#include "proto/base/textfile.h"

#include <stdlib.h>

/* Merges two ACLs in which the first match decides. The result has the denials of both, and the allowing
 * entries that are in both. Each of these stands behind all denials that precede it in either ACL, so it
 * allows nothing that one of them denies. The ACL file has its place at the line after_file, so the parts
 * before and behind that line are merged separately. */

struct entry {
    struct bytes text;   /* of a line ACL_LINE_UNKNOWN: the same as `source` */
    struct bytes source; /* the line "source NAME"; empty for an entry of the token */
    bool is_written;
};

struct part {
    struct entry *v;
    uint32_t n, cap;
};

struct merge {
    struct acl_lines out;
    struct bytes source; /* of the last entry in `out` */
    bool is_changed;
    struct part fresh;
    uint32_t *by_text; /* the numbers of the fresh entries, sorted by text and then by number */
    uint32_t next;     /* the fresh denials before this number are in `out` */
};

/* Takes the entries up to the next line after_file from `lines`, or with `is_last` all that remain. */
static struct part part_take(struct text_lines *lines, bool is_last)
{
    struct part p = {0};
    struct bytes line, source = {0};
    while (text_line_next(lines, &line) && (is_last || !cell_is(line, "after_file"))) {
        if (bytes_starts(line, bytes_str("source "))) {
            source = line;
        } else if (!cell_is(line, "after_file")) {
            p.v = mem_room(p.v, p.n, &p.cap, sizeof *p.v);
            p.v[p.n++] =
                (struct entry){.text = cell_is(line, ACL_LINE_UNKNOWN) ? source : line, .source = source};
        }
    }
    return p;
}

static int entry_cmp(const void *a, const void *b, void *entries)
{
    const struct entry *v = entries;
    const uint32_t i = *(const uint32_t *)a, k = *(const uint32_t *)b;
    const int order = bytes_cmp(v[i].text, v[k].text);
    return order ? order : (i > k) - (i < k);
}

/* Returns the first fresh entry with this text, or NULL. */
static struct entry *fresh_find(const struct merge *m, struct bytes text)
{
    uint32_t from = 0;
    for (uint32_t to = m->fresh.n; from < to;) {
        const uint32_t middle = from + (to - from) / 2;
        if (bytes_cmp(m->fresh.v[m->by_text[middle]].text, text) < 0)
            from = middle + 1;
        else
            to = middle;
    }
    struct entry *e = from < m->fresh.n ? &m->fresh.v[m->by_text[from]] : NULL;
    return e && bytes_eq(e->text, text) ? e : NULL;
}

static bool entry_denies(const struct entry *e)
{
    return bytes_starts(e->text, bytes_str("deny "));
}

static void entry_write(struct merge *m, const struct entry *e)
{
    struct entry *fresh = fresh_find(m, e->text);
    if (!bytes_eq(e->source, m->source)) {
        acl_lines_append(&m->out, e->source);
        acl_lines_put(&m->out, "\n");
    }
    acl_lines_append(&m->out, e->text);
    acl_lines_put(&m->out, "\n");
    m->source = e->source;
    if (fresh)
        fresh->is_written = true;
}

/* Writes the fresh denials before the number `end` that are still missing. */
static void denials_write(struct merge *m, uint32_t end)
{
    for (; m->next < end; m->next++) {
        const struct entry *e = &m->fresh.v[m->next];
        if (entry_denies(e) && !fresh_find(m, e->text)->is_written) {
            entry_write(m, e);
            m->is_changed = true;
        }
    }
}

/* An allowing entry stays if it is still there, or if nothing is known about its source. */
static void entry_merge(struct merge *m, const struct entry *e)
{
    if (e->source.n && !entry_denies(e)) {
        const struct entry *place = fresh_find(m, e->text);
        place = place ? place : fresh_find(m, e->source);
        m->is_changed |= !place;
        if (!place)
            return;
        denials_write(m, (uint32_t)(place - m->fresh.v));
    }
    entry_write(m, e);
}

/* Takes both parts. */
static void parts_merge(struct merge *m, struct part current, struct part fresh)
{
    m->fresh = fresh;
    m->next = 0;
    m->source = bytes_of(NULL, 0);
    m->by_text = mem_alloc((fresh.n + 1) * sizeof *m->by_text);
    for (uint32_t i = 0; i < fresh.n; i++)
        m->by_text[i] = i;
    qsort_r(m->by_text, fresh.n, sizeof *m->by_text, entry_cmp, fresh.v);
    for (uint32_t i = 0; i < current.n; i++)
        entry_merge(m, &current.v[i]);
    denials_write(m, fresh.n);
    free(m->by_text);
    free(current.v);
    free(fresh.v);
}

bool acl_lines_narrow(struct bytes current, struct bytes fresh, struct acl_lines *out)
{
    struct text_lines old_lines = {.rest = current}, new_lines = {.rest = fresh};
    struct merge m = {0};
    parts_merge(&m, part_take(&old_lines, false), part_take(&new_lines, false));
    acl_lines_put(&m.out, "after_file\n");
    parts_merge(&m, part_take(&old_lines, true), part_take(&new_lines, true));
    if (m.is_changed)
        acl_lines_put(out, m.out.p);
    free(m.out.p);
    return m.is_changed;
}
