/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/key_store.h"

#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "storage/walk.h"

#define KEY_ROW "partition_key"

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

void partition_key_put(struct store_batch *b, const struct partition_key *key)
{
    store_batch_put(b, STORE_META, bytes_str(KEY_ROW), bytes_of(key->b, sizeof key->b));
}

void partition_key_store(struct shard *sh, void *unused)
{
    const struct partition_key *key = &sh->node->conf.partitions.key;
    (void)unused;
    persist_put(sh, STORE_META, bytes_str(KEY_ROW), bytes_of(key->b, sizeof key->b));
    persist_hurry(sh);
    __atomic_store_n(&sh->node->peers.is_key_stored, 1, __ATOMIC_RELEASE);
}
