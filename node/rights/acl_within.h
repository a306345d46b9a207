/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RIGHTS_ACL_WITHIN_H
#define COVEY_RIGHTS_ACL_WITHIN_H

#include "node/rights/acl.h"

/* Returns true if `next` certainly allows nothing that `old` denies: it keeps the denials of `old` in their
 * order, and each of its allowing entries lies within one of `old`, behind the same denials. */
bool acl_is_within(const struct acl *next, const struct acl *old);

#endif
