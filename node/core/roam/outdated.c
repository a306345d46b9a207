/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/outdated.h"

#include "node/core/node.h"
#include "node/core/partition/stream/outbox.h"
#include "node/core/retain/delayed.h"
#include "node/core/retain/retained_meta.h"
#include "node/core/roam/notice.h"
#include "proto/base/check.h"
#include "proto/record/record.h"
#include "storage/walk.h"

/* A delayed message has only the time at which it is due, but its id tells the run that has taken it. */
static bool is_delayed_new(const struct outdated *o, struct bytes key)
{
    const uint64_t ids_max = 1ull << 36; /* of one run */
    for (uint32_t i = 0; key.n == 16 && i < o->epochs_n; i++)
        if (be64_get(key.p + 8) - delayed_id_base(node_tag_of(&o->id, o->epochs[i])) < ids_max)
            return true;
    return false;
}

/* Whether the node has taken the message, or the request (node/rules/engine/action.h), since the restore. */
static bool is_row_new(const struct outdated *o, const struct store_walk *w)
{
    uint64_t created_ms;
    if (o->is_unused || w->result != OK)
        return false;
    if (w->table == STORE_DELAYED)
        return is_delayed_new(o, w->key);
    if (w->table == STORE_REQUESTS)
        return w->value.n > 8 && be64_get(w->value.p + 1) >= o->clock_ms;
    return msg_record_created(w->value, &created_ms) && created_ms >= o->restored_ms;
}

static void old_rows_drop(struct store_batch *b, struct store_reader *r, enum store_table table,
                          const struct outdated *o)
{
    uint8_t room[RETAINED_META_KEY_MAX];
    for (struct store_walk w = {.reader = r, .table = table}; store_walk_next(&w);) {
        if (is_row_new(o, &w))
            continue;
        store_batch_del(b, table, w.key);
        if (table == STORE_RETAINED && w.key.n <= RETAINED_KEY_MAX)
            store_batch_del(b, STORE_RETAINED_META, retained_meta_key(room, w.key));
    }
}

/* The keepers have the wills of the clients that were connected when the node was lost. */
static void old_wills_drop(struct store_batch *b, struct store_reader *r, uint64_t restored_ms)
{
    struct record_session s;
    for (struct store_walk w = {.reader = r, .table = STORE_SESSIONS}; store_walk_next(&w);) {
        if (w.result != OK || !record_session_read(&s, w.value))
            continue;
        struct record_session silent = s;
        silent.will = NULL;
        silent.reports_loss = false;
        if (s.will ? s.will->created_ms < restored_ms : s.reports_loss)
            record_session_put(store_batch_reserve(b, w.table, w.key, record_session_size(&silent)), &silent);
        record_session_fini(&s);
    }
}

/* Since the snapshot, these sessions were imported, and these messages have reached their partitions. */
static void local_sessions_drop(struct store_batch *b)
{
    static const enum store_table tables[] = {STORE_SESSIONS, STORE_SUBS,    STORE_QUEUE,
                                              STORE_STATE,    STORE_BLOBS,   STORE_HANDOFF,
                                              STORE_GOT,      STORE_PARCELS, STORE_SEEN};
    for (size_t i = 0; i < array_len(tables); i++)
        store_batch_del_prefix(b, tables[i], bytes_of(NULL, 0));
    store_batch_del_prefix(b, STORE_META, bytes_str(OUTBOX_LOCAL_PREFIX));
}

enum err outdated_rows_drop(struct store_batch *b, struct store *store, const struct outdated *o)
{
    struct store_reader *r;
    const enum err e = store_look_begin(&r, store);
    if (e != OK)
        return e;
    /* A node that drops its data must not make another one drop the same. */
    store_batch_del_prefix(b, STORE_META, bytes_str(WITNESS_PREFIX));
    if (o->is_unused) {
        store_batch_del_prefix(b, STORE_RETAINED, bytes_of(NULL, 0));
        store_batch_del_prefix(b, STORE_RETAINED_META, bytes_of(NULL, 0));
        store_batch_del_prefix(b, STORE_BANS, bytes_of(NULL, 0));
        store_batch_del_prefix(b, STORE_META, bytes_str(NOTICE_PREFIX));
    } else if (o->is_by_peer) {
        old_rows_drop(b, r, STORE_RETAINED, o);
    }
    if (o->is_replicated) {
        old_rows_drop(b, r, STORE_DELAYED, o);
        old_rows_drop(b, r, STORE_REQUESTS, o);
    }
    if (o->is_replicated && o->is_unused)
        local_sessions_drop(b);
    else
        old_wills_drop(b, r, o->is_unused ? UINT64_MAX : o->restored_ms);
    store_look_end(r);
    return OK;
}
