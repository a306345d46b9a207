/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/kit/json_base64.h"

#include "proto/base/mem.h"

#include <sodium.h>
#include <stdlib.h>

json_t *json_of_base64(struct bytes b)
{
    const size_t n = sodium_base64_encoded_len(b.n, sodium_base64_VARIANT_ORIGINAL);
    char *text = mem_alloc(n);
    json_t *encoded = json_of_str(sodium_bin2base64(text, n, b.p, b.n, sodium_base64_VARIANT_ORIGINAL));
    free(text);
    return encoded;
}
