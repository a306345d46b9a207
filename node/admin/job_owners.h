/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_JOB_OWNERS_H
#define COVEY_ADMIN_JOB_OWNERS_H

/* Decides which node runs a job: named work that a cluster must do only once, such as a bridge or an MQTT
 * source. Of the live nodes that have a job, the one with the lowest name runs it. A node with jobs asks the
 * others once a second, and each answers with its own:
 *
 *     {KIND: {NAME: true, ...}, ...}
 *
 * A node takes a job only after each node with a lower name has answered a request that was sent since the
 * job was added. Until then it keeps the jobs that it runs. A node that has left the cluster runs none.
 *
 * A node whose answer lacks a kind is of an older release. Such a node runs all its jobs of that kind if it
 * has the lowest name, and is then taken to have every job. Otherwise it runs none. */

#include "node/kit/job_assignment.h"

struct admin_env;
struct job_owners;

struct job_kind {
    const char *key;        /* KIND in the answers */
    bool is_moved_by_drain; /* a draining node runs no such job, and its name does not count */
};

struct job_owners *job_owners_new(void);
/* Call when no request to another node is in flight any longer. */
void job_owners_free(struct job_owners *o);

/* Call once a second. `own` has the jobs of this node in the form of an answer; the call takes a reference
 * to it. If there are any, each live node is sent `request`, which the caller's feature must serve. */
void job_owners_poll(struct job_owners *o, struct admin_env *env, json_t *own, const json_t *request);
/* Brings *a, the previous assignment of the kind, up to date with the last poll. */
void job_owners_assign(const struct job_owners *o, const struct job_kind *kind, struct job_assignment *a);
/* Returns a new array of the latest answers. The caller may read and delete the members that are no kind. */
json_t *job_owners_answers(const struct job_owners *o);

#endif
