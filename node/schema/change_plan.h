/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_SCHEMA_CHANGE_PLAN_H
#define COVEY_SCHEMA_CHANGE_PLAN_H

/* A change of the configuration, and what its rules say about it (docs/internals/settings.md). */

#include "proto/base/bytes.h"

#include <jansson.h>

/* The prefix of each warning in the answer of `covey ctl reload` or `import`. Such lines go to stderr. */
#define CHANGE_CAUTION "Caution: "

enum change_way {
    CHANGE_SET,  /* the caller has sent the value */
    CHANGE_UNDO, /* also an unset */
    CHANGE_IMPORT,
    CHANGE_RELOAD,
};

struct config_change {
    enum change_way way;
    json_t *keys;          /* {KEY: state} of the cluster settings that change; NULL for a reload */
    const json_t *reports; /* see setting_section.report; NULL: the nodes have not been asked */
};

/* Initialize it with zeros. */
struct change_plan {
    enum change_way way;
    char *refusal;      /* the first reason against the change, from malloc(); NULL: there is none */
    json_t *warnings;   /* an array of sentences; NULL: there are none */
    bool needs_reports; /* a rule was skipped: ask the nodes, and make the plan again */
};

/* A reload only warns of a refusal, because the node would start with the same file. */
__attribute__((format(printf, 2, 3))) void plan_refuse(struct change_plan *plan, const char *fmt, ...);
__attribute__((format(printf, 2, 3))) void plan_warn(struct change_plan *plan, const char *fmt, ...);
void change_plan_fini(struct change_plan *plan);

/* Adds to counts, which are {KIND: {NAME: a number above 0}}. */
void change_cost_add(json_t *counts, const char *kind, struct bytes name, uint64_t n);

#endif
