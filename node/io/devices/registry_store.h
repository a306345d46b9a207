/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_REGISTRY_STORE_H
#define COVEY_IO_REGISTRY_STORE_H

/* The records of the registry in STORE_META:
 *
 *     "devices/" KIND "/" NAME             be64 stamp | be64 node | flags | value
 *     "history/devices/" KIND "/" NAME     be64 stamp | lineage
 *
 * A lineage has a key of its own, which earlier releases do not read. It counts only for the record with its
 * stamp. An empty lineage is only a flag of the record. */

#include "node/io/devices/registry.h"

enum { REGISTRY_HEAD_N = 17 };

struct bytes registry_key(const struct registry_record *m, uint8_t room[STORE_KEY_MAX]);
/* The stamp, the node and the flags that all releases know. Digests are made of these bytes. */
void registry_head_put(const struct registry_record *m, uint8_t head[REGISTRY_HEAD_N]);

void registry_record_store(struct store_batch *batch, const struct registry_record *m);
void registry_lineage_store(struct store_batch *batch, const struct registry_record *m);
void registry_record_delete(struct store_batch *batch, const struct registry_record *m);
void registry_records_delete(struct store_batch *batch);
/* Reads a stored record and its lineage; `out` points into the store. Returns false if it is damaged. */
bool registry_record_read(struct store_reader *reader, struct bytes key, struct bytes value,
                          struct registry_record *out);
/* Reads a record from its key behind registry_prefix(), and its value, as views of them. */
bool registry_entry_read(struct bytes behind, struct bytes value, struct registry_record *m);

#endif
