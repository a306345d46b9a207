/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TABLES_TABLE_H
#define COVEY_TABLES_TABLE_H

/* The interface of a shared table to the engine (tables.h). A table keeps and stores its own records. The
 * engine sees them as items: JSON objects whose "kind" no other table uses. */

#include "node/tables/json_fields.h"

enum { TABLES_MAX = 8, TABLE_BUCKETS = 1024, TABLE_DIGEST_N = 33 };

/* How two nodes find the changes that one of them has missed. */
enum table_sync {
    TABLE_SYNC_ALWAYS,  /* a few items, which every message carries */
    TABLE_SYNC_DIGEST,  /* all items are exchanged when the digests differ */
    TABLE_SYNC_BUCKETS, /* the buckets that differ are fetched, some at a time; one table at most */
    TABLE_SYNC_ON_LINK, /* items that expire, without a digest: fetched over a new link and after a failure */
};

struct table {
    const char *name; /* is sent */
    enum table_sync sync;
    /* The table is merged with that of another cluster, unless both have chosen users (identity.c). */
    bool crosses_clusters;
    bool is_resent; /* TABLE_SYNC_ON_LINK: the items are also sent again after a failure */
    void *ctx;
    /* Appends the items, tombstones too. `buckets` says which are wanted, and is NULL for other tables. */
    void (*items)(void *ctx, const bool *buckets, json_t *out);
    /* Merges items of another node, in any order and any number of times. Skips other kinds and damaged
     * items. */
    void (*merge)(void *ctx, const json_t *items);
    /* TABLE_SYNC_DIGEST and TABLE_SYNC_BUCKETS: a string that is equal for equal contents. */
    void (*digest)(void *ctx, char out[TABLE_DIGEST_N]);
    uint64_t (*bucket_digest)(void *ctx, uint32_t bucket);
    /* The number of records that people have made, with tombstones. NULL: the table has no such records. */
    uint32_t (*count)(void *ctx);
    /* The node joins another cluster. `theirs`: its items if the table is TABLE_SYNC_ALWAYS. May be NULL. */
    void (*give_up)(void *ctx, const json_t *theirs);
    /* Only for the first table: does it have exactly this item? */
    bool (*has)(void *ctx, const json_t *item);
};

#endif
