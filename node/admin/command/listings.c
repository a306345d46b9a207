/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command/listings.h"

#include "node/admin/command.h"
#include "node/admin/module.h"

const struct ctl_listing *ctl_listing_find(const char *const *words, size_t n)
{
    const struct command *m = command_find(words, (uint32_t)n);
    modules_each (module)
        for (const struct ctl_listing *l = module->listings; m && l && l->group; l++)
            if (strcmp(l->group, m->group) == 0 && bytes_eq(bytes_str(l->verb), bytes_str(m->verb)))
                return l;
    return NULL;
}

const struct ctl_question *ctl_question_find(const char *const *words, size_t n)
{
    modules_each (module)
        for (const struct ctl_question *q = module->questions; q && q->group; q++)
            if (n >= q->words_min && strcmp(words[0], q->group) == 0 && strcmp(words[1], q->verb) == 0)
                return q;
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
