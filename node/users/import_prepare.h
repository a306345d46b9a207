/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USERS_IMPORT_PREPARE_H
#define COVEY_USERS_IMPORT_PREPARE_H

/* The first half of an import (device_import.h), which changes no user: checks the file, hashes its
 * passwords, and commits the users to the spool. Slow: for the thread beside the loop. */

#include "node/admin/env.h"
#include "node/users/user_list.h"
#include "node/users/user_spool.h"

struct import_prepare {
    const struct admin_conf *conf;
    const char *file, *hash; /* as in struct user_list */
    struct bytes text;
    bool keeps_superusers;
    bool is_dry_run; /* no password is hashed, and the spool is not committed */
    struct password_cost cost;
    uint32_t places;             /* slots that the registry's users take now */
    const int *is_node_stopping; /* atomic */
    int is_abandoned;            /* atomic */
    uint32_t read;               /* users so far; atomic */

    struct user_spool spool; /* the caller sets its stamp; afterwards it is open at the first user */
    struct text why;         /* not empty: there is no spool */
    bool is_refused;         /* the file is at fault, not the node */
};

void import_prepare(struct import_prepare *p);

#endif
