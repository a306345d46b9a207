/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_JOURNAL_ECC_H
#define COVEY_STORAGE_JOURNAL_ECC_H

/* The error-correcting code of a journal record. A record has a whole commit, and no other node has the same
 * one, so a wrong bit would cost far more there than in a table.
 *
 * A record ends with two Fletcher sums for each KiB. They locate and correct one damaged 32-bit word in it.
 * The record's checksum then has to confirm the result, so a correction is as sure as any other read. The
 * sums have the form of a change that deletes a key which never exists. So release 0.3.0, which writes none,
 * reads such records too. */

#include "proto/base/buffer.h"
#include "storage/batch.h"

enum { ECC_SUMS_BYTES = 16 };

/* Writes the sums of n bytes behind them. */
void ecc_sums_put(uint8_t *p, size_t n);
/* Corrects one word of up to a KiB. A checksum has to confirm the result. */
void ecc_block_restore(uint8_t *p, size_t n, const uint8_t sums[ECC_SUMS_BYTES]);

/* Adds the record with these changes to the batch. */
void journal_ecc_put(struct store_batch *b, struct bytes key, struct bytes changes);
/* Whether the change of a record is the one with the sums. */
bool journal_ecc_is_change(const struct store_op *change);
/* `stored` is a damaged record with its checksum. Returns true if it could be corrected: then `out` has the
 * record, without the checksum. */
bool journal_ecc_correct(struct buffer *out, struct bytes key, struct bytes stored);

#endif
