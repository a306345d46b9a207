/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_TUNNEL_BLOB_H
#define COVEY_CORE_PARTITION_TUNNEL_BLOB_H

/* A large PUBLISH waits in its tunnel while each batch of the partition stores a part of its payload: as a
 * blob for the partition's own queues, to which no stream leads, and with QoS 2 as a draft for the outbox
 * (stream/outbox.h). Both are found by their content. If one is missing, the payload is stored whole. */

struct message_judged;
struct tunnel;
struct tunnel_blob;

/* Begins or continues the blob of a waiting packet; *blob begins as NULL. True: the packet can be read.
 * False: the tunnel becomes dirty after the next commit. */
bool tunnel_blob_step(struct tunnel_blob **blob, struct tunnel *t, const struct message_judged *m);
/* Leaves the blob, which may be NULL, to the sweep. If its packet was read, it does so after the next commit.
 */
void tunnel_blob_release(struct tunnel_blob *b, bool was_read);

#endif
