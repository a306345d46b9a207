/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_SQL_PARSE_H
#define COVEY_RULES_SQL_PARSE_H

/* Internal to the SQL parser: the state and the tree constructors that the lexer (lexer.re), the grammar
 * (grammar.y) and build.c share. */

#include "node/rules/sql/sql.h"

struct parse {
    struct rule_sql *sql;
    struct sql_error *error; /* only the first error is kept */
    bool has_error;
    const uint8_t *word;    /* start of the last token, which ends at `at` */
    const uint8_t *at;      /* read position in the NUL-terminated text */
    const uint8_t *counted; /* line and chars are counted up to here */
    uint32_t line;
    uint32_t chars;
    uint32_t line_chars;  /* characters before the current line */
    bool is_key;          /* after a dot, a keyword is an ordinary name */
    uint32_t run_numbers; /* numbers in the lists [from..to] that the tree stores */
};

__attribute__((format(printf, 3, 4))) void parse_fail(struct parse *p, struct span span, const char *fmt,
                                                      ...);

struct expr *expr_new(struct parse *p, enum expr_kind kind, struct span span, struct expr *args);
struct expr *expr_value(struct parse *p, struct span span, struct value v);
struct expr *expr_compare(struct parse *p, struct span span, enum value_op op, struct expr *a,
                          struct expr *b);
/* Builds the list literal [from..to]. Reports an error and returns NULL if the range is empty or too long. */
struct expr *expr_range(struct parse *p, struct span span, int64_t from, int64_t to);
/* Builds a call. Reports an error and returns NULL for an unknown function or a wrong number of arguments. */
struct expr *expr_call(struct parse *p, struct span span, struct bytes name, struct expr *args);
struct expr *args_join(struct expr *a, struct expr *b); /* appends b to a */

struct step *step_new(struct parse *p, enum step_kind kind, struct bytes key, int64_t from, int64_t to);
/* Builds the step [path], whose index is the value at a path of keys. */
struct step *step_named(struct parse *p, const struct step *path);
/* The grammar collects steps last one first, so that a long path takes linear time. */
struct step *steps_prepend(struct step *first, struct step *rest);
struct step *steps_reverse(struct step *steps);

struct item *item_new(struct parse *p, struct span span, struct expr *e, struct step *as);
struct item *items_join(struct item *a, struct item *b);
struct sql_source *sql_source_new(struct parse *p, struct span span, struct bytes name);
struct sql_source *sql_sources_join(struct sql_source *a, struct sql_source *b);
/* Validates the complete statement and names its unnamed items. Returns false after an error. */
bool sql_finish(struct parse *p);

#endif
