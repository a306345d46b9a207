/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/topic/attrs.h"

#include "proto/topic/utf8.h"

bool attrs_next(struct bytes *list, struct attr *out)
{
    const uint8_t *end = list->n ? memchr(list->p, '\n', list->n) : NULL;
    const uint8_t *tab = end ? memchr(list->p, '\t', (size_t)(end - list->p)) : NULL;
    if (!tab)
        return false;
    out->name = bytes_of(list->p, (size_t)(tab - list->p));
    out->value = bytes_of(tab + 1, (size_t)(end - tab - 1));
    *list = bytes_of(end + 1, list->n - out->name.n - out->value.n - 2);
    return true;
}

struct bytes attrs_find(struct bytes list, struct bytes name)
{
    for (struct attr a; attrs_next(&list, &a);)
        if (bytes_eq(a.name, name))
            return a.value;
    return bytes_of(NULL, 0);
}

bool attr_name_is_valid(struct bytes name)
{
    for (uint32_t i = 0; i < name.n; i++) {
        const uint8_t c = name.p[i];
        if (!(c >= 'a' && c <= 'z') && !(c >= 'A' && c <= 'Z') && !(c >= '0' && c <= '9') && c != '_' &&
            c != '-')
            return false;
    }
    return name.n && name.n <= ATTR_NAME_BYTES_MAX;
}

bool attr_value_is_valid(struct bytes value)
{
    return value.n && value.n <= ATTR_VALUE_BYTES_MAX && attr_text_is_printable(value);
}

bool attr_text_is_printable(struct bytes text)
{
    for (uint32_t i = 0; i < text.n; i++) {
        const bool is_c1 = i && text.p[i - 1] == 0xc2 && text.p[i] < 0xa0;
        if (text.p[i] < ' ' || text.p[i] == 0x7f || is_c1)
            return false;
    }
    return utf8_is_valid(text);
}

bool attr_value_is_level(struct bytes value)
{
    return value.n && value.p[0] != '$' && !memchr(value.p, '/', value.n) && !memchr(value.p, '+', value.n) &&
           !memchr(value.p, '#', value.n);
}

bool attrs_add(struct buffer *list, struct bytes name, struct bytes value)
{
    if (!attr_value_is_valid(name) || !attr_value_is_valid(value))
        return false;
    buffer_put(list, name);
    *buffer_add(list, 1) = '\t';
    buffer_put(list, value);
    *buffer_add(list, 1) = '\n';
    return true;
}

char *attrs_take(struct buffer *list)
{
    char *text = list->n ? mem_dup(list->p, list->n) : NULL;
    buffer_fini(list);
    return text;
}
