/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RIGHTS_ACL_USER_H
#define COVEY_RIGHTS_ACL_USER_H

/* What an ACL says about a user name, for display. Rules about client ids, addresses and certificates are
 * left out. A rule for one listener counts only if it allows. */

#include "node/rights/acl.h"

/* The topics that a user may use, from the fewest to the most. */
enum acl_reach {
    ACL_REACH_NONE,
    ACL_REACH_ALLOWED,    /* those that a rule allows */
    ACL_REACH_NOT_DENIED, /* all but those that a rule denies */
    ACL_REACH_ALL,        /* all that do not begin with $ */
};

/* Returns the wider of the user's reaches for publishing and for subscribing. */
enum acl_reach acl_user_reach(const struct acl *a, struct bytes username);
/* Writes the user's first rules to out, in the order in which they are checked. Returns how many. */
uint32_t acl_user_rules(const struct acl *a, struct bytes username, const struct acl_rule **out,
                        uint32_t n_max);
/* Writes up to n_max of the rules that concern a client, and returns their number. */
uint32_t acl_client_rules(const struct acl *a, const struct acl_client *c, const struct acl_rule **out,
                          uint32_t n_max);

#endif
