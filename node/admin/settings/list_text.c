/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/list_text.h"

#include "node/admin/kit/text.h"
#include "proto/base/mem.h"

#include <stdlib.h>
#include <string.h>

static struct bytes spaces_trim(struct bytes b)
{
    while (b.n && (b.p[0] == ' ' || b.p[0] == '\t'))
        b = bytes_of(b.p + 1, b.n - 1);
    while (b.n && (b.p[b.n - 1] == ' ' || b.p[b.n - 1] == '\t'))
        b.n--;
    return b;
}

/* Without quotes, brackets stand only around the address in "[::1]:7946". */
static bool is_bare_entry(struct bytes word)
{
    const uint8_t *end = word.n && word.p[0] == '[' ? memchr(word.p, ']', word.n) : NULL;
    size_t at = end ? (size_t)(end - word.p) + 1 : 0;
    if (end && (at == word.n || word.p[at] != ':' || memchr(word.p + 1, '[', at - 1)))
        return false;
    return word.n && !memchr(word.p + at, '[', word.n - at) && !memchr(word.p + at, ']', word.n - at) &&
           !memchr(word.p, ',', word.n);
}

static bool begins_with_quote(struct bytes b)
{
    return b.n && (b.p[0] == '"' || b.p[0] == '\'');
}

/* ---- reading ---- */

/* Copies the entry in quotes at the front to `room`, and returns the place of the comma or the end behind it.
 * Returns 0 if no such entry is there: then the quote is a part of a bare entry. */
static uint32_t quoted_entry_take(struct bytes list, uint8_t *room, struct bytes *entry)
{
    uint32_t n = 0;
    for (uint32_t at = 1; begins_with_quote(list) && at < list.n; at++) {
        if (list.p[at] == list.p[0] && (++at == list.n || list.p[at] != list.p[0])) {
            const struct bytes rest = spaces_trim(bytes_of(list.p + at, list.n - at));
            *entry = bytes_of(room, n);
            return !rest.n || rest.p[0] == ',' ? list.n - rest.n : 0;
        }
        room[n++] = list.p[at];
    }
    return 0;
}

bool list_text_has_brackets(const char *text)
{
    const struct bytes b = spaces_trim(bytes_str(text));
    return b.n > 1 && b.p[0] == '[' && b.p[b.n - 1] == ']';
}

json_t *list_text_split(const char *text, bool *is_good)
{
    struct bytes rest = spaces_trim(bytes_str(text)), entry;
    json_t *entries = json_array();
    uint8_t *room = mem_alloc(rest.n + 1u);
    if (list_text_has_brackets(text))
        rest = spaces_trim(bytes_of(rest.p + 1, rest.n - 2));
    *is_good = true;
    for (bool has_more = rest.n != 0; has_more;) {
        uint32_t end = quoted_entry_take(rest, room, &entry);
        if (!end) {
            const uint8_t *comma = memchr(rest.p, ',', rest.n);
            end = comma ? (uint32_t)(comma - rest.p) : rest.n;
            entry = spaces_trim(bytes_of(rest.p, end));
            *is_good &= is_bare_entry(entry);
        }
        *is_good &= entry.n != 0;
        json_array_append_new(entries, json_stringn_nocheck((const char *)entry.p, entry.n));
        has_more = end < rest.n;
        rest = spaces_trim(bytes_of(rest.p + end + has_more, rest.n - end - has_more));
    }
    free(room);
    return entries;
}

/* ---- writing ---- */

static bool entry_needs_quotes(struct bytes entry)
{
    return !is_bare_entry(entry) || begins_with_quote(entry) || spaces_trim(entry).n != entry.n;
}

/* Avoids a doubled quote where it can: release 0.3.0 would split such an entry at its commas, whereas it
 * refuses other entries with commas. In double quotes, YAML would take a backslash for an escape. */
static void quoted_entry_put(struct text *out, const char *entry)
{
    const char *quote = strchr(entry, '\'') && !strpbrk(entry, "\"\\") ? "\"" : "'";
    text_add(out, quote);
    for (; *entry; entry++) {
        text_append(out, bytes_of(entry, 1));
        text_add(out, *entry == *quote ? quote : "");
    }
    text_add(out, quote);
}

char *list_text_write(const char *const *entries, size_t n)
{
    struct text out = {0};
    bool has_quotes = false;
    for (size_t i = 0; i < n; i++)
        has_quotes |= entry_needs_quotes(bytes_str(entries[i]));
    text_add(&out, "[");
    for (size_t i = 0; i < n; i++) {
        text_add(&out, i ? ", " : "");
        if (has_quotes)
            quoted_entry_put(&out, entries[i]);
        else
            text_add(&out, entries[i]);
    }
    text_add(&out, "]");
    char *text = mem_dup(out.p, out.n);
    text_fini(&out);
    return text;
}

char *list_text_of_array(const json_t *array)
{
    const size_t n = json_array_size(array);
    char **entries = mem_alloc((n + 1) * sizeof *entries);
    bool is_good = true;
    for (size_t i = 0; i < n; i++) {
        const char *given = json_string_value(json_array_get(array, i));
        const struct bytes entry = spaces_trim(bytes_str(given ? given : ""));
        entries[i] = mem_dup(entry.p, entry.n);
        is_good &= entry.n != 0;
    }
    char *text = is_good ? list_text_write((const char *const *)entries, n) : NULL;
    for (size_t i = 0; i < n; i++)
        free(entries[i]);
    free(entries);
    return text;
}
