/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_LOGIN_H
#define COVEY_ADMIN_API_LOGIN_H

/* The end that all ways to log in share. */

#include "node/admin/api_call.h"

extern const struct api_shape api_login_shape;

/* Answers with the new token of c->who. Returns true if the call goes on: it waits until the other nodes, or
 * the disk, have the token. */
bool login_reply(struct api_call *c, const char *token);

#endif
