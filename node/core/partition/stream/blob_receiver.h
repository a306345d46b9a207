/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_STREAM_BLOB_RECEIVER_H
#define COVEY_CORE_PARTITION_STREAM_BLOB_RECEIVER_H

/* Receives a payload in parts (blob_sender.h), and writes them into a blob. The queues of its message then
 * find that blob by its content. */

#include "node/core/partition/message.h"
#include "node/core/session/blobs.h"

struct publication;

struct blob_receiver {
    struct blob_writer writer;
    uint64_t number; /* of the message */
};

/* Takes a MESSAGE_BLOB_PART, and answers it after the next commit. */
void blob_receiver_take(struct blob_receiver *b, struct partition *p, const struct shard_message *m);
/* Gives the publication of message `number` its payload. False: that cannot be had, and `pub` owns nothing.
 */
MUST_USE bool blob_receiver_attach(struct blob_receiver *b, struct partition *p, uint64_t number,
                                   struct publication *pub);

#endif
