/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TOPIC_ATTRS_H
#define COVEY_TOPIC_ATTRS_H

/* A list of names and values as one string: each entry is NAME, a tab, VALUE and a newline. A client's
 * attributes have this form in memory, in the store and between nodes. So have the settings that list
 * templates, and the values from a login. Any bytes can be read as a list. */

#include "proto/base/buffer.h"

enum { ATTRS_MAX = 8, ATTR_NAME_BYTES_MAX = 64, ATTR_VALUE_BYTES_MAX = 128 };
#define ATTR_TENANT "tenant"

struct attr {
    struct bytes name, value;
};

/* Takes the first entry off *list. Returns false if there is none. */
bool attrs_next(struct bytes *list, struct attr *out);
/* Returns a view of the value. p is NULL if the list lacks the name. */
struct bytes attrs_find(struct bytes list, struct bytes name);
static inline struct bytes attrs_tenant(struct bytes list)
{
    return attrs_find(list, bytes_str(ATTR_TENANT));
}

/* Returns true for 1 to 64 letters, digits, _ and -. */
bool attr_name_is_valid(struct bytes name);
/* Returns true for UTF-8 without control characters. */
bool attr_text_is_printable(struct bytes text);
/* Returns true for 1 to 128 bytes of such a text. */
bool attr_value_is_valid(struct bytes value);
/* Returns true if the value is one topic level, has no wildcard, and does not begin with $. */
bool attr_value_is_level(struct bytes value);

/* Appends an entry. Returns false, and adds nothing, unless both strings pass attr_value_is_valid(). */
bool attrs_add(struct buffer *list, struct bytes name, struct bytes value);
/* Frees the buffer, and returns its entries as a string from malloc(), or NULL if there are none. */
char *attrs_take(struct buffer *list);

#endif
