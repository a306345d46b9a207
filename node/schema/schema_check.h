/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_SCHEMA_SCHEMA_CHECK_H
#define COVEY_SCHEMA_SCHEMA_CHECK_H

/* Validates a record against its table of keys (schema.h), and reports every problem with a level. The caller
 * decides from which level on it refuses the record:
 *
 *     covey import                          SCHEMA_UNKNOWN_KEY
 *     the HTTP API                          SCHEMA_BAD_VALUE, because bodies written for EMQX have further
 * keys a start, a reload, covey check-config SCHEMA_FATAL, because what a released version ran must still run
 */

#include "node/schema/schema.h"

enum schema_level {
    SCHEMA_ADVICE,      /* the value is valid, but hardly what the user meant */
    SCHEMA_UNKNOWN_KEY, /* the record can run without this key */
    SCHEMA_BAD_VALUE,   /* the record can run without this value */
    SCHEMA_FATAL,       /* the record must not run */
};

struct schema_problem {
    enum schema_level level;
    const char *path;    /* the report's prefix and the key's path; list elements count from 1: actions[1] */
    const char *message; /* one line; never quotes a text, which may be a secret */
};

struct schema_report {
    enum schema_level refuses_from;
    /* The stored version of the record, or NULL. A problem that is not fatal is left out if its value is
     * unchanged, so that an old mistake does not block a change of another key. */
    const json_t *previous;
    void (*on_problem)(void *ctx, const struct schema_problem *p); /* or NULL */
    void *ctx;
    char prefix[SCHEMA_PATH_MAX]; /* the dotted path of the record, or "" */
    /* The result: "PATH: MESSAGE" of the first problem that refuses the record, or "". */
    char refusal[SCHEMA_PATH_MAX + 2 * SCHEMA_TEXT_MAX];
};

/* Reports the problems of a record. Returns false if one of them is fatal. */
bool schema_check(const struct schema *s, const json_t *record, struct schema_report *r);

/* Reports a problem of the key at `path`, or of the whole record if `path` is "". */
__attribute__((format(printf, 4, 5))) void schema_report_add(struct schema_report *r, enum schema_level level,
                                                             const char *path, const char *fmt, ...);
/* Reports a fatal error that a check outside the table has found, as "PATH: MESSAGE" or "MESSAGE". Returns
 * false. */
bool schema_report_fatal(struct schema_report *r, const char *error);

/* Returns the row that the user probably meant by the unknown member `name` of `section`, or NULL. */
const struct schema_key *schema_suggest(const struct schema *s, const struct schema_key *section,
                                        const char *name);

#endif
