/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_FAN_PARTS_H
#define COVEY_ADMIN_FAN_PARTS_H

/* The answers of the nodes to one call: [{"node": name, "status": 200, "answer": ...}]. */

#include "node/admin/api_call.h"

/* Answers `head` with the best of the parts. `missing`: the names of the nodes that did not answer. */
void parts_choose(struct api_call *head, const json_t *parts, const json_t *missing);
bool parts_have_success(const json_t *parts);

#endif
