/* SPDX-License-Identifier: Apache-2.0 */
/* A piece of the undo log, as the store or another node gives it. What is read must be written the same. */
#include "node/users/device_edit.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct buffer written = {0};
    struct device_edit e;
    if (!n)
        return 0;
    for (struct cursor at = cursor_of(bytes_of(data, n)); device_edit_read(&at, &e);) {
        json_t *words = device_edit_json(&e);
        CHECK(words);
        json_decref(words);
        device_edit_write(&written, &e);
    }
    CHECK(!written.n || bytes_starts(bytes_of(data, n), buffer_bytes(&written)));
    buffer_fini(&written);
    return 0;
}
