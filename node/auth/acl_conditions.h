/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_AUTH_ACL_CONDITIONS_H
#define COVEY_AUTH_ACL_CONDITIONS_H

/* The members "qos" and "retain" of an ACL entry in EMQX's JSON, as the conditions of node/rights/acl.h. */

#include <jansson.h>

enum { ACL_CONDITIONS_N = 32 };

/* Writes what follows the filter, such as " qos=0,1 retain=false", or "". `action` is "publish", "subscribe"
 * or "all". Returns false if a value is not understood. */
bool acl_conditions_of(const json_t *entry, const char *action, char out[ACL_CONDITIONS_N]);

#endif
