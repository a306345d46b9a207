/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_SQL_VALUE_H
#define COVEY_RULES_SQL_VALUE_H

/* The dynamically typed values of the SQL, and their conversion to text and JSON. A value is small and
 * passed by copy. The data that it points to is immutable, and lives in an arena or belongs to the
 * message. */

#include "node/rules/sql/arena.h"
#include "proto/base/bytes.h"

enum value_kind {
    VALUE_UNDEFINED, /* no such field */
    VALUE_NULL,      /* JSON's null */
    VALUE_BOOL,
    VALUE_INT,
    VALUE_FLOAT,
    VALUE_BIGINT, /* an integer that does not fit 64 bits with a sign, kept as its digits */
    VALUE_TEXT,   /* a string of any bytes */
    VALUE_LIST,
    VALUE_OBJECT,
};

struct field;
struct value {
    uint8_t kind;
    bool is_negative; /* the sign of a VALUE_BIGINT, whose `text` has no sign and no leading zeros */
    uint32_t n;       /* bytes, elements or fields */
    union {
        bool b;
        int64_t i;
        double f;
        const uint8_t *text;
        const struct value *list;
        const struct field *fields;
    };
};
struct field {
    struct bytes name; /* unique within an object */
    struct value value;
};

static inline struct value value_undefined(void)
{
    return (struct value){.kind = VALUE_UNDEFINED};
}
static inline struct value value_bool(bool b)
{
    return (struct value){.kind = VALUE_BOOL, .b = b};
}
static inline struct value value_int(int64_t i)
{
    return (struct value){.kind = VALUE_INT, .i = i};
}
static inline struct value value_float(double f)
{
    return (struct value){.kind = VALUE_FLOAT, .f = f};
}
static inline struct value value_text(struct bytes b)
{
    return (struct value){.kind = VALUE_TEXT, .n = b.n, .text = b.p};
}
static inline struct value value_list(const struct value *v, uint32_t n)
{
    return (struct value){.kind = VALUE_LIST, .n = n, .list = v};
}
static inline struct value value_object(const struct field *v, uint32_t n)
{
    return (struct value){.kind = VALUE_OBJECT, .n = n, .fields = v};
}
static inline struct bytes value_bytes(const struct value *v)
{
    return bytes_of(v->text, v->n);
}
static inline bool value_is_number(const struct value *v)
{
    return v->kind >= VALUE_INT && v->kind <= VALUE_BIGINT;
}
static inline bool value_is_integer(const struct value *v)
{
    return v->kind == VALUE_INT || v->kind == VALUE_BIGINT;
}
double value_bigint_round(const struct value *v); /* to the nearest float */
static inline double value_number(const struct value *v)
{
    return v->kind == VALUE_INT ? (double)v->i : v->kind == VALUE_BIGINT ? value_bigint_round(v) : v->f;
}

/* Integers are computed exactly with this type. */
__extension__ typedef __int128 wide_int;
/* Converts a VALUE_INT or VALUE_BIGINT. Returns false if the value does not fit. */
bool value_to_wide(const struct value *v, wide_int *out);
/* Returns a VALUE_INT, or a VALUE_BIGINT in the arena. */
struct value value_of_wide(struct arena *a, wide_int i);

/* Whether the value is undefined or null. */
static inline bool value_is_nullish(const struct value *v)
{
    return v->kind <= VALUE_NULL;
}

/* Returns a field of an object, or NULL if the field is missing or `object` is not an object. */
const struct value *value_field(const struct value *object, struct bytes name);

/* Parses all of `text` as a decimal number, which is an integer if it is written as one. A VALUE_BIGINT
 * points into `text`. Returns false if the text is not a number. */
bool value_of_digits(struct bytes text, struct value *out);

/* Like value_of_digits(), and allows white space around the number, as small devices send it. */
bool value_of_padded_digits(struct bytes text, struct value *out);

/* Fast path of value_of_digits() for text that is known to be a decimal number. Returns false if the
 * number is long or has an exponent. */
bool value_of_few_digits(struct bytes text, struct value *out);

enum value_op { OP_EQ, OP_NE, OP_LT, OP_LE, OP_GT, OP_GE };
/* Compares two values. A number and a numeric string are compared as numbers; true, false and null equal
 * the strings that spell them. Other values of different types are unequal and unordered. With exactly one
 * undefined operand every comparison is false, even OP_NE. */
bool value_compare(enum value_op op, const struct value *a, const struct value *b);

/* Like OP_EQ, except that a string equals only a string, also inside lists and objects. */
bool value_equals(const struct value *a, const struct value *b);

/* ---- as text -------------------------------------------------------------------------------------- */

/* A byte buffer that grows in an arena. */
struct writer {
    struct arena *arena;
    uint8_t *p;
    size_t n, cap;
    bool quotes_bigints; /* write_json() writes a VALUE_BIGINT as a string */
    bool has_replaced;   /* JSON was written with U+FFFD in place of bytes that are not UTF-8 */
};
void write_bytes(struct writer *w, struct bytes b);
void write_str(struct writer *w, const char *s);
/* Writes a value for display: a string verbatim, undefined as "undefined", and anything else as JSON. */
void write_value(struct writer *w, const struct value *v);
/* Writes a value as JSON. Undefined becomes null, and invalid UTF-8 becomes U+FFFD. */
void write_json(struct writer *w, const struct value *v);
/* Writes the contents of a JSON string, without the quotes. */
void write_json_escaped(struct writer *w, struct bytes b);
static inline struct bytes writer_bytes(const struct writer *w)
{
    return bytes_of(w->p, w->n);
}

/* Returns what write_value() would write. A string is returned without a copy. */
struct bytes value_as_text(struct arena *a, const struct value *v);

#endif
