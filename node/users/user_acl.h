/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USERS_USER_ACL_H
#define COVEY_USERS_USER_ACL_H

/* What the ACL in force on this node says about a user name, as the API shows it. */

#include "node/admin/kit/field.h"

struct acl_file;

extern const struct api_shape user_acl_shape;

json_t *user_acl_json(struct acl_file *file, struct bytes username);

#endif
