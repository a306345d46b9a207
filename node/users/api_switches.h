/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USERS_API_SWITCHES_H
#define COVEY_USERS_API_SWITCHES_H

#include "node/admin/api_call.h"
#include "node/users/switch_file.h"

/* Turns a switch as `enable` in the call's body says, which is true by default, and answers the call. After a
 * success, `on_success` may replace the 204. It may be NULL. */
void switch_call_run(struct api_call *c, enum device_switch s, void (*on_success)(struct api_call *c));

#endif
