/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_MODULE_CHECK_H
#define COVEY_ADMIN_MODULE_CHECK_H

/* Finds the mistakes in the rows of modules that the compiler does not see. */

#include "node/admin/kit/text.h"

/* Returns false, and appends the first mistake to `why`, if there is one. */
bool modules_check(struct text *why);

#endif
