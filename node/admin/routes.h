/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_ROUTES_H
#define COVEY_ADMIN_API_ROUTES_H

/* The routes of all modules. */

#include "node/admin/kit/route.h"

/* Returns the i-th table of routes, which ends with a row without a path, or NULL if there are no more. */
const struct api_route *api_table_at(size_t i);

#endif
