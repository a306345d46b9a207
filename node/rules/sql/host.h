/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_SQL_HOST_H
#define COVEY_RULES_SQL_HOST_H

/* The services that SQL functions need and that take I/O: time zones and jq. The caller of the evaluator
 * provides them (node/rules/host), so this library stays pure. Both may be called from any thread. */

#include "node/rules/sql/sql.h"

enum { SQL_JQ_CALLS_MAX = 8 }; /* calls in one statement; each takes milliseconds to compile */

enum jq_outcome {
    JQ_DONE,        /* `output` is the JSON list of the program's results */
    JQ_FAILED,      /* `output` has the cause */
    JQ_TIMED_OUT,   /* the program needs more than cpu_ns_max */
    JQ_UNAVAILABLE, /* jq could not be started, which says nothing about the program */
};
struct jq_job {
    struct bytes program;
    struct bytes input;  /* JSON text */
    uint64_t cpu_ns_max; /* 0 only compiles the program */
    struct bytes output; /* the results, in the arena */
    uint64_t cpu_ns;     /* the time of the run, without compiling */
};

struct rule_host {
    /* Gets the offset from UTC at an instant, east positive. `name` is "local" or a name of the IANA
     * database. Returns false if there is no such zone. */
    bool (*zone_offset)(struct bytes name, int64_t unix_s, int32_t *offset_s);
    enum jq_outcome (*jq_run)(struct arena *a, struct jq_job *job);
    const char *(*jq_version)(void); /* "1.6" or "1.7 or later" */
};

/* Compiles the jq programs of a statement. Returns false and fills in *error if one has a mistake. `host`
 * may be NULL. */
bool sql_jq_validate(const struct rule_sql *sql, const struct rule_host *host, struct sql_error *error);

#endif
