/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/key.h"

#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "proto/record/record.h"
#include "storage/walk.h"

#include <sodium.h>

#define KEY_ROW "partition_key"
enum { SAMPLE_SESSIONS = 64 /* of each partition */ };

struct partition_key partition_key_of_name(const char *cluster_name)
{
    struct partition_key key;
    crypto_generichash(key.b, sizeof key.b, (const uint8_t *)cluster_name, strlen(cluster_name), NULL, 0);
    return key;
}

uint64_t partition_key_hash(const struct partition_key *key, struct bytes name)
{
    uint8_t hash[crypto_shorthash_BYTES];
    crypto_shorthash(hash, name.p, name.n, key->b);
    return be64_get(hash);
}

uint32_t partition_of_id(const struct partition_key *key, uint32_t count, struct bytes client_id)
{
    return (uint32_t)(partition_key_hash(key, client_id) >> 32) % count;
}

enum err partition_key_load(struct partition_key *out, struct store *store)
{
    struct store_reader *reader;
    struct bytes value;
    enum err e = store_look_begin(&reader, store);
    if (e != OK)
        return e;
    e = store_get(reader, STORE_META, bytes_str(KEY_ROW), &value);
    if (e == OK && value.n != sizeof out->b)
        e = ERR_CORRUPT;
    if (e == OK)
        bytes_put(out->b, value);
    store_look_end(reader);
    return e;
}

void partition_key_store(struct shard *sh, void *unused)
{
    const struct partition_key *key = &sh->node->conf.partitions.key;
    (void)unused;
    persist_put(sh, STORE_META, bytes_str(KEY_ROW), bytes_of(key->b, sizeof key->b));
    persist_hurry(sh);
    __atomic_store_n(&sh->node->peers.is_key_stored, 1, __ATOMIC_RELEASE);
}

void partition_key_sample_add(struct partition_key_sample *sample, const struct partition_key *key,
                              uint32_t count, uint32_t partition, struct store_reader *rows)
{
    struct store_walk w = {.reader = rows, .table = STORE_SESSIONS};
    struct record_session r;
    for (uint32_t n = 0; n < SAMPLE_SESSIONS && store_walk_next(&w); n++) {
        if (w.result != OK || !record_session_read(&r, w.value))
            continue;
        sample->sessions++;
        sample->misplaced += partition_of_id(key, count, r.client_id) != partition;
        record_session_fini(&r);
    }
}
