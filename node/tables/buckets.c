/* SPDX-License-Identifier: Apache-2.0 */
#include "node/tables/tables_i.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

/* A table with up to millions of records is split into buckets by the hash of their names.
 *
 *     {"digest": another one}    {"buckets": the digest of each in hex, "records": their number}
 *     {"want": [buckets]}        {"items": [what is in them]} */

enum { HEX_N = 16, STEP_RECORDS = 2000 };

static void hex_write(char out[HEX_N + 1], const struct table *table, uint32_t bucket)
{
    snprintf(out, HEX_N + 1, "%016llx", (unsigned long long)table->bucket_digest(table->ctx, bucket));
}

bool buckets_are_open(const struct bucket_fetch *f)
{
    return f->at < f->n;
}

void buckets_forget(struct bucket_fetch *f)
{
    f->n = f->at = 0;
}

json_t *buckets_want(struct bucket_fetch *f)
{
    json_t *want = json_array();
    for (uint32_t i = 0; i < f->step && f->at < f->n; i++)
        json_push(want, json_integer(f->todo[f->at++]));
    return want;
}

bool buckets_take(struct bucket_fetch *f, const struct table *table, const json_t *part)
{
    const struct bytes theirs = json_bytes(part, "buckets");
    const int64_t n = json_int(part, "records", 0), ours = table_count(table);
    const uint64_t in_each = (uint64_t)(n > ours ? n : ours) / TABLE_BUCKETS + 1;
    char hex[HEX_N + 1];
    if (theirs.n != TABLE_BUCKETS * HEX_N)
        return false;
    *f = (struct bucket_fetch){.step = in_each < STEP_RECORDS ? (uint32_t)(STEP_RECORDS / in_each) : 1};
    for (uint32_t i = 0; i < TABLE_BUCKETS; i++) {
        hex_write(hex, table, i);
        if (memcmp(hex, theirs.p + (size_t)i * HEX_N, HEX_N) != 0)
            f->todo[f->n++] = (uint16_t)i;
    }
    return !buckets_are_open(f);
}

void buckets_describe(const struct table *table, json_t *part)
{
    char *hex = mem_alloc(TABLE_BUCKETS * HEX_N + 1);
    for (uint32_t i = 0; i < TABLE_BUCKETS; i++)
        hex_write(hex + (size_t)i * HEX_N, table, i);
    json_put(part, "buckets", json_string(hex));
    json_put(part, "records", json_integer(table_count(table)));
    free(hex);
}

json_t *buckets_items(const struct table *table, const json_t *want)
{
    bool is_wanted[TABLE_BUCKETS] = {false};
    json_t *items = json_array();
    for (size_t i = 0; i < json_array_size(want); i++) {
        const json_int_t bucket = json_integer_value(json_array_get(want, i));
        if (bucket >= 0 && bucket < TABLE_BUCKETS)
            is_wanted[bucket] = true;
    }
    table->items(table->ctx, is_wanted, items);
    return items;
}
