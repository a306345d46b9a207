/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_MIRROR_SCAN_H
#define COVEY_CORE_MIRROR_SCAN_H

/* Makes the pieces of a mirror out of the node's store. Each has the next changes, and the next part of a
 * comparison if one is under way. Values are read when the piece is made, so a row that is finished by then
 * is never copied. */

#include "node/core/partition/mirror/changes.h"
#include "node/core/partition/mirror/piece.h"

struct store_reader;

/* A position counts the puts of struct changes. Begins as zeros. */
struct mirror_scan {
    size_t bytes_max; /* the caller's to set: larger rows are not copied */
    struct changes changes;
    struct buffer taken; /* from the changes */
    size_t taken_at;
    uint64_t taken_end; /* the position behind `taken` */
    uint64_t position;  /* all puts up to here are in pieces, unless they were lost */
    uint64_t lost;      /* puts up to this position may be in no piece before the comparison's end; 0: none */
    bool is_comparing;
    enum store_table table;
    uint8_t key_n, key[MIRROR_KEY_MAX]; /* the last one that was compared */
};

void mirror_scan_fini(struct mirror_scan *s);
/* Begins a comparison, because the partition may lack any row so far. */
void mirror_scan_restart(struct mirror_scan *s);
/* Appends entries, perhaps none. The reader has no snapshot. */
void mirror_scan_piece(struct mirror_scan *s, struct store_reader *reader, struct buffer *out);

static inline bool mirror_scan_has_more(const struct mirror_scan *s)
{
    return s->is_comparing || s->taken_at < s->taken.n;
}

#endif
