/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command/listings.h"

#include "node/admin/command.h"
#include "node/admin/module.h"

const struct ctl_listing *ctl_listing_of(const struct command *m)
{
    modules_each (module)
        for (const struct ctl_listing *l = module->listings; l && l->group; l++)
            if (strcmp(l->group, m->group) == 0 && bytes_eq(bytes_str(l->verb), bytes_str(m->verb)))
                return l;
    return NULL;
}

void ctl_parameter_add(json_t *words, const char *name, const char *value)
{
    struct text t = {0};
    if (!value)
        return;
    text_printf(&t, "%s=%s", name, value);
    json_push(words, json_stringn_nocheck(t.p, t.n)); /* the node refuses what is not UTF-8 */
    text_fini(&t);
}
