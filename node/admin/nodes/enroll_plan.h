/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_NODES_ENROLL_PLAN_H
#define COVEY_ADMIN_NODES_ENROLL_PLAN_H

/* Chooses the name and the addresses with which a node becomes a member of a cluster. A key of the node's
 * file or environment wins over the options, and those win over what the machine suggests. */

#include "node/admin/command.h"

struct enroll_options {
    const char *name, *address; /* NULL: not given */
    bool merges;                /* the node may bring data of its own */
};

struct enroll_plan {
    char name[MEMBER_NAME_MAX];
    struct net_addr bind;
    struct net_addr addr; /* at which the others reach the node */
};

/* Returns the setting if the file or the environment gives it, else NULL. */
const struct admin_setting *enroll_given(const struct admin_env *env, const char *key);
/* `seed` is the member to join; NULL: the node is the first. False: the call has failed, and says why. */
bool enroll_plan_make(struct call *c, const struct enroll_options *options, const struct net_addr *seed,
                      struct enroll_plan *out);

#endif
