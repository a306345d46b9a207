/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_BACKUP_BLOBS_H
#define COVEY_BACKUP_BACKUP_BLOBS_H

/* The large payloads of a backup's queues, as the entries BLOB and BLOB_CHUNK (command/dump.h). The name of a
 * payload is its BLAKE2b-224 | be32 its length, so all nodes give it the same name. */

#include "node/admin/kit/text.h"
#include "node/core/session/blobs_state.h"

enum { BLOB_NAME_N = 32, BACKUP_BLOB_BYTES_MIN = 4096 };

static inline uint32_t blob_name_length(const uint8_t *name)
{
    return be32_get(name + BLOB_NAME_N - 4);
}

/* Appends the messages of a QUEUE_CHUNK entry as entries in which each large payload is a BLOB. `name`
 * becomes that of the last message's payload, or zeros if that one is small. Returns false if the chunk is
 * malformed. */
bool backup_chunk_split(struct bytes entry, struct text *out, uint8_t name[BLOB_NAME_N]);

/* A payload that a file has had. Only a restore uses the fields behind the name. */
struct backup_blob {
    uint32_t hash;
    uint8_t name[BLOB_NAME_N];
    uint8_t id[BLOB_ID_N];
    uint32_t chunks_n;
    uint8_t *chunk_keys;
};

/* Begins as zeros. */
struct backup_blobs {
    struct ptrtab by_name;
};

/* Returns NULL if there is no payload of that name. */
struct backup_blob *backup_blobs_find(const struct backup_blobs *all, const uint8_t *name);
/* Returns NULL if there is a payload of that name already. */
struct backup_blob *backup_blobs_add(struct backup_blobs *all, const uint8_t *name);
/* Walks all payloads: start with *at = 0. Returns NULL at the end. */
struct backup_blob *backup_blobs_next(const struct backup_blobs *all, uint32_t *at);
void backup_blobs_fini(struct backup_blobs *all);

#endif
