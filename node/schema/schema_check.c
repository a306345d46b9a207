/* SPDX-License-Identifier: Apache-2.0 */
#include "node/schema/schema_check.h"

#include "proto/base/log.h"
#include "proto/base/padding.h"
#include "proto/base/spelling.h"
#include "proto/base/units.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

enum {
    TYPO_LETTERS_MIN = 5,  /* shorter keys resemble each other */
    SURELY_MS = 1000,      /* a smaller bare number of milliseconds may have been meant as seconds */
    SUGGESTIONS_MAX = 100, /* for the unknown keys of a record: each is compared with the whole table */
    SHOWN_MAX = 40,        /* bytes of a bad value that a message quotes */
};

/* ---- reports -------------------------------------------------------------------------------------- */

void schema_report_add(struct schema_report *r, enum schema_level level, const char *path, const char *fmt,
                       ...)
{
    char whole[2 * SCHEMA_PATH_MAX], message[2 * SCHEMA_TEXT_MAX];
    va_list args;
    va_start(args, fmt);
    vsnprintf(message, sizeof message, fmt, args);
    va_end(args);
    snprintf(whole, sizeof whole, "%s%s%.255s", r->prefix, *r->prefix && *path ? "." : "", path);
    if (level >= r->refuses_from && !*r->refusal)
        snprintf(r->refusal, sizeof r->refusal, "%.250s%s%s", whole, *whole ? ": " : "", message);
    if (r->on_problem)
        r->on_problem(r->ctx, &(struct schema_problem){level, whole, message});
}

bool schema_report_fatal(struct schema_report *r, const char *error)
{
    char path[SCHEMA_PATH_MAX];
    size_t n = strcspn(error, ": ");
    bool has_path = strncmp(error + n, ": ", 2) == 0;
    snprintf(path, sizeof path, "%.*s", has_path ? (int)n : 0, error);
    schema_report_add(r, SCHEMA_FATAL, path, "%s", has_path ? error + n + 2 : error);
    return false;
}

/* ---- unknown keys --------------------------------------------------------------------------------- */

static unsigned distance(const char *a, const char *b, unsigned most)
{
    return spelling_distance(bytes_str(a), bytes_str(b), most);
}

const struct schema_key *schema_suggest(const struct schema *s, const struct schema_key *section,
                                        const char *name)
{
    const struct schema_key *key, *nearest = NULL, *elsewhere = NULL, *longer = NULL;
    unsigned most = strlen(name) < 8 ? 1 : (unsigned)strlen(name) / 4;
    for (size_t i = 0; (key = schema_key_at(s, i)); i++) {
        const char *member = schema_name_in(key, section), *dot = strrchr(key->path, '.');
        if (key->flags & SCHEMA_HIDDEN)
            continue;
        unsigned d = member ? distance(member, name, most) : most + 1;
        if (d < most || (d == most && !nearest)) {
            nearest = key;
            most = d;
        }
        if (!elsewhere && distance(dot ? dot + 1 : key->path, name, 1) <= 1)
            elsewhere = key;
        if (!longer && member && strlen(name) >= 4 && strstr(member, name))
            longer = key;
    }
    return nearest ? nearest : elsewhere ? elsewhere : longer;
}

/* The state of one schema_check(). */
struct walk {
    const struct schema *schema;
    struct schema_report *report;
    char path[SCHEMA_PATH_MAX]; /* of the current value */
    bool is_unchanged;          /* the current value equals that of report->previous */
    bool has_fatal;
    size_t unknown_n;
};

static void problem(struct walk *w, enum schema_level level, const char *message)
{
    if (level > SCHEMA_ADVICE && !w->schema->is_lenient)
        level = SCHEMA_FATAL;
    w->has_fatal |= level == SCHEMA_FATAL;
    if (level == SCHEMA_FATAL || !w->is_unchanged)
        schema_report_add(w->report, level, w->path, "%s", message);
}

/* A key that differs from a known one by a single letter is a typo and not a key of EMQX, and is fatal: a
 * record with "enabled: false" or "pasword" must not run as if the line were absent. */
