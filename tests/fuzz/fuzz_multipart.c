/* SPDX-License-Identifier: Apache-2.0 */
/* An upload to the HTTP API. The input is its Content-Type, a newline, and its body. */
#include "node/admin/http/multipart.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static bool is_within(struct bytes part, struct bytes whole)
{
    return !part.n || (part.p >= whole.p && part.p + part.n <= whole.p + whole.n);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    const uint8_t *line_end = n ? memchr(data, '\n', n) : NULL;
    struct multipart_file file;
    if (!line_end)
        return 0;
    char *content_type = mem_dup(data, (size_t)(line_end - data));
    const struct bytes body = bytes_of(line_end + 1, (size_t)(data + n - line_end - 1));
    if (!multipart_file(content_type, body, &file))
        CHECK(is_within(file.name, body) && is_within(file.content, body));
    free(content_type);
    return 0;
}
