/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_HEADROOM_H
#define COVEY_STORAGE_HEADROOM_H

/* Blocks allocated ahead for a store whose deletions go through a log, and so make it grow before it shrinks.
 */

struct store;

/* The LMDB store keeps 4 to 64 MB of blocks allocated ahead, which no other program can take. It does not on
 * a disk of less than 200 MB. Call it before the first commit. */
void store_lmdb_keep_headroom(struct store *base);

#endif
