/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_STREAM_UPLOAD_IN_H
#define COVEY_CORE_PARTITION_STREAM_UPLOAD_IN_H

/* The receiving end of an upload (upload.h). The parts go into a blob, and none stays in memory. When the
 * message comes, its payload is read back into the copy that the shard's partitions share. Its queues then
 * find the blob by its content. */

#include "node/core/partition/message.h"
#include "node/core/session/blobs.h"

struct publication;

struct upload_in {
    struct blob_writer blob;
    uint64_t number; /* of the message */
};

/* Takes a MESSAGE_UPLOAD, and answers it after the next commit. */
void upload_in_take(struct upload_in *u, struct partition *p, const struct shard_message *m);
/* Gives the publication of message `number` its payload. False: that cannot be had, and `pub` owns nothing.
 */
MUST_USE bool upload_in_attach(struct upload_in *u, struct partition *p, uint64_t number,
                               struct publication *pub);

#endif
