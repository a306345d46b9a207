/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_SERVE_H
#define COVEY_ADMIN_API_SERVE_H

/* A part of a call as it goes to another node, and its answer as it comes back: JSON, in which unknown fields
 * are ignored, so that nodes of different versions understand each other.
 *
 * request: {"method": "GET", "path": "/clients/{clientid}", "params": ["c1"], "query": {...}, "body": ...,
 *           "who": {"name", "address"}, "skip": 0, "take": 100}. The path is the route's; whether he may was
 *           decided by the node that was asked.
 * answer:  {"status": 200, "answer": ...} */

#include "node/admin/api_call.h"

/* From malloc(). */
char *serve_request_write(const struct api_call *head, const struct api_window *window, size_t *n);
/* A request of another node, the caller's to run; NULL: this node does not know such a call. */
struct api_call *serve_request_read(struct api *a, const json_t *o);
/* From malloc(). answer may be NULL. */
char *serve_answer_write(int status, const json_t *answer, size_t *n);
/* The answer, the caller's reference, NULL when there is none; *status 0: not an answer. */
json_t *serve_answer_read(struct bytes answer, int *status);
/* Returns the route that a request of another node names, or NULL. */
const struct api_route *serve_request_route(const json_t *request);

#endif
