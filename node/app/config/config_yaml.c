/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/config/config_build.h"

#include "node/admin/settings/list_text.h"
#include "proto/base/check.h"
#include "proto/base/json_escape.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

/* Only the plain part of YAML is taken: one document of nested maps, with scalars and lists of scalars for
 * values. No anchors, aliases or tags: they could make a small file huge, and nobody needs them here. The
 * nesting is bounded by that of the keys, since an unknown section is skipped as a whole. */

enum { SKIP_DEPTH_MAX = 32 };

struct reader {
    struct config_build *b;
    const char *text;
    size_t text_n;
    yaml_parser_t parser;
    yaml_event_t event; /* the last one got; valid while has_event */
    bool has_event;
    bool is_over; /* a syntax error was reported, or nothing more is wanted */
    char path[CONFIG_PATH_MAX];
    const struct config_line *lines; /* of the tree that is being read */
    struct section {
        struct section *next;
        const char *path;
        size_t line;
    } * sections;
};

/* Lines count from 0. */
static const char *where(struct reader *r, size_t line)
{
    return config_arena_printf(r->b->report->arena, "%s:%zu", r->b->conf->file, line + 1);
}

static const char *here(struct reader *r)
{
    return where(r, r->event.start_mark.line);
}

__attribute__((format(printf, 4, 5))) static void fail(struct reader *r, const char *place, const char *path,
                                                       const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    const char *text = config_arena_vprintf(r->b->report->arena, fmt, ap);
    va_end(ap);
    config_report_add(r->b->report, CONFIG_ERROR, place, path, "%s", text);
}

static void event_drop(struct reader *r)
{
    if (r->has_event)
        yaml_event_delete(&r->event);
    r->has_event = false;
}

/* libyaml tells only the byte when a character is not one. */
static size_t line_of_offset(struct reader *r, size_t offset)
{
    size_t line = 0;
    for (size_t i = 0; i < offset && i < r->text_n; i++)
        line += r->text[i] == '\n';
    return line;
}

static void syntax_fail(struct reader *r)
{
    const yaml_parser_t *p = &r->parser;
    const char *problem = p->problem ? p->problem : "it cannot be read";
    const yaml_mark_t *mark = &p->problem_mark;
    const char *hint = "";
    if (strstr(problem, "cannot start any token"))
        hint = "; indent with spaces, not tabs, and quote values that start with @, `, %, [, { or *";
    else if (p->error == YAML_PARSER_ERROR)
        hint = "; values that start with [, {, \" or ' may need quotes";
    if (p->error == YAML_READER_ERROR) {
        fail(r, where(r, line_of_offset(r, p->problem_offset)), "", "not valid YAML: %s", problem);
        return;
    }
    fail(r, where(r, mark->line), "", "not valid YAML: %s%s", problem, hint);
}

/* The next event, with what is never allowed refused; false when reading is over. */
static bool event_next(struct reader *r)
{
    event_drop(r);
    if (r->is_over)
        return false;
    if (config_report_is_full(r->b->report) || !yaml_parser_parse(&r->parser, &r->event)) {
        if (!config_report_is_full(r->b->report))
            syntax_fail(r);
        r->is_over = true;
        return false;
    }
    r->has_event = true;
    const yaml_event_t *e = &r->event;
    bool is_anchored = (e->type == YAML_SCALAR_EVENT && (e->data.scalar.anchor || e->data.scalar.tag)) ||
                       (e->type == YAML_MAPPING_START_EVENT &&
                        (e->data.mapping_start.anchor || e->data.mapping_start.tag)) ||
                       (e->type == YAML_SEQUENCE_START_EVENT &&
                        (e->data.sequence_start.anchor || e->data.sequence_start.tag)) ||
                       e->type == YAML_ALIAS_EVENT;
    if (!is_anchored)
        return true;
    fail(r, here(r), r->path,
         "anchors (&), aliases (*) and tags (!) are not used in this file; quote the "
         "value if it starts with such a character");
    r->is_over = true;
    return false;
}

/* Reads to the end of the node that has started; false when reading is over. */
static bool node_skip(struct reader *r)
{
    int depth = 0;
    for (;;) {
        yaml_event_type_t type = r->event.type;
        if (type == YAML_MAPPING_START_EVENT || type == YAML_SEQUENCE_START_EVENT)
            depth++;
        else if (type == YAML_MAPPING_END_EVENT || type == YAML_SEQUENCE_END_EVENT)
            depth--;
        if (depth > SKIP_DEPTH_MAX) {
            fail(r, here(r), r->path, "nested too deeply");
            r->is_over = true;
        }
        if (r->is_over)
            return false;
        if (depth == 0)
            return true;
        if (!event_next(r))
            return false;
    }
}

