/* SPDX-License-Identifier: Apache-2.0 */
#include "node/users/device_padding.h"

#include "node/io/devices/registry_rules.h"
#include "proto/base/mem.h"

#include <stdlib.h>

static bool rules_have_filter(struct bytes rules, struct bytes filter)
{
    char *room = mem_alloc(rules.n + 1u);
    struct rules_line l;
    bool has_it = false;
    while (!has_it && rules_line_next(&rules, &l, room))
        has_it = bytes_eq(l.filter, filter);
    free(room);
    return has_it;
}

static bool rules_add_padding(struct bytes rules, struct bytes stored)
{
    char *room = mem_alloc(rules.n + 1u);
    struct rules_line l;
    bool adds = false;
    while (!adds && rules_line_next(&rules, &l, room))
        adds = has_padding(l.filter) && !rules_have_filter(stored, l.filter);
    free(room);
    return adds;
}

const char *device_record_judge(const struct registry *r, const struct registry_record *m)
{
    const struct registry_record *stored = registry_find(r, m->kind, m->name);
    if (!stored && has_padding(m->name))
        return DEVICE_NAME_PADDED;
    if (m->kind != REGISTRY_USER && rules_add_padding(m->value, stored ? stored->value : bytes_of(NULL, 0)))
        return "topic: " PADDING_FAULT;
    return registry_judge(m);
}
