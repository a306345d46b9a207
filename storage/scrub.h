/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_STORAGE_SCRUB_H
#define COVEY_STORAGE_SCRUB_H

/* A scrub reads all records of a store in small steps, so that damage is found before a client needs the
 * record. It has no clock or thread: its owner decides when the next step is due. After a pass, the next
 * commits verify the journal's file. */

#include "storage/store.h"

/* storage.scrub_rate and storage.scrub_interval as they are in force. A reload may change them at any time.
 */
struct scrub_conf {
    _Atomic uint64_t rate; /* bytes a second; 0: off */
    _Atomic uint64_t interval_ms;
};

/* Where a pass goes on. Begins as zeros. */
struct scrub {
    enum store_table table;
    uint8_t key[STORE_KEY_MAX]; /* the last whole record that was read in the table */
    uint32_t key_n;
};

struct scrub_step {
    uint64_t bytes_max; /* the step ends at the first whole record behind so many bytes */
    /* Called for each damaged record. An empty key: the table cannot be read behind scrub.key. */
    void (*on_damage)(void *ctx, enum store_table table, struct bytes key);
    void *ctx;
    /* The step also verifies the pages of an LMDB store, goes on behind one that is damaged or unreadable,
     * and reads the journal's records. */
    bool is_of_file;
    uint64_t bytes;    /* result: keys and values that were read */
    bool is_pass_done; /* result: the next step begins a new pass */
};

/* The reader has a snapshot. ERR_IO: the disk has failed, and the next step tries the same place again. */
MUST_USE enum err scrub_step(struct scrub *s, struct store_reader *r, struct scrub_step *step);
/* Takes the pages that have been read out of the process's resident set. The reader has a snapshot. */
void scrub_release(struct store_reader *r);

#endif
