/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_SQL_EVAL_H
#define COVEY_RULES_SQL_EVAL_H

/* Evaluates expressions and paths against one event. struct eval holds the state of an evaluation, and
 * every value that it produces lives in its arena or points into the event. run.h evaluates whole
 * statements. */

#include "node/rules/sql/functions.h"
#include "node/rules/sql/json_find.h"
#include "node/rules/sql/tree.h"

struct rule_host;

/* The inputs of a rule other than the event. The caller supplies them, so evaluation does no I/O. */
struct rule_env {
    uint64_t now_ns;              /* Unix time */
    uint64_t random;              /* state of the generator: not 0, and seeded anew for each message */
    const struct rule_host *host; /* host.h; if NULL, the local zone is UTC and there is no other, nor jq */
    const char *api_client;       /* for api_clientid(); NULL: none */
};

static inline uint64_t rule_env_random(struct rule_env *w)
{
    w->random ^= w->random << 13;
    w->random ^= w->random >> 7;
    w->random ^= w->random << 17;
    return w->random * 0x2545f4914f6cdd1dull;
}

/* A message or another event, as named fields. */
struct rule_event {
    const char *name; /* "message.publish" */
    const struct field *fields;
    uint32_t fields_n;
    const struct value *payload; /* shortcut to the field "payload"; if NULL, that is looked up by name */
};

/* An object under construction: fields that grow in an arena. */
struct names {
    struct field *v;
    uint32_t n, cap;
};

/* The value of an expression that is the same for every element of a FOREACH. */
struct invariant {
    struct value value;
    bool is_known;
};

struct eval {
    struct arena *arena;
    const struct rule_event *event;
    struct rule_env *env;
    struct names names;   /* aliases from AS, which shadow the fields of the event */
    struct value payload; /* the parsed payload, once is_payload_read is set */
    bool is_payload_read;
    bool is_outlined, has_outline; /* json_outline() was tried; it succeeded */
    struct json_outline outline;
    /* The last path that was looked up in the payload, and its value: SELECT often repeats a path of
     * WHERE. */
    const struct step *cached_path;
    struct value cached_value;
    struct invariant *invariants; /* the running FOREACH's cached values, by expr.invariant - 1 */
    uint64_t work_granted;        /* see budget.h */
    char error[160];              /* set when evaluation fails */
};

/* Initializes `e`. Of the large `error` buffer only the first byte is cleared. */
static inline void eval_begin(struct eval *e, struct arena *a, const struct rule_event *event,
                              struct rule_env *env)
{
    memset(e, 0, offsetof(struct eval, error));
    e->arena = a;
    e->event = event;
    e->env = env;
    e->error[0] = 0;
}

/* Sets e->error and returns false. */
__attribute__((format(printf, 2, 3))) bool eval_fail(struct eval *e, const char *fmt, ...);

/* Evaluates an expression. On failure returns false and sets e->error. */
bool eval_expr(struct eval *e, const struct expr *x, struct value *out);
/* Like eval_expr(), for a condition. Any value that is not a boolean counts as false. */
bool eval_condition(struct eval *e, const struct expr *x, bool *is_true);

/* Like value_compare(), within the budget. On failure returns false and sets e->error. */
bool eval_compare(struct eval *e, enum value_op op, const struct value *a, const struct value *b,
                  bool *is_true);

/* Like value_equals(), within the budget. */
bool eval_equals(struct eval *e, const struct value *a, const struct value *b, bool *is_true);

/* Computes EXPR_DIV or EXPR_MOD of two integers. The quotient is truncated toward zero. */
bool eval_int_divide(struct eval *e, enum expr_kind kind, const struct value *a, const struct value *b,
                     struct value *out);
/* Returns a field of the event, or undefined. */
struct value eval_field(const struct eval *e, struct bytes name);

/* ---- paths (path.c) ------------------------------------------------------------------------------- */

/* Follows `steps` from `base`. A step [name] finds its index beside the list, or else in the aliases and the
 * event. `parent` is the object that contains base, or NULL. */
bool path_get(struct eval *e, const struct value *parent, struct value base, const struct step *steps,
              struct value *out);
/* Evaluates a path whose first step names an alias or a field of the event. */
bool path_eval(struct eval *e, const struct step *steps, struct value *out);
/* Returns a copy of `base` with `v` stored at the path. Missing objects along the path are created. */
struct value path_put(struct arena *a, struct value base, const struct step *steps, const struct value *v);
/* Returns the list of the integers from `from` to `to`, which are at most RULE_ELEMENTS_MAX. */
struct value list_of_range(struct arena *a, int64_t from, int64_t to);
/* Whether two paths consist of keys only, and are equal. */
bool path_is_same(const struct step *a, const struct step *b);
/* Splits a string such as "a.b" into key steps. */
struct step *path_of_text(struct arena *a, struct bytes text);

void names_put(struct arena *a, struct names *names, const struct step *as, const struct value *v);
const struct value *names_find(struct arena *a, const struct names *names, struct bytes name);

#endif
