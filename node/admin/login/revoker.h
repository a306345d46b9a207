/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_LOGIN_REVOKER_H
#define COVEY_ADMIN_LOGIN_REVOKER_H

/* Makes revocations (revocations.h), and ends the logins that they cover. Revocations are items of the shared
 * table of logins. The file `revocations` of the data directory keeps them, together with the scopes that the
 * settings last admitted, so that a start notices a change as a reload does. */

#include "node/admin/kit/json.h"

struct api;
struct revoker;

/* Reads the file, and follows the settings. The API has its tokens and its logins. */
struct revoker *revoker_new(struct api *api);
void revoker_free(struct revoker *r);

/* Revokes the scopes that the settings have ceased to admit. Call it after each reload. */
void revoker_follow_settings(struct revoker *r);
/* Revokes the logins of a person, and tells the other nodes. */
void revoker_end_user(struct revoker *r, const char *user);
/* Returns the stamp for a new login. */
int64_t revoker_login_stamp(const struct revoker *r);

/* Appends the revocations as items. */
void revoker_items(const struct revoker *r, json_t *out);
/* Merges the revocations among another node's items. Call it after their tokens have been merged. */
void revoker_merge(struct revoker *r, const json_t *items);

#endif
