/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_REPLICATION_IO_KEY_CHECK_H
#define COVEY_REPLICATION_IO_KEY_CHECK_H

/* Release 0.2.0 stored sessions without their partition key (node/core/partition/key.h). */

#include "node/core/partition/conf.h"

struct store;

struct log_sink;

/* Whether the sessions in the replicated store belong to the key. If not, the log says what to do. */
bool key_check(const struct partition_key *key, uint32_t partitions, struct store *file,
               struct log_sink *log);

#endif
