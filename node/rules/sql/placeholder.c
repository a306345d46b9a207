/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/sql/placeholder.h"

/* Quoted keys end within so many bytes of their placeholder. Other keys end at the next "$", so the parsing
 * of a template is linear. */
enum { QUOTED_BYTES_MAX = 1024 };

struct scanner {
    struct arena *arena;
    const uint8_t *at, *end, *quoted_end;
};

static bool take(struct scanner *s, char c)
{
    const bool is_next = s->at < s->end && *s->at == (uint8_t)c;
    s->at += is_next;
    return is_next;
}

static void spaces_skip(struct scanner *s)
{
    while (take(s, ' '))
        ;
}

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static bool is_key_byte(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || is_digit(c) || c >= 0x80 || c == '_' ||
           c == '-' || c == ':' || c == '@';
}

/* Reads up to the closing quote. As in the SQL, two single quotes stand for one. */
static bool quoted_read(struct scanner *s, char quote, struct bytes *key)
{
    struct writer w = {.arena = s->arena};
    while (s->at < s->quoted_end) {
        if (!take(s, quote)) {
            write_bytes(&w, bytes_of(s->at++, 1));
        } else if (quote == '\'' && take(s, quote)) {
            write_str(&w, "'");
        } else {
            *key = w.n ? writer_bytes(&w) : bytes_str("");
            return true;
        }
    }
    return false;
}

static bool key_read(struct scanner *s, struct bytes *key)
{
    const uint8_t *from = s->at;
    if (take(s, '"') || take(s, '\''))
        return quoted_read(s, (char)*from, key);
    while (s->at < s->end && is_key_byte(*s->at))
        s->at++;
    *key = bytes_of(from, (size_t)(s->at - from));
    return key->n > 0;
}

static bool integer_read(struct scanner *s, int64_t *out)
{
    const uint8_t *from = s->at;
    struct value v;
    take(s, '-');
    while (s->at < s->end && is_digit(*s->at))
        s->at++;
    if (!value_of_digits(bytes_of(from, (size_t)(s->at - from)), &v) || v.kind != VALUE_INT)
        return false;
    *out = v.i;
    return true;
}

/* Reads the keys of an index that is a field, as in [i] or [payload.i]. */
static bool index_keys_read(struct scanner *s, struct step *step)
{
    const uint8_t *from = s->at;
    struct step *first = NULL, **next = &first;
    do {
        *next = arena_alloc(s->arena, sizeof **next);
        **next = (struct step){.kind = STEP_KEY};
        if (!key_read(s, &(*next)->key))
            return false;
        next = &(*next)->next;
    } while (take(s, '.'));
    step->kind = STEP_NAMED;
    step->key = first->next ? bytes_of(from, (size_t)(s->at - from)) : first->key;
    step->index = first->next ? first : NULL;
    return true;
}

/* Reads what follows "[". */
static bool index_read(struct scanner *s, struct step *step)
{
    if (s->at < s->end && *s->at != '-' && !is_digit(*s->at))
        return index_keys_read(s, step) && take(s, ']');
    step->kind = STEP_INDEX;
    if (!integer_read(s, &step->from))
        return false;
    if (!take(s, '.'))
        return take(s, ']');
    step->kind = STEP_RANGE;
    return take(s, '.') && integer_read(s, &step->to) && take(s, ']');
}

static bool path_read(struct scanner *s, struct step **first)
{
    for (struct step **next = first;; next = &(*next)->next) {
        const bool is_key = next == first || take(s, '.');
        if (!is_key && !take(s, '['))
            return true;
        *next = arena_alloc(s->arena, sizeof **next);
        **next = (struct step){.kind = STEP_KEY};
        if (!(is_key ? key_read(s, &(*next)->key) : index_read(s, *next)))
            return false;
    }
}

/* Reads what follows "|". */
static bool raw_read(struct scanner *s)
{
    struct bytes word;
    spaces_skip(s);
    const bool is_raw = key_read(s, &word) && bytes_eq(word, bytes_str("raw"));
    spaces_skip(s);
    return is_raw;
}

bool placeholder_read(struct arena *a, struct bytes text, struct template_part *out)
{
    struct scanner s = {a, text.p, text.p + text.n,
                        text.p + (text.n < QUOTED_BYTES_MAX ? text.n : QUOTED_BYTES_MAX)};
    struct step *steps = NULL;
    enum part_kind kind = PART_PATH;
    if (!take(&s, '$') || !take(&s, '{'))
        return false;
    spaces_skip(&s);
    if (take(&s, '$'))
        kind = PART_DOLLAR;
    else if (take(&s, '.') && s.at < s.end && (*s.at == '}' || *s.at == ' ' || *s.at == '|'))
        kind = PART_RESULT;
    else if (!path_read(&s, &steps))
        return false;
    spaces_skip(&s);
    const bool is_raw = kind != PART_DOLLAR && take(&s, '|');
    if ((is_raw && !raw_read(&s)) || !take(&s, '}'))
        return false;
    *out = (struct template_part){
        .kind = kind, .is_raw = is_raw, .text = bytes_of(text.p, (size_t)(s.at - text.p)), .steps = steps};
    return true;
}

size_t placeholder_length(const char *text)
{
    struct arena a = {0};
    struct template_part part;
    if (*text != '$')
        return 0;
    const size_t n = strnlen(text, QUOTED_BYTES_MAX);
    const bool is_valid = placeholder_read(&a, bytes_of(text, n + strcspn(text + n, "$")), &part);
    arena_fini(&a);
    return is_valid ? part.text.n : 0;
}
