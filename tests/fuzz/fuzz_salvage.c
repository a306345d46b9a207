/* SPDX-License-Identifier: Apache-2.0 */

/* The file of a store that is salvaged. Each record that is found can be read again, and gaps are in order.
 * The corpus has files with pages of 512 bytes, so that it stays small. */

#include "proto/base/check.h"
#include "storage/salvage/salvage.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    char dir[] = "/tmp/covey-fuzz-XXXXXX", path[64];
    struct salvage *s;
    struct bytes value;
    CHECK(mkdtemp(dir));
    snprintf(path, sizeof path, "%s/store", dir);
    const int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    CHECK(fd >= 0 && write(fd, data, n) == (ssize_t)n && close(fd) == 0);
    const enum err e = salvage_open(&s, dir);
    CHECK(e == OK || e == ERR_VERSION);
    for (enum store_table t = 0; e == OK && t < STORE_JOURNAL; t++) {
        const struct salvage_table *lost = &salvage_losses(s)->tables[t];
        for (struct salvage_walk w = {.salvage = s, .table = t}; salvage_next(&w);)
            CHECK(w.key.n && w.key.n <= STORE_KEY_MAX && salvage_get(s, t, w.key, &value));
        for (uint32_t i = 1; i < lost->gaps_n; i++)
            CHECK(bytes_cmp(lost->gaps[i - 1].before, lost->gaps[i].after) <= 0);
        CHECK(!lost->gaps_n || salvage_losses(s)->is_damaged);
    }
    salvage_close(s);
    store_lmdb_remove(dir);
    return 0;
}
