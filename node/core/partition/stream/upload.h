/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_STREAM_UPLOAD_H
#define COVEY_CORE_PARTITION_STREAM_UPLOAD_H

/* A stream uploads a large payload before it sends the message. It sends one part at a time, and the
 * partition commits each to a blob (upload_in.h). So neither a link nor a batch has much of the payload at
 * once. An upload ends with its stream, and the next stream begins it again. */

#include "node/core/partition/stream/entry.h"

bool upload_is_wanted(const struct send_queue *q, const struct entry *e);
/* Begins or continues the upload for the first unsent entry. True: the message can be sent. */
bool upload_step(struct send_queue *q, struct entry *e);
void upload_on_answer(struct send_queue *q, const struct message_uploaded *m);
/* Both are harmless without an upload. upload_cancel() also tells the destination. */
void upload_end(struct send_queue *q);
void upload_cancel(struct send_queue *q);

#endif
