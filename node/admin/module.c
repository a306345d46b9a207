/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/module.h"

#include "proto/base/check.h"

static const struct admin_module *const *modules;

void modules_set(const struct admin_module *const *list)
{
    modules = list;
}

const struct admin_module *const *modules_list(void)
{
    CHECK(modules);
    return modules;
}
