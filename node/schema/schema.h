/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_SCHEMA_SCHEMA_H
#define COVEY_SCHEMA_SCHEMA_H

/* Tables of keys for the records that users define by name: rules, connectors, actions, sources, plugins and
 * ExHook servers. A record is a JSON object from the configuration file, the HTTP API or the store. Its table
 * is the one place for the type, default, range and help text of each key. Validation (schema_check.h), the
 * values that the code reads, `covey config explain` and the manual all derive from it. */

#include "node/schema/setting_flag.h"

#include <jansson.h>
#include <stdint.h>

enum schema_type {
    SCHEMA_TEXT,     /* a number or boolean is taken as its text, such as a password of digits */
    SCHEMA_STRING,   /* a text that cannot be a number or boolean, such as a URL or a file name */
    SCHEMA_CHOICE,   /* one of `choices` */
    SCHEMA_SWITCH,   /* resolves to a boolean */
    SCHEMA_INT,      /* resolves to an integer */
    SCHEMA_SIZE,     /* resolves to bytes */
    SCHEMA_DURATION, /* resolves to milliseconds */
    SCHEMA_SECTION,  /* a map whose keys are the rows below this row's path */
    SCHEMA_MAP,      /* a map from names of the user's choice to texts, such as headers */
    SCHEMA_CUSTOM,   /* the owner of the table checks the value, and `allowed` describes it */
};

enum schema_flag {
    SCHEMA_REQUIRED = 1u << 0,    /* must be given and not be empty */
    SCHEMA_SECONDS = 1u << 1,     /* a duration's bare number counts seconds instead of milliseconds */
    SCHEMA_NO_LIMIT = 1u << 2,    /* "infinity" and numbers up to 0 resolve to 0, which means no limit */
    SCHEMA_OR_FALSE = 1u << 3,    /* a switch that is off resolves to 0 */
    SCHEMA_TEMPLATE = 1u << 4,    /* a text with ${..} may stand for the value, and resolves to itself */
    SCHEMA_ANY_CASE = 1u << 5,    /* a choice ignores case */
    SCHEMA_LAX = 1u << 6,         /* in a lenient schema, even a value out of range is not fatal */
    SCHEMA_OPTIONAL = 1u << 7,    /* a section that is absent or "none" stays absent, without its defaults */
    SCHEMA_LIST = 1u << 8,        /* a section that is a list: each map in the list has the section's keys */
    SCHEMA_TEXTS = 1u << 9,       /* numbers and booleans inside a custom value are taken as their text */
    SCHEMA_HIDDEN = 1u << 10,     /* accepted, but not documented or suggested */
    SCHEMA_WANTS_UNIT = 1u << 11, /* with SCHEMA_SECONDS: a bare number gets a warning, as it may mean days */
    SCHEMA_RATE = 1u << 12,       /* a number or a size may end with "/s" */
};

struct schema_key {
    const char *path; /* "ssl.verify"; NULL ends a table */
    enum schema_type type;
    const char *help; /* starts with a small letter and has no full stop */
    uint32_t flags;
    const char *def;            /* the default as a user would write it, or NULL */
    int64_t min, max;           /* in the resolved unit; both 0: any integer */
    const char *const *choices; /* ends with NULL */
    const char *allowed;        /* of SCHEMA_CUSTOM: "a list of words" */
};

/* A row: SCHEMA_KEY("pool_size", INT, "connections at a time", .def = "8", .min = 1, .max = 64). */
#define SCHEMA_KEY(path_, type_, ...)                              \
    {                                                              \
        .path = path_, .type = SCHEMA_##type_, .help = __VA_ARGS__ \
    }

struct schema {
    const struct schema_key *shared; /* the rows that all types of a kind of record have, or NULL */
    const struct schema_key *own;    /* the rows of one type, or NULL */
    /* Released versions ignored unknown keys and many bad values in these records. Such a record must still
     * run, so schema_check() does not report these mistakes as fatal. */
    bool is_lenient;
};

enum { SCHEMA_PATH_MAX = 256, SCHEMA_TEXT_MAX = 200 };

/* Returns the i-th row, counting the shared rows first, or NULL past the last row. */
const struct schema_key *schema_key_at(const struct schema *s, size_t i);
/* Returns the row with this dotted path, or NULL. */
const struct schema_key *schema_find(const struct schema *s, const char *path);
/* Returns the row of the member `name` of `section`, or NULL. A NULL section is the record itself. */
const struct schema_key *schema_member(const struct schema *s, const struct schema_key *section,
                                       const char *name);
/* Returns the last part of a row's path if the row is a member of `section`, and NULL otherwise. */
const char *schema_name_in(const struct schema_key *key, const struct schema_key *section);

/* Returns a copy of a record in the form that is stored and shown: numbers and booleans of text keys become
 * strings, and switches become booleans. All else stays as written, including unknown keys. */
json_t *schema_normalize(const struct schema *s, const json_t *record);
/* Returns a new object for the code that uses a record. It has the parsed value of each key of the table, or
 * the default where the value is absent or bad. A key with neither is absent, as are unknown keys. */
json_t *schema_resolve(const struct schema *s, const json_t *record);

enum schema_verdict { SCHEMA_VALID, SCHEMA_WRONG_TYPE, SCHEMA_OUT_OF_RANGE };
/* Parses one value. Sets *out to a new reference to the resolved value, or to NULL unless it is valid. The
 * members of a section are not looked at. */
enum schema_verdict schema_value_parse(const struct schema_key *key, const json_t *v, json_t **out);
/* Returns a copy of a value in which each number and boolean has become a string. */
json_t *schema_value_as_text(const json_t *v);
/* Returns true unless the value is a number, a switch or a choice, which messages may quote. */
bool schema_may_be_secret(const struct schema_key *key);
/* Describes the values of a key: "a duration from 1ms to 1h". */
const char *schema_allowed(const struct schema_key *key, char out[SCHEMA_TEXT_MAX]);

#endif
