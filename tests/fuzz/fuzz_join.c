/* SPDX-License-Identifier: Apache-2.0 */
/* A pasted join token, and the grant that answers one. What is accepted is written and read again unchanged.
 */

#include "cluster/io/join_grant.h"
#include "cluster/io/join_token.h"
#include "proto/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void token_try(struct bytes text)
{
    struct join_token first, again;
    char written[JOIN_TOKEN_TEXT_N];
    if (join_token_parse(&first, text) != OK)
        return;
    CHECK(join_token_parse(&again, bytes_str(join_token_text(written, &first))) == OK);
    CHECK(net_addr_eq(&first.addr, &again.addr) && first.addr.port);
    CHECK(!memcmp(first.id, again.id, sizeof first.id) && !memcmp(first.key, again.key, sizeof first.key));
}

static void grant_try(struct bytes b)
{
    static uint8_t written[JOIN_GRANT_MAX];
    struct join_grant grant;
    if (!join_grant_read(&grant, b))
        return;
    (void)join_grant_has_name(&grant, "covey@n1", &(struct net_addr){.port = 1});
    CHECK(bytes_starts(b, bytes_of(written, join_grant_put(written, &grant))));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    token_try(bytes_of(data, n));
    grant_try(bytes_of(data, n));
    return 0;
}
