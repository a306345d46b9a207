/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_AUTH_ATTR_TEMPLATES_H
#define COVEY_AUTH_ATTR_TEMPLATES_H

/* Makes a client's attributes from the setting client_attrs. `templates` is that setting as a list (attrs.h),
 * with at most one placeholder in each value. The *login values* are a list too: what a token, a user source
 * or an HTTP server has said, with placeholders such as ${jwt.site} as names.
 *
 * Each function returns a list from malloc(), or NULL for an empty one. */

#include "proto/topic/placeholders.h"

/* Calls `find` for the name in each placeholder of this kind, and returns the login values. */
char *login_values_collect(struct bytes templates, enum placeholder_kind kind,
                           struct bytes (*find)(const void *ctx, const char *name), const void *ctx);

/* Returns the attributes. One whose value is missing or not valid is left out. */
char *attr_templates_fill(struct bytes templates, const struct client_values *v);
/* Returns `attrs`, with those that come from ${login.NAME} made anew. */
char *attr_templates_refill(struct bytes templates, struct bytes attrs, struct bytes login_values);

#endif
