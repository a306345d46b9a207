/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_COMMAND_API_REQUEST_H
#define COVEY_ADMIN_COMMAND_API_REQUEST_H

/* For commands that are calls of the HTTP API, and write the answer as text. */

#include "node/admin/command.h"
#include "node/admin/kit/route.h"

typedef void api_answer_put_fn(struct call *c, const json_t *answer);

/* "{}" in the path stands for the command's first argument. Takes the body, which may be NULL. `put` writes
 * the answer of a call that has succeeded; NULL: "ok", or the JSON of a GET. */
void api_request_named(struct call *c, enum api_method method, const char *path, json_t *body,
                       api_answer_put_fn *put);

#endif
