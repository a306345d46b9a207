/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USERS_DEVICE_IMPORT_H
#define COVEY_USERS_DEVICE_IMPORT_H

/* Imports a file of users (user_list.h), all or none, in fixed memory. First the users are checked, hashed
 * and committed to a spool on disk (import_prepare.h); until then nothing has changed. Then they are stored a
 * piece at a time, each piece after the one before has been stored and has reached the other nodes. A node
 * that stops meanwhile stores the rest at its next start. Imports run one after the other. The admin
 * thread's. */

#include "node/admin/kit/text.h"
#include "node/users/device_change.h"

struct api;

/* The import copies these texts. */
struct device_import_conf {
    const char *file;
    struct bytes text;     /* p NULL: the file is read from disk */
    const char *hash;      /* as in struct user_list */
    bool keeps_superusers; /* where the file does not say who is one */
    enum device_change_mode mode;
    void (*done)(void *arg); /* called in a later turn of the loop; may be NULL */
    void *arg;
};

struct device_import_state {
    bool is_done;
    bool is_refused;        /* the file is at fault, not the node */
    uint32_t users, stored; /* users is 0 until the spool is committed */
    struct device_change change;
    struct text why; /* empty: nothing has failed */
};

/* NULL: too many imports are under way, or the node is stopping. */
struct device_import *device_import_start(struct api *api, const struct device_import_conf *conf);
/* Goes on with an import that the node has committed and not finished, if there is one. */
void device_import_resume(struct api *api);
/* How many users of the file have been checked or hashed. */
uint32_t device_import_read(const struct device_import *m);
const struct device_import_state *device_import_state(const struct device_import *m);
/* An import that is not done is given up unless it has committed, and does not call done. NULL is fine. */
void device_import_free(struct device_import *m);

#endif