static bool scalar_is_null(const yaml_event_t *e)
{
    const char *s = (const char *)e->data.scalar.value;
    return e->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
           (*s == 0 || strcmp(s, "~") == 0 || strcasecmp(s, "null") == 0);
}

/* The scalar's text, in the arena of the configuration; NULL, reported, when it holds a NUL. */
static const char *scalar_text(struct reader *r)
{
    const char *s = (const char *)r->event.data.scalar.value;
    size_t n = r->event.data.scalar.length;
    if (memchr(s, 0, n)) {
        fail(r, here(r), r->path, "holds a NUL character");
        return NULL;
    }
    return config_arena_dup(r->b->conf->arena, s, n);
}

static void list_read(struct reader *r, const struct config_key *key)
{
    const char *place = here(r);
    json_t *entries = json_array();
    while (event_next(r) && r->event.type != YAML_SEQUENCE_END_EVENT) {
        const char *entry = r->event.type == YAML_SCALAR_EVENT ? scalar_text(r) : NULL;
        json_array_append_new(entries, entry ? json_string_nocheck(entry) : json_null());
        node_skip(r);
    }
    const char *text = config_arena_take(r->b->report->arena, list_text_of_array(entries));
    json_decref(entries);
    if (r->is_over)
        return;
    if (text && config_key_takes_list(key))
        config_build_set(r->b, CONFIG_FROM_FILE, place, r->path, text);
    else
        fail(r, place, r->path, "this list is not %s", config_value_allowed(key, r->b->report->arena));
}

/* ---- values with a shape of their own ------------------------------------------------------------- */

static void json_string_put(FILE *out, const char *s, size_t n)
{
    fputc('"', out);
    for (struct bytes rest = bytes_of(s, n); rest.n;) {
        char piece[JSON_ESCAPED_MAX];
        fwrite(piece, 1, json_escape_next(piece, &rest, JSON_ESCAPE_DEL), out);
    }
    fputc('"', out);
}

/* Without quotes, whole numbers and a few words are what they look like. Others stay as they are
 * written: 1.10 may be a version or a password. */
static bool is_json_word(const yaml_event_t *e)
{
    enum { DIGITS_MAX = 18 };
    const char *s = (const char *)e->data.scalar.value;
    if (e->data.scalar.style != YAML_PLAIN_SCALAR_STYLE)
        return false;
    if (strcmp(s, "true") == 0 || strcmp(s, "false") == 0)
        return true;
    s += *s == '-';
    size_t n = strspn(s, "0123456789");
    return n && n <= DIGITS_MAX && (n == 1 || *s != '0') && s[n] == 0;
}

static void scalar_put(const yaml_event_t *e, FILE *out)
{
    if (scalar_is_null(e))
        fputs("null", out);
    else if (is_json_word(e))
        fputs((const char *)e->data.scalar.value, out);
    else
        json_string_put(out, (const char *)e->data.scalar.value, e->data.scalar.length);
}

/* lines: {key: its line} of the same map. */
static void tree_key_put(struct reader *r, FILE *out, json_t *lines)
{
    const yaml_event_t *e = &r->event;
    const char *key = (const char *)e->data.scalar.value;
    char escaped[LOG_ESCAPED_MAX];
    if (e->type != YAML_SCALAR_EVENT) {
        fail(r, here(r), r->path, "a key must be a word");
        r->is_over = true;
        return;
    }
    const json_t *first = json_object_get(lines, key);
    if (first)
        fail(r, here(r), r->path, "\"%s\" is given twice, first in line %" JSON_INTEGER_FORMAT,
             log_escape(escaped, bytes_str(key)), json_integer_value(first));
    else
        json_object_set_new(lines, key, json_integer((json_int_t)e->start_mark.line + 1));
    json_string_put(out, key, e->data.scalar.length);
}

/* Notes the line of the current event, which is a key of the map at `parent`, or element `number` of the list
 * there. Returns the path of that member; a path that would be too long counts as its parent. */