static void unknown_report(struct walk *w, const struct schema_key *section, const char *name)
{
    const struct schema_key *meant =
        w->unknown_n++ < SUGGESTIONS_MAX ? schema_suggest(w->schema, section, name) : NULL;
    const char *member = meant ? schema_name_in(meant, section) : NULL;
    char message[SCHEMA_TEXT_MAX] = "unknown key";
    if (strchr(name, '.'))
        snprintf(message, sizeof message, "unknown key; write a.b here as a: {b: ..}");
    else if (meant)
        snprintf(message, sizeof message, "unknown key; did you mean %s%s?", member ? member : meant->path,
                 member || strchr(meant->path, '.') ? "" : ", at the top level");
    bool is_typo = member && strlen(member) >= TYPO_LETTERS_MIN && distance(member, name, 1) <= 1;
    problem(w, is_typo ? SCHEMA_FATAL : SCHEMA_UNKNOWN_KEY, message);
}

/* ---- values --------------------------------------------------------------------------------------- */

/* Follows what released versions did: they refused a word or an integer outside its range, and ignored a
 * value of another JSON type, except in a switch or in place of a map. */
static bool is_fatal(const struct schema_key *key, const json_t *v, enum schema_verdict verdict)
{
    uint64_t n;
    if (key->flags & SCHEMA_LAX || (key->flags & SCHEMA_TEMPLATE && !json_is_integer(v)))
        return false;
    if (verdict == SCHEMA_OUT_OF_RANGE)
        return key->type == SCHEMA_CHOICE || json_is_integer(v) ||
               (json_is_string(v) && units_parse_uint(json_string_value(v), &n));
    return key->flags & SCHEMA_REQUIRED || (key->type == SCHEMA_MAP && !json_is_array(v)) ||
           (key->type == SCHEMA_SWITCH && !(key->flags & SCHEMA_TEMPLATE));
}

static void bad_value_report(struct walk *w, const struct schema_key *key, const json_t *v,
                             enum schema_verdict verdict)
{
    char allowed[SCHEMA_TEXT_MAX], escaped[LOG_ESCAPED_MAX], message[2 * SCHEMA_TEXT_MAX];
    json_t *shown = schema_may_be_secret(key) ? NULL : schema_value_as_text(v);
    const char *text = json_string_value(shown);
    schema_allowed(key, allowed);
    if (text && strlen(text) <= SHOWN_MAX)
        snprintf(message, sizeof message, "\"%.160s\" is not %s", log_escape(escaped, bytes_str(text)),
                 allowed);
    else
        snprintf(message, sizeof message, "must be %s", allowed);
    json_decref(shown);
    problem(w, is_fatal(key, v, verdict) ? SCHEMA_FATAL : SCHEMA_BAD_VALUE, message);
}

/* A bare 30 keeps meaning 30 ms, as it does in EMQX's API, although most keys of the file count seconds. */
static void bare_number_advise(struct walk *w, const struct schema_key *key, const json_t *v)
{
    char message[SCHEMA_TEXT_MAX];
    uint64_t n = (uint64_t)json_integer_value(v);
    const bool is_seconds = (key->flags & SCHEMA_SECONDS) != 0;
    if (key->type != SCHEMA_DURATION || (json_is_string(v) && !units_parse_uint(json_string_value(v), &n)) ||
        (int64_t)n <= 0 || (is_seconds ? !(key->flags & SCHEMA_WANTS_UNIT) : n >= SURELY_MS))
        return;
    snprintf(message, sizeof message,
             is_seconds ? "%" PRIu64 " has no unit and counts as %" PRIu64 "s: write that, or %" PRIu64 "d"
                        : "%" PRIu64 " has no unit and counts as %" PRIu64 "ms: write that, or %" PRIu64 "s",
             n, n, n);
    problem(w, SCHEMA_ADVICE, message);
}

static void section_check(struct walk *w, const struct schema_key *section, const json_t *v,
                          const json_t *previous);

static void list_check(struct walk *w, const struct schema_key *key, const json_t *v, const json_t *previous)
{
    size_t n = strlen(w->path);
    for (size_t i = 0; i < json_array_size(v); i++) {
        snprintf(w->path + n, sizeof w->path - n, "[%zu]", i + 1);
        if (json_is_object(json_array_get(v, i)))
            section_check(w, key, json_array_get(v, i), json_array_get(previous, i));
    }
}

