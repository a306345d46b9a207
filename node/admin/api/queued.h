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

#define DEAD_LETTER_FIELDS                                                               \
    API_MAY("reason", STRING, "Of a dead letter: ack_timeout, worker_lost or rejected"), \
        API_MAY("failed_at", TIME, "Of a dead letter: when its last attempt failed"),    \
        API_MAY("worker", STRING, "Of a dead letter: the client id of the worker of that attempt")

extern const struct api_shape queued_shape;
json_t *queued_row(const struct queued *m);

#endif
