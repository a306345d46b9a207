/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_LIST_SEARCH_H
#define COVEY_ADMIN_LIST_SEARCH_H

/* The query parameter `search`: a part of a text, in any letter case. */

#include "node/admin/kit/field.h"

/* Does `text` contain `part`? An empty part is in every text. Letters of all scripts are compared without
 * their case; on a system without the locale C.UTF-8, only those of ASCII. */
bool search_finds(struct bytes part, struct bytes text);
/* Does a text of the row contain `part`? The field `node` is not searched, nor are the fields that `shape`
 * knows as times. `shape` may be NULL. */
bool search_finds_in_row(struct bytes part, json_t *row, const struct api_shape *shape);

#endif
