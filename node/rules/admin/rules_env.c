/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/admin/rules_env.h"

#include "node/rules/host/host.h"
#include "node/rules/sql/json_read.h"
#include "proto/base/clock.h"

#include <sodium.h>
#include <time.h>

struct rule_env rules_env(void)
{
    struct rule_env w = {.now_ns = clock_ns(CLOCK_REALTIME), .host = &rule_host_system};
    randombytes_buf(&w.random, sizeof w.random);
    w.random |= 1;
    return w;
}

json_t *rules_json_load(struct arena *a, struct bytes text)
{
    const size_t flags = JSON_DECODE_ANY | JSON_ALLOW_NUL;
    json_t *loaded = json_loadb((const char *)text.p, text.n, flags, NULL);
    struct writer w = {.arena = a, .quotes_bigints = true};
    struct value v;
    if (loaded || !json_read(a, text, &v))
        return loaded;
    write_json(&w, &v);
    return json_loadb((const char *)w.p, w.n, flags, NULL);
}
