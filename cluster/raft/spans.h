/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_SPANS_H
#define COVEY_CLUSTER_RAFT_SPANS_H

/* Where a copy is damaged. A position is the key of a row without the copy's number: its table, then its key.
 * A span lies between two good rows, and stands for one damaged row. A span without a key is a gap, and
 * stands for any number of rows that are missing. A list of spans is stored and sent as
 *
 *     u8 flags | be16 length, low | be16 length, high | be16 length, key       for each span */

#include "cluster/raft/records.h"

enum { POSITION_MAX = STORE_KEY_MAX - COPY_PREFIX_BYTES };
enum { SPAN_MISSING = 0x80 }; /* a flag: the row was left out of a new file, which shows no damage */

struct span {
    size_t at;              /* the offset of its flags in the list; repair.c has more of them */
    struct bytes low, high; /* both excluded; empty: the start, and the end, of the copy */
    struct bytes key;       /* the position that the damaged row shows, which may itself be damaged */
};

void span_add(struct buffer *list, struct bytes low, struct bytes high, struct bytes key);
void span_add_missing(struct buffer *list, struct bytes low, struct bytes high, struct bytes key);
/* Walks a list: start with *at = 0. Returns false behind the last span, and at a malformed one. */
bool span_next(struct bytes list, size_t *at, struct span *out);
bool spans_are_valid(struct bytes list);
/* Takes SPAN_MISSING from the rows that the operation writes or deletes. Returns false if none had it. */
bool spans_clear_missing(struct buffer *list, const struct store_op *op);
bool spans_have_key(struct bytes list, struct bytes key);
bool spans_overlap(struct bytes list, const struct span *span);

/* The key in ROWS_TABLE of a position. Returns a view of out. */
struct bytes position_key(uint8_t out[STORE_KEY_MAX], uint32_t copy, struct bytes position);

/* One step of a walk over a copy. */
struct span_scan {
    uint32_t copy;
    struct buffer *cursor; /* the position of the last good row; empty at the start */
    size_t bytes_max;      /* the step ends at the first good row behind so many bytes */
    struct buffer *ops;    /* gets the good rows, as in ops.h; may be NULL */
    struct buffer *spans;  /* gets the damaged ones */
};
/* OK: more rows may follow. ERR_NOTFOUND: the copy has ended. ERR_CORRUPT: a page is damaged, or its keys are
 * out of order. ERR_IO. After the last two, the cursor is at the last good row. */
MUST_USE enum err span_scan_step(const struct span_scan *scan, struct store_reader *reader);

#endif
