/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_QUEUED_H
#define COVEY_ADMIN_API_QUEUED_H

/* A message in a client's queue or in a backlog, as a row of the API. */

#include "node/admin/kit/field.h"

struct queued {
    struct bytes topic;
    struct bytes payload; /* its beginning */
    uint64_t payload_size, created_ms;
    unsigned qos;
    bool is_inflight;
};

extern const struct api_shape queued_shape;
json_t *queued_row(const struct queued *m);

#endif
