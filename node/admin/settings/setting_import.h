/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SETTINGS_SETTING_IMPORT_H
#define COVEY_ADMIN_SETTINGS_SETTING_IMPORT_H

/* An import into a running node leaves out the cluster settings that `config set` would refuse. The node
 * would fail closed with them, and so shut out clients that it serves now. It also leaves out those that
 * would change a history, or turn tenants off. */

#include "node/admin/env.h"
#include "node/admin/kit/text.h"
#include "node/schema/change_plan.h"

#include <jansson.h>

/* Initialize it with zeros. */
struct setting_import {
    json_t *states;          /* {KEY: state} of the file */
    json_t *taken;           /* {KEY: state} that the import stores */
    json_t *left_out;        /* {KEY: why} */
    struct change_plan plan; /* warns of the access control that is left out */
};

/* Takes note of a sound entry of the file, whose secrets are open. */
void setting_import_add(struct setting_import *i, struct bytes entry);
/* Decides which of the entries are left out. */
void setting_import_judge(struct setting_import *i, const struct admin_env *env);
bool setting_import_leaves_out(const struct setting_import *i, struct bytes entry);
/* Appends a line for each setting that is left out, and the warnings about them. */
void setting_import_report(const struct setting_import *i, struct text *out);
/* Brings the stored entries into force, and appends a line for each warning. */
void setting_import_apply(const struct setting_import *i, struct admin_env *env, struct text *cautions);
void setting_import_fini(struct setting_import *i);

#endif
