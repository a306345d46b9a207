/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/cluster_id.h"

#include "node/core/session/persist.h"
#include "storage/walk.h"

#include <stdlib.h>

#define ID_ROW "cluster_id"

enum { VALUE_BYTES = 17, HAS_SESSIONS = 1, HAS_MOVED = 2, IS_MOVING = 4, HAS_BACKUP = 8 };

static struct bytes value_put(uint8_t value[VALUE_BYTES], const struct cluster_id *c)
{
    *be64_put(be64_put(value, c->tag.id), c->merged_id) =
        (uint8_t)((c->tag.has_sessions ? HAS_SESSIONS : 0) | (c->has_moved ? HAS_MOVED : 0) |
                  (c->is_moving ? IS_MOVING : 0) | (c->has_backup ? HAS_BACKUP : 0));
    return bytes_of(value, VALUE_BYTES);
}

enum err cluster_id_load(struct cluster_id *out, struct store *store)
{
    struct store_reader *reader;
    struct bytes v;
    *out = (struct cluster_id){0};
    enum err e = store_look_begin(&reader, store);
    if (e != OK)
        return e;
    e = store_get(reader, STORE_META, bytes_str(ID_ROW), &v);
    if (e == OK && v.n != VALUE_BYTES)
        e = ERR_CORRUPT;
    if (e == OK) {
        const uint8_t flags = v.p[VALUE_BYTES - 1];
        *out = (struct cluster_id){.tag = {be64_get(v.p), flags & HAS_SESSIONS},
                                   .merged_id = be64_get(v.p + 8),
                                   .has_moved = flags & HAS_MOVED,
                                   .is_moving = flags & IS_MOVING,
                                   .has_backup = flags & HAS_BACKUP};
    }
    store_look_end(reader);
    return e == ERR_NOTFOUND || e == ERR_CORRUPT ? OK : e;
}

void cluster_id_put(struct store_batch *b, const struct cluster_id *c)
{
    uint8_t value[VALUE_BYTES];
    store_batch_put(b, STORE_META, bytes_str(ID_ROW), value_put(value, c));
}

void cluster_id_store(struct shard *sh, void *cluster)
{
    uint8_t value[VALUE_BYTES];
    persist_put(sh, STORE_META, bytes_str(ID_ROW), value_put(value, cluster));
    persist_hurry(sh);
    free(cluster);
}
