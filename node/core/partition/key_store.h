/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_KEY_STORE_H
#define COVEY_CORE_PARTITION_KEY_STORE_H

/* The partition key in the node's own store.
 *
 *     STORE_META  "partition_key"  16 bytes */

#include "node/core/partition/key.h"

struct shard;
struct store;
struct store_batch;

/* ERR_NOTFOUND: the node has stored no key, and *out is untouched. */
MUST_USE enum err partition_key_load(struct partition_key *out, struct store *store);
void partition_key_put(struct store_batch *b, const struct partition_key *key);
/* For MAIL_CALL. Stores the key that the node uses. */
void partition_key_store(struct shard *sh, void *unused);

#endif
