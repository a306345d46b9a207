/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CHANGE_CANDIDATE_H
#define COVEY_APP_CHANGE_CANDIDATE_H

/* Builds the next configuration of a running node: for a reload, and for whatever looks ahead to one. */

#include "node/app/config/config_load.h"
#include "node/app/restart_diff.h"

enum candidate_files {
    CANDIDATE_ON_DISK,   /* the configuration file is read, and the files that it names must be usable */
    CANDIDATE_UNCHECKED, /* the configuration file is read, and the files that it names are ignored */
    CANDIDATE_IN_FORCE,  /* the configuration file has the text that is in force */
};

struct candidate_request {
    const struct config *boot, *now;
    const char *const *env;
    enum candidate_files files;
    const json_t *stored;        /* the cluster settings; NULL: those of their file */
    const json_t *switches;      /* as in struct config_source */
    json_t *keys;                /* {KEY: anything} of the settings that change, or NULL */
    bool tries_keys;             /* they count over the node's own values, so that they are checked */
    restart_diff_fn *on_restart; /* hears of each key that stays as it is until a restart; may be NULL */
    void *ctx;
};

struct candidate {
    struct config *conf; /* NULL: `fault` has the errors, one in each line */
    /* With a configuration: why a setting is left out that changes, or that works now. NULL: there is none.
     */
    char *fault;
};

struct candidate candidate_build(const struct candidate_request *request);
/* Builds from the files on disk. If they are broken even without the change, builds from those in force, as a
 * reload would. */
struct candidate candidate_of_change(struct candidate_request request);
void candidate_fini(struct candidate *c);

/* Returns the configuration with which the node's parts restart within this process, or NULL. */
struct config *candidate_of_restart(const struct config *running, const char *const *env,
                                    struct config_report *report);

#endif
