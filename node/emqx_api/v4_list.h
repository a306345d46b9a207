/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_EMQX_API_V4_LIST_H
#define COVEY_EMQX_API_V4_LIST_H

/* The filters and pages of the lists of /api/v4. */

#include "node/emqx_api/v4_request.h"

struct v4_filter {
    const char *name;        /* NULL ends a table */
    const char *target_name; /* the target refuses a name that it does not know */
    const char *suffix;      /* is appended to the value; may be NULL */
};

/* Adds the call for the page that the request asks for. Like 4.3, it ignores unknown parameters. Returns true
 * if the request has a filter; 4.3 counts only the rows of a list without one. */
bool v4_list_plan(struct v4_request *r, const struct v4_filter *filters);
/* Responds with the converted rows of the page, and `meta`. */
void v4_page_respond(struct v4_request *r);
/* Responds with the converted rows alone. */
void v4_rows_respond(struct v4_request *r);

#endif
