/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/kit/delayed_walk.h"

#include "node/admin/kit/ask.h"
#include "proto/mqtt/msg.h"
#include "storage/walk.h"

#include <sodium.h>

enum { ITEMS_A_PIECE = 500 };

/* False: it is damaged. */
static bool item_read(struct delayed_item *item, struct bytes key, struct bytes record)
{
    uint64_t origin;
    if (key.n != DELAYED_KEY_N || !msg_record_view(record, 0, &item->m, &origin))
        return false;
    sodium_bin2hex(item->id, sizeof item->id, key.p, key.n);
    item->when_ms = be64_get(key.p);
    return true;
}

bool delayed_walk_piece(struct retained_walk *w, bool (*fn)(void *arg, const struct delayed_item *item),
                        void *arg)
{
    struct store_walk at = {.reader = w->reader,
                            .table = STORE_DELAYED,
                            .behind = bytes_of(w->key, w->key_n),
                            .skips_damaged_pages = true};
    struct delayed_item item;
    uint32_t items = 0;
    bool is_wanted = true;
    if (store_read_begin(w->reader) != OK)
        return false;
    for (; items < ITEMS_A_PIECE && is_wanted && store_walk_next(&at); items++) {
        memcpy(w->key, at.key.p, at.key.n);
        w->key_n = at.key.n;
        if (at.result == OK && item_read(&item, at.key, at.value))
            is_wanted = fn(arg, &item);
    }
    store_read_end(w->reader);
    return items == ITEMS_A_PIECE || !is_wanted;
}

static bool id_read(const char *id, uint8_t key[DELAYED_KEY_N])
{
    size_t n = 0;
    return sodium_hex2bin(key, DELAYED_KEY_N, id, strlen(id), NULL, &n, NULL) == 0 && n == DELAYED_KEY_N;
}

bool delayed_find(struct store *store, const char *id, void (*fn)(void *arg, const struct delayed_item *item),
                  void *arg)
{
    uint8_t key[DELAYED_KEY_N];
    struct store_reader *r;
    struct delayed_item item;
    struct bytes record;
    if (!id_read(id, key) || store_look_begin(&r, store) != OK)
        return false;
    bool is_found = store_get(r, STORE_DELAYED, bytes_of(key, sizeof key), &record) == OK &&
                    item_read(&item, bytes_of(key, sizeof key), record);
    if (is_found)
        fn(arg, &item);
    store_look_end(r);
    return is_found;
}

struct delete_ask {
    uint8_t key[DELAYED_KEY_N];
    bool is_done;
};

static void delete_call(struct shard *sh, void *arg)
{
    struct delete_ask *a = arg;
    a->is_done = delayed_delete(sh, bytes_of(a->key, sizeof a->key));
}

enum delayed_deleted delayed_remove(struct io *io, const char *id)
{
    struct delete_ask a = {0};
    if (!id_read(id, a.key))
        return DELAYED_NO_ID;
    enum reason stored = shard_ask_stored(io, 0, delete_call, &a);
    if (!a.is_done)
        return DELAYED_NOT_FOUND;
    return stored >= RC_UNSPECIFIED_ERROR ? DELAYED_NOT_STORED : DELAYED_DELETED;
}