static const char *line_note(struct reader *r, const char *parent, bool is_map, size_t number)
{
    char path[CONFIG_PATH_MAX];
    const char *key = r->event.type == YAML_SCALAR_EVENT ? (const char *)r->event.data.scalar.value : "";
    int n = is_map ? snprintf(path, sizeof path, "%s.%s", parent, key)
                   : snprintf(path, sizeof path, "%s[%zu]", parent, number);
    if (n >= (int)sizeof path || (!is_map && r->event.type == YAML_SCALAR_EVENT))
        return parent;
    struct config_line *l = config_arena_alloc(r->b->conf->arena, sizeof *l);
    *l = (struct config_line){r->lines, config_arena_str(r->b->conf->arena, path),
                              r->event.start_mark.line + 1};
    r->lines = l;
    return l->path;
}

/* The node that has started, as JSON; its nesting is bounded. */
static void tree_put(struct reader *r, FILE *out, const char *path, int depth)
{
    const yaml_event_t *e = &r->event;
    bool is_map = e->type == YAML_MAPPING_START_EVENT;
    size_t members = 0;
    if (e->type == YAML_SCALAR_EVENT) {
        scalar_put(e, out);
        return;
    }
    if (depth == SKIP_DEPTH_MAX) {
        fail(r, here(r), r->path, "nested too deeply");
        r->is_over = true;
        return;
    }
    json_t *lines = json_object();
    fputc(is_map ? '{' : '[', out);
    while (event_next(r) && e->type != YAML_MAPPING_END_EVENT && e->type != YAML_SEQUENCE_END_EVENT) {
        fputs(members++ ? "," : "", out);
        const char *member = line_note(r, path, is_map, members);
        if (is_map) {
            tree_key_put(r, out, lines);
            fputc(':', out);
        }
        if (!is_map || event_next(r))
            tree_put(r, out, member, depth + 1);
    }
    fputc(is_map ? '}' : ']', out);
    json_decref(lines);
}

/* Returns the node that has started as JSON, from malloc(). */
static char *tree_text(struct reader *r)
{
    char *text = NULL;
    size_t n = 0;
    FILE *out = open_memstream(&text, &n);
    CHECK(out);
    r->lines = NULL;
    tree_put(r, out, r->path, 0);
    fclose(out);
    return text;
}

static void tree_read(struct reader *r)
{
    const char *place = here(r);
    char *text = tree_text(r);
    if (!r->is_over)
        config_build_set(r->b, CONFIG_FROM_FILE, place, r->path, text);
    struct config_item *item = config_build_item(r->b, r->path); /* a listener's may not exist */
    if (item)
        item->lines = r->lines;
    free(text);
}

static void value_read(struct reader *r, const struct config_key *key)
{
    if (key->flags & CONFIG_F_TREE && r->event.type != YAML_SCALAR_EVENT) {
        tree_read(r);
        return;
    }
    switch (r->event.type) {
    case YAML_SCALAR_EVENT: {
        const char *text = scalar_text(r);
        if (text && scalar_is_null(&r->event))
            fail(r, here(r), r->path, "has no value; expected %s",
                 config_value_allowed(key, r->b->report->arena));
        else if (text)
            config_build_set(r->b, CONFIG_FROM_FILE, here(r), r->path, text);
        return;
    }
    case YAML_SEQUENCE_START_EVENT:
        list_read(r, key);
        return;
    default:
        fail(r, here(r), r->path, "is no section; expected %s",
             config_value_allowed(key, r->b->report->arena));
        node_skip(r);
    }
}

/* False, reported, when the section was there before: YAML has no two values for one key. */
static bool section_enter(struct reader *r, const char *place, size_t line)
{
    for (struct section *s = r->sections; s; s = s->next) {
        if (strcmp(s->path, r->path) == 0) {
            fail(r, place, r->path, "given twice, first in line %zu", s->line);
            return false;
        }
    }
    struct section *s = config_arena_alloc(r->b->report->arena, sizeof *s);
    s->path = config_arena_str(r->b->report->arena, r->path);
    s->line = line;
    s->next = r->sections;
    r->sections = s;
    return config_build_listener(r->b, place, r->path);
}

static void map_read(struct reader *r);

static void section_read(struct reader *r, const char *place, size_t line)
{
    bool is_empty = r->event.type == YAML_SCALAR_EVENT && scalar_is_null(&r->event);
    if (!is_empty && r->event.type != YAML_MAPPING_START_EVENT) {
        fail(r, place, r->path, "is a section; its keys go under it, one a line, indented");
        node_skip(r);
    } else if (!section_enter(r, place, line)) {
        node_skip(r);
    } else if (!is_empty) {
        map_read(r);
    }
}

