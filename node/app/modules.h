/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_MODULES_H
#define COVEY_APP_MODULES_H

#include "node/admin/module.h"

/* Covey's modules, for modules_set(). */
extern const struct admin_module *const covey_modules[];

#endif
