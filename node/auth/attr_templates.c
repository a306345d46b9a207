/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/attr_templates.h"

char *login_values_collect(struct bytes templates, enum placeholder_kind kind,
                           struct bytes (*find)(const void *ctx, const char *name), const void *ctx)
{
    struct buffer values = {0};
    for (struct placeholder p; placeholder_next(&templates, kind, &p);) {
        char *name = mem_dup(p.name.p, p.name.n);
        attrs_add(&values, p.text, find(ctx, name));
        free(name);
    }
    return attrs_take(&values);
}

static void attr_fill(struct buffer *attrs, struct attr template, const struct client_values *v)
{
    uint8_t value[ATTR_VALUE_BYTES_MAX];
    attrs_add(attrs, template.name,
              placeholders_fill(template.value, PLACEHOLDERS_OF_ATTRS, v, value, sizeof value));
}

char *attr_templates_fill(struct bytes templates, const struct client_values *v)
{
    struct buffer attrs = {0};
    for (struct attr t; attrs_next(&templates, &t);)
        attr_fill(&attrs, t, v);
    return attrs_take(&attrs);
}

char *attr_templates_refill(struct bytes templates, struct bytes attrs, struct bytes login_values)
{
    struct buffer fresh = {0};
    for (struct attr t; attrs_next(&templates, &t);) {
        if (template_has(t.value, PLACEHOLDER_LOGIN))
            attr_fill(&fresh, t, &(struct client_values){.login_values = login_values});
        else
            attrs_add(&fresh, t.name, attrs_find(attrs, t.name));
    }
    return attrs_take(&fresh);
}
