/* SPDX-License-Identifier: Apache-2.0 */
#include "node/replication/io/key_check.h"

#include "node/replication/io/file_loan.h"
#include "proto/base/log.h"

bool key_check(const struct partition_key *key, uint32_t partitions, struct store *file, struct log_sink *log)
{
    struct partition_key_sample sample = {0};
    struct store_reader *rows;
    for (uint32_t i = 0; i < partitions; i++) {
        if (file_rows_begin(&rows, file, i) != OK)
            continue;
        partition_key_sample_add(&sample, key, partitions, i, rows);
        file_rows_end(rows);
    }
    if (2 * sample.misplaced <= sample.sessions)
        return true;
    LOG(log, LOG_ERROR,
        "partitions sessions hidden what=\"they were stored under another cluster.name: start all nodes "
        "once with that name\"");
    return false;
}