/* Appends the scalar that is the key; false, reported, when it cannot be one. */
static bool path_push(struct reader *r)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.";
    char escaped[LOG_ESCAPED_MAX];
    size_t o = strlen(r->path);
    if (r->event.type != YAML_SCALAR_EVENT) {
        fail(r, here(r), r->path, "a key must be a word");
        return false;
    }
    const char *word = (const char *)r->event.data.scalar.value;
    size_t n = r->event.data.scalar.length;
    if (n == 0 || n != strspn(word, allowed) || o + n + 2 > sizeof r->path) {
        fail(r, here(r), r->path, "\"%s\" cannot be a key: letters, digits, _ and - only",
             log_escape(escaped, bytes_of(word, n)));
        return false;
    }
    snprintf(r->path + o, sizeof r->path - o, "%s%s", o ? "." : "", word);
    return true;
}

/* One key, which has been read, and its value. */
static void entry_read(struct reader *r)
{
    bool is_word = path_push(r);
    const char *place = here(r);
    size_t line = r->event.start_mark.line + 1;
    if (!node_skip(r) || !event_next(r))
        return;
    const struct config_key *key = is_word ? config_key_find(r->path) : NULL;
    if (!is_word) {
        node_skip(r);
    } else if (key) {
        value_read(r, key);
    } else if (config_key_is_section(r->path)) {
        section_read(r, place, line);
    } else {
        config_build_unknown(r->b, CONFIG_FROM_FILE, place, r->path);
        node_skip(r);
    }
}

/* The entries of the mapping that has started. The recursion is as deep as the keys have parts. */
static void map_read(struct reader *r)
{
    size_t path_n = strlen(r->path);
    while (event_next(r) && r->event.type != YAML_MAPPING_END_EVENT) {
        entry_read(r);
        r->path[path_n] = 0;
    }
}

/* A document with nothing in it is fine: all of a file may be commented out. */
static void document_read(struct reader *r)
{
    if (!event_next(r))
        return;
    if (r->event.type == YAML_MAPPING_START_EVENT)
        map_read(r);
    else if (r->event.type != YAML_SCALAR_EVENT || !scalar_is_null(&r->event)) {
        fail(r, here(r), "", "the file must be sections with keys, such as \"mqtt:\"");
        r->is_over = true;
    }
    event_next(r);
}

void config_yaml_read(struct config_build *b, const char *text, size_t n)
{
    struct reader r = {.b = b, .text = text, .text_n = n};
    unsigned documents = 0;
    CHECK(yaml_parser_initialize(&r.parser));
    yaml_parser_set_input_string(&r.parser, (const unsigned char *)text, n);
    while (event_next(&r) && r.event.type != YAML_STREAM_END_EVENT) {
        if (r.event.type != YAML_DOCUMENT_START_EVENT)
            continue;
        if (++documents > 1) {
            fail(&r, here(&r), "", "a second YAML document (\"---\"): only one is allowed");
            break;
        }
        document_read(&r);
    }
    event_drop(&r);
    yaml_parser_delete(&r.parser);
}

json_t *config_yaml_map(const char *text)
{
    struct config_report report;
    config_report_init(&report);
    struct config *conf = config_arena_alloc(report.arena, sizeof *conf);
    *conf = (struct config){.arena = report.arena, .file = ""};
    struct config_build b = {.conf = conf, .report = &report};
    struct reader r = {.b = &b, .text = text, .text_n = strlen(text)};
    char *json = NULL;
    CHECK(yaml_parser_initialize(&r.parser));
    yaml_parser_set_input_string(&r.parser, (const unsigned char *)text, r.text_n);
    while (event_next(&r) && r.event.type != YAML_STREAM_END_EVENT) {
        if (r.event.type == YAML_MAPPING_START_EVENT && !json)
            json = tree_text(&r);
        else if (r.event.type >= YAML_ALIAS_EVENT)
            fail(&r, "", "", "is not one map");
    }
    json_t *map = json && !report.errors ? json_loads(json, JSON_REJECT_DUPLICATES, NULL) : NULL;
    free(json);
    event_drop(&r);
    yaml_parser_delete(&r.parser);
    config_report_fini(&report);
    return map;
}
