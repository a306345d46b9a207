/* SPDX-License-Identifier: Apache-2.0 */
/* A request of /api/v4: a digit for its method, "PATH?QUERY", a line feed, and its body. */

#include "node/emqx_api/v4_routes.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    const uint8_t *end = n ? memchr(data + 1, '\n', n - 1) : NULL;
    struct v4_request r = {0};
    if (!end)
        return 0;
    char *query = mem_dup(data + 1, (size_t)(end - data - 1)), *path = strsep(&query, "?");
    v4_route_find(&r, (enum api_method)(data[0] % API_METHODS), path);
    if (r.route)
        v4_request_plan(&r, query ? query : "", bytes_of(end + 1, (size_t)(data + n - end - 1)));
    for (size_t i = 0; i < r.calls_n; i++) {
        r.calls[i].status = data[0] & 4 ? 404 : 200;
        r.calls[i].answer = json_pack("{s[] s{}}", "data", "meta");
    }
    if (r.route && !r.status)
        r.route->respond(&r);
    CHECK(r.status && r.response);
    v4_request_fini(&r);
    free(path);
    return 0;
}
