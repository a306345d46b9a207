/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_COST_LOGIN_H
#define COVEY_ADMIN_COST_LOGIN_H

/* Judges the next login of a client from what its last one has left. It has no password, and asks no server.
 */

#include "node/admin/cost/state.h"

struct trial_client {
    struct shard *shard;
    struct trial_listener *listener; /* NULL: this node has none of that name */
    struct acl_client who;           /* as the ACL sees it now */
    const struct identity *identity; /* NULL: it has none, or has no connection on this node */
    const struct acl *own;
    const struct mount *mount;
    struct credential credential;
    uint32_t attrs_digest;
    bool has_certificate, has_psk;
    bool has_login;   /* a method has admitted it */
    bool is_stranger; /* its handshake suits any listener */
    bool is_any_user; /* it stands for all who have a login, with all attributes that they need */
    bool is_superuser, is_relayed;
};

struct trial_login {
    const struct settings *settings; /* of its listener; NULL: there is none */
    struct acl_client who;
    struct bytes hash; /* of its user's password; n 0: no such user has been found */
    struct mount *mount;
    char *attrs, *full_id; /* `who` may look into them */
    bool is_refused, is_superuser;
    bool is_unsure;         /* only a real login can tell */
    bool has_unknown_attrs; /* so its tenant and its topics are not known either */
};

/* Runs on the client's shard. End the result with trial_login_fini(). */
struct trial_login trial_login_judge(const struct trial *t, const struct trial_client *c, enum side side);
void trial_login_fini(struct trial_login *login);
/* Returns true if the change removes the user source that has admitted the client. */
bool trial_loses_source(const struct trial *t, const struct trial_client *c);

#endif
