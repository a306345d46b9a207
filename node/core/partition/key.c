/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/key.h"

#include "proto/base/tenant_id.h"
#include "proto/record/record.h"
#include "storage/walk.h"

#include <sodium.h>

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

uint32_t partition_of_whole_id(const struct partition_key *key, uint32_t count, struct bytes client_id)
{
    return (uint32_t)(partition_key_hash(key, client_id) >> 32) % count;
}

uint32_t partition_of_id(const struct partition_key *key, uint32_t count, struct bytes client_id)
{
    return partition_of_whole_id(key, count, client_id_bare(client_id));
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
        sample->misplaced += partition_of_id(key, count, r.client_id) != partition &&
                             partition_of_whole_id(key, count, r.client_id) != partition;
        record_session_fini(&r);
    }
}
