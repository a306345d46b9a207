/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_JOB_ROWS_H
#define COVEY_ADMIN_API_JOB_ROWS_H

/* A job or a dead letter as an answer of the API. */

#include "node/admin/kit/field.h"

struct job_info;
struct message_in;
struct node;

/* A row of queued_shape, with the first bytes of the payload. */
json_t *job_row(const struct node *node, const struct job_info *job);

extern const struct api_shape job_properties_shape;
/* An object of that shape, for any message. `props` are as on the wire. */
json_t *job_properties(const struct message_in *m, struct bytes props);

extern const struct api_shape job_shape;
/* An object of job_shape, with the properties, and the payload from `offset` on. */
json_t *job_whole(const struct node *node, const struct job_info *job, uint64_t offset);

#endif
