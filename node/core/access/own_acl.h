/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ACCESS_OWN_ACL_H
#define COVEY_CORE_ACCESS_OWN_ACL_H

/* The rights that a client has from its login. */

#include "node/core/access/credential.h"
#include "proto/base/bytes.h"

struct acl;
struct conn;
struct session;

struct own_rights {
    struct acl *acl; /* the entries of its token, then those of user sources; NULL: none */
    struct credential credential;
    bool is_superuser;
    bool is_user_deleted; /* the session may do nothing, and its connection ends */
    /* With is_user_deleted: the name exists again, so the session queues until a login shows whose it is. */
    bool is_user_recreated;
};

/* The ACL in the result is borrowed. */
struct own_rights own_rights_of_conn(const struct conn *c);
struct own_rights own_rights_of_session(const struct session *s);
bool own_rights_equal(const struct own_rights *a, const struct own_rights *b);

/* The text of an own ACL before the entries of user sources. NULL is fine. */
struct bytes own_acl_token_text(const struct acl *acl);

#endif
