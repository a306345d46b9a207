/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USERS_DEVICE_CHANGE_H
#define COVEY_USERS_DEVICE_CHANGE_H

/* A change of users, ACLs and switches: one call, one command, one import or one undo. It may take many calls
 * of devices_put() and switch_turn(). In a dry run these only note here what they would do. */

#include "node/users/device_edit.h"

struct node;

enum {
    DEVICE_CHANGE_ID_N = 20,  /* hexadecimal digits: the stamp of its begin, and a hash of the node's name */
    DEVICE_CHANGE_LISTED = 20 /* edits that answers and the timeline show */
};

struct device_change {
    char id[DEVICE_CHANGE_ID_N + 1];
    uint32_t changed;     /* its edits so far */
    json_t *list;         /* the first of them, as a change list (timeline/change_list.h) */
    bool lists_new_users; /* the timeline leaves them out, since they have no old value */
    json_t *candidate;    /* of a dry run, for cost_reply(); NULL: the change is real */
    uint32_t not_judged;  /* edits for which the candidate has no room */
};

enum device_change_mode { DEVICE_CHANGE_REAL, DEVICE_CHANGE_DRY_RUN };
/* stamp: when the change began; 0: now. */
void device_change_init(struct device_change *change, struct node *node, uint64_t stamp,
                        enum device_change_mode mode);
void device_change_fini(struct device_change *change); /* also of zeros */

/* Counts and lists the edit. Returns false if it changes nothing. */
bool device_change_note(struct device_change *change, const struct device_edit *e);
/* Returns a new {"changed", "changes", "not_judged"}. */
json_t *device_change_json(const struct device_change *change);

bool device_change_id_is_valid(const char *id); /* NULL is not */
uint64_t device_change_id_ms(const char *id);

#endif
