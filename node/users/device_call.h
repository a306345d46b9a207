/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USERS_DEVICE_CALL_H
#define COVEY_USERS_DEVICE_CALL_H

/* Helpers that the calls for users of devices and for their ACL entries share. */

#include "node/admin/api_call.h"
#include "node/users/devices.h"

#define DEVICE_DATABASE "password_based:built_in_database"

/* devices_put() for a call, which waits for it and is answered then: with status and answer, which is taken,
 * or that it cannot be stored. */
void device_store(struct api_call *c, struct registry_record *v, uint32_t n, int status, json_t *answer);
/* The step that device_store() sets. A step that takes its place calls it first. */
bool device_store_answer(struct api_call *c);
/* Answers with the page of a table that the call asks for; like: part of a name, or NULL. */
void device_page(struct api_call *c, enum registry_kind kind, const char *like,
                 bool (*is_wanted)(const struct api_call *c, const struct registry_record *m),
                 json_t *(*row)(const struct api_call *c, const struct registry_record *m));

/* Returns true if the node is closed for damage, and a member that does not answer may have the ACL entries
 * that it lacks. A change would replace that member's copy. */
struct admin_env;
bool device_change_awaits_member(const struct admin_env *env, enum registry_kind kind);
#define DEVICES_AWAIT_MEMBER \
    "This node may lack ACL entries that a node which is down still has. Start that node, or forget it."

#endif
