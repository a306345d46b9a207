/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_MODULE_H
#define COVEY_ADMIN_MODULE_H

/* A module is a feature as the admin thread and the command line see it. The frame (the rest of node/admin)
 * includes no module, and finds all of them in the list of node/app/modules.c. */

#include "node/admin/env.h"

struct api_route;
struct command;

enum { MODULE_TABLES_MAX = 4 };

/* Every member is optional. Each table ends with a row of zeros. */
struct admin_module {
    const struct api_route *routes[MODULE_TABLES_MAX];
    const struct command *commands[MODULE_TABLES_MAX];
};

/* Sets the modules of this process, before anything else uses them. The list ends with NULL, and outlives its
 * users. */
void modules_set(const struct admin_module *const *list);
const struct admin_module *const *modules_list(void);
#define modules_each(m) \
    for (const struct admin_module *const *m##_at = modules_list(), *m; (m = *m##_at); m##_at++)

#endif
