/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BRIDGE_ADMIN_BRIDGE_CALLS_H
#define COVEY_BRIDGE_ADMIN_BRIDGE_CALLS_H

/* The calls of the API that test, pause and resume the bridge that the path names. */

#include "node/admin/api_call.h"

void bridge_call_test(struct api_call *c);
void bridge_call_pause(struct api_call *c);
void bridge_call_resume(struct api_call *c);

#endif
