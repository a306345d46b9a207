/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USERS_DEVICE_EDIT_H
#define COVEY_USERS_DEVICE_EDIT_H

/* An edit is what a change does to one user, one ACL or one switch. The undo log keeps edits in this form:
 *
 *     u8 kind | be16 length | name | be32 kept_n | state before | state after
 *     state: u8 flags | be64 digest | be32 length | value
 *
 * Of a user's new password hash it has only the digest. No I/O. */

#include "node/admin/kit/json.h"
#include "node/io/devices/registry.h"
#include "node/users/switch_file.h"
#include "proto/base/buffer.h"

enum { DEVICE_EDIT_SWITCH = REGISTRY_KINDS };

struct device_state {
    bool exists; /* of a switch: it is on */
    bool is_superuser;
    uint64_t digest; /* of the value */
    struct bytes value;
};

/* Its bytes are views. */
struct device_edit {
    uint8_t kind; /* enum registry_kind, or DEVICE_EDIT_SWITCH */
    struct bytes name;
    struct device_state before, after;
    uint32_t kept_n; /* a new ACL is so many bytes of the old one, and then after.value */
};

/* The record may be NULL, or a tombstone. */
struct device_state device_state_of(const struct registry_record *m);
bool device_state_equals(struct device_state a, struct device_state b);

struct device_edit device_edit_of(const struct registry_record *before, const struct registry_record *after);
struct device_edit device_edit_of_switch(enum device_switch s, bool was_on, bool is_on);
/* Returns the record that undoes the edit of a user or an ACL. */
struct registry_record device_edit_former(const struct device_edit *e);
/* Returns {"key", "before", "after"} for a change list (timeline/change_list.h). It has no hash. */
json_t *device_edit_json(const struct device_edit *e);

void device_edit_write(struct buffer *out, const struct device_edit *e);
/* Returns false at the end, and for bytes that are no edit. */
bool device_edit_read(struct cursor *at, struct device_edit *e);

#endif
