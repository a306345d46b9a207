/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_RETAINED_ROWS_H
#define COVEY_CORE_RETAINED_ROWS_H

/* A retained message of a replicated session gets its second disk by a row in the partition's batch. That
 * batch also has the packet id of a QoS 2 message, or the end of a will, after which no leader publishes the
 * message again. The row is deleted when another node has stored the change. A new leader applies the rows
 * that it finds; their stamps make that harmless.
 *
 *     STORE_META  key    "retained/" | be64 a number of the partition
 *                 value  be64 stamp | be64 node | be16 length, key | a message record, or nothing */

#include "proto/base/err.h"

struct partition;
struct pending;
struct retained_change;
struct store_reader;

/* Puts the row into the partition's next batch. Releasing the result with success deletes it. */
struct pending *retained_row_put(struct partition *p, struct retained_change *c);
MUST_USE enum err retained_rows_load(struct partition *p, struct store_reader *reader);

#endif
