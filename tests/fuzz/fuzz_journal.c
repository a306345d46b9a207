/* SPDX-License-Identifier: Apache-2.0 */

/* A record of the journal that a store finds after a crash. What opens can be flushed, and is counted right.
 */

#include "proto/base/check.h"
#include "storage/walk.h"
#include "tests/store/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct store *s = store_new_mem();
    struct store_batch batch = {0};
    uint64_t counts[STORE_JOURNAL];
    store_batch_put(&batch, STORE_JOURNAL, bytes_of((uint8_t[8]){0}, 8), bytes_of(data, n));
    CHECK(store_commit(s, &(const struct store_batch *){&batch}, 1) == OK);
    store_batch_fini(&batch);
    if (store_journal_open(s) == OK) {
        for (int t = 0; t < STORE_JOURNAL; t++)
            counts[t] = store_count(s, (enum store_table)t);
        while (!store_journal_is_empty(s))
            CHECK(store_journal_flush(s) == OK);
        for (int t = 0; t < STORE_JOURNAL; t++)
            CHECK(counts[t] == store_count(s, (enum store_table)t));
        CHECK(!store_count(s, STORE_JOURNAL));
    }
    store_close(s);
    return 0;
}
