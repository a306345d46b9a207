/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_KIT_JOB_ASSIGNMENT_H
#define COVEY_KIT_JOB_ASSIGNMENT_H

/* Says which jobs of one kind, such as bridges, this node runs for the cluster. node/admin/job_owners.h
 * decides it. A job that `decided` lacks is undecided: another node has yet to answer. */

#include <jansson.h>

/* In the zero value all jobs are undecided. */
struct job_assignment {
    bool is_first;   /* no node comes before this one, so it runs a new job at once */
    json_t *decided; /* {NAME: whether this node runs the job}, or NULL */
};

static inline bool job_runs_here(const struct job_assignment *a, const char *name)
{
    return a->is_first || json_is_true(json_object_get(a->decided, name));
}

/* Whether this node leaves the job to a node that comes before it, or waits for that node's answer. */
static inline bool job_is_standby(const struct job_assignment *a, const char *name)
{
    return a->decided && !job_runs_here(a, name);
}

/* Replaces *to, and takes a reference to from->decided. */
static inline void job_assignment_copy(struct job_assignment *to, const struct job_assignment *from)
{
    json_incref(from->decided);
    json_decref(to->decided);
    *to = *from;
}

static inline void job_assignment_fini(struct job_assignment *a)
{
    json_decref(a->decided);
}

#endif
