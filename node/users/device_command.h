/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USERS_DEVICE_COMMAND_H
#define COVEY_USERS_DEVICE_COMMAND_H

/* Helpers that the commands for users of devices and for their ACL entries share. */

#include "node/admin/command.h"

/* In an answer, this precedes the advice to edit the configuration, which ends the answer. */
extern const char device_unused_text[];

/* The beginning of each warning in the answer of `acl add`. */
extern const char device_entry_warning[];

/* Says so when there are users that no listener lets in, and what to write to change that. */
void device_users_unused_put(struct call *c);
/* Says so when there are rules of the dashboard that nobody is judged by, and what to write to change that.
 */
void device_rules_unused_put(struct call *c);

/* `covey ctl acl add` and `del`: the words are those of a rule. */
void device_rule_add(struct call *c);
void device_rule_del(struct call *c);

#endif
