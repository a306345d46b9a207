/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/routes.h"

#include "node/admin/module.h"

const struct api_route *api_table_at(size_t i)
{
    modules_each (m)
        for (size_t t = 0; t < MODULE_TABLES_MAX && m->routes[t]; t++)
            if (i-- == 0)
                return m->routes[t];
    return NULL;
}
