/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_TUNNEL_BLOB_H
#define COVEY_CORE_PARTITION_TUNNEL_BLOB_H

/* No stream leads to a publisher's own partition. So a large PUBLISH that has subscribers there waits in its
 * tunnel while each batch stores a part of its payload. Their queues then find the blob by its content. If
 * the blob is missing or unfinished, they store the payload whole. */

#include <stdbool.h>

struct message_judged;
struct tunnel;
struct tunnel_blob;

bool tunnel_blob_is_wanted(struct tunnel *t, const struct message_judged *m);
/* Begins or continues the blob of a waiting packet; *blob begins as NULL. True: the packet can be read.
 * False: the tunnel becomes dirty after the next commit. */
bool tunnel_blob_step(struct tunnel_blob **blob, struct tunnel *t, const struct message_judged *m);
/* Leaves the blob, which may be NULL, to the sweep. If its packet was read, it does so after the next commit.
 */
void tunnel_blob_release(struct tunnel_blob *b, bool was_read);

#endif
