/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_SQL_TREE_H
#define COVEY_RULES_SQL_TREE_H

/* The syntax tree of a statement, which sql.h builds and run.h evaluates. All nodes live in the
 * statement's arena. Lists are linked through `next`, in source order. */

#include "node/rules/sql/value.h"

struct function_group;
struct rule_function;

/* A range of the SQL text. All numbers count characters, not bytes. */
struct span {
    uint32_t line, column; /* from 1 */
    uint32_t from, to;     /* from 0; `to` is exclusive */
};

/* One step of a path into a value: .key, [2], [i] or [2..4]. */
enum step_kind {
    STEP_KEY,
    STEP_INDEX,  /* 1 is the first element and -1 the last; 0 is undefined, or prepends after AS */
    STEP_NAMED,  /* the index is the value of a field or alias; `key` is its path as written */
    STEP_RANGE,  /* both ends are inclusive */
    STEP_APPEND, /* [-0]: appends, only after AS */
};
struct step {
    struct step *next;
    enum step_kind kind;
    struct bytes key;
    int64_t from, to;
    const struct step *index; /* STEP_NAMED: the keys of a path such as payload.i; NULL for a single name */
};

enum expr_kind {
    EXPR_VALUE,
    EXPR_PATH, /* steps: the first is the name of a field or alias */
    EXPR_LIST,
    EXPR_CALL,
    EXPR_CASE,    /* args: pairs of condition and result, then an optional ELSE result */
    EXPR_CASE_OF, /* args: the value to compare, then as for EXPR_CASE */
    EXPR_AND,
    EXPR_OR,
    EXPR_NOT,
    EXPR_IN, /* args: the value, then the list */
    EXPR_MATCH,
    EXPR_COMPARE,
    EXPR_ADD,
    EXPR_SUBTRACT,
    EXPR_MULTIPLY,
    EXPR_DIVIDE,
    EXPR_DIV,
    EXPR_MOD,
    EXPR_NEGATE,
    EXPR_RANGE, /* a list [from..to] that is built at each evaluation; steps: one STEP_RANGE */
};
struct expr {
    struct expr *next;
    struct expr *last; /* the end of the list that starts here, for the parser */
    struct expr *args;
    struct step *steps;
    const struct rule_function *function;
    const struct function_group *group; /* the group of `function` */
    struct value value;
    struct span span; /* includes enclosing parentheses */
    enum expr_kind kind;
    enum value_op op;
    uint32_t args_n;
    uint32_t depth;     /* height of this subtree; 1 for a leaf */
    uint32_t invariant; /* a number from 1 if FOREACH evaluates this path or call only once, or 0 */
};

struct item {
    struct item *next;
    struct item *last; /* the end of the list, in the first item */
    struct expr *expr; /* NULL for * */
    struct step *as;
    struct span span;
    struct span as_span; /* zero if the SQL gives the item no alias */
    bool is_named;       /* has an alias, which later items and WHERE can use */
};

struct sql_source {
    struct sql_source *next;
    struct sql_source *last; /* the end of the list, in the first source */
    struct bytes name;
    struct span span;
};

struct sql_jq {
    struct sql_jq *next;
    const struct expr *program; /* a string literal */
};

struct rule_sql {
    struct arena arena;
    bool is_foreach;
    bool where_needs_items; /* WHERE uses an alias */
    struct item *items;
    struct item *results; /* the items of DO, or NULL */
    struct expr *incase;
    struct expr *where;
    struct sql_source *sources;
    struct sql_jq *jq_calls;
    uint32_t nodes_n;      /* expressions, steps and items */
    uint32_t invariants_n; /* the highest expr.invariant */
};

#endif
