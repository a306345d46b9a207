/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SESSION_PAYLOADS_H
#define COVEY_CORE_SESSION_PAYLOADS_H

/* A shard keeps one copy of a large payload that comes to it again and again: with a retained message, out of
 * a blob, with imported sessions, or with a job for several backlogs. Each arrival is a message of its own,
 * with its own topic and times, which refers to that copy. A queue stores such a payload as a blob (blobs.h).
 */

#include "proto/base/bytes.h"

struct msg;
struct payloads;
struct publication;
struct shard;

void payloads_init(struct payloads *all);
void payloads_fini(struct payloads *all);
/* Frees some of the payloads that no message refers to any more. */
void payloads_tick(struct payloads *all);

/* Takes the caller's reference, and returns one to an equal message that shares its payload. Returns m itself
 * if the payload is small, or if there is no memory. */
struct msg *payload_share(struct shard *sh, struct msg *m);
/* Does the same with the message of a publication. */
void publication_share_payload(struct shard *sh, struct publication *p);
/* Makes the message of a publication that has none yet, with the payload of `owner` (msg_new_owner()). False:
 * there is no memory. */
bool publication_attach_payload(struct shard *sh, struct publication *p, struct msg *owner);

/* Takes the caller's reference to an owner that has the bytes of this blob. Returns a reference to the
 * shard's copy, which may be an older one. */
struct msg *payload_of_blob_add(struct shard *sh, const uint8_t *blob_id, struct msg *owner);
/* Returns a reference to the shard's copy of the blob, or NULL. */
struct msg *payload_of_blob_find(struct shard *sh, const uint8_t *blob_id);

#endif
