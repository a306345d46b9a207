/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_LIST_SEARCH_H
#define COVEY_ADMIN_LIST_SEARCH_H

/* The query parameter `search`: a part of a text, in any letter case. */

#include "proto/base/bytes.h"

/* Does `text` contain `part`? An empty part is in every text. Letters of all scripts are compared without
 * their case; on a system without the locale C.UTF-8, only those of ASCII. */
bool search_finds(struct bytes part, struct bytes text);

#endif
