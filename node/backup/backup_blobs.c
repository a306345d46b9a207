/* SPDX-License-Identifier: Apache-2.0 */
#include "node/backup/backup_blobs.h"

#include "node/admin/command/dump.h"
#include "node/core/session/queue_chunk.h"
#include "proto/base/hash.h"

enum { FIRST_N = 8 };

/* Appends a chunk of these messages. With a name, they end before the payload of the last one. */
static void chunk_part_add(struct text *out, const uint8_t *name, uint64_t first, struct bytes messages)
{
    uint8_t head[BLOB_NAME_N + FIRST_N + 1];
    uint8_t *at = be64_put(name ? bytes_put(head, bytes_of(name, BLOB_NAME_N)) : head, first);
    *at++ = CHUNK_VERSION;
    dump_entry_add(out, name ? DUMP_BLOB_CHUNK : DUMP_QUEUE_CHUNK, bytes_of(head, (size_t)(at - head)),
                   messages);
    if (name)
        be32_put((uint8_t *)out->p + out->n - 4, 0); /* the length of that payload */
}

bool backup_chunk_split(struct bytes entry, struct text *out, uint8_t name[BLOB_NAME_N])
{
    struct chunk_entry e;
    struct cursor c;
    memset(name, 0, BLOB_NAME_N);
    if (entry.n < FIRST_N || !chunk_open(&c, bytes_of(entry.p + FIRST_N, entry.n - FIRST_N)))
        return false;
    uint64_t first = be64_get(entry.p);
    for (const uint8_t *part = c.p; cursor_left(&c);) {
        const bool begins_later_part = part == c.p && blob_name_length(name);
        if (!chunk_entry_take(&c, 0, &e))
            return false;
        const struct bytes payload = bytes_of(c.p - e.msg->payload_n, e.msg->payload_n);
        msg_unref(e.msg);
        first = begins_later_part ? e.seq : first;
        memset(name, 0, BLOB_NAME_N);
        if (payload.n >= BACKUP_BLOB_BYTES_MIN) {
            crypto_generichash(name, BLOB_NAME_N - 4, payload.p, payload.n, NULL, 0);
            be32_put(name + BLOB_NAME_N - 4, payload.n);
            dump_entry_add(out, DUMP_BLOB, bytes_of(name, BLOB_NAME_N), payload);
            chunk_part_add(out, name, first, bytes_of(part, (size_t)(payload.p - part)));
            part = c.p;
        } else if (!cursor_left(&c)) {
            chunk_part_add(out, NULL, first, bytes_of(part, (size_t)(c.p - part)));
        }
    }
    return true;
}

/* ---- the payloads of a file ---- */

static uint32_t blob_name_hash(const uint8_t *name)
{
    return (uint32_t)hash_bytes(name, BLOB_NAME_N, 0);
}

struct backup_blob *backup_blobs_find(const struct backup_blobs *all, const uint8_t *name)
{
    struct backup_blob *blob;
    for (uint32_t at = 0;
         all->by_name.n && (blob = ptrslots_probe(ptrtab_slots(&all->by_name), blob_name_hash(name), &at));)
        if (memcmp(blob->name, name, BLOB_NAME_N) == 0)
            return blob;
    return NULL;
}

struct backup_blob *backup_blobs_add(struct backup_blobs *all, const uint8_t *name)
{
    if (backup_blobs_find(all, name))
        return NULL;
    if (!all->by_name.n)
        ptrtab_init(&all->by_name, offsetof(struct backup_blob, hash), NULL);
    struct backup_blob *blob = mem_zalloc(sizeof *blob);
    blob->hash = blob_name_hash(name);
    memcpy(blob->name, name, BLOB_NAME_N);
    ptrtab_add(&all->by_name, blob);
    return blob;
}

struct backup_blob *backup_blobs_next(const struct backup_blobs *all, uint32_t *at)
{
    return all->by_name.n ? ptrtab_next(&all->by_name, at) : NULL;
}

void backup_blobs_fini(struct backup_blobs *all)
{
    struct backup_blob *blob;
    for (uint32_t at = 0; (blob = backup_blobs_next(all, &at));) {
        free(blob->chunk_keys);
        free(blob);
    }
    if (all->by_name.n)
        ptrtab_fini(&all->by_name);
    *all = (struct backup_blobs){0};
}
