/* SPDX-License-Identifier: Apache-2.0 */
/* The text of api_key.bootstrap_file. */
#include "node/admin/accounts/key_file.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct key_file file;
    const char *name;
    json_t *record;
    key_file_parse(&file, "keys", bytes_of(data, n));
    json_object_foreach (file.keys, name, record) {
        const struct bytes key = json_bytes(record, "api_key");
        CHECK(key.n && key.n <= KEY_FILE_FIELD_MAX && memmem(data, n, key.p, key.n) &&
              !memchr(key.p, ':', key.n));
    }
    json_decref(file.keys);
    return 0;
}
