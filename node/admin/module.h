/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_MODULE_H
#define COVEY_ADMIN_MODULE_H

/* A module is a feature as the admin thread and the command line see it. The frame (the rest of node/admin)
 * includes no module, and finds all of them in the list of node/app/modules.c. */

#include "node/admin/env.h"

struct api_route;
struct command;
struct ctl_listing;
struct ctl_question;

enum { MODULE_TABLES_MAX = 4 };

/* The headings of `covey ctl help`. */
enum help_subject {
    HELP_HEALTH,
    HELP_CLIENTS,
    HELP_MESSAGES,
    HELP_ACCESS,
    HELP_INTEGRATION,
    HELP_CONFIGURATION,
    HELP_CLUSTER,
    HELP_DATA,
    HELP_NODE, /* also takes the groups that no module names */
    HELP_SUBJECTS
};

/* Every member is optional. Each table ends with a row of zeros. */
struct admin_module {
    const struct api_route *routes[MODULE_TABLES_MAX];
    const struct command *commands[MODULE_TABLES_MAX];
    const char *help_groups[HELP_SUBJECTS]; /* the groups of the commands, with blanks between them */
    const struct ctl_listing *listings;
    const struct ctl_question *questions;
    const struct alarm_help *alarms[MODULE_TABLES_MAX];

    /* Runs once a second. An alarm ends unless each tick raises it again. */
    void (*tick)(struct admin_env *env, uint64_t wall_ms);
    /* An alarm of any module has begun or ended. */
    void (*on_alarm)(struct admin_env *env, const struct alarm *m);
};

/* Sets the modules of this process, before anything else uses them. The list ends with NULL, and outlives its
 * users. */
void modules_set(const struct admin_module *const *list);
const struct admin_module *const *modules_list(void);
#define modules_each(m) \
    for (const struct admin_module *const *m##_at = modules_list(), *m; (m = *m##_at); m##_at++)

#endif
