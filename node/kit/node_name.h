/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_KIT_NODE_NAME_H
#define COVEY_KIT_NODE_NAME_H

#include <string.h>

/* NAME@HOST. A node's name is a level of topics under $SYS, and is printed in single quotes. */
static inline bool node_name_is_valid(const char *name)
{
    const char *at = strchr(name, '@');
    return at && at != name && at[1] && !strchr(at + 1, '@') && !strpbrk(name, "/+#' \"\\");
}

#endif