/* Released versions took `ssl: false` and a timeout of "infinity" for absent keys. */
static bool is_left_out(struct walk *w, const struct schema_key *key, const json_t *v)
{
    const char *text = json_string_value(v);
    char message[SCHEMA_TEXT_MAX];
    bool is_on = !json_is_false(v);
    if (key->type == SCHEMA_SECTION && !(key->flags & SCHEMA_LIST))
        return (!text || units_parse_switch(text, &is_on)) && !is_on;
    if (key->type != SCHEMA_DURATION || !(key->flags & SCHEMA_LAX) || key->flags & SCHEMA_NO_LIMIT ||
        !key->def || !text || strcmp(text, "infinity") != 0)
        return false;
    snprintf(message, sizeof message, "cannot be infinity; the default of %s applies", key->def);
    problem(w, SCHEMA_ADVICE, message);
    return true;
}

/* v is NULL if the key is absent. */
static void value_check(struct walk *w, const struct schema_key *key, const json_t *v, const json_t *previous)
{
    json_t *parsed;
    bool is_empty = json_is_string(v) && !json_string_length(v);
    bool is_number = key->type == SCHEMA_INT || key->type == SCHEMA_SIZE || key->type == SCHEMA_DURATION;
    /* A form sends null or "" for a field that was left empty. */
    bool is_absent = !v || (w->schema->is_lenient &&
                            (json_is_null(v) || (is_empty && is_number) || is_left_out(w, key, v)));
    enum schema_verdict verdict = schema_value_parse(key, v, &parsed);
    const bool is_trimmed = json_is_string(parsed) && json_string_length(parsed) < json_string_length(v);
    json_decref(parsed);
    if (key->flags & SCHEMA_REQUIRED && (is_absent || is_empty))
        problem(w, SCHEMA_FATAL, "is missing");
    else if (!is_absent && verdict != SCHEMA_VALID)
        bad_value_report(w, key, v, verdict);
    else if (is_trimmed)
        problem(w, SCHEMA_ADVICE, PADDING_FAULT ", which is ignored");
    else
        bare_number_advise(w, key, v);
    if (key->flags & SCHEMA_LIST)
        list_check(w, key, v, previous);
    else if (key->type == SCHEMA_SECTION && (json_is_object(v) || !(key->flags & SCHEMA_OPTIONAL)))
        section_check(w, key, v, previous);
}

static void member_enter(struct walk *w, size_t path_n, const char *name, const json_t *v,
                         const json_t *previous)
{
    snprintf(w->path + path_n, sizeof w->path - path_n, "%s%s", path_n ? "." : "", name);
    w->is_unchanged = json_equal(v, previous);
}

/* Checks the members that are given, in their order, and then those that are absent. */
static void section_check(struct walk *w, const struct schema_key *section, const json_t *v,
                          const json_t *previous)
{
    const struct schema_key *key;
    const char *name;
    json_t *member;
    size_t n = strlen(w->path);
    json_object_foreach ((json_t *)(uintptr_t)v, name, member) {
        if (w->has_fatal && w->unknown_n > SUGGESTIONS_MAX)
            return;
        key = schema_member(w->schema, section, name);
        member_enter(w, n, name, member, json_object_get(previous, name));
        if (key)
            value_check(w, key, member, json_object_get(previous, name));
        else
            unknown_report(w, section, name);
    }
    for (size_t i = 0; (key = schema_key_at(w->schema, i)); i++) {
        name = schema_name_in(key, section);
        if (!name || json_object_get(v, name))
            continue;
        member_enter(w, n, name, NULL, NULL);
        value_check(w, key, NULL, NULL);
    }
}

bool schema_check(const struct schema *s, const json_t *record, struct schema_report *r)
{
    struct walk w = {.schema = s, .report = r};
    if (!json_is_object(record))
        return schema_report_fatal(r, "must be a map of keys");
    section_check(&w, NULL, record, r->previous);
    return !w.has_fatal;
}
