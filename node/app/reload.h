/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_RELOAD_H
#define COVEY_APP_RELOAD_H

/* Reads the configuration again while the node runs. All of it is checked first, with the files that it
 * names: passwords, rules, certificates. Then what is marked CONFIG_F_RELOAD changes and the rest stays as it
 * is (restart_diff.h), as if the file still said so. If a file is broken, only the cluster's settings and
 * switches come into force, and what the sound files withdraw (decision 136). One thread, the admin's. */

#include "node/admin/reload.h"
#include "node/app/change/candidate.h"
#include "node/app/generation.h"

struct acl_file;
struct authn;
struct authz;
struct reload;
struct scrub_conf;
struct supervisor;

/* What the node starts with: boot, which outlives it, as is log, a logger's. env: of the process. */
struct reload *reload_new(const struct config *boot, const char *const *env, struct log_sink *log);
/* Frees r, after the io, whose connections use what it keeps. Returns the configuration in force, which the
 * caller frees, or NULL if that is still `boot`. */
struct config *reload_end(struct reload *r);
const struct generation *reload_generation(const struct reload *r);
/* Any thread may read the result until reload_end(). */
const struct scrub_conf *reload_scrub_conf(const struct reload *r);
/* For the admin, what is in force at the start. */
const struct admin_reload *reload_shown(struct reload *r);

/* The parts that are told of changes; they outlive the last reload_run(). */
struct reload_parts {
    struct io *io; /* running */
    struct node *node;
    struct authn *authn;
    struct authz *authz;
    struct acl_file *acl_file;
    struct supervisor *supervisor;
};
void reload_start(struct reload *r, const struct reload_parts *parts);
/* The result lives until the next one. For admin_conf.reload. */
const struct admin_reload *reload_run(struct reload *r, const struct admin_env *admin,
                                      const struct json_t *stored);
/* Returns the request for this node's next configuration with these cluster settings. */
struct candidate_request reload_request(const struct reload *r, const struct json_t *stored);
/* Returns what a reload with them would bring into force, for generation_free(). NULL: it would fail. */
struct generation *reload_candidate(const struct reload *r, const struct json_t *stored,
                                    const json_t *switches);

#endif
